package dev.varve.storage.engine;

import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.Epochs;
import dev.varve.storage.format.RevisionGap;

/**
 * Tells whether a store may have lost the write of a revision: by its {@linkplain RevisionGap gaps}, and by the gap
 * that a recovered shard or a restarted store has yet to apply. No method blocks, and any thread may ask.
 */
public final class LostRevisions {

    private LostRevisions() {}

    /**
     * Returns whether keys may have been rolled back behind a revision that a client has seen. A shard counts all
     * revisions before the {@link #end}, since its locks tell other shards only that number.
     */
    public static boolean contain(StateMachine state, long revision) {
        if (state.shard() != 0) {
            return revision < end(state);
        }
        // In this order, since a gap is known before it is visible.
        return state.gaps().isAnnounced(revision, state.visibleRevision())
                || state.gaps().around(revision) != null;
    }

    /** Returns a revision from which on none is lost. */
    public static long end(StateMachine state) {
        return awaitGap(state) ? Long.MAX_VALUE : state.gaps().end();
    }

    private static boolean awaitGap(StateMachine state) {
        return awaitGap(state, Epochs.of(state.appliedTerm()));
    }

    /** Returns whether a shard was recovered, and has yet to apply the gap of that epoch. */
    public static boolean awaitGap(StateMachine state, int epoch) {
        return epoch > 0
                && state.shard() != 0
                && state.clusterLevel() >= ClusterLevel.VERSION_0_7
                && !state.gaps().endsWith(recovery(state, epoch));
    }

    /** Identifies the recovery that has begun an epoch of a shard. */
    public static long recovery(StateMachine state, int epoch) {
        return RevisionGap.recovery(state.manifestState().identity().incarnation(), state.shard(), epoch);
    }
}
