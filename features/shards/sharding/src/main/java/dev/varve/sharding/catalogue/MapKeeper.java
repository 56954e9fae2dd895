package dev.varve.sharding.catalogue;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.node.NodeHost;
import dev.varve.replication.node.ShardReplica;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.PinRow;
import dev.varve.sequencer.shards.RestoredRow;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.sharding.replicas.ShardParts;
import dev.varve.sharding.replicas.ShardPlaces;
import dev.varve.storage.StoreException;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.engine.SystemChanges;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.Epochs;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.Frames;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.versions.RangeItem;
import dev.varve.storage.versions.RangeReader;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the latest {@link ShardMap} of a node. The map has a change of the catalogue before its writer gets an answer.
 * It also gets the descriptors in each replica that starts on the node, so it sees splits without the root.
 * Thread-safe.
 */
public final class MapKeeper implements ShardPlaces {

    private static final Logger logger = LoggerFactory.getLogger(MapKeeper.class);

    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final List<Runnable> listeners = new CopyOnWriteArrayList<>();

    /** Written under the monitor. */
    private volatile ShardMap map = ShardMap.UNSHARDED;

    /** The revision of the root at which the catalogue was read. A reopened root starts at an older one. */
    @GuardedBy("this")
    private long revision;

    /** The epoch of the root at that revision. A recovery of the root may have lost rows with higher revisions. */
    @GuardedBy("this")
    private int epoch;

    private volatile boolean unreadable;
    private volatile StoreException.Kind lastFailure = StoreException.Kind.IO;

    /** Starts to follow the replicas of a node, and gives the catalogue to its host. */
    public void follow(ShardHost host) {
        host.use(this);
        host.nodeHost().listen(new NodeHost.Listener() {
            @Override
            public void started(ShardReplica replica) {
                StateMachine state = replica.store().state();
                if (replica.shard() == Descriptor.ROOT) {
                    RootRows rows = new RootRows(state);
                    state.listenToSystem(rows);
                    rows.read();
                } else {
                    learnFrom(state);
                }
            }

            @Override
            public void ended(ShardReplica replica) {
                if (replica.shard() != Descriptor.ROOT
                        && ShardParts.view(replica).trouble() == null
                        && isUndone(replica)) {
                    forget(ShardParts.view(replica).descriptor());
                }
            }
        });
    }

    /** A node that returns after a recovery has replicas of earlier epochs, and of shards that no longer exist. */
    private boolean isUndone(ShardReplica replica) {
        Catalogue rows = catalogue();
        int shard = replica.shard();
        return ShardParts.view(replica).descriptor().id() == shard
                && (Epochs.of(replica.store().state().appliedTerm()) < rows.epoch(shard)
                        || !(rows.shards().contains(shard) || rows.isGone(shard)));
    }

    private void forget(Descriptor undone) {
        synchronized (this) {
            map = map.without(undone);
        }
        listeners.forEach(Runnable::run);
    }

    public ShardMap map() {
        return map;
    }

    public Catalogue catalogue() {
        return map.catalogue();
    }

    /** Returns whether the last attempt to read the catalogue has failed, so that {@link #catalogue} may be old. */
    public boolean isUnreadable() {
        return unreadable;
    }

    /** Returns whether the last failed read has met damage, or another error of the disk. */
    public StoreException.Kind lastFailure() {
        return lastFailure;
    }

    /** Adds a task that runs after each change of the map, without a lock of this object. */
    public void onChange(Runnable listener) {
        listeners.add(listener);
    }

    /** Takes note of a descriptor and of its children, unless newer ones are known. */
    public void learn(Descriptor descriptor) {
        if (!map.knows(descriptor)) {
            update(Catalogue.EMPTY, -1, List.of(descriptor));
        }
    }

    /** Forgets the revision of an earlier epoch. Returns false if a later epoch is known. */
    private synchronized boolean enter(int rowsEpoch) {
        if (rowsEpoch > epoch) {
            epoch = rowsEpoch;
            revision = 0;
        }
        return rowsEpoch == epoch;
    }

    private void update(Catalogue rows, long rowsRevision, List<Descriptor> seen) {
        synchronized (this) {
            map = map.with(rowsRevision >= revision ? rows : map.catalogue(), seen);
            revision = Math.max(revision, rowsRevision);
        }
        listeners.forEach(Runnable::run);
    }

    /** The store of a shard also has the descriptors of its recent ancestors, as they were at their splits. */
    private void learnFrom(StateMachine state) {
        long snapshot = state.openSnapshot();
        try {
            List<Descriptor> seen = descriptors(state, snapshot);
            if (!seen.stream().allMatch(map::knows)) {
                update(Catalogue.EMPTY, -1, seen);
            }
        } catch (IOException | StoreException e) { // The catalogue and other nodes have them too.
            logger.warn("cannot read the descriptors in the replica of shard {}", state.shard(), e);
        } finally {
            state.releaseSnapshot(snapshot);
        }
    }

