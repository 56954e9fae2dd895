package dev.varve.testkit;

import dev.varve.storage.Cursor;
import dev.varve.storage.Entry;
import dev.varve.storage.Lookup;
import dev.varve.storage.Mutation;
import java.util.Arrays;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/** An entry with the deadline of its key, or 0: what a store returns, or what its model expects. */
public record StoredEntry(byte[] key, byte[] value, long revision, long deadlineMicros) {

    /** Returns what a put of this revision stores. */
    public static StoredEntry of(Mutation.OfValue put, long revision) {
        return new StoredEntry(put.key(), put.value(), revision, put.deadlineMicros());
    }

    /** Returns the current entry of a cursor. */
    public static StoredEntry of(Cursor cursor) {
        return new StoredEntry(cursor.key(), cursor.value(), cursor.revision(), cursor.deadlineMicros());
    }

    /** Returns what a lookup found, or null. */
    public static @Nullable StoredEntry of(Lookup lookup) {
        Entry entry = lookup.entry();
        return entry == null
                ? null
                : new StoredEntry(entry.key(), entry.value(), entry.revision(), lookup.deadlineMicros());
    }

    /** Returns a short text. Entries with equal texts are equal, but for a collision of hashes. */
    String text() {
        return HexFormat.of().formatHex(key) + "=" + value.length + "#" + Arrays.hashCode(value) + "@" + revision
                + (deadlineMicros == 0 ? "" : " until " + deadlineMicros);
    }
}
