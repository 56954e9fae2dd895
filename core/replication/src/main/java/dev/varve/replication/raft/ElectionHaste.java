package dev.varve.replication.raft;

import com.google.errorprone.annotations.concurrent.GuardedBy;

/**
 * Decides how long a follower waits for its leader, and a candidate for votes. JRaft adds a random delay against split
 * votes. Thread-safe.
 *
 * <ul>
 * <li>The election timeout while there is a leader.
 * <li>A round while there is none. So a long timeout delays neither a start nor the repetition of an election.
 * <li>A short time after the leader's connection has ended. Then the leader has usually died or is cut off. If it is
 *     alive, its next heartbeat restores the timeout. The other nodes receive its heartbeats and do not vote against
 *     it (pre-vote).
 * <li>At least three times as long as this node took to save its vote for itself. The voters must save theirs, and
 *     their disks are usually as slow. Otherwise every candidate would give up just before it is elected.
 * <li>Twice as long after each election without a winner, since a voter's disk may be slower still.
 * </ul>
 */
final class ElectionHaste {

    /** Two heartbeats of a leader that opens another connection. */
    private static final int SHORT_MILLIS = 100;

    /** With the default round this allows 32 s, which is enough for syncs of several seconds. */
    private static final int DOUBLINGS_MAX = 6;

    /** A voter may have to finish a sync of its log, and to save the term before the vote. */
    private static final int SAVES = 3;

    private final int timeoutMillis;
    private final int roundMillis;
    private final Runnable changed;

    @GuardedBy("this")
    private boolean hasty;

    @GuardedBy("this")
    private boolean leaderless;

    /** The elections since there was a leader. All but the last one have failed. */
    @GuardedBy("this")
    private int elections;

    @GuardedBy("this")
    private long seenTerm;

    /** How long this node's last vote for itself took, or 0 if there has been a leader since. */
    @GuardedBy("this")
    private long saveMillis;

    private volatile int millis;
    private volatile int candidateMillis;

    /**
     * @param term the node's term at its start
     * @param changed run when one of the times has changed; must not block
     */
    ElectionHaste(int timeoutMillis, int roundMillis, long term, Runnable changed) {
        this.timeoutMillis = timeoutMillis;
        this.roundMillis = roundMillis;
        this.seenTerm = term;
        this.changed = changed;
        this.millis = timeoutMillis;
        this.candidateMillis = roundMillis;
    }

    /** Returns the shortest time that a follower ever waits. {@link ReadLease} depends on it. */
    static int leastMillis(int roundMillis) {
        return Math.min(roundMillis, SHORT_MILLIS);
    }

    /** Returns the time that a follower waits now. */
    int millis() {
        return millis;
    }

    /** Returns the time that a candidate waits for votes now. */
    int candidateMillis() {
        return candidateMillis;
    }

    /**
     * Reports that the leader's connection has ended. Returns true if the caller must call {@link #calm} after a while.
     */
    synchronized boolean leaderGone() {
        if (timeoutMillis <= SHORT_MILLIS || hasty) {
            return false;
        }
        hasty = true;
        update();
        return true;
    }

    /** Ends the short time. Called some time after the leader's connection has ended. */
    synchronized void calm() {
        hasty = false;
        update();
    }

    /** Reports how long this node took to save its vote for itself. */
    synchronized void stood(long newSaveMillis) {
        leaderless = true;
        saveMillis = newSaveMillis;
        update();
    }

    /** Reports that there is a leader. */
    synchronized void led() {
        leaderless = false;
        elections = 0;
        saveMillis = 0;
        calm();
    }

    /**
     * Checks the elections. Called periodically. A new term counts as one election, however far the term has jumped:
     * this node may have been away while the others had leaders.
     *
     * @param hasLeader whether there is a leader
     * @param term the newest term that this node knows
     */
    synchronized void look(boolean hasLeader, long term) {
        leaderless = !hasLeader;
        if (hasLeader) {
            elections = 0;
            saveMillis = 0;
        } else if (term > seenTerm && elections <= DOUBLINGS_MAX) {
            elections++;
        }
        seenTerm = Math.max(seenTerm, term);
        update();
    }

    @GuardedBy("this")
    private void update() {
        int least = elections > 1 ? roundMillis << (elections - 1) : hasty ? SHORT_MILLIS : roundMillis;
        int inElection = Math.clamp(SAVES * saveMillis, least, roundMillis << DOUBLINGS_MAX);
        int follower = leaderless || hasty ? inElection : timeoutMillis;
        int candidate = Math.max(inElection, roundMillis);
        if (follower != millis || candidate != candidateMillis) {
            millis = follower;
            candidateMillis = candidate;
            changed.run();
        }
    }
}
