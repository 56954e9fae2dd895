package dev.varve.storage.versions;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.index.EntryKind;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.io.Misses;
import dev.varve.storage.io.ObjectPool;
import dev.varve.storage.log.FrameReader;
import dev.varve.storage.log.LogPosition;
import dev.varve.storage.log.ReadMode;
import dev.varve.storage.log.Segment;
import dev.varve.storage.log.SegmentSet;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Reads the values that index entries point to, and checks them against the index. Thread-safe. */
public final class LogValueReader {

    /** For all stores, since each reader may keep 64 KiB. */
    private static final ObjectPool<FrameReader> READERS = new ObjectPool<>(FrameReader::new);

    private final SegmentSet segments;

    public LogValueReader(SegmentSet segments) {
        this.segments = segments;
    }

    public SegmentSet segments() {
        return segments;
    }

    /**
     * The value of an entry that is not a tombstone.
     *
     * @param key the key without its keyspace
     * @param reach whether the read may go to the device
     * @return null if {@code reach} does not allow to read the value
     * @throws CorruptionException if the frame does not match the entry
     */
    public byte @Nullable [] read(byte[] key, IndexEntry entry, ReadMode reach) throws IOException {
        if (entry.kind() == EntryKind.INLINE) {
            return entry.value();
        }
        Segment segment = segment(entry);
        FrameReader reader = READERS.take();
        try {
            return reader.value(
                    segment,
                    LogPosition.offset(entry.position()),
                    key,
                    entry.flags(),
                    entry.deadlineMicros(),
                    entry.storedLength(),
                    entry.valueLength(),
                    reach);
        } finally {
            READERS.giveBack(reader);
        }
    }

    /**
     * Like {@link #read}, for an entry whose frame has been read.
     *
     * @param bytes the bytes with the frame
     * @param at index of the frame in {@code bytes}
     */
    byte[] readIn(byte[] bytes, int at, byte[] key, IndexEntry entry) throws IOException {
        FrameReader reader = READERS.take();
        try {
            return reader.valueIn(
                    bytes,
                    at,
                    segment(entry),
                    LogPosition.offset(entry.position()),
                    key,
                    entry.flags(),
                    entry.deadlineMicros(),
                    entry.storedLength(),
                    entry.valueLength());
        } finally {
            READERS.giveBack(reader);
        }
    }

    /** Notes the frame that an entry points to. */
    public void addTo(Misses misses, byte[] key, IndexEntry entry) throws CorruptionException {
        segment(entry).addTo(misses, LogPosition.offset(entry.position()), entry.frameBytes(key.length));
    }

    /** The segment that an entry points to. */
    public Segment segment(IndexEntry entry) throws CorruptionException {
        Segment segment = segments.find(LogPosition.segmentNumber(entry.position()));
        if (segment == null) {
            throw new CorruptionException("the index", 0, "an entry points to a missing segment");
        }
        return segment;
    }
}
