/** Assembles the core and the features. */
module dev.varve.server {
    requires dev.varve.backupserver;
    requires transitive dev.varve.http;
    requires dev.varve.insight;
    requires dev.varve.quotas;
    requires dev.varve.redisserver;
    requires dev.varve.replication;
    requires dev.varve.shardserver;
    requires transitive dev.varve.storage;
    requires org.slf4j;
    requires static transitive org.jspecify;

    exports dev.varve.server;
}
