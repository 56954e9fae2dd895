/** What a client can ask of a node, whatever the protocol. */
module dev.varve.service {
    requires transitive dev.varve.protocol;
    requires transitive dev.varve.replication;
    requires transitive dev.varve.sequencer;
    requires transitive dev.varve.storage;
    requires static com.google.errorprone.annotations;
    requires org.slf4j;
    requires static transitive org.jspecify;

    exports dev.varve.service;
    exports dev.varve.service.admin;
    exports dev.varve.service.counts;
    exports dev.varve.service.feeds;
    exports dev.varve.service.journal;
    exports dev.varve.service.keys;
    exports dev.varve.service.uploads;
    exports dev.varve.service.watch;
}
