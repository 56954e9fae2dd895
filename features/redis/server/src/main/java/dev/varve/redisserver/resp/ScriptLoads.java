package dev.varve.redisserver.resp;

import dev.varve.redis.script.Script;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Decides when the scripts that a connection sends count as loaded: at once, or, in a transaction with watched keys,
 * when the transaction has run. It also collects what the current command has to tell the other nodes. Used only on the
 * connection's event loop.
 */
final class ScriptLoads {

    /** Null unless a transaction with watched keys is being planned. */
    private @Nullable Set<Script> deferred;

    private Changes unshared = Changes.NONE;

    /** What a command or transaction has done to the cache: a flush or none, and then some loads. */
    record Changes(boolean hasFlushed, List<Script> loaded) {
        static final Changes NONE = new Changes(false, List.of());
    }

    void noteLoad(Script script) {
        if (unshared.loaded.isEmpty()) {
            unshared = new Changes(unshared.hasFlushed, new ArrayList<>());
        }
        unshared.loaded.add(script);
    }

    void noteFlush() {
        unshared = new Changes(true, List.of());
    }

    /** Returns the changes that were noted since the last call. */
    Changes takeChanges() {
        Changes changes = unshared;
        unshared = Changes.NONE;
        return changes;
    }

    void add(Script script) {
        if (script.isLoaded()) {
            return;
        }
        if (deferred == null) {
            script.markLoaded();
        } else {
            deferred.add(script);
        }
    }

    /** Returns whether this connection may call a script by its name. */
    boolean has(@Nullable Script script) {
        return script != null && (script.isLoaded() || (deferred != null && deferred.contains(script)));
    }

    /** Plans commands, and returns their new scripts, which the caller must mark as loaded once they have run. */
    Set<Script> deferring(Runnable planning) {
        Set<Script> scripts = new HashSet<>();
        deferred = scripts;
        try {
            planning.run();
        } finally {
            deferred = null;
        }
        return scripts;
    }
}
