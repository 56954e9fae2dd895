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
import java.util.Arrays;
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

    /** Half of all random keys are smaller than the key before them. Keys count as scattered from this part on. */
    private static final double SCATTERED_PART = 0.25;

    private final Codec codec;
    private final int inlineBytesMax;
    private final byte[] compressed;

    /** The sampled bytes of frames: as logged, as a value segment would store them, and those out of key order. */
    private long loggedBytes;

    private long storedBytes;
    private long descendingBytes;

    /** The last key in the current segment. */
    private byte[] lastKey = new byte[0];

    private LogSample(Codec codec, int inlineBytesMax) {
        this.codec = codec;
        this.inlineBytesMax = inlineBytesMax;
        this.compressed = new byte[codec.maxCompressedBytes(SAMPLE_BYTES)];
    }

    /**
     * Takes a sample. Leaves out segments that cannot be read.
     *
     * @param segments log segments, which must stay open meanwhile
     * @param inlineBytesMax values up to this size are in the tables, and are not moved
     */
    public static LogSample of(List<Segment> segments, Codec codec, int inlineBytesMax) {
        LogSample sample = new LogSample(codec, inlineBytesMax);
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
        return descendingBytes > SCATTERED_PART * loggedBytes;
    }

    private void addSegment(Segment segment) throws IOException {
        ByteBuffer bytes = ByteBuffer.wrap(segment.readBytes(0, Math.min(SAMPLE_BYTES, segment.end())))
                .order(ByteOrder.LITTLE_ENDIAN);
        lastKey = new byte[0];
        for (long at = FileHeader.BYTES; at + RecordHeader.BYTES <= bytes.limit(); ) {
            RecordHeader header = RecordHeader.read(bytes, (int) at, segment.id(), (int) at);
            if (header == null) {
                return;
            }
            if (header.type() == RecordType.WRITES) {
                addFrames(bytes, (int) at + RecordHeader.BYTES, (int) Math.min(bytes.limit(), at + header.length()));
            }
            at += header.length();
        }
    }

    /** Adds the puts of a record. The sample may end within the value of the last one. */
    private void addFrames(ByteBuffer bytes, int from, int to) {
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
                int length = codec.compress(value, 0, value.length, compressed, 0);
                loggedBytes += end - at;
                storedBytes += length == 0 ? end - at : valueAt - at + Integer.BYTES + length;
                byte[] key = copy(bytes, keyAt, valueAt);
                if (frameEnd - valueAt <= SCATTERED_VALUE_BYTES && Arrays.compareUnsigned(key, lastKey) < 0) {
                    descendingBytes += end - at;
                }
                lastKey = key;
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
