package dev.varve.storage.log;

import dev.varve.storage.format.Checksum;
import dev.varve.storage.format.Codec;
import dev.varve.storage.format.CompressionBackoff;
import dev.varve.storage.format.FileHeader;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.StoreId;
import dev.varve.storage.format.ValueSegmentFooter;
import dev.varve.storage.io.BufferPool;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * Writes a value segment: header, frames, footer. Compresses uncompressed values where that saves space. Not
 * thread-safe.
 */
final class ValueSegmentWriter {

    /** A larger buffer for compression serves one value. */
    private static final int KEPT_BYTES_MAX = 1 << 20;

    private final Segment segment;
    private final Codec codec;
    private final boolean thorough;
    private final int compressedBytesMax;
    private final BufferPool buffers;
    private final ByteBuffer buffer;
    private ByteBuffer compressed = ByteBuffer.allocate(0);
    private int offset;
    private final ByteBuffer checksum = ByteBuffer.allocate(Integer.BYTES).order(ByteOrder.LITTLE_ENDIAN);
    private final CompressionBackoff backoff = new CompressionBackoff();
    private long frames;
    private long originalBytes;

    /**
     * @param segment a new segment
     * @param codec compresses values
     * @param thorough true to {@linkplain Codec#compressThoroughly take more time} for that
     * @param compressedBytesMax a larger value stays as it is
     * @param buffers pool of write buffers
     */
    ValueSegmentWriter(
            Segment segment, StoreId storeId, Codec codec, boolean thorough, int compressedBytesMax, BufferPool buffers)
            throws IOException {
        this.segment = segment;
        this.codec = codec;
        this.thorough = thorough;
        this.compressedBytesMax = compressedBytesMax;
        this.buffers = buffers;
        this.buffer = buffers.take(ValueSegments.BUFFER_BYTES);
        write(new FileHeader(FileKind.VALUES, storeId, segment.id()).encode());
    }

    Segment segment() {
        return segment;
    }

    /** Returns the size of the file so far. */
    int sizeBytes() {
        return offset;
    }

    /** True if a frame of this length still fits, since offsets in a file are limited to 31 bits. */
    boolean fits(int frameBytes) {
        return frameBytes <= Integer.MAX_VALUE - ValueSegmentFooter.BYTES - offset;
    }

    /**
     * Adds the cursor's current frame. Its bytes are in an array and have been verified.
     *
     * @return the new place and compression of the value
     */
    MovedValue add(FrameCursor frame) throws IOException {
        MovedValue moved = append(frame);
        if (compressed.capacity() > KEPT_BYTES_MAX) {
            compressed = ByteBuffer.allocate(0);
        }
        return moved;
    }

    private MovedValue append(FrameCursor frame) throws IOException {
        int at = offset;
        int salt = Checksum.salt(segment.id(), at);
        frames++;
        originalBytes += Frames.HEADER_BYTES
                + Frames.extraBytes(frame.flags() & ~Frames.CODEC_MASK)
                + frame.keyLength()
                + frame.originalLength();
        boolean isPlain = frame.codec() == Frames.NO_CODEC && frame.valueLength() <= compressedBytesMax;
        int stored = isPlain && (thorough || backoff.tries()) ? compress(frame) : 0;
        backoff.written(stored > 0 || frame.codec() != Frames.NO_CODEC);
        if (stored > 0) {
            int length = compressed.limit();
            compressed.putInt(0, Checksum.of(compressed, Integer.BYTES, length - Integer.BYTES) ^ salt);
            write(compressed);
            return new MovedValue(LogPosition.of(segment.number(), at), codec.flags(), stored);
        }
        // The checksum is copied, not recomputed. So it still proves what was logged.
        write(checksum.clear().putInt(frame.plainChecksum() ^ salt).flip());
        write(frame.payload().slice(frame.offset() + Integer.BYTES, frame.length() - Integer.BYTES));
        return new MovedValue(LogPosition.of(segment.number(), at), frame.codec(), frame.valueLength());
    }

    /**
     * Builds the frame with a compressed value, except its checksum. Returns the compressed length, or 0 if compression
     * does not save space.
     */
    private int compress(FrameCursor frame) {
        int prefix = frame.keyOffset() - frame.offset(); // The header, with any deadline and origin.
        int before = prefix + Integer.BYTES + frame.keyLength();
        int room = before + codec.maxCompressedBytes(frame.valueLength());
        if (compressed.capacity() < room) {
            compressed = ByteBuffer.allocate(room).order(ByteOrder.LITTLE_ENDIAN);
        }
        ByteBuffer source = frame.payload();
        int from = source.arrayOffset() + frame.valueOffset();
        int stored = thorough
                ? codec.compressThoroughly(source.array(), from, frame.valueLength(), compressed.array(), before)
                : codec.compress(source.array(), from, frame.valueLength(), compressed.array(), before);
        if (stored > 0) {
            compressed.clear().limit(before + stored);
            compressed
                    .put(0, source, frame.offset(), prefix)
                    .put(5, (byte) (frame.flags() | codec.flags()))
                    .putInt(10, stored)
                    .putInt(prefix, frame.valueLength())
                    .put(prefix + Integer.BYTES, source, frame.keyOffset(), frame.keyLength());
        }
        return stored;
    }

    private void write(ByteBuffer bytes) throws IOException {
        if (bytes.remaining() > buffer.remaining()) {
            drain();
        }
        int length = bytes.remaining();
        if (length > buffer.capacity()) {
            segment.file().write(bytes, offset);
        } else {
            buffer.put(bytes);
        }
        offset += length;
    }

    private void drain() throws IOException {
        buffer.flip();
        segment.file().write(buffer, offset - buffer.remaining());
        buffer.clear();
    }

    /** Writes the remaining bytes and syncs the file. Its name is not yet durable. This is the last call. */
    ValueSegmentInfo finish() throws IOException {
        int size = offset + ValueSegmentFooter.BYTES;
        write(new ValueSegmentFooter(frames).encode(segment.id(), size));
        drain();
        buffers.giveBack(buffer);
        segment.file().sync();
        segment.finish(size);
        return new ValueSegmentInfo(segment.id(), size, originalBytes);
    }
}
