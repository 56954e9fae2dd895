package dev.varve.redis.streams;

import dev.varve.sequencer.operations.Rows;
import dev.varve.storage.format.VarInt;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.Consumer;

/**
 * An entry of a stream.
 *
 * @param value the value of its row: fields and their values, each after its length
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
public record Entry(StreamId id, byte[] value) {

    public static Entry of(Rows.Row row) {
        return new Entry(StreamId.endOf(row.suffix()), row.value());
    }

    /** Returns the value of a row for fields that alternate with their values. */
    public static byte[] encode(List<byte[]> words) {
        int length = 0;
        for (byte[] word : words) {
            length = Math.addExact(length, Layout.sizeOf(word));
        }
        ByteBuffer value = ByteBuffer.allocate(length);
        for (byte[] word : words) {
            Layout.put(value, word);
        }
        return value.array();
    }

    /** Returns the number of fields and values together. */
    public int wordCount() {
        int count = 0;
        for (ByteBuffer source = ByteBuffer.wrap(value); source.hasRemaining(); count++) {
            int length = VarInt.getInt(source, value.length);
            source.position(source.position() + length);
        }
        return count;
    }

    /** Passes each field, and then its value. */
    public void forEachWord(Consumer<byte[]> action) {
        for (ByteBuffer source = ByteBuffer.wrap(value); source.hasRemaining(); ) {
            action.accept(Layout.get(source));
        }
    }
}
