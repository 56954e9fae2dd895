package dev.varve.sharding.protocol;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.sequencer.shards.RowReader;
import dev.varve.sequencer.shards.RowWriter;
import java.nio.ByteBuffer;

/**
 * The answer of a target's leader to an order of a merge. Immutable.
 *
 * @param copiedBytes the size of the entries that the scan has copied since the last restart
 * @param restarts how often the copy has restarted, because no replica of the source had its log position
 * @param trouble why the last page or the last attempt to commit has failed; empty if it has not
 */
public record MergeStatus(State state, long copiedBytes, int restarts, String trouble) {

    /** The state of a merge. The names are used in messages. */
    public enum State {
        /** The intake is open, and the scan or the log is incomplete. */
        COPYING,
        /** The copy has caught up with the source, so an attempt to commit may begin. */
        READY,
        /** The source was split, merged or recovered, or the target has another version. The job must cancel. */
        CHANGED,
        /** The decision is committed. This state is final. */
        MERGED,
        /** The target has committed that this job never merges. This state is final. */
        CANCELLED
    }

    /** Returns a status without progress. */
    public static MergeStatus of(State state) {
        return new MergeStatus(state, 0, 0, "");
    }

    /** Returns the bytes for a message. */
    public byte[] encode() {
        RowWriter out = new RowWriter().bytes(state.name().getBytes(UTF_8));
        return out.i64(copiedBytes).i32(restarts).bytes(trouble.getBytes(UTF_8)).finish();
    }

    /**
     * Decodes a status.
     *
     * @throws dev.varve.storage.StoreException of kind {@code CORRUPTION} if the bytes are no status
     */
    public static MergeStatus decode(byte[] bytes) {
        return RowReader.decode(
                "the status of a merge",
                ByteBuffer.wrap(bytes),
                in -> new MergeStatus(
                        State.valueOf(new String(in.bytes(), UTF_8)),
                        in.i64(),
                        in.i32(),
                        new String(in.bytes(), UTF_8)));
    }
}
