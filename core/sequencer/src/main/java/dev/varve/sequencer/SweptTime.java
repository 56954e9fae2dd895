package dev.varve.sequencer;

import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.storage.engine.DeadlineIndex;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import java.nio.ByteBuffer;
import java.util.List;

/**
 * The time before which the {@link DeadlineIndex} has nothing left to delete. It is a row of the system keyspace.
 * Tables list the deadlines of expired and replaced keys until merges drop them, and without this row each new leader
 * would look them all up again. As an operation, it writes the row.
 *
 * @param micros cluster time
 */
public record SweptTime(long micros) implements Operation {

    /** The key of the row. Its value is like that of the {@link ExpiryTime}. */
    @SuppressWarnings("MutablePublicArray") // No reader changes it.
    public static final byte[] KEY = {35};

    @Override
    public List<byte[]> keys() {
        return List.of();
    }

    @Override
    public boolean staysInShard() {
        return true;
    }

    @Override
    public Result apply(KeyView view) {
        WriteView keys = (WriteView) view;
        ForeignKeys shard = keys.prior().foreign;
        if (shard == null || !shard.hasIntake()) { // Expiry passes over the deadlines of a merge's copy.
            keys.deadlines().note(this);
        }
        return Result.of(0);
    }

    void addTo(FrameEncoder frames) {
        byte[] value = ByteBuffer.allocate(Long.BYTES).putLong(micros).array();
        frames.add(FrameKind.PUT, frames.frames() == 0, Frames.SYSTEM, KEY, value);
    }
}
