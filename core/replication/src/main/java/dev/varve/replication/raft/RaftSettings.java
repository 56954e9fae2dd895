package dev.varve.replication.raft;

import com.alipay.sofa.jraft.StateMachine;
import com.alipay.sofa.jraft.conf.Configuration;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.option.NodeOptions;
import com.alipay.sofa.jraft.option.RaftOptions;
import com.alipay.sofa.jraft.util.Utils;
import com.alipay.sofa.jraft.util.concurrent.DefaultFixedThreadsExecutorGroupFactory;
import com.alipay.sofa.jraft.util.concurrent.FixedThreadsExecutorGroup;
import java.util.List;

/** The settings of JRaft for a member. Everything is synced, and memory use is bounded. */
final class RaftSettings {

    private static final int MAX_APPEND_BYTES = 1 << 20;

    /**
     * A message of this size takes no further entry. So messages of small entries stay just below 512 KiB. From that
     * size on, G1 with its smallest regions gives an object regions of its own.
     */
    static final int MAX_BODY_BYTES = 480 << 10;

    /**
     * A new member gets a vote once it lacks at most this many entries. With JRaft's default of 1,000, a member could
     * vote before it has any data. If its vote is needed for a majority, nothing would be committed until it has caught
     * up. With a much smaller number, a member with a slow disk would never be added while clients write.
     */
    private static final int CATCH_UP_MARGIN = 128;

    /**
     * A new member gets a vote only if it also lacks at most this many bytes, or at most {@link #CATCH_UP_MARGIN_MIN}
     * entries. It must store them in two election timeouts. Otherwise a leader that needs its vote steps down.
     */
    static final long CATCH_UP_BYTES = 8 << 20;

    private static final int CATCH_UP_MARGIN_MIN = 8;

    private static final int RPC_THREADS = 6;

    /** The root's leader sends so many heartbeats in a round. */
    private static final int ROOT_HEARTBEATS = 10;

    /** A shard's leader sends half as many. */
    static final int SHARD_HEARTBEATS = 5;

    /** The threads that process the answers to the entries of all shards. They start at their first use. */
    private static final class ShardSenders {
        static final FixedThreadsExecutorGroup GROUP =
                DefaultFixedThreadsExecutorGroupFactory.INSTANCE.newExecutorGroup(
                        Utils.APPEND_ENTRIES_THREADS_SEND,
                        "varve-shard-send-",
                        Utils.MAX_APPEND_ENTRIES_TASKS_PER_THREAD,
                        true);

        private ShardSenders() {}
    }

    /**
     * Lets a leader wait two election timeouts for a majority before it steps down. JRaft's setter allows at most one.
     * Then a leader gives up after a pause that its followers would have sat out. JRaft also takes this time as its
     * lease for reads, but no read relies on that: see {@link ReadLease}.
     */
    private static final class PatientLeader extends NodeOptions {

        private final int leastMillis;

        PatientLeader(int electionMillis) {
            this.leastMillis = 2 * electionMillis;
        }

        /** JRaft's own value is longer while {@link ElectionHaste} waits for slow disks. */
        @Override
        public int getLeaderLeaseTimeoutMs() {
            return Math.max(leastMillis, super.getLeaderLeaseTimeoutMs());
        }
    }

    private RaftSettings() {}

    /** Returns the bytes of entries that are kept in memory for sending. */
    static long recentBytes(long heapBytes) {
        return Math.clamp(heapBytes / 32, 1 << 20, 16 << 20);
    }

    /**
     * Returns the places in each of the four queues of a node. A full queue blocks the node, so they should outlast a
     * link or a flush. But they are allocated at once, and 8,192 places take 1.4 MiB of the heap.
     */
    private static int queuePlaces(long heapBytes, boolean isRoot) {
        return Integer.highestOneBit(Math.clamp(heapBytes >> 15, 2048, 8192)) * (isRoot ? 2 : 1);
    }

