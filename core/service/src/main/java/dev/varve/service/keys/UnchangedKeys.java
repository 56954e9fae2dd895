package dev.varve.service.keys;

import dev.varve.sequencer.Condition.Unchanged;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.Reading;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.engine.LostRevisions;
import java.util.List;

/** Makes and checks the {@link Unchanged} conditions of single keys. */
public final class UnchangedKeys {

    private UnchangedKeys() {}

    public static List<Unchanged> since(List<byte[]> keys, long revision) {
        return keys.stream().map(key -> Unchanged.of(key, revision)).toList();
    }

    public static List<byte[]> keysOf(List<Unchanged> keys) {
        return keys.stream().map(Unchanged::key).toList();
    }

    public static void requireRights(Caller caller, List<byte[]> keys) {
        Caller now = caller.current();
        keys.forEach(key -> now.require(Permission.READ, key));
    }

    /** Returns whether some conditions hold in the replica of a read that has the time. May wait for the disk. */
    public static boolean hold(Reading reading, List<Unchanged> keys) {
        try (Snapshot snapshot = reading.snapshot()) {
            return keys.stream().allMatch(key -> holds(reading, reading.replica.keys(snapshot), key));
        }
    }

    /** @param live hides the keys that have expired */
    private static boolean holds(Reading reading, StoredKeys live, Unchanged condition) {
        reading.requireTime();
        if (LostRevisions.contain(reading.store.state(), condition.revision())) {
            return false;
        }
        Stored found = live.find(condition.key(), false);
        if (found != null) {
            return found.revision() <= condition.revision();
        }
        return reading.store.reader().newest().find(condition.key(), false) == null
                && !reading.store
                        .state()
                        .recentDeletes()
                        .mayHave(condition.key(), condition.range().end(), condition.revision(), () -> {});
    }
}
