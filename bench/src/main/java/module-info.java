/** Benchmarks of the engine and of the server. */
module dev.varve.bench {
    requires HdrHistogram;
    requires com.h2database.mvstore;
    requires dev.varve.cli;
    requires dev.varve.client;
    requires dev.varve.embedded;
    requires dev.varve.storage;
    requires info.picocli;
    requires io.netty.buffer;
    requires io.netty.codec.http;
    requires io.netty.transport;
    requires java.instrument;
    requires java.net.http;
    requires jdk.management;
    requires lmdbjava;
    requires rocksdbjni;
    requires static transitive org.jspecify;

    exports dev.varve.bench;

    opens dev.varve.bench.backup to
            info.picocli;
    opens dev.varve.bench.check to
            info.picocli;
    opens dev.varve.bench.deletions to
            info.picocli;
    opens dev.varve.bench.engines to
            info.picocli;
    opens dev.varve.bench.everything to
            info.picocli;
    opens dev.varve.bench.harness to
            info.picocli;
    opens dev.varve.bench.peers to
            info.picocli;
    opens dev.varve.bench.soak to
            info.picocli;
    opens dev.varve.bench.watches to
            info.picocli;
    opens dev.varve.bench.startup to
            info.picocli;
}
