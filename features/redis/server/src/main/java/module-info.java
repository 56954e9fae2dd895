/** The port for Redis clients, and the clients that wait. */
module dev.varve.redisserver {
    requires dev.varve.http;
    requires dev.varve.protocol;
    requires dev.varve.redis;
    requires dev.varve.replication;
    requires dev.varve.sequencer;
    requires dev.varve.service;
    requires dev.varve.storage;
    requires io.netty.buffer;
    requires io.netty.codec;
    requires io.netty.common;
    requires io.netty.transport;
    requires io.prometheus.metrics.model;
    requires java.management;
    requires org.slf4j;
    requires static com.google.errorprone.annotations;
    requires static transitive org.jspecify;

    exports dev.varve.redisserver;
}
