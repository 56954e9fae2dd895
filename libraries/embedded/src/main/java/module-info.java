/** The embedded store with all commands. */
module dev.varve.embedded {
    requires transitive dev.varve.database;
    requires dev.varve.sequencer;
    requires transitive dev.varve.storage;
    requires org.slf4j;
    requires static transitive org.jspecify;

    exports dev.varve.embedded;
}
