package dev.varve.sequencer.shards;

import java.nio.ByteBuffer;

/**
 * Names one try of a spanning command. No two attempts have the same id.
 *
 * @param home the shard whose leader coordinates a write; {@link #READ} for a read
 * @param term the term of that leader. For a read it is a random number that its node has drawn at its start
 */
public record AttemptId(int home, long term, long number) {

    /** Stands for the home of a read, which has none. */
    public static final int READ = -1;

    public boolean isRead() {
        return home == READ;
    }

    /** Returns the key of this attempt's row of a kind. */
    byte[] key(byte kind) {
        return ByteBuffer.allocate(1 + Integer.BYTES + 2 * Long.BYTES)
                .put(kind)
                .putInt(home)
                .putLong(term)
                .putLong(number)
                .array();
    }

    public static AttemptId ofKey(byte[] key) {
        ByteBuffer in = ByteBuffer.wrap(key).position(1);
        return new AttemptId(in.getInt(), in.getLong(), in.getLong());
    }
}
