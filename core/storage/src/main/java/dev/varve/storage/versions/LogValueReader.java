package dev.varve.storage.versions;

import dev.varve.storage.format.Codec;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.Frames;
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
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Reads the values that index entries point to, and checks them against the index. Thread-safe. */
public final class LogValueReader {

    /** For all stores, since each reader may keep 64 KiB. */
    private static final ObjectPool<FrameReader> READERS = new ObjectPool<>(FrameReader::new);

    private final SegmentSet segments;
    private final SectionCache sections;

    /** Stands for this store in the cache. */
    private final Object store = new Object();

    /** Creates a reader that shares nothing with other stores. */
    public LogValueReader(SegmentSet segments) {
        this(segments, new SectionCache());
    }

    public LogValueReader(SegmentSet segments, SectionCache sections) {
        this.segments = segments;
        this.sections = sections;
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
        } else if (entry.valueLength() > ValuePart.WHOLE_BYTES_MAX && sections.isWanted(place(entry))) {
            return reach == ReadMode.DEVICE ? readAndCut(key, entry) : null;
        }
        return readFrame(key, entry, reach);
    }

    /**
     * Reads a part of a value that the part {@linkplain ValuePart#test selects}.
     *
     * @return the entry with the part as its value; null if {@code reach} does not allow to read it. The entry has no
     *     value if the caller must {@link #read} the whole value instead. That read prepares later reads of parts
     */
    public @Nullable IndexEntry readPart(byte[] key, IndexEntry entry, ValuePart part, ReadMode reach)
            throws IOException {
        Sections known = sections.want(place(entry));
        if (known == null || !known.canRead(part)) {
            return entry;
        }
        int offset = LogPosition.offset(entry.position());
        byte[] bytes = known.read(segment(entry), offset, offset + headBytes(key, entry), part, reach);
        return bytes == null ? null : entry.withValue(bytes);
    }

    private SectionCache.Place place(IndexEntry entry) {
        return new SectionCache.Place(store, entry.position());
    }

    private static int headBytes(byte[] key, IndexEntry entry) {
        return (int) (entry.frameBytes(key.length) - entry.storedLength());
    }

    /** Reads a whole value, and notes its sections. */
    private byte[] readAndCut(byte[] key, IndexEntry entry) throws IOException {
        if (entry.codec() == Frames.NO_CODEC) {
            byte[] value = Objects.requireNonNull(readFrame(key, entry, ReadMode.DEVICE));
            sections.put(place(entry), Sections.ofPlain(value));
            return value;
        }
        Segment segment = segment(entry);
        int offset = LogPosition.offset(entry.position());
        segment.requireBytes(offset, entry.frameBytes(key.length));
        byte[] frame = segment.readBytes(offset, (int) entry.frameBytes(key.length));
        byte[] value = readIn(frame, 0, key, entry);
        sections.put(
                place(entry),
                Sections.ofCompressed(Codec.ofFlags(entry.flags()), frame, headBytes(key, entry), value.length));
        return value;
    }

    private byte @Nullable [] readFrame(byte[] key, IndexEntry entry, ReadMode reach) throws IOException {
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
