package dev.varve.cli.backup;

import dev.varve.backup.progress.Pause;
import dev.varve.backup.restore.RestoredKey;
import dev.varve.backup.restore.RestoredKeys;
import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.operations.Rows;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Reads restored keys in chunks, under the names that they get in the cluster. */
final class LostKeys {

    private static final int CHUNK_KEYS = 1_000;
    private static final int CHUNK_BYTES = 1 << 20;

    /** What a row adds to a write, besides its collection's key and its own bytes. */
    private static final int ROW_BYTES = 64;

    private final RestoredKeys restored;
    private final byte[] from;
    private final byte[] to;

    /**
     * @param from the prefix of all restored keys
     * @param to the prefix that takes its place
     */
    LostKeys(RestoredKeys restored, byte[] from, byte[] to) {
        this.restored = restored;
        this.from = from;
        this.to = to;
    }

    /** Returns the next keys that are wanted, in ascending order; none after the last. */
    List<RestoredKey> nextChunk(Predicate<RestoredKey> wanted) throws IOException {
        List<RestoredKey> chunk = new ArrayList<>();
        long bytes = 0;
        while (chunk.size() < CHUNK_KEYS && bytes < CHUNK_BYTES) {
            Pause.checkInterrupt();
            RestoredKey next = restored.next();
            if (next == null) {
                if (chunk.isEmpty() && restored.nextShard()) { // The rows of a chunk are read from its shard.
                    continue;
                }
                break;
            }
            RestoredKey key = renamed(next, from, to);
            if (wanted.test(key)) {
                chunk.add(key);
                bytes += size(key);
            }
        }
        return chunk;
    }

    /** Starts again before the first key. */
    void rewind() throws IOException {
        restored.rewind();
    }

    private static RestoredKey renamed(RestoredKey key, byte[] prefix, byte[] replacement) {
        int rest = key.key().length - prefix.length;
        byte[] name = new byte[replacement.length + rest];
        ByteBuffer.wrap(name).put(replacement).put(key.key(), prefix.length, rest);
        return new RestoredKey(name, key.value(), key.head(), key.deadlineMicros());
    }

    private static long size(RestoredKey key) {
        Head head = key.head();
        long rowsBytes = head == null ? 0 : head.sizeBytes() + head.count() * (key.key().length + ROW_BYTES);
        return rowsBytes + key.key().length + key.value().length;
    }

    /** Returns whether a key can share a write with others. */
    static boolean isSmall(RestoredKey key) {
        return size(key) < CHUNK_BYTES && (key.head() == null || key.isCollection());
    }

    /** Opens the rows of a collection or of a chunked string. */
    Rows rows(RestoredKey key) {
        return restored.rows(renamed(key, to, from));
    }

    boolean isExpired(RestoredKey key) {
        Duration left = restored.timeLeft(renamed(key, to, from));
        return left != null && !left.isPositive();
    }

    /** Returns the time to live of a key that had time left when it was compared. */
    @Nullable
    Duration ttl(RestoredKey key) {
        Duration left = restored.timeLeft(renamed(key, to, from));
        return left == null ? null : Duration.ofMillis(Math.max(1, left.toMillis()));
    }
}
