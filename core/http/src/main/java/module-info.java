/** Sockets, the HTTP port, and the node into which features plug. */
module dev.varve.http {
    requires dev.varve.protocol;
    requires dev.varve.replication;
    requires dev.varve.sequencer;
    requires transitive dev.varve.service;
    requires transitive dev.varve.storage;
    requires transitive io.netty.buffer;
    requires transitive io.netty.codec;
    requires transitive io.netty.codec.http;
    requires transitive io.netty.common;
    requires transitive io.netty.handler;
    requires transitive io.netty.transport;
    requires transitive io.prometheus.metrics.model;
    requires io.prometheus.writer.text;
    requires java.management;
    requires jdk.management;
    requires jdk.net;
    requires org.slf4j;
    requires static transitive com.google.errorprone.annotations;
    requires static transitive org.jspecify;

    exports dev.varve.http;
    exports dev.varve.http.checks;
    exports dev.varve.http.metrics;
    exports dev.varve.http.net;
    exports dev.varve.http.options;
    exports dev.varve.http.routes;
    exports dev.varve.http.traffic;
}
