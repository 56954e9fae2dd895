package dev.varve.sequencer.shards;

import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Reads what a {@link RowWriter} has written. */
public final class RowReader {

    private final ByteBuffer in;
    private final int format;

    private RowReader(ByteBuffer in) {
        this.in = in;
        this.format = u8();
    }

    /**
     * Decodes a value.
     *
     * @param what names the value in an error
     * @throws StoreException of kind {@code CORRUPTION} if the bytes are no such value
     */
    public static <T> T decode(String what, ByteBuffer value, Function<RowReader, T> fields) {
        return decode(what, value, RowWriter.FORMAT, fields);
    }

    /** Decodes a value that may also have the format with merges. */
    static <T> T decodeWithMerges(String what, ByteBuffer value, Function<RowReader, T> fields) {
        return decode(what, value, RowWriter.FORMAT_WITH_MERGES, fields);
    }

    private static <T> T decode(String what, ByteBuffer value, int formatMax, Function<RowReader, T> fields) {
        try {
            RowReader reader = new RowReader(value);
            if (reader.format < RowWriter.FORMAT || reader.format > formatMax) {
                throw new IllegalArgumentException("its format is unknown");
            }
            return fields.apply(reader);
        } catch (BufferUnderflowException | IllegalArgumentException e) {
            String reason = e.getMessage() == null ? "it ends early" : e.getMessage();
            throw new StoreException(StoreException.Kind.CORRUPTION, "cannot decode " + what + ": " + reason, e);
        }
    }

    boolean hasMerges() {
        return format == RowWriter.FORMAT_WITH_MERGES;
    }

    /** Returns whether an optional field follows. */
    public boolean hasMore() {
        return in.hasRemaining();
    }

    public int u8() {
        return Byte.toUnsignedInt(in.get());
    }

    public int i32() {
        return in.getInt();
    }

    public long i64() {
        return in.getLong();
    }

    public byte[] bytes() {
        byte[] bytes = new byte[count()];
        in.get(bytes);
        return bytes;
    }

    KeyRange range() {
        return new KeyRange(bound(), bound());
    }

    private byte @Nullable [] bound() {
        return u8() == 0 ? null : bytes();
    }

    <T> List<T> list(Supplier<T> reader) {
        List<T> elements = new ArrayList<>();
        for (int left = count(); left > 0; left--) {
            elements.add(reader.get());
        }
        return elements;
    }

    private int count() {
        int count = i32();
        if (count < 0 || count > in.remaining()) {
            throw new IllegalArgumentException("a length is " + count + ", but " + in.remaining() + " bytes follow");
        }
        return count;
    }
}
