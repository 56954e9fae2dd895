package dev.varve.redis.rdb;

import static dev.varve.redis.rdb.RdbException.require;

import dev.varve.sequencer.operations.Numbers;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Reads numbers and strings.
 *
 * <pre>
 * length = 00xxxxxx | 01xxxxxx u8 | 80 u32 | 81 u64                big-endian
 * string = length bytes | C0 i8 | C1 i16 | C2 i32                  a number stands for its digits; little-endian
 *        | C3 packed:length plain:length bytes                     compressed by LZF
 * </pre>
 */
public final class RdbInput {

    /** The limit of Redis for a string. */
    private static final int STRING_BYTES_MAX = 512 << 20;

    private static final int SKIPPED_PIECE_BYTES = 64 << 10;
    private static final String ENDS_EARLY = "it ends early";

    private final InputStream in;
    private final int version;
    private final LongConsumer memory;
    private long remainingBytes;
    private long heldBytes;

    /**
     * @param sizeBytes no more is read
     * @param memory receives the size of each array before it is allocated, and may throw. It receives a negative size
     *     when arrays are no longer needed
     */
    public RdbInput(InputStream in, long sizeBytes, int version, LongConsumer memory) {
        this.in = in;
        this.remainingBytes = sizeBytes;
        this.version = version;
        this.memory = memory;
    }

    public boolean hasRemaining() {
        return remainingBytes > 0;
    }

    boolean isOfValkey() {
        return version >= RdbVersions.OF_VALKEY_9;
    }

    // ---- Memory ----

    void hold(long bytes) {
        memory.accept(bytes);
        heldBytes += bytes;
    }

    /** Reads a count, and lets a reader read so many parts. The memory of each part is freed after it. */
    void repeat(Runnable reader) {
        for (long left = count(); left > 0; left--) {
            briefly(reader);
        }
    }

    /** Frees what a reader has held. */
    void briefly(Runnable reader) {
        long before = heldBytes;
        reader.run();
        hold(before - heldBytes);
    }

    // ---- Numbers ----

    public int unsignedByte() {
        try {
            int next = remainingBytes-- > 0 ? in.read() : -1;
            require(next >= 0, ENDS_EARLY);
            return next;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    long bigEndian(int bytes) {
        long number = 0;
        for (int i = 0; i < bytes; i++) {
            number = number << Byte.SIZE | unsignedByte();
        }
        return number;
    }

    /** Reads a number with a sign. */
    long littleEndian(int bytes) {
        return Long.reverseBytes(bigEndian(bytes)) >> (Long.SIZE - Byte.SIZE * bytes);
    }

    /** Reads a number of up to 64 bits. */
    long length() {
        return length(unsignedByte());
    }

    private long length(int first) {
        if (first < 0x80) {
            return first < 0x40 ? first : (first & 0x3f) << Byte.SIZE | unsignedByte();
        }
        require(first <= 0x81, "a length has an unknown form");
        return bigEndian(first == 0x80 ? Integer.BYTES : Long.BYTES);
    }

    /** Reads the number of the things that follow, each of which has at least one byte. */
    long count() {
        return available(length());
    }

    private long available(long bytes) {
        require(bytes >= 0 && bytes <= remainingBytes, ENDS_EARLY);
        return bytes;
    }

    // ---- Strings ----

    public byte[] string() {
        return Objects.requireNonNull(stringUpTo(Long.MAX_VALUE, _ -> {}));
    }

    /** Reads a string. If it is longer than a limit, offers it to a reader, checks the rest, and returns null. */
    byte @Nullable [] stringUpTo(long bytesMax, Consumer<LongString> reader) {
        int first = unsignedByte();
        if (first >= 0xc0 && first <= 0xc2) {
            return Numbers.text(littleEndian(1 << (first - 0xc0)));
        }
        boolean isPacked = first == 0xc3;
        long storedBytes = isPacked ? length() : length(first);
        long plainBytes = isPacked ? length() : storedBytes;
        available(storedBytes);
        require(plainBytes >= 0 && plainBytes / Lzf.RATIO_MAX <= storedBytes, Lzf.DAMAGED);
        Consumer<byte[]> filler =
                isPacked ? new Lzf(this, storedBytes, plainBytes)::expand : piece -> fill(piece, 0, piece.length);
        if (plainBytes > bytesMax) {
            LongString string = new LongString(plainBytes, filler);
            reader.accept(string);
            string.read(SKIPPED_PIECE_BYTES, (_, _) -> {});
            return null;
        }
        byte[] string = allocate(plainBytes);
        filler.accept(string);
        return string;
    }

    byte[] bytes(long length) {
        byte[] bytes = allocate(available(length));
        fill(bytes, 0, bytes.length);
        return bytes;
    }

    /** The caller has checked that the input has this many bytes left. */
    void fill(byte[] bytes, int offset, int length) {
        try {
            require(in.readNBytes(bytes, offset, length) == length, ENDS_EARLY);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        remainingBytes -= length;
    }

    private byte[] allocate(long length) {
        require(length <= STRING_BYTES_MAX, "a string has more than 512 MiB");
        hold(length);
        return new byte[(int) length];
    }
}
