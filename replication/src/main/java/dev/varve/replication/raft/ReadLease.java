package dev.varve.replication.raft;

import dev.varve.storage.io.Ticker;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The time for which a leader answers reads without asking other nodes. It starts when the leader began to ask a
 * majority that then confirmed it. It is shorter than the shortest time that those followers wait for their leader
 * ({@link ElectionHaste}). JRaft's own lease lasts longer than the followers wait, so no read may rely on it.
 *
 * <p>The lease assumes that the clocks of the nodes run at the same speed. It also assumes that no vote request from
 * before its start arrives after it, because of the network or because the candidate's disk was slow to store its own
 * vote. Thread-safe.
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

    /** Ends the lease for the rest of a term, whatever is confirmed later. */
    void forfeit(long term) {
        forfeitedTerm = term;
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
