package dev.varve.storage.index;

import dev.varve.storage.format.Frames;

/** The kinds of index entries. Tables store these codes, so they never change. */
public final class EntryKind {

    /** The value is in the log or in a value segment. */
    public static final byte POINTER = 1;
    /** The value is in the entry. */
    public static final byte INLINE = 2;
    /** The key was deleted. */
    public static final byte TOMBSTONE = 3;

    private EntryKind() {}

    /** The flags that an entry of this kind may have in a table: see {@link Frames}. */
    public static int flags(byte kind) {
        return switch (kind) {
            case POINTER -> Frames.EXPIRES | Frames.MARKS | Frames.ORIGIN | Frames.CODEC_MASK;
            case INLINE -> Frames.EXPIRES | Frames.MARKS | Frames.ORIGIN;
            default -> 0;
        };
    }
}
