package dev.varve.sequencer.quotas;

import dev.varve.storage.KeyRange;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * The uploads under one quota that have begun on this node's leaders, and have not ended. No count of the prefix sees
 * their chunks, since no key owns them yet. Each piece names the size of its upload so far, so a new leader knows an
 * upload from its next piece on. Guarded by the {@link QuotaMeter}.
 */
final class UnfinishedUploads {

    /** The slowest client sends a piece about once a minute. An upload that is silent for longer has lost its node. */
    static final long SILENCE_NANOS_MAX = TimeUnit.SECONDS.toNanos(90);

    /** @param replacedBytes the size of the value that the key has now */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    private record Upload(byte[] key, long bytes, long replacedBytes, long heardNanos) {}

    private final Map<Long, Upload> byGeneration = new HashMap<>();

    private long addedBytes;

    /** When the upload that has been silent for longest had its last piece. */
    private long oldestNanos;

    /** Returns how much the uploads add to the prefix. Several uploads of a key replace its value only once. */
    long addedBytes(long nowNanos) {
        if (!byGeneration.isEmpty() && nowNanos - oldestNanos > SILENCE_NANOS_MAX) {
            byGeneration.values().removeIf(upload -> nowNanos - upload.heardNanos > SILENCE_NANOS_MAX);
            recount();
        }
        return addedBytes;
    }

    /** Counts an upload, in place of what its earlier pieces have said. */
    void put(long generation, byte[] key, long bytes, long replacedBytes, long nowNanos) {
        byGeneration.put(generation, new Upload(key, bytes, replacedBytes, nowNanos));
        recount();
    }

    /** Stops counting an upload. Returns its size, or 0 if it was not counted. */
    long remove(long generation) {
        Upload removed = byGeneration.remove(generation);
        recount();
        return removed == null ? 0 : removed.bytes;
    }

    void removeAll(KeyRange range) {
        byGeneration.values().removeIf(upload -> range.contains(upload.key));
        recount();
    }

    private void recount() {
        Map<ByteBuffer, Long> byKey = new HashMap<>();
        for (Upload upload : byGeneration.values()) {
            oldestNanos = byKey.isEmpty() || upload.heardNanos - oldestNanos < 0 ? upload.heardNanos : oldestNanos;
            ByteBuffer key = ByteBuffer.wrap(upload.key);
            byKey.put(key, byKey.getOrDefault(key, -upload.replacedBytes) + upload.bytes);
        }
        addedBytes =
                byKey.values().stream().mapToLong(bytes -> Math.max(0, bytes)).sum();
    }
}
