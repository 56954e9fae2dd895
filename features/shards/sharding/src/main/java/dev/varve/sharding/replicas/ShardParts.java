package dev.varve.sharding.replicas;

import dev.varve.replication.node.HostedGroups;
import dev.varve.replication.node.ShardReplica;
import dev.varve.sequencer.WriteSequencer;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.sharing.ThreadShare;
import dev.varve.sharding.leader.LockBudgets;
import dev.varve.sharding.leader.ShardLeader;
import dev.varve.sharding.protocol.ShardCalls;
import dev.varve.sharding.protocol.ShardView;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.engine.StateMachine;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** What shards add to each replica, also to that of the root: its {@link ShardView} and its {@link ShardLeader}. */
public final class ShardParts implements HostedGroups.Follower {

    private static final Logger logger = LoggerFactory.getLogger(ShardParts.class);

    private final ShardView view;
    private volatile @Nullable ShardLeader leader;

    ShardParts(Store store) {
        this.view = new ShardView(store);
    }

    /** Returns the descriptor and the prepared keys of a replica, which a reader checks after it has read. */
    public static ShardView view(ShardReplica replica) {
        return ((ShardParts) replica.follower()).view;
    }

    /** Returns what takes the messages and orders while a replica leads; null before {@link #serve}. */
    public static @Nullable ShardLeader leader(ShardReplica replica) {
        return ((ShardParts) replica.follower()).leader;
    }

    /**
     * Lets a replica take part in the protocol between shards. Called once, before it first leads.
     *
     * @param runs see {@link ShardLeader#of}
     * @param handOver lets another node lead. It must not block
     */
    public static void serve(ShardReplica replica, ShardCalls calls, ThreadShare runs, Runnable handOver) {
        StateMachine state = replica.store().state();
        ShardLeader.Group group = new ShardLeader.Group() {
            @Override
            public boolean isSharded() {
                return state.isSharded();
            }

            @Override
            public long term() {
                return replica.leadingTerm();
            }

            @Override
            public void readIndex(Consumer<Boolean> succeeded) {
                replica.requests().readIndex(succeeded);
            }

            @Override
            public void handOver(StoreException reason) {
                logger.error("this node cannot lead shard {}, and hands over", state.shard(), reason);
                handOver.run();
            }
        };
        WriteSequencer sequencer = replica.requests().sequencerForShard();
        LockBudgets budgets =
                state.resources().shared(LockBudgets.class, () -> new LockBudgets(sequencer.sharedMemory()));
        ((ShardParts) replica.follower()).leader =
                ShardLeader.of(sequencer, state.shard(), calls, group, runs, budgets);
    }

    @Override
    public void begin() {
        view.begin();
    }

    @Override
    public Descriptor descriptor() {
        return view.descriptor();
    }

    @Override
    public boolean knowsKeys() {
        return view.trouble() == null;
    }

    @Override
    public boolean isRetired() {
        return knowsKeys() && view.descriptor().isRetired();
    }

    @Override
    public boolean owns(byte[] key) {
        return view.descriptor().has(key);
    }

    @Override
    public boolean isSettled(KeyRange range, long revision) {
        return view.descriptor().has(range) && !view.prepared().mayHave(range, revision);
    }

    @Override
    public void close() {
        view.close();
    }
}
