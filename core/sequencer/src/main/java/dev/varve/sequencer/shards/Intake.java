package dev.varve.sequencer.shards;

import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import java.nio.ByteBuffer;

/**
 * The row in which the target of a merge tracks its copy of the source: {@code docs/formats/shards.md}. Immutable.
 *
 * @param isOpen false once the merge is cancelled. The row then stays, and stops late orders
 * @param copiedBytes the size of the entries that the scan has copied since the last restart
 */
public record Intake(MergePlan plan, boolean isOpen, Position position, long copiedBytes, int restarts) {

    /** The key of the row has only this byte. */
    public static final byte KIND = 36;

    /**
     * How much of the source the copy has: all writes up to a revision, for the entries before a cursor.
     *
     * @param revision 0 before the first page
     * @param part the log entry with which the next write continues; 0 if the copy has no part of that write
     * @param cursor the index key with which the scan continues
     */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    public record Position(long revision, long part, byte[] cursor) {

        public static final Position START = new Position(0, 0, new byte[0]);

        /** Lies above all index keys. */
        private static final byte END = (byte) 0xff;

        /** Returns the cursor of a complete scan. */
        public static byte[] end() {
            return new byte[] {END};
        }

        public boolean isScanned() {
            return cursor.length > 0 && cursor[0] == END;
        }

        public RowWriter write(RowWriter out) {
            return out.i64(revision).i64(part).bytes(cursor);
        }

        public static Position read(RowReader in) {
            return new Position(in.i64(), in.i64(), in.bytes());
        }
    }

    public static byte[] key() {
        return new byte[] {KIND};
    }

    /** Returns whether a frame puts the row. It is the first one of a write that changes no key of the shard. */
    @SuppressWarnings("exports") // FrameCursor is exported only to some modules.
    public static boolean isPut(FrameCursor frame) {
        return frame.kind() == FrameKind.PUT && concerns(frame);
    }

    /** Returns whether a frame has the key of the row. */
    @SuppressWarnings("exports") // FrameCursor is exported only to some modules.
    public static boolean concerns(FrameCursor frame) {
        return frame.keyspace() == Frames.SYSTEM
                && frame.keyLength() == 1
                && frame.payload().get(frame.keyOffset()) == KIND;
    }

    /** Adds the row to a client write. */
    @SuppressWarnings("exports") // FrameEncoder is exported only to some modules.
    public FrameEncoder addTo(FrameEncoder frames) {
        return frames.add(FrameKind.PUT, frames.frames() == 0, Frames.SYSTEM, key(), encode());
    }

    /** Adds the delete of the row to a client write. */
    @SuppressWarnings("exports") // FrameEncoder is exported only to some modules.
    public static FrameEncoder addDelete(FrameEncoder frames) {
        return frames.add(FrameKind.DELETE, frames.frames() == 0, Frames.SYSTEM, key(), new byte[0]);
    }

    /** Returns the value of the row. */
    public byte[] encode() {
        RowWriter out = plan.write(new RowWriter()).u8(isOpen ? 1 : 0);
        return position.write(out).i64(copiedBytes).i32(restarts).finish();
    }

    /**
     * Decodes a row.
     *
     * @throws dev.varve.storage.StoreException of kind {@code CORRUPTION} if the bytes are no such row
     */
    public static Intake decode(byte[] value) {
        return RowReader.decode(
                "the intake of a merge",
                ByteBuffer.wrap(value),
                in -> new Intake(MergePlan.read(in), in.u8() != 0, Position.read(in), in.i64(), in.i32()));
    }
}
