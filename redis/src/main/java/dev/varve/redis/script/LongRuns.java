package dev.varve.redis.script;

import dev.varve.commands.sharing.Tenant;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Predicate;

/** The calls that have run for some milliseconds on this node, which {@code SCRIPT KILL} can end. Thread-safe. */
final class LongRuns {

    private final Map<ScriptCall, Tenant> calls = new HashMap<>();

    synchronized void add(ScriptCall call, Tenant tenant) {
        calls.put(call, tenant);
    }

    /** Afterwards nobody kills the call. */
    synchronized void remove(ScriptCall call) {
        calls.remove(call);
    }

    /** Kills the calls of some tenants, and returns whether there are any. */
    synchronized boolean kill(Predicate<Tenant> tenants) {
        boolean found = false;
        for (Map.Entry<ScriptCall, Tenant> running : calls.entrySet()) {
            if (tenants.test(running.getValue())) {
                running.getKey().kill();
                found = true;
            }
        }
        return found;
    }
}
