package dev.varve.protocol;

/** A value that is read in pieces, because it may not fit into memory. Its bytes never change. */
public interface LongValue {

    /** The size in which it is best read. A multiple of three, so that base64 needs no padding between pieces. */
    int PIECE_BYTES = 240 << 10;

    int length();

    /** Returns a part that lies within the value. May wait for the disk, or for another node. */
    byte[] read(int offset, int length);

    /** Returns the piece that begins at an offset, but no byte from {@code end} on. */
    default byte[] piece(int offset, int end) {
        return read(offset, Math.min(PIECE_BYTES, end - offset));
    }
}