    /**
     * Returns the number of entries that a new member may lack when it gets its vote.
     *
     * @param bytes size of the newest part of the log
     * @param entries number of entries in that part
     */
    static int catchUpMargin(long bytes, long entries) {
        return bytes == 0
                ? CATCH_UP_MARGIN
                : Math.clamp(CATCH_UP_BYTES * entries / bytes, CATCH_UP_MARGIN_MIN, CATCH_UP_MARGIN);
    }

    /** Returns a member as JRaft's peer. */
    static PeerId peer(String memberId) {
        PeerId peer = PeerId.parsePeer(memberId);
        if (peer == null) {
            throw new IllegalArgumentException("'" + memberId + "' is not the id of a member");
        }
        return peer;
    }

    /** @param founders ids of the members with which the group starts; only used while the log is empty */
    static NodeOptions of(ReplicaOptions options, RaftParts parts, StateMachine state, List<String> founders) {
        RaftOptions raft = new RaftOptions();
        raft.setSync(true);
        raft.setSyncMeta(true);
        raft.setMaxLogsInMemoryBytes(options.logMemoryBytes());
        raft.setMaxAppendBufferSize(MAX_APPEND_BYTES);
        raft.setMaxBodySize(MAX_BODY_BYTES);
        // Each message in flight to a follower may be in memory three times.
        raft.setMaxReplicatorInflightMsgs(Math.clamp(parts.heapBytes() / (32L * MAX_BODY_BYTES), 8, 64));
        raft.setMaxElectionDelayMs(options.electionSpreadMillis());
        raft.setElectionHeartbeatFactor(heartbeatFactor(options, ROOT_HEARTBEATS));
        raft.setDisruptorBufferSize(
                queuePlaces(parts.heapBytes(), parts.transport().shard() == 0));
        raft.setOpenStatistics(false);

        NodeOptions all = new PatientLeader(options.electionMillis());
        all.setServiceFactory(parts);
        all.setFsm(state);
        all.setRaftOptions(raft);
        Configuration configuration = new Configuration();
        founders.forEach(member -> configuration.addPeer(peer(member)));
        all.setInitialConf(configuration);
        all.setElectionTimeoutMs(options.electionMillis());
        all.setCatchupMargin(CATCH_UP_MARGIN);
        // Checkpoints depend on the growth of the log, not on time: see LogRetention.
        all.setSnapshotIntervalSecs(0);
        // JRaft requires URIs that are not blank. Our parts ignore them.
        all.setLogUri("varve");
        all.setRaftMetaUri("varve");
        all.setSnapshotUri("varve");
        all.setRpcConnectTimeoutMs(options.roundMillis()); // JRaft holds the lock of the node meanwhile.
        all.setRpcDefaultTimeout(4 * options.electionMillis());
        all.setRpcProcessorThreadPoolSize(RPC_THREADS);
        // Timers are not shared: see NodeTimers.
        if (parts.transport().shard() != 0) {
            setForShard(all, options);
        }
        return all;
    }

    /** Shards share with each other what never waits for a full disk. They share nothing of that with the root. */
    private static void setForShard(NodeOptions shard, ReplicaOptions options) {
        shard.setSharedTimerPool(true);
        shard.setSharedStepDownTimer(true);
        shard.setAppendEntriesExecutors(ShardSenders.GROUP);
        // JRaft's own timer is a little slower than the tick of the node, and sends only what the tick has left out.
        shard.getRaftOptions().setElectionHeartbeatFactor(heartbeatFactor(options, SHARD_HEARTBEATS - 1));
    }

    /** Heartbeats do not slow down with a longer election timeout, since a follower may have a shorter one. */
    private static int heartbeatFactor(ReplicaOptions options, int heartbeatsInRound) {
        return heartbeatsInRound * options.electionMillis() / options.roundMillis();
    }

    /** Returns JRaft's name of a group. That of the root is the name of the cluster. */
    static String group(String cluster, int shard) {
        return shard == 0 ? cluster : cluster + "-" + shard;
    }
}
