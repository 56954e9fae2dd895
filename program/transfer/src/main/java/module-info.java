/** Moves data between a server and files or other systems. */
@SuppressWarnings("module") // The command line is compiled later, so javac cannot see it here.
module dev.varve.transfer {
    requires transitive dev.varve.client;
    requires transitive dev.varve.protocol;
    requires dev.varve.redis;
    requires dev.varve.sequencer;
    requires dev.varve.storage;
    requires com.github.luben.zstd_jni;
    requires org.apache.commons.compress;
    requires org.apache.commons.io;
    requires static com.google.errorprone.annotations;
    requires static transitive org.jspecify;

    exports dev.varve.transfer to
            dev.varve.cli;
    exports dev.varve.transfer.check to
            dev.varve.cli;
    exports dev.varve.transfer.compare to
            dev.varve.cli;
    exports dev.varve.transfer.csv to
            dev.varve.cli;
    exports dev.varve.transfer.dump to
            dev.varve.cli;
    exports dev.varve.transfer.exporter to
            dev.varve.cli;
    exports dev.varve.transfer.files to
            dev.varve.cli;
    exports dev.varve.transfer.follow to
            dev.varve.cli;
    exports dev.varve.transfer.importer to
            dev.varve.cli;
    exports dev.varve.transfer.json to
            dev.varve.cli;
    exports dev.varve.transfer.redis to
            dev.varve.cli;
    exports dev.varve.transfer.text to
            dev.varve.cli;
}
