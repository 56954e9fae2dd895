package dev.varve.redis.script;

import dev.varve.sequencer.sharing.Tenant;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Predicate;

/** The calls that have run for some milliseconds on this node, which {@code SCRIPT KILL} can end. Thread-safe. */
final class LongRuns {

    /** Bound while a thread runs a task that was killed before it had a thread. */
    private static final ScopedValue<Boolean> KILLED = ScopedValue.newInstance();

    private final Map<LuaCall, Tenant> calls = new HashMap<>();
    private boolean closed;

    /** Runs a task whose calls are killed as soon as they are long. */
    static void runKilled(Runnable task) {
        ScopedValue.where(KILLED, true).run(task);
    }

    /** Called by the thread that runs the call. */
    synchronized void add(LuaCall call, Tenant tenant) {
        calls.put(call, tenant);
        if (closed || KILLED.isBound()) {
            call.kill();
        }
    }

    /** Kills all calls, also later ones. */
    synchronized void close() {
        closed = true;
        var _ = kill(_ -> true);
    }

    /** Afterwards nobody kills the call. */
    synchronized void remove(LuaCall call) {
        calls.remove(call);
    }

    /** Kills the calls of some tenants, and returns whether there are any. */
    synchronized boolean kill(Predicate<Tenant> tenants) {
        boolean found = false;
        for (Map.Entry<LuaCall, Tenant> running : calls.entrySet()) {
            if (tenants.test(running.getValue())) {
                running.getKey().kill();
                found = true;
            }
        }
        return found;
    }
}
