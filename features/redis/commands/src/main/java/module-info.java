/** The commands of Redis, as functions of a view of keys. */
@SuppressWarnings("module") // The module for transfers is compiled later, so javac cannot see it here.
module dev.varve.redis {
    requires transitive dev.varve.sequencer;
    requires com.dynatrace.hash4j;
    requires dev.varve.lua;
    requires dev.varve.storage;
    requires static com.google.errorprone.annotations;
    requires static transitive org.jspecify;

    exports dev.varve.redis;
    exports dev.varve.redis.rdb to
            dev.varve.transfer;
    exports dev.varve.redis.script;
}
