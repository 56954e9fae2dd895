/** Decides conditional writes in one order. */
@SuppressWarnings("module") // The named modules are compiled later, so javac cannot see them here.
module dev.varve.sequencer {
    requires transitive dev.varve.storage;
    requires static com.google.errorprone.annotations;
    requires org.slf4j;
    requires static transitive org.jspecify;

    exports dev.varve.sequencer;
    exports dev.varve.sequencer.collections;
    exports dev.varve.sequencer.copy;
    exports dev.varve.sequencer.events;
    exports dev.varve.sequencer.failures to
            dev.varve.cli,
            dev.varve.http,
            dev.varve.redis,
            dev.varve.replication,
            dev.varve.service,
            dev.varve.sharding;
    exports dev.varve.sequencer.functions;
    exports dev.varve.sequencer.operations;
    exports dev.varve.sequencer.quotas;
    exports dev.varve.sequencer.shards;
    exports dev.varve.sequencer.sharing;
    exports dev.varve.sequencer.users;
}
