/** The {@code varve} program. */
@SuppressWarnings("module") // The benchmarks are compiled later, so javac cannot see them here.
module dev.varve.cli {
    requires HdrHistogram;
    requires ch.qos.logback.classic;
    requires ch.qos.logback.core;
    requires dev.varve.backup;
    requires dev.varve.backupserver;
    requires dev.varve.client;
    requires dev.varve.http;
    requires dev.varve.insight;
    requires dev.varve.protocol;
    requires dev.varve.redis;
    requires dev.varve.sequencer;
    requires dev.varve.server;
    requires dev.varve.storage;
    requires dev.varve.transfer;
    requires info.picocli;
    requires io.netty.buffer;
    requires io.netty.codec;
    requires io.netty.codec.http;
    requires io.netty.common;
    requires io.netty.handler;
    requires io.netty.transport;
    requires java.management;
    requires me.tongfei.progressbar;
    requires org.jline.reader;
    requires org.jline.terminal;
    requires org.slf4j;
    requires org.snakeyaml.engine;
    requires software.amazon.awssdk.auth;
    requires software.amazon.awssdk.awscore;
    requires software.amazon.awssdk.core;
    requires software.amazon.awssdk.http;
    requires software.amazon.awssdk.http.urlconnection;
    requires software.amazon.awssdk.profiles;
    requires software.amazon.awssdk.regions;
    requires software.amazon.awssdk.retries;
    requires software.amazon.awssdk.retries.api;
    requires software.amazon.awssdk.services.s3;
    requires software.amazon.awssdk.utils;
    requires static com.google.errorprone.annotations;
    requires static transitive org.jspecify;

    exports dev.varve.cli to
            dev.varve.bench;
    exports dev.varve.cli.bench to
            dev.varve.bench;
    exports dev.varve.cli.chart to
            dev.varve.bench;

    provides ch.qos.logback.classic.spi.Configurator with
            dev.varve.cli.server.LogConfiguration;

    opens dev.varve.cli to
            info.picocli;
    opens dev.varve.cli.backup to
            info.picocli;
    opens dev.varve.cli.bench to
            info.picocli;
    opens dev.varve.cli.bucket to
            info.picocli;
    opens dev.varve.cli.cluster to
            info.picocli;
    opens dev.varve.cli.doctor to
            info.picocli;
    opens dev.varve.cli.insight to
            info.picocli;
    opens dev.varve.cli.inspect to
            info.picocli;
    opens dev.varve.cli.quota to
            info.picocli;
    opens dev.varve.cli.server to
            info.picocli;
    opens dev.varve.cli.shards to
            info.picocli;
    opens dev.varve.cli.shell to
            info.picocli;
    opens dev.varve.cli.status to
            info.picocli;
    opens dev.varve.cli.transfer to
            info.picocli;
    opens dev.varve.cli.user to
            info.picocli;
}
