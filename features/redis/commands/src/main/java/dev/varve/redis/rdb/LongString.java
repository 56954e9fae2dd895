package dev.varve.redis.rdb;

import java.util.function.Consumer;
import java.util.function.ObjLongConsumer;

/** A string of an RDB file that is read piece by piece. The input goes on only after its last byte. */
public final class LongString {

    private final long length;
    private final Consumer<byte[]> filler;
    private long position;

    /** @param filler fills an array with the next bytes */
    LongString(long length, Consumer<byte[]> filler) {
        this.length = length;
        this.filler = filler;
    }

    public long length() {
        return length;
    }

    /** Passes on the bytes that are not read yet, in new arrays, each with its offset. */
    public void read(int pieceBytes, ObjLongConsumer<byte[]> pieces) {
        while (position < length) {
            byte[] piece = new byte[(int) Math.min(pieceBytes, length - position)];
            filler.accept(piece);
            position += piece.length;
            pieces.accept(piece, position - piece.length);
        }
    }
}
