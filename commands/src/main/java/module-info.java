/** Decides conditional writes in one order. */
@SuppressWarnings("module") // The named modules are compiled later, so javac cannot see them here.
module dev.varve.commands {
    requires transitive dev.varve.storage;
    requires static com.google.errorprone.annotations;
    requires org.slf4j;
    requires static transitive org.jspecify;

    exports dev.varve.commands;
    exports dev.varve.commands.collections;
    exports dev.varve.commands.copy;
    exports dev.varve.commands.events;
    exports dev.varve.commands.failures to
            dev.varve.cli,
            dev.varve.redis,
            dev.varve.replication,
            dev.varve.server,
            dev.varve.service,
            dev.varve.sharding;
    exports dev.varve.commands.functions;
    exports dev.varve.commands.operations;
    exports dev.varve.commands.quotas;
    exports dev.varve.commands.shards;
    exports dev.varve.commands.sharing;
    exports dev.varve.commands.users;
}
