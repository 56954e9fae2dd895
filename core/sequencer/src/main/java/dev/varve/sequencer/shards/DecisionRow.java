package dev.varve.sequencer.shards;

import dev.varve.storage.StoreException;
import java.nio.ByteBuffer;
import java.util.List;

/**
 * The row that says that an attempt is committed. It lies in the home until all participants have finished, and its
 * revision is the commit revision: {@code docs/formats/shards.md}. Immutable.
 */
public record DecisionRow(AttemptId attempt, List<Integer> participants) {

    /** The first byte of the keys of these rows. */
    public static final byte KIND = 11;

    public static byte[] key(AttemptId attempt) {
        return attempt.key(KIND);
    }

    /** Returns the lower bound of the rows of a home. */
    public static byte[] bound(int home) {
        return ByteBuffer.allocate(1 + Integer.BYTES).put(KIND).putInt(home).array();
    }

    /** Returns the value of the row. */
    public byte[] encode() {
        RowWriter out = new RowWriter();
        return out.list(participants, out::i32).finish();
    }

    /**
     * Decodes a row.
     *
     * @throws StoreException of kind {@code CORRUPTION} if the bytes are no such row
     */
    public static DecisionRow decode(byte[] key, byte[] value) {
        return RowReader.decode(
                "a decision row",
                ByteBuffer.wrap(value),
                in -> new DecisionRow(AttemptId.ofKey(key), in.list(in::i32)));
    }
}
