package dev.varve.storage.log;

import dev.varve.storage.format.Checksum;
import dev.varve.storage.format.Codec;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.UnsupportedVersionException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Reads and verifies single values. Allocates only the value itself, and is reused between reads. Not thread-safe.
 *
 * <p>If the file is mapped, the value is copied in two pieces: the frame's header with the key, and the value.
 * Otherwise one system call reads a small frame, and two read the pieces of a large one.
 */
public final class FrameReader {

    private static final int LARGEST_KEPT = 64 << 10;

    private final CRC32C crc = new CRC32C();
    private byte[] whole = new byte[2 << 10];
    private byte[] head = new byte[256];
    private ByteBuffer headView = view(head);

    private static ByteBuffer view(byte[] bytes) {
        return ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    /**
     * Reads the value of a put.
     *
     * @param key the expected key
     * @param flags the expected codec, marks and flag of an origin: see {@link Frames}
     * @param deadlineMicros the expected deadline, or 0
     * @param storedLength length of the value as stored
     * @param originalLength length of the uncompressed value
     * @param reach how far the read may go
     * @return null if the value is not available that way
     * @throws CorruptionException if the expected frame is not at this offset
     */
    public byte @Nullable [] value(
            Segment segment,
            int offset,
            byte[] key,
            int flags,
            long deadlineMicros,
            int storedLength,
            int originalLength,
            ReadMode reach)
            throws IOException {
        int headLength = prepareHead(flags, deadlineMicros, key);
        segment.requireBytes(offset, (long) headLength + storedLength);

        boolean compressed = (flags & Frames.CODEC_MASK) != Frames.NO_CODEC;
        try {
            boolean mapped = reach != ReadMode.MEMORY && segment.file().readMapped(head, 0, headLength, offset);
            if (mapped || (storedLength > LARGEST_KEPT && read(segment, offset, head, headLength, reach))) {
                byte[] stored = compressed ? room(storedLength) : new byte[storedLength];
                int from = offset + headLength;
                if (!(mapped && segment.file().readMapped(stored, 0, storedLength, from))
                        && !read(segment, from, stored, storedLength, reach)) {
                    return null;
                }
                verify(segment, offset, headLength, stored, 0, storedLength);
                requireMatch(segment, offset, key, flags, deadlineMicros, headLength, originalLength);
                return compressed
                        ? decompress(segment, offset, flags, stored, 0, storedLength, originalLength)
                        : stored;
            } else if (reach == ReadMode.MAPPING || storedLength > LARGEST_KEPT) {
                return null;
            }
            byte[] frame = room(headLength + storedLength);
            return read(segment, offset, frame, headLength + storedLength, reach)
                    ? valueIn(frame, 0, segment, offset, key, flags, deadlineMicros, storedLength, originalLength)
                    : null;
        } catch (InternalError e) {
            throw CorruptionException.unreadable(segment.name().toString(), offset, new IOException(e));
        }
    }

    /**
     * Like {@link #value}, for a frame that has already been read.
     *
     * @param bytes contains the frame from index {@code at} on
     */
    public byte[] valueIn(
            byte[] bytes,
            int at,
            Segment segment,
            int offset,
            byte[] key,
            int flags,
            long deadlineMicros,
            int storedLength,
            int originalLength)
            throws IOException {
        int headLength = prepareHead(flags, deadlineMicros, key);
        System.arraycopy(bytes, at, head, 0, headLength);
        int from = at + headLength;
        verify(segment, offset, headLength, bytes, from, storedLength);
        requireMatch(segment, offset, key, flags, deadlineMicros, headLength, originalLength);
        return (flags & Frames.CODEC_MASK) == Frames.NO_CODEC
                ? Arrays.copyOfRange(bytes, from, from + storedLength)
                : decompress(segment, offset, flags, bytes, from, storedLength, originalLength);
    }

    private int prepareHead(int flags, long deadlineMicros, byte[] key) {
        int length = Frames.HEADER_BYTES + Frames.extraBytes(Frames.withDeadline(flags, deadlineMicros)) + key.length;
        if (head.length < length) {
            head = new byte[2 * length];
            headView = view(head);
        }
        return length;
    }

    private void requireMatch(
            Segment segment, int offset, byte[] key, int flags, long deadlineMicros, int headLength, int originalLength)
            throws CorruptionException {
        int codec = flags & Frames.CODEC_MASK;
        if (headView.get(4) != FrameKind.PUT
                || (headView.get(5) & ~Frames.FIRST) != Frames.withDeadline(flags, deadlineMicros)
                || (deadlineMicros != 0 && headView.getLong(Frames.HEADER_BYTES) != deadlineMicros)
                || (codec != Frames.NO_CODEC
                        && headView.getInt(headLength - key.length - Integer.BYTES) != originalLength)
                || !Arrays.equals(head, headLength - key.length, headLength, key, 0, key.length)) {
            throw damaged(segment, offset, "the frame does not match its index entry");
        }
    }

    private static byte[] decompress(
            Segment segment, int offset, int flags, byte[] bytes, int from, int length, int originalLength)
            throws IOException {
        try {
            return Codec.ofFlags(flags).decompress(bytes, from, length, originalLength);
        } catch (IllegalArgumentException e) {
            throw damaged(segment, offset, "a value cannot be decompressed: " + e.getMessage());
        }
    }

    /** Fills the start of an array from the file. Returns false if {@code reach} does not allow that. */
    private static boolean read(Segment segment, int offset, byte[] target, int length, ReadMode reach)
            throws IOException {
        if (reach == ReadMode.MAPPING) {
            return false;
        }
        ByteBuffer bytes = ByteBuffer.wrap(target, 0, length);
        if (reach != ReadMode.DEVICE) {
            return segment.file().readResident(bytes, offset);
        } else if (segment.read(bytes, offset) < length) {
            throw damaged(segment, offset, "the file ends within a value");
        }
        return true;
    }

    private byte[] room(int length) {
        if (length > LARGEST_KEPT) {
            return new byte[length];
        }
        if (length > whole.length) {
            whole = new byte[Math.min(LARGEST_KEPT, 2 * length)];
        }
        return whole;
    }

    private void verify(Segment segment, int offset, int headLength, byte[] bytes, int from, int length)
            throws IOException {
        int flags = Byte.toUnsignedInt(headView.get(5));
        if (Frames.length(headView, 0) != (long) headLength + length) {
            throw damaged(segment, offset, "expected a frame of " + ((long) headLength + length) + " bytes");
        }
        crc.reset();
        crc.update(head, Integer.BYTES, headLength - Integer.BYTES);
        crc.update(bytes, from, length);
        if (headView.getInt(0) != ((int) crc.getValue() ^ Checksum.salt(segment.id(), offset))) {
            throw damaged(segment, offset, "a frame's checksum does not match");
        }
        if (FrameKind.isUnsupported(headView.get(4)) || Frames.areUnsupported(flags, Frames.STORED_FLAGS)) {
            throw new UnsupportedVersionException(segment.name() + " needs a newer Varve: the frame at offset " + offset
                    + " has kind " + Byte.toUnsignedInt(headView.get(4)) + " and flags " + flags);
        }
    }

    private static CorruptionException damaged(Segment segment, int offset, String reason) {
        return new CorruptionException(segment.name().toString(), offset, reason);
    }
}
