package dev.varve.replication.raft;

import dev.varve.storage.engine.LostRevisions;
import dev.varve.storage.engine.NextGap;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.Epochs;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.format.RevisionFrame;
import dev.varve.storage.format.RevisionGap;
import dev.varve.storage.format.WriteParts;
import dev.varve.storage.log.LogEntry;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Lets a leader skip the revisions that clients may have seen on lost writes. An election loses no write, so that is
 * necessary in only two cases:
 *
 * <ul>
 *   <li>A shard was recovered. Its gap starts at the settled revision, since a lost finish can have any higher commit
 *       revision.
 *   <li>The leader has got no write from another leader since its node's start, so the files of all replicas may be old
 *       copies. With shards, the gap of the root ends with the jump of its time. The gap of a shard ends there too, or
 *       at the node's start if that is later, since the other shards may write from then on.
 * </ul>
 *
 * <p>Thread-safe, but the calls of {@link #stamp} must not overlap.
 */
final class LeaderGap {

    private final StateMachine state;

    /** Whether this process has applied a write of a leader that it has heard. The log then has the gap. */
    private volatile boolean continuous;

    /** The last term in which this node has proposed an entry. The other fields describe that term. */
    private long seenTerm;

    private boolean startsCluster;

    /** The revision before the first entry. */
    private long lastRevision;

    private @Nullable RevisionGap gap;

    private volatile Supplier<@Nullable RevisionGap> ofStart = () -> null;

    LeaderGap(StateMachine state) {
        this.state = state;
        this.continuous = state.log().lastIndex() == 0; // An empty store is no old copy.
    }

    /** See {@link ReplicaNode#skipAtStart}. */
    void skipAtStart(Supplier<@Nullable RevisionGap> due) {
        ofStart = due;
    }

    /** Called before this node decides commands as a leader. Conditions may come before its first entry. */
    void leads() {
        if (!continuous) {
            state.gaps().announce(state.visibleRevision());
        }
    }

    /** Returns whether {@link #applies} still needs to be called. */
    boolean followsEntries() {
        return !continuous;
    }

    /** Notes a committed entry of the present leader's term. Parts and entries without frames cannot have a gap. */
    void applies(LogEntry entry) {
        if (entry.type() == RecordType.WRITES
                && entry.payload().limit() > 0
                && WriteParts.numberOf(entry.payload()) == WriteParts.NONE) {
            continuous = true;
        }
    }

    /**
     * Adds the gap that is due to an entry of this leader, and returns the revision frame for that entry.
     *
     * @param usual the frame that the entry gets without a gap, or null
     * @param rows the frames behind the writes of the entry; empty unless the entry logs a jump of the time
     */
    @Nullable
    RevisionFrame stamp(
            long term, long timeMicros, @Nullable RevisionFrame usual, FrameEncoder rows, boolean hasWrites) {
        if (seenTerm != term) {
            seenTerm = term;
            startsCluster = !continuous && state.shard() == 0;
            lastRevision = state.visibleRevision();
            gap = null;
        }
        if (gap != null && state.gaps().has(gap)) {
            startsCluster = false;
            gap = null;
        }
        long next = usual == null ? timeMicros : Math.max(timeMicros, usual.leastRevision());
        RevisionGap due = gap == null ? choose(Epochs.of(term), next, rows.frames() > 0) : gap;
        gap = due;
        return due == null ? usual : state.gaps().record(due, usual, rows, !hasWrites && rows.frames() == 0);
    }

    private @Nullable RevisionGap choose(int epoch, long next, boolean logsJump) {
        if (LostRevisions.awaitGap(state, epoch)) {
            return new RevisionGap(state.settledRevision(), endBefore(next), LostRevisions.recovery(state, epoch));
        } else if (state.shard() != 0) {
            return ofStart.get();
        } else if (!startsCluster || state.clusterLevel() < ClusterLevel.VERSION_0_7) {
            startsCluster = false; // The rise of a running cluster's level is no start.
            return null;
        } else if (!state.isSharded()) {
            return NextGap.afterOpening(state);
        }
        return logsJump ? new RevisionGap(lastRevision, endBefore(next), RevisionGap.RESTART) : null;
    }

    private long endBefore(long next) {
        return Math.max(next - 1, state.visibleRevision());
    }
}
