/** Ranges of keys in several Raft groups: their catalogue, routing, splits and moves. */
module dev.varve.sharding {
    requires transitive dev.varve.replication;
    requires transitive dev.varve.sequencer;
    requires transitive dev.varve.storage;
    requires static com.google.errorprone.annotations;
    requires org.slf4j;
    requires static transitive org.jspecify;

    exports dev.varve.sharding;
    exports dev.varve.sharding.admin;
    exports dev.varve.sharding.balance;
    exports dev.varve.sharding.catalogue;
    exports dev.varve.sharding.jobs;
    exports dev.varve.sharding.leader;
    exports dev.varve.sharding.protocol;
    exports dev.varve.sharding.replicas;
}
