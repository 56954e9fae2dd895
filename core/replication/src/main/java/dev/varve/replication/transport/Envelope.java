package dev.varve.replication.transport;

/**
 * The addressee of a request on the connections of the shards.
 *
 * @param shard the id of a shard, or 0 for the node itself
 * @param epoch the epoch of the shard's group. A replica takes no request of another epoch
 */
public record Envelope(int shard, int epoch) {

    /** Addresses the node itself, whichever replicas it has. */
    public static final Envelope NODE = of(0);

    static final int BYTES = 8;

    /** Addresses a shard in its first epoch. */
    public static Envelope of(int shard) {
        return new Envelope(shard, 0);
    }
}
