package dev.varve.replication.messages;

import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.storage.KeyRange;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Encodes the body of a message between nodes, little-endian. A large body consists of pieces, and its large fields are
 * not copied. So these must not change while the body is in use. Not thread-safe.
 */
public final class BodyWriter {

    private static final int PIECE_BYTES = 128 << 10;

    /** The pieces before {@link #out}; null while there are none. */
    private @Nullable List<ByteBuffer> earlier;

    private int earlierBytes;

    private ByteBuffer out;

    public BodyWriter(int expectedBytes) {
        out = ByteBuffer.allocate(Math.min(expectedBytes, PIECE_BYTES)).order(ByteOrder.LITTLE_ENDIAN);
    }

    public BodyWriter u8(int value) {
        room(1).put((byte) value);
        return this;
    }

    /** Writes 1 for true, and 0 for false. */
    public BodyWriter flag(boolean value) {
        return u8(value ? 1 : 0);
    }

    BodyWriter u16(int value) {
        if (value < 0 || value > 0xffff) {
            throw new IllegalArgumentException("the number " + value + " is too large for its field of a message");
        }
        room(2).putShort((short) value);
        return this;
    }

    public BodyWriter i32(int value) {
        room(4).putInt(value);
        return this;
    }

    public BodyWriter i64(long value) {
        room(8).putLong(value);
        return this;
    }

    public BodyWriter shortBytes(byte[] bytes) {
        if (bytes.length > 0xffff) {
            throw new IllegalArgumentException("a key or text of " + bytes.length + " bytes is too long for a message");
        }
        u16(bytes.length);
        room(bytes.length).put(bytes);
        return this;
    }

    public BodyWriter longBytes(byte[] bytes) {
        return i32(bytes.length).append(bytes);
    }

    /** Writes an operation as {@link #longBytes}. The large arguments of a large one are not copied. */
    BodyWriter operation(EncodedOperation operation) {
        if (operation.sizeBytes() < PIECE_BYTES) {
            return longBytes(operation.encode());
        }
        List<byte[]> pieces = operation.encodeInPieces();
        i32(pieces.stream().mapToInt(piece -> piece.length).sum());
        pieces.forEach(this::append);
        return this;
    }

    private BodyWriter append(byte[] bytes) {
        if (bytes.length < PIECE_BYTES / 2) {
            room(bytes.length).put(bytes);
        } else {
            endPiece();
            add(ByteBuffer.wrap(bytes));
        }
        return this;
    }

    public BodyWriter text(String text) {
        return shortBytes(text.getBytes(StandardCharsets.UTF_8));
    }

    /** Writes how many elements there are, and then lets {@code element} write each one. */
    public <T> BodyWriter list(List<T> elements, Consumer<T> element) {
        i32(elements.size());
        elements.forEach(element);
        return this;
    }

    public BodyWriter texts(List<String> texts) {
        return list(texts, this::text);
    }

    /** Writes 0 for null, and otherwise 1 and the text. */
    public BodyWriter optionalText(@Nullable String text) {
        return text == null ? u8(0) : u8(1).text(text);
    }

    /** Like {@link #optionalText}, for {@link #longBytes}. */
    public BodyWriter optionalBytes(byte @Nullable [] bytes) {
        return bytes == null ? u8(0) : u8(1).longBytes(bytes);
    }

    public BodyWriter range(KeyRange range) {
        return optionalBytes(range.start()).optionalBytes(range.end());
    }

    /** Returns the size of the body so far. */
    public int sizeBytes() {
        return Math.addExact(earlierBytes, out.position());
    }

    /** Returns the body without a copy. The caller must not use this writer afterwards. */
    public List<ByteBuffer> pieces() {
        endPiece();
        return Objects.requireNonNull(earlier);
    }

    /** Returns the body. The caller owns the array and must not use this writer afterwards. */
    public byte[] bytes() {
        if (earlier == null) {
            return out.hasRemaining() ? Arrays.copyOf(out.array(), out.position()) : out.array();
        }
        ByteBuffer all = ByteBuffer.allocate(sizeBytes());
        pieces().forEach(piece -> all.put(piece.duplicate()));
        return all.array();
    }

    private ByteBuffer room(int more) {
        if (out.remaining() >= more) {
            return out;
        } else if (earlier == null && out.position() + more <= PIECE_BYTES) {
            int capacity = Math.min(out.position() + more + out.capacity(), PIECE_BYTES);
            out = ByteBuffer.allocate(capacity).order(ByteOrder.LITTLE_ENDIAN).put(out.flip());
        } else {
            endPiece();
            out = ByteBuffer.allocate(PIECE_BYTES).order(ByteOrder.LITTLE_ENDIAN);
        }
        return out;
    }

    /** The rest of the array takes the next fields. */
    private void endPiece() {
        ByteBuffer written = out.slice(0, out.position());
        out = out.slice().order(ByteOrder.LITTLE_ENDIAN);
        add(written);
    }

    private void add(ByteBuffer piece) {
        if (earlier == null) {
            earlier = new ArrayList<>();
        }
        earlier.add(piece);
        earlierBytes = Math.addExact(earlierBytes, piece.remaining());
    }
}
