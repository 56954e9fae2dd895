package dev.varve.sequencer.shards;

import dev.varve.storage.KeyRange;
import java.io.ByteArrayOutputStream;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Writes the value of a row: {@code docs/formats/shards.md}. Numbers are big-endian. */
public final class RowWriter {

    /** The first byte of each value. */
    static final int FORMAT = 1;

    /** The first byte of a descriptor or prepared row that names a merge. It needs level 9. */
    static final int FORMAT_WITH_MERGES = 2;

    private final ByteArrayOutputStream out = new ByteArrayOutputStream();

    public RowWriter() {
        this(false);
    }

    public RowWriter(boolean hasMerges) {
        u8(hasMerges ? FORMAT_WITH_MERGES : FORMAT);
    }

    public RowWriter u8(int value) {
        out.write(value);
        return this;
    }

    public RowWriter i32(int value) {
        return u8(value >> 24).u8(value >> 16).u8(value >> 8).u8(value);
    }

    public RowWriter i64(long value) {
        return i32((int) (value >> Integer.SIZE)).i32((int) value);
    }

    public RowWriter bytes(byte[] bytes) {
        i32(bytes.length);
        out.writeBytes(bytes);
        return this;
    }

    RowWriter range(KeyRange range) {
        return bound(range.start()).bound(range.end());
    }

    private RowWriter bound(byte @Nullable [] key) {
        return key == null ? u8(0) : u8(1).bytes(key);
    }

    <T> RowWriter list(List<T> elements, Consumer<T> writer) {
        i32(elements.size());
        elements.forEach(writer);
        return this;
    }

    <T> RowWriter optional(@Nullable T element, Consumer<T> writer) {
        u8(element == null ? 0 : 1);
        if (element != null) {
            writer.accept(element);
        }
        return this;
    }

    public byte[] finish() {
        return out.toByteArray();
    }
}
