/** The commands of Redis, as functions of a view of keys. */
module dev.varve.redis {
    requires transitive dev.varve.commands;
    requires dev.varve.lua;
    requires dev.varve.storage;
    requires static com.google.errorprone.annotations;
    requires static transitive org.jspecify;

    exports dev.varve.redis;
    exports dev.varve.redis.script;
}
