package dev.varve.sharding.protocol;

import dev.varve.sequencer.shards.Intake;
import dev.varve.sequencer.shards.RowReader;
import dev.varve.sequencer.shards.RowWriter;
import dev.varve.sequencer.shards.Slice;
import dev.varve.storage.format.LostSpans;
import java.nio.ByteBuffer;

/** The answer to a {@link PageRequest}: {@code docs/formats/raft-messages.md}. Immutable. */
public sealed interface PageReply {

    /**
     * Changes that bring the copy to a further position.
     *
     * @param changes range deletes, and then at most one change of each key. Puts have their origins
     * @param isCurrent whether the copy then equals the replica that has answered
     * @param scannedBytes the size of the entries that the scan has passed
     */
    record Page(Slice changes, Intake.Position next, boolean isCurrent, long scannedBytes, Needs needs)
            implements PageReply {

        /** Returns the bytes for a message. */
        public byte[] encode() {
            byte[] head = head();
            byte[] tail = tail();
            return ByteBuffer.allocate(head.length + changes.frames().length + tail.length)
                    .put(head)
                    .put(changes.frames())
                    .put(tail)
                    .array();
        }

        /** Returns the bytes that precede the frames of the changes. */
        public byte[] head() {
            RowWriter out = next.write(new RowWriter()).u8(isCurrent ? 1 : 0).i64(scannedBytes);
            out.i32(needs.level).i64(needs.expiryMicros).i64(needs.usersRevision);
            return out.i32(changes.frames().length).finish();
        }

        /** Returns the bytes that follow the frames. A shard below level 10 has none. */
        public byte[] tail() {
            byte[] lost = needs.lost.encode();
            return lost.length == 0
                    ? lost
                    : ByteBuffer.allocate(Integer.BYTES + lost.length)
                            .putInt(lost.length)
                            .put(lost)
                            .array();
        }

        /**
         * Decodes a page.
         *
         * @throws dev.varve.storage.StoreException of kind {@code CORRUPTION} if the bytes are no page
         */
        public static Page decode(byte[] bytes) {
            return decode(ByteBuffer.wrap(bytes));
        }

        /** Like the other method, for a slice of a message. */
        public static Page decode(ByteBuffer bytes) {
            return RowReader.decode("the page of a merge", bytes, Page::read);
        }

        private static Page read(RowReader in) {
            Intake.Position next = Intake.Position.read(in);
            boolean isCurrent = in.u8() != 0;
            long scannedBytes = in.i64();
            int level = in.i32();
            long expiryMicros = in.i64();
            long usersRevision = in.i64();
            byte[] frames = in.bytes();
            LostSpans lost = in.hasMore() ? LostSpans.decode(in.bytes()) : LostSpans.NONE;
            Needs needs = new Needs(level, expiryMicros, usersRevision, lost);
            Slice.forEach(ByteBuffer.wrap(frames), _ -> {}); // Verifies the checksums.
            return new Page(new Slice(frames, false), next, isCurrent, scannedBytes, needs);
        }
    }

    /**
     * What the source has reached, and the merged shard must not lack.
     *
     * @param expiryMicros the time up to which deadlines have passed
     * @param usersRevision the revision of the root in the row of users
     * @param lost the revisions of which the source may lack a write
     */
    record Needs(int level, long expiryMicros, long usersRevision, LostSpans lost) {}

    /** The log no longer has the position. */
    record Compacted() implements PageReply {}

    /** The source has a later descriptor or epoch than the plan. */
    record Changed() implements PageReply {}

    /** No replica could answer now. */
    record Unavailable(String reason) implements PageReply {}
}
