package dev.varve.storage.compaction;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.index.IndexKey;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Rebuilds the frame in which a value was logged. */
public final class LoggedFrame {

    private LoggedFrame() {}

    /**
     * Rebuilds the frame of an entry with an inline value. The index does not store whether the frame was the first of
     * its client write. So both variants are tried, and the checksum decides.
     *
     * @return a cursor at the frame
     * @throws CorruptionException if the value is not the one that was logged
     */
    public static FrameCursor rebuild(byte[] indexKey, IndexEntry entry) throws IOException {
        FrameCursor frame = find(indexKey, entry);
        if (frame == null) {
            throw new CorruptionException(
                    "a value of another replica",
                    0,
                    "it is not the one that was logged with revision " + entry.revision());
        }
        return frame;
    }

    /** Like {@link #rebuild}, but returns null if the entry is not the one that was logged. */
    public static @Nullable FrameCursor find(byte[] indexKey, IndexEntry entry) throws IOException {
        int keyspace = IndexKey.keyspace(indexKey);
        byte[] key = IndexKey.key(indexKey, indexKey.length);
        byte[] value = entry.value() == null ? new byte[0] : entry.value();
        for (boolean first : new boolean[] {true, false}) {
            FrameCursor frame = FrameCursor.trusted(new FrameEncoder(key.length + 64)
                    .put(first, keyspace, key, value, entry.deadlineMicros(), entry.marks(), entry.origin())
                    .payload());
            if (frame.next() && frame.plainChecksum() == entry.checksum()) {
                return frame;
            }
        }
        return null;
    }
}
