package dev.varve.storage.io;

import java.nio.ByteBuffer;

/**
 * Lets a test see what the nodes of a cluster decide, so that it can check their invariants. A server has none. The
 * methods are called by any thread, and must neither block nor throw.
 */
public interface Witness {

    Witness NONE = new Witness() {};

    /** A member acts as the leader of a shard, or of the root for 0. Called many times in a term. */
    default void leads(String cluster, int shard, long term, String member) {}

    /**
     * A member is about to apply a committed entry.
     *
     * @param epoch the number of recoveries of the shard that the member knows
     * @param frames its writes, from 0 to the limit; must not be changed or kept
     */
    default void applies(String cluster, int shard, int epoch, long index, long term, ByteBuffer frames) {}

    /** An assertion has failed. Its error would only reach the log of a background thread. */
    default void broken(String invariant) {}
}