    private static List<Descriptor> descriptors(StateMachine state, long snapshot) throws IOException {
        return rows(state, snapshot, Descriptor.KIND, Descriptor.KIND, row -> Descriptor.decode(row.value()));
    }

    private static <T> List<T> rows(
            StateMachine state, long snapshot, byte firstKind, byte lastKind, Function<RangeItem, T> decoder)
            throws IOException {
        List<T> decoded = new ArrayList<>();
        try (RangeReader rows = state.range(
                IndexKey.of(Frames.SYSTEM, new byte[] {firstKind}),
                IndexKey.of(Frames.SYSTEM, new byte[] {(byte) (lastKind + 1)}),
                true,
                snapshot)) {
            for (RangeItem row = rows.next(); row != null; row = rows.next()) {
                decoded.add(decoder.apply(row));
            }
        }
        return decoded;
    }

    /** Reads the rows of one replica of the root again after each change. They are few, and seldom change. */
    private final class RootRows implements SystemChanges {
        private final StateMachine state;

        /** Used by the thread that applies entries. It may have applied a change just before this object listened. */
        private boolean changed = true;

        private volatile long triedNanos;
        private volatile int readEpoch;

        RootRows(StateMachine state) {
            this.state = state;
        }

        @Override
        public void applying(FrameCursor frame) {
            int kind = frame.keyLength() == 0 ? 0 : frame.payload().get(frame.keyOffset());
            changed |= kind == Descriptor.KIND
                    || kind == PinRow.KIND
                    || (kind >= CatalogueRows.SETTINGS && kind <= CatalogueRows.JOB);
        }

        @Override
        public void published(long visible) {
            changed |= Epochs.of(state.appliedTerm()) != readEpoch;
            if (changed || (unreadable && state.environment().ticker().nanos() - triedNanos >= RETRY_NANOS)) {
                changed = false;
                read();
            }
        }

        synchronized void read() {
            triedNanos = state.environment().ticker().nanos();
            readEpoch = Epochs.of(state.appliedTerm());
            try {
                if (state.isSharded() || state.peek(Frames.SYSTEM, new byte[] {CatalogueRows.SETTINGS}) != null) {
                    readAll();
                }
                unreadable = false;
            } catch (IOException | StoreException e) { // Such as damage, which another replica may repair.
                if (!unreadable && state.isSharded()) {
                    logger.error("cannot read the catalogue of shards; this node runs no jobs until it can", e);
                }
                boolean isDamaged = e instanceof CorruptionException
                        || (e instanceof StoreException known && known.kind() == StoreException.Kind.CORRUPTION);
                lastFailure = isDamaged ? StoreException.Kind.CORRUPTION : StoreException.Kind.IO;
                unreadable = true;
            }
        }

        private void readAll() throws IOException {
            long snapshot = state.openSnapshot();
            try {
                Function<RangeItem, Catalogue.Change> decoder = row -> CatalogueRows.decode(row.key(), row.value());
                List<Catalogue.Change> rows = rows(state, snapshot, CatalogueRows.SETTINGS, CatalogueRows.JOB, decoder);
                rows.addAll(rows(state, snapshot, PinRow.KIND, PinRow.KIND, decoder));
                Catalogue read = Catalogue.empty(readEpoch).with(rows);
                update(read, enter(readEpoch) ? snapshot : -1, descriptors(state, snapshot));
            } finally {
                state.releaseSnapshot(snapshot);
            }
        }
    }

    @Override
    public List<Integer> shards() {
        return catalogue().shards();
    }

    @Override
    public List<String> nodes(int shard) {
        return map.nodes(shard);
    }

    @Override
    public List<String> voters(int shard) {
        return catalogue().voters(shard);
    }

    @Override
    public boolean isRetired(int shard) {
        return map.isRetired(shard);
    }

    @Override
    public boolean isGone(int shard) {
        return catalogue().isGone(shard);
    }

    @Override
    public boolean isPlanned(int shard) {
        return catalogue().isPlanned(shard);
    }

    @Override
    public int splittingParent(int shard) {
        return catalogue().splittingParent(shard);
    }

    @Override
    public Restored restored(int shard) {
        Catalogue.Listed row = unreadable ? null : catalogue().listed(shard);
        if (row == null) {
            return Restored.UNKNOWN;
        } else if (!RestoredRow.isAwaited(row.voters()) || row.epoch() > 0) {
            return Restored.OUTDATED;
        }
        return catalogue().jobOf(shard) == null ? Restored.AWAITED : Restored.UNKNOWN;
    }

    @Override
    public int epoch(int shard) {
        return catalogue().epoch(shard);
    }

    @Override
    public boolean holdsJoins() {
        return catalogue().holdsJoins();
    }
}
