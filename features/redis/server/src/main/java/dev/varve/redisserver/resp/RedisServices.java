package dev.varve.redisserver.resp;

import dev.varve.redisserver.cluster.KeyEventsAdmin;
import dev.varve.redisserver.cluster.LibraryAdmin;
import dev.varve.redisserver.cluster.ScriptExchange;
import dev.varve.redisserver.waits.Waits;

/** What Redis clients need of an open store, besides the services of the core. */
public record RedisServices(Waits waits, ScriptExchange scripts, LibraryAdmin libraries, KeyEventsAdmin keyEvents) {}
