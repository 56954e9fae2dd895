package dev.varve.sequencer.shards;

import java.nio.ByteBuffer;

/**
 * What the job of a merge has decided. Each of its orders carries the plan, and so does the {@link Intake}. Immutable.
 *
 * @param job the number of the job. Later jobs have higher numbers
 * @param merged the id of the new shard
 * @param targetVersion the version of the target's descriptor
 * @param sourceEpoch the epoch of the source's group
 */
public record MergePlan(long job, int merged, long targetVersion, Descriptor source, int sourceEpoch) {

    /** Returns the bytes for a message. */
    public byte[] encode() {
        return write(new RowWriter()).finish();
    }

    /**
     * Decodes a plan.
     *
     * @throws dev.varve.storage.StoreException of kind {@code CORRUPTION} if the bytes are no plan
     */
    public static MergePlan decode(byte[] bytes) {
        return RowReader.decode("the plan of a merge", ByteBuffer.wrap(bytes), MergePlan::read);
    }

    public RowWriter write(RowWriter out) {
        return out.i64(job)
                .i32(merged)
                .i64(targetVersion)
                .bytes(source.encode())
                .i32(sourceEpoch);
    }

    public static MergePlan read(RowReader in) {
        return new MergePlan(in.i64(), in.i32(), in.i64(), Descriptor.decode(in.bytes()), in.i32());
    }
}
