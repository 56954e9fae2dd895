package dev.varve.sharding.protocol;

import dev.varve.sequencer.shards.Intake;
import dev.varve.sequencer.shards.MergePlan;
import dev.varve.sequencer.shards.RowReader;
import dev.varve.sequencer.shards.RowWriter;
import java.nio.ByteBuffer;

/**
 * Asks any replica of a merge's source for the page that follows a position. Immutable.
 *
 * @param least a revision that the replica must have, besides that of the position
 */
public record PageRequest(MergePlan plan, Intake.Position position, long least) {

    /** Returns the revision that a replica needs for an answer. */
    public long neededRevision() {
        return Math.max(least, position.revision() + (position.part() == 0 ? 0 : 1));
    }

    /** Returns the bytes for a message. */
    public byte[] encode() {
        return position.write(plan.write(new RowWriter())).i64(least).finish();
    }

    /**
     * Decodes a request.
     *
     * @throws dev.varve.storage.StoreException of kind {@code CORRUPTION} if the bytes are no request
     */
    public static PageRequest decode(byte[] bytes) {
        return RowReader.decode(
                "the request for a page",
                ByteBuffer.wrap(bytes),
                in -> new PageRequest(MergePlan.read(in), Intake.Position.read(in), in.i64()));
    }
}
