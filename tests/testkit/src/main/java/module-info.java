/** Shared parts of the tests of all modules. */
module dev.varve.testkit {
    requires transitive dev.varve.storage;
    requires tools.jackson.core;
    requires static com.google.errorprone.annotations;
    requires static org.junit.jupiter.api;
    requires static transitive org.jspecify;

    exports dev.varve.testkit;
    exports dev.varve.testkit.cluster;
    exports dev.varve.testkit.history;
    exports dev.varve.testkit.network;
}
