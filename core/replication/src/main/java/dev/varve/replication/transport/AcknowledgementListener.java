package dev.varve.replication.transport;

/** Learns that a follower has accepted entries or a heartbeat. Called on the event loop, so it must not block. */
@FunctionalInterface
public interface AcknowledgementListener {

    /**
     * Takes one reply.
     *
     * @param member the follower's id, such as {@code a:17}
     * @param index the follower has the leader's log up to this entry
     * @param debt how far its flushes, merges or garbage collection are behind, from 0 to 1
     */
    void acknowledged(String member, long index, double debt);
}
