package dev.varve.replication.levels;

import dev.varve.commands.OverdueKeys;
import dev.varve.replication.members.KnownMembers;
import dev.varve.replication.members.NodeProfile;
import dev.varve.replication.members.PeerStatusTable;
import dev.varve.replication.raft.ReplicaNode;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.format.ClusterLevel;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;

/**
 * Gives a cluster that has deadlines the level at which all members hide overdue keys, as soon as they all can read and
 * allow it. The leader goes by their status, since asking them would keep other nodes from joining. Thread-safe.
 */
public final class ExpiryLevel {

    private static final long LOOK_MILLIS = 1000;

    private final ReplicaNode replica;
    private final KnownMembers known;
    private final PeerStatusTable statuses;
    private final LevelRaising levels;
    private final Executor blocking;
    private volatile boolean done;

    /** @param blocking runs tasks that may block */
    public ExpiryLevel(
            ReplicaNode replica,
            KnownMembers known,
            PeerStatusTable statuses,
            LevelRaising levels,
            NodeProfile profile,
            Executor blocking) {
        this.replica = replica;
        this.known = known;
        this.statuses = statuses;
        this.levels = levels;
        this.blocking = blocking;
        this.done = profile.maxLevel() < ClusterLevel.EXPIRY;
    }

    /** Starts to look, until the cluster has the level. */
    public void start(RaftTransport transport, OverdueKeys overdue) {
        transport.repeat(() -> done || overdue.areHidden(), LOOK_MILLIS, () -> {
            if (isPossible()) {
                blocking.execute(() -> {
                    if (!done && overdue.hasDeadlines()) {
                        levels.require(ClusterLevel.EXPIRY, 0, failure -> {}); // The next look tries again.
                    }
                });
            }
        });
    }

    private boolean isPossible() {
        if (replica.leadingTerm() == 0 || replica.state().clusterLevel() < ClusterLevel.DEADLINES) {
            return false;
        }
        List<String> members = new ArrayList<>(known.members().voters());
        members.addAll(known.members().learners());
        return statuses.allRead(members, ClusterLevel.EXPIRY);
    }

    public void close() {
        done = true;
    }
}
