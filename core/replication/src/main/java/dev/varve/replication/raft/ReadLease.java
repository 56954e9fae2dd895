package dev.varve.replication.raft;

import dev.varve.storage.io.Ticker;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The time for which a leader answers reads without asking other nodes. It starts when the leader began to ask a
 * majority that then confirmed it. It is shorter than the time for which each of those voters withholds its vote
 * ({@link VotingNode}). JRaft's own lease lasts longer than that, so no read may rely on it.
 *
 * <p>Neither time depends on the election timeout, which may differ between nodes.
 *
 * <p>The lease assumes that the clocks of the nodes run at the same speed. Thread-safe.
 */
final class ReadLease {

    /** Percentage of the followers' waiting time, to allow for clock drift and rounding. */
    private static final int PERCENT = 90;

    private final long nanos;
    private final Ticker ticker;
    private volatile @Nullable Confirmed last;

    /** The last term in which this node has begun to hand over. */
    private volatile long forfeitedTerm;

    private record Confirmed(long term, long sinceNanos) {}

    /** @param electionMillis shortest time that followers wait for their leader */
    ReadLease(int electionMillis, Ticker ticker) {
        this.nanos = TimeUnit.MILLISECONDS.toNanos(electionMillis) * PERCENT / 100;
        this.ticker = ticker;
    }

    /** Reports that a majority has confirmed the leader of a term, which had asked it at this time or later. */
    void confirmed(long term, long askedNanos) {
        last = new Confirmed(term, askedNanos);
    }

    /** Ends the lease up to the end of a term, whatever is confirmed later. Returns the term of the former call. */
    long forfeit(long term) {
        long former = forfeitedTerm;
        forfeitedTerm = term;
        return former;
    }

    /** True if no other node can have been elected since the leader of this term was confirmed. */
    boolean holds(long term) {
        Confirmed confirmed = last;
        return confirmed != null
                && confirmed.term() == term
                && term > forfeitedTerm
                && ticker.nanos() - confirmed.sinceNanos() < nanos;
    }
}
