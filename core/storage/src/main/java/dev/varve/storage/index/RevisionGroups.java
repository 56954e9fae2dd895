package dev.varve.storage.index;

import dev.varve.storage.format.BlockBuilder;
import dev.varve.storage.format.VarInt;
import dev.varve.storage.io.ScanGuard;
import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The newest revision in each group of neighbouring data blocks of a table. A newer range tombstone hides the whole
 * group, so that a cursor can seek past it.
 *
 * <p>On disk this is a meta block that older readers ignore: an entry for each group, with the last key of the group
 * and {@code varint revision}. It is read through the block cache. The next group may have further versions of a
 * group's last key, but they are older than those in the group.
 */
final class RevisionGroups {

    private RevisionGroups() {}

    /** Appends a group to the meta block. */
    static void add(BlockBuilder block, byte[] lastKey, long newestRevision) {
        ByteBuffer payload = ByteBuffer.allocate(10);
        VarInt.put(payload, newestRevision);
        block.add(lastKey, lastKey.length, payload.flip());
    }

    /**
     * Checks whether all entries around a key are older than a revision. Narrows the stretch to the groups for which
     * the answer holds.
     *
     * @return true if all entries in the stretch are older
     */
    static boolean narrow(PagedBlock block, Stretch stretch, byte[] key, int length, long revision, ScanGuard guard)
            throws IOException {
        BlockCache cache = block.file().cache();
        PagedCursor groups = cache.takePagedCursor().open(block, guard);
        try {
            byte[] before = keyBefore(groups, key, length);
            boolean older = !groups.next() || newest(groups) < revision;
            byte[] last = groups.hasNext() ? groups.key() : null;
            while (older && last != null && isBelow(last, stretch.to()) && groups.next() && newest(groups) < revision) {
                guard.spend(1);
                last = groups.hasNext() ? groups.key() : null;
            }
            while (older && before != null && (stretch.from() == null || !isBelow(before, stretch.from()))) {
                byte[] earlier = keyBefore(groups, before, before.length);
                if (!groups.next() || newest(groups) >= revision) {
                    break;
                }
                before = earlier;
            }
            stretch.narrow(
                    before == null ? null : KeyStretch.behind(before), last == null ? null : KeyStretch.behind(last));
            return older;
        } finally {
            cache.giveBack(groups);
        }
    }

    /** Moves before the group of a key. Returns the last key of the previous group, or null if there is none. */
    private static byte @Nullable [] keyBefore(PagedCursor groups, byte[] key, int length) throws IOException {
        return groups.seekBelow(key, length, false) ? groups.key() : null;
    }

    private static boolean isBelow(byte[] key, byte @Nullable [] bound) {
        return bound == null || Arrays.compareUnsigned(key, bound) < 0;
    }

    private static long newest(PagedCursor group) throws IOException {
        try {
            return VarInt.get(group.payload());
        } catch (IllegalArgumentException | BufferUnderflowException e) {
            throw group.damaged(e.getMessage());
        }
    }
}
