package dev.varve.storage.versions;

import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.index.BloomFilter;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.index.KeyCache;
import dev.varve.storage.index.Memtable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Walks some frames ahead of the {@link Applier}, and looks for their keys in the memtable and the cache. The keys are
 * looked for together, so that their misses in the processor's caches overlap. Guarded by the applier's lock.
 */
final class Lookahead {

    private final VersionSet versions;
    private final KeyCache keys;
    private final long[] hashes = new long[Memtable.EXPECTED_MAX];
    private byte[] key = new byte[256];

    private List<ByteBuffer> payloads = List.of();
    private int nextPayload;
    private @Nullable FrameCursor frames;

    /** By how many frames it is ahead. */
    private int lead;

    Lookahead(VersionSet versions, KeyCache keys) {
        this.versions = versions;
        this.keys = keys;
    }

    /** Announces the frames that will be applied. */
    void begin(List<ByteBuffer> coming) {
        payloads = coming;
        nextPayload = 0;
        lead = 0;
    }

    /** Forgets the frames. */
    void end() {
        payloads = List.of();
        frames = null;
    }

    /** @param isLast whether the frame is the last one of its payload */
    void beforeFrame(boolean isLast) throws IOException {
        if (lead == 0 && !payloads.isEmpty() && !(isLast && payloads.size() == 1)) {
            fetch();
        }
        lead = Math.max(0, lead - 1);
    }

    private void fetch() throws IOException {
        Memtable memtable = versions.current().active();
        for (FrameCursor frame; lead < hashes.length && (frame = next()) != null; lead++) {
            key = key.length < frame.keyLength() + 3 ? new byte[2 * (frame.keyLength() + 3)] : key;
            int prefix = IndexKey.writePrefix(key, frame.keyspace());
            frame.payload().get(frame.keyOffset(), key, prefix, frame.keyLength());
            memtable.expect(lead, key, prefix + frame.keyLength());
            hashes[lead] = BloomFilter.hash(key, prefix + frame.keyLength());
        }
        if (lead > 1) {
            keys.prefetch(hashes, lead);
            memtable.fetch(lead);
        }
    }

    private @Nullable FrameCursor next() throws IOException {
        while (frames == null || !frames.next()) {
            if (nextPayload == payloads.size()) {
                frames = null;
                return null;
            }
            frames = FrameCursor.trusted(payloads.get(nextPayload++));
        }
        return frames;
    }
}
