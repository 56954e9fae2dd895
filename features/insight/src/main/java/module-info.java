/** History, reports, the checks of doctor, and the console. */
module dev.varve.insight {
    requires dev.varve.http;
    requires dev.varve.protocol;
    requires dev.varve.replication;
    requires dev.varve.sequencer;
    requires dev.varve.service;
    requires dev.varve.storage;
    requires java.management;
    requires jdk.management;
    requires org.slf4j;
    requires static com.google.errorprone.annotations;
    requires static transitive org.jspecify;

    exports dev.varve.insight;
    exports dev.varve.insight.findings;
}
