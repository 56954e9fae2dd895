package dev.varve.server.resp;

import dev.varve.redis.script.Script;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Decides when the scripts that a connection sends count as loaded: at once, or, in a transaction with watched keys,
 * when the transaction has run. Used only on the connection's event loop.
 */
final class ScriptLoads {

    /** Null unless a transaction with watched keys is being planned. */
    private @Nullable Set<Script> deferred;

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
