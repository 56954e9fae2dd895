/** What a node does for backups: holds, files and the log. */
module dev.varve.backupserver {
    requires dev.varve.http;
    requires dev.varve.protocol;
    requires dev.varve.replication;
    requires dev.varve.sequencer;
    requires dev.varve.service;
    requires dev.varve.sharding;
    requires dev.varve.storage;
    requires io.prometheus.metrics.model;
    requires static com.google.errorprone.annotations;
    requires static transitive org.jspecify;

    exports dev.varve.backupserver;
}
