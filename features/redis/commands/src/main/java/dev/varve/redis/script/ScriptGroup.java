package dev.varve.redis.script;

import dev.varve.sequencer.operations.KeyView;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** What the scripts of a transaction or a pipeline have in common, while they run on one view. Not thread-safe. */
final class ScriptGroup {

    /** How long the scripts that have ended have computed. */
    long computedNanos;

    /** How long they have taken, with their waits. */
    long elapsedNanos;

    /** The scripts that came from another node with their text. The cache may drop them before their next call. */
    private @Nullable Map<String, Script> carried;

    static ScriptGroup of(KeyView view) {
        return view.shared(ScriptGroup.class, ScriptGroup::new);
    }

    void carry(Script script) {
        carried = carried == null ? new HashMap<>() : carried;
        carried.put(script.name(), script);
    }

    @Nullable
    Script carried(String name) {
        return carried == null ? null : carried.get(name);
    }
}
