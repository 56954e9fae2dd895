/** Backups, the log archive, and restores. */
@SuppressWarnings({"module", "exports"}) // Only the command line, which is compiled later, sees the inner packages.
module dev.varve.backup {
    requires transitive dev.varve.embedded;
    requires dev.varve.sequencer;
    requires dev.varve.protocol;
    requires org.slf4j;
    requires tools.jackson.core;
    requires static transitive org.jspecify;

    exports dev.varve.backup;
    exports dev.varve.backup.catalog to
            dev.varve.cli;
    exports dev.varve.backup.encryption to
            dev.varve.cli;
    exports dev.varve.backup.format to
            dev.varve.cli;
    exports dev.varve.backup.progress to
            dev.varve.cli;
    exports dev.varve.backup.repository to
            dev.varve.cli;
    exports dev.varve.backup.restore to
            dev.varve.cli;
    exports dev.varve.backup.source to
            dev.varve.cli;
    exports dev.varve.backup.tasks to
            dev.varve.cli;
}
