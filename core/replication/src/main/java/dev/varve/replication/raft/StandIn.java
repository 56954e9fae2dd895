package dev.varve.replication.raft;

import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * What JRaft holds in place of the data of an entry; see {@link LargeEntries}. It never reaches the log or another
 * node. Real data cannot have its length: that is the time alone, or the time and at least one frame.
 *
 * @param ticket names the data in memory; 0 if only the log has it
 * @param sizeBytes the size of the real data
 */
record StandIn(long ticket, int sizeBytes) {

    static final int BYTES = Long.BYTES + Integer.BYTES;

    /** Returns the stand-in that the data of a JRaft entry is, or null. */
    static @Nullable StandIn in(@Nullable ByteBuffer data) {
        if (data == null || data.remaining() != BYTES) {
            return null;
        }
        ByteBuffer fields = data.slice();
        return new StandIn(fields.getLong(), fields.getInt());
    }

    ByteBuffer encode() {
        return ByteBuffer.allocate(BYTES).putLong(ticket).putInt(sizeBytes).flip();
    }
}
