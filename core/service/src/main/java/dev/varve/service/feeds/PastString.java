package dev.varve.service.feeds;

import dev.varve.replication.node.Replica;
import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.collections.KeyRows;
import dev.varve.sequencer.operations.ChunkedString;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredKeys;
import org.jspecify.annotations.Nullable;

/**
 * A chunked string as a write has left it. The stores keep such revisions only for seconds, so a reader that is behind
 * must {@linkplain RangeLogs#holdStrings hold} its position.
 *
 * @param revision the revision of the write in the log of that range
 * @param key empty to learn only whether the revision is readable
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
public record PastString(int range, long revision, byte[] key, int length) {

    /** Returns the value from the replica on this node, or null if there is none that has it. May wait for the disk. */
    public byte @Nullable [] readHere(RangeLogs logs) {
        Replica replica = logs.replica(range);
        try {
            return replica == null ? null : read(replica.store(), revision, key, 0, length);
        } catch (StoreException e) { // The store has noted any damage, and another replica may be sound.
            return null;
        }
    }

    /** Returns a slice of such a string, or null if a store does not have it. May wait for the disk. */
    public static byte @Nullable [] read(Store store, long revision, byte[] key, int offset, int length) {
        try (Snapshot past = store.reader().snapshotOfEdit(revision)) {
            if (past == null || key.length == 0) {
                return past == null ? null : new byte[0];
            }
            StoredKeys keys = StoredKeys.of(past);
            Stored stored = keys.key(key, -1, false);
            Head head = stored == null ? null : Head.of(stored);
            return head == null || !head.isChunked()
                    ? null
                    : new ChunkedString(KeyRows.reading(keys, key, head)).read(offset, length);
        }
    }
}
