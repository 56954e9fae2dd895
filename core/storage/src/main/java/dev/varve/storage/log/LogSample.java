package dev.varve.storage.log;

import dev.varve.storage.format.Codec;
import dev.varve.storage.format.FileHeader;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RecordHeader;
import dev.varve.storage.format.RecordType;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;

/**
 * Estimates what moving the values of log segments would gain. It reads the first {@value #SAMPLE_BYTES} bytes of up to
 * {@value #SEGMENTS} segments. So the same segments always give the same estimate. Frames are not verified, since
 * damage can only change the estimate. Not thread-safe.
 */
public final class LogSample {

    private static final int SEGMENTS = 32;
    private static final int SAMPLE_BYTES = 128 << 10;

    /** A scan reads larger values about as fast in any order. */
    private static final int SCATTERED_VALUE_BYTES = 16 << 10;

    /** Values count as scattered if a scan must jump to reach this part of them. */
    private static final double SCATTERED_PART = 0.25;

    /** A scan reads across a smaller gap between two values, and does not jump. */
    private static final int GAP_BYTES = 4 << 10;

    private final Codec codec;
    private final int inlineBytesMax;
    private final int compressedBytesMax;
    private final byte[] compressed;

    /** The sampled bytes of frames: as logged, and as a value segment would store them. */
    private long loggedBytes;

    private long storedBytes;

    private final List<Put> puts = new ArrayList<>();

    /** The key of a sampled frame, and its place in the log. */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    private record Put(byte[] key, long segment, int from, int to, boolean isSmall) {

        boolean follows(Put other) {
            return segment == other.segment && from >= other.to && from - other.to < GAP_BYTES;
        }
    }

    private LogSample(Codec codec, int inlineBytesMax, int compressedBytesMax) {
        this.compressedBytesMax = compressedBytesMax;
        this.codec = codec;
        this.inlineBytesMax = inlineBytesMax;
        this.compressed = new byte[codec.maxCompressedBytes(SAMPLE_BYTES)];
    }

    /**
     * Takes a sample. Leaves out segments that cannot be read.
     *
     * @param segments log segments, which must stay open meanwhile
     * @param inlineBytesMax values up to this size are in the tables, and are not moved
     * @param compressedBytesMax see {@link SegmentSet#compressedBytesMax}
     */
    public static LogSample of(List<Segment> segments, Codec codec, int inlineBytesMax, int compressedBytesMax) {
        LogSample sample = new LogSample(codec, inlineBytesMax, compressedBytesMax);
        int step = Math.ceilDiv(segments.size(), SEGMENTS);
        for (int i = 0; i < segments.size(); i += step) {
            try {
                sample.addSegment(segments.get(i));
            } catch (IOException e) {
                // Reads, merges and the scrub report the failure.
            }
        }
        return sample;
    }

    /** The size of a moved frame as a part of its size in the log. */
    public double storedPart() {
        return loggedBytes == 0 ? 1 : (double) storedBytes / loggedBytes;
    }

    /** True if scans would be faster with the values in key order. */
    public boolean isScattered() {
        puts.sort(Comparator.comparing(Put::key, Arrays::compareUnsigned));
        long scatteredBytes = 0;
        for (int i = 1; i < puts.size(); i++) {
            Put put = puts.get(i);
            scatteredBytes += put.isSmall && !put.follows(puts.get(i - 1)) ? put.to - put.from : 0;
        }
        return scatteredBytes > SCATTERED_PART * loggedBytes;
    }

    private void addSegment(Segment segment) throws IOException {
        ByteBuffer bytes = ByteBuffer.wrap(segment.readBytes(0, Math.min(SAMPLE_BYTES, segment.end())))
                .order(ByteOrder.LITTLE_ENDIAN);
        for (long at = FileHeader.BYTES; at + RecordHeader.BYTES <= bytes.limit(); ) {
            RecordHeader header = RecordHeader.read(bytes, (int) at, segment.id(), (int) at);
            if (header == null) {
                return;
            }
            if (header.type() == RecordType.WRITES) {
                addFrames(segment.id(), bytes, (int) at + RecordHeader.BYTES, (int)
                        Math.min(bytes.limit(), at + header.length()));
            }
            at += header.length();
        }
    }

    /** Adds the puts of a record. The sample may end within the value of the last one. */
    private void addFrames(long segment, ByteBuffer bytes, int from, int to) {
        for (int at = from; at + Frames.HEADER_BYTES <= to; ) {
            int keyAt = at + Frames.HEADER_BYTES + Frames.extraBytes(bytes.get(at + 5));
            int valueAt = keyAt + Short.toUnsignedInt(bytes.getShort(at + 8));
            long frameEnd = at + Frames.length(bytes, at);
            if (valueAt > to || frameEnd < valueAt) {
                return;
            }
            int end = (int) Math.min(to, frameEnd);
            if (bytes.get(at + 4) == FrameKind.PUT && frameEnd - valueAt > inlineBytesMax) {
                byte[] value = copy(bytes, valueAt, end);
                int length = frameEnd - valueAt > compressedBytesMax
                        ? 0
                        : codec.compress(value, 0, value.length, compressed, 0);
                loggedBytes += end - at;
                storedBytes += length == 0 ? end - at : valueAt - at + Integer.BYTES + length;
                boolean isSmall = frameEnd - valueAt <= SCATTERED_VALUE_BYTES;
                puts.add(new Put(copy(bytes, keyAt, valueAt), segment, at, end, isSmall));
            }
            at = end;
        }
    }

    private static byte[] copy(ByteBuffer bytes, int from, int to) {
        byte[] copy = new byte[to - from];
        bytes.get(from, copy);
        return copy;
    }
}
