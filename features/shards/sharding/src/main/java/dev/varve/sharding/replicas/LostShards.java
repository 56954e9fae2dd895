package dev.varve.sharding.replicas;

import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.RootReplica;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Intake;
import dev.varve.sequencer.shards.Trim;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.engine.StagedStore;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.engine.StoreRestore;
import dev.varve.storage.files.ShardDirectories;
import dev.varve.storage.files.StagedDirectories;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RevisionFrame;
import dev.varve.storage.format.RevisionGap;
import dev.varve.storage.io.Environment;
import dev.varve.storage.manifest.ManifestState;
import java.io.IOException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Gives a shard that has lost all replicas a new one on this node, from a staged store or without data. The new replica
 * is like the survivor of a recovery. Its methods wait for the disk. Used by one thread at a time.
 */
public final class LostShards {

    private static final Logger logger = LoggerFactory.getLogger(LostShards.class);

    private final Environment environment;
    private final StagedDirectories staged;
    private final ShardDirectories shards;

    /**
     * A staged store.
     *
     * @param descriptor its own one, at the end of its archive. A store from the archives of earlier shards has a
     *     {@link Descriptor#standIn}
     * @param lastMicros the cluster time of that end
     */
    public record Archive(Descriptor descriptor, long incarnation, long lastMicros) {}

    /**
     * The order to make a replica.
     *
     * @param shard its newest known descriptor
     * @param parent null if the parent is gone
     * @param archive the shard whose staged store is used, which may be an ancestor; 0 for an empty store
     */
    public record Rebirth(Descriptor shard, @Nullable Descriptor parent, int epoch, int archive) {}

    /**
     * The present state of the root.
     *
     * @param micros the cluster time
     * @param usersRevision the revision of the last change of users
     */
    public record Root(String node, long incarnation, int level, long revision, long micros, long usersRevision) {

        static Root of(String node, RootView view) {
            RootReplica replica = view.replica();
            return new Root(
                    node,
                    replica.store().incarnation(),
                    replica.level(),
                    view.revision(),
                    view.micros(),
                    view.known().table().revision());
        }
    }

    public LostShards(Environment environment, ShardDirectories shards) {
        this.environment = environment;
        this.staged = new StagedDirectories(environment, shards.data());
        this.shards = shards;
    }

    /** Returns the staged store of a shard, or null. */
    public @Nullable Archive archive(int shard) throws IOException {
        ManifestState state = staged.state(shard);
        if (state == null) {
            return null;
        }
        try (StagedStore copy = StagedStore.open(staged, state)) {
            return new Archive(
                    own(copy.store().state(), shard),
                    state.identity().incarnation(),
                    state.madeCheckpoint().timeMicros());
        }
    }

    /** Replaces the closed replica of a shard, if there is one. After a failure it may be called again. */
    public void enter(Rebirth order, Root root) throws IOException {
        int id = order.shard.id();
        try (StagedStore copy = open(order, root)) {
            adapt(copy.store(), order, root);
            String member = MessageIds.newMember(root.node, environment.random());
            copy.enter(shards, id, root.incarnation, order.epoch, member);
        }
        logger.warn(
                "shard {} has a new replica in epoch {}, {}",
                id,
                order.epoch,
                order.archive == 0 ? "without any key" : "from the archive of shard " + order.archive);
        // The store of an ancestor that still has keys may be needed for that shard too.
        Descriptor parent = order.parent;
        boolean isLast = parent == null || (parent.id() == order.archive && order.shard.mergedFrom() != null);
        staged.discard(order.archive != 0 && isLast ? order.archive : id);
    }

    private StagedStore open(Rebirth order, Root root) throws IOException {
        if (order.archive == 0) {
            return StagedStore.empty(staged, order.shard.id(), environment, root.micros);
        }
        ManifestState state = staged.state(order.archive);
        if (state == null || state.identity().incarnation() != root.incarnation) {
            throw new StoreException(
                    Kind.INVALID_ARGUMENT,
                    "node '" + root.node + "' no longer has the restored store of shard " + order.archive);
        }
        return StagedStore.open(staged, state);
    }

    /**
     * The revisions of the rows of descriptors tell feeds when a shard has begun, and when it was split. A missing row
     * of the parent gets a revision before the true one, and that of a child a revision after it. So a feed in between
     * stays in this shard, whose log begins later, and does not circle between two shards.
     */
    private static void adapt(StoreRestore store, Rebirth order, Root root) throws IOException {
        Descriptor shard = order.shard;
        StateMachine state = store.state();
        long settled = state.settledRevision();
        FrameEncoder early = ClusterLevel.add(new FrameEncoder(0), Math.max(root.level, state.clusterLevel()));
        if (Descriptor.storedIn(state, shard.parent()) == null) {
            (order.parent != null ? order.parent : Descriptor.unknown(shard.parent())).addTo(early);
        }
        // The root's leader may take the users of this shard for confirmed.
        FrameEncoder late = ShardUsers.addRow(new FrameEncoder(0), root.usersRevision);
        shard.addTo(late);
        for (Descriptor.Child child : shard.children()) {
            if (Descriptor.storedIn(state, child.id()) == null) {
                shard.first(child).addTo(late);
            }
        }
        if (order.archive != 0) {
            Descriptor archived = own(state, order.archive);
            Trim.addTo(late, archived); // Its foreign keys are outdated, or are the unfinished copy of a merge.
            Intake.addDelete(late);
            for (Descriptor.Child child : archived.children()) {
                if (archived.id() == shard.id() && !shard.children().contains(child)) { // The cluster has lost it.
                    late.add(FrameKind.DELETE, false, Frames.SYSTEM, Descriptor.key(child.id()), new byte[0]);
                }
            }
        }
        Trim.addTo(late, shard);
        store.write(early);
        var _ = store.jumpTo(root.micros);
        // A restored prepared row may yet be finished, with a commit revision from before the loss.
        long least = Math.max(root.micros, root.revision + 1);
        RevisionFrame stamp = new RevisionFrame(least, RevisionFrame.SETTLES_NOTHING);
        if (root.level >= ClusterLevel.VERSION_0_7) {
            long recovery = RevisionGap.recovery(root.incarnation, shard.id(), order.epoch);
            long end = Math.max(least - 1, store.end().nextRevision() - 1);
            stamp = state.gaps().record(new RevisionGap(settled, end, recovery), stamp, late, false);
        }
        store.write(late.behind(stamp));
    }

    private static Descriptor own(StateMachine state, int shard) throws IOException {
        Descriptor own = Descriptor.storedIn(state, shard);
        if (own == null) {
            throw new IOException("the restored store of shard " + shard + " has no descriptor");
        }
        return own;
    }
}
