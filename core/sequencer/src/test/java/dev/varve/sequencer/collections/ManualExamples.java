package dev.varve.sequencer.collections;

import dev.varve.sequencer.operations.Rows;
import dev.varve.storage.Snapshot;
import dev.varve.storage.StoredKeys;

/** The examples in the manual of this package. */
final class ManualExamples {

    private ManualExamples() {}

    static void read(Snapshot snapshot, byte[] key, Rows.Visitor visitor) {
        // @start region=read :
        StoredKeys keys = StoredKeys.of(snapshot);
        Head head = Head.of(keys.key(key, -1, false));
        if (head != null) {
            KeyRows.reading(keys, key, head).forEach(visitor);
        }
        // @end
    }
}
