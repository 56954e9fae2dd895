/** Reads and watches across shards, and the routes, metrics and checks of shards. */
module dev.varve.shardserver {
    requires dev.varve.http;
    requires dev.varve.protocol;
    requires dev.varve.replication;
    requires dev.varve.sequencer;
    requires dev.varve.service;
    requires dev.varve.sharding;
    requires dev.varve.storage;
    requires io.prometheus.metrics.model;
    requires org.slf4j;
    requires static com.google.errorprone.annotations;
    requires static transitive org.jspecify;

    exports dev.varve.shardserver;
}
