package dev.varve.server.resp;

import dev.varve.service.admin.KeyEventsAdmin;
import dev.varve.service.admin.LibraryAdmin;
import dev.varve.service.admin.ScriptExchange;
import dev.varve.service.waits.Waits;

/** What Redis clients need of an open store, besides the services of the core. */
public record RedisServices(Waits waits, ScriptExchange scripts, LibraryAdmin libraries, KeyEventsAdmin keyEvents) {}
