/** Counting and eviction for the quotas of prefixes. */
module dev.varve.quotas {
    requires dev.varve.http;
    requires dev.varve.protocol;
    requires dev.varve.replication;
    requires dev.varve.sequencer;
    requires dev.varve.service;
    requires dev.varve.storage;
    requires io.prometheus.metrics.model;
    requires org.slf4j;
    requires static transitive org.jspecify;

    exports dev.varve.quotas;
}
