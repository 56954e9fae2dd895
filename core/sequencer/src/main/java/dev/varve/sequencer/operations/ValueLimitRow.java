package dev.varve.sequencer.operations;

import dev.varve.storage.StoreException;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * The system row with the size of the values for which each member of a cluster must have memory. It never falls. See
 * {@code docs/formats/requests.md}.
 */
public final class ValueLimitRow {

    private static final byte[] KEY = {38};

    private ValueLimitRow() {}

    /** Returns the size in the row of a store, or 0 if there is none. May wait for the disk. */
    @SuppressWarnings("exports") // StateMachine is exported only to some modules.
    public static int read(StateMachine state) {
        try {
            StateMachine.Found found = state.get(Frames.SYSTEM, KEY, Long.MAX_VALUE, false);
            return found == null ? 0 : ByteBuffer.wrap(found.value()).getInt();
        } catch (IOException e) {
            throw new StoreException(StoreException.Kind.IO, "cannot read the limit for values: " + e.getMessage(), e);
        }
    }

    /**
     * Returns the size that the row gets for a value. The steps are few, since each needs an answer from all members.
     * The first one is low, since smaller nodes cannot join afterwards.
     *
     * @param capacityBytes the largest value for which all members have memory
     */
    public static int stepFor(int valueBytes, int capacityBytes) {
        int step = ValueLimits.LARGE_BYTES_MIN;
        return Math.min(Math.ceilDiv(valueBytes, step) * step, capacityBytes);
    }

    /** Returns the write that sets the row. */
    @SuppressWarnings("exports") // FrameEncoder is exported only to some modules.
    public static FrameEncoder write(int bytes) {
        byte[] value = ByteBuffer.allocate(Integer.BYTES).putInt(bytes).array();
        return new FrameEncoder(0).add(FrameKind.PUT, true, Frames.SYSTEM, KEY, value);
    }
}
