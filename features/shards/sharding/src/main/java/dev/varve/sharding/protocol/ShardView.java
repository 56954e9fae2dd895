package dev.varve.sharding.protocol;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Intake;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sequencer.shards.PreparedRow;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.engine.SystemChanges;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Purpose;
import dev.varve.storage.versions.RangeItem;
import dev.varve.storage.versions.RangeReader;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The descriptor and the prepared keys of one replica, for its readers. Both are in memory, and change just before the
 * rows become visible. So a reader checks them <em>after</em> it has read. Thread-safe.
 */
public final class ShardView {

    private static final Logger logger = LoggerFactory.getLogger(ShardView.class);

    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final StateMachine state;
    private final byte[] descriptorKey;
    private final PreparedKeys prepared;
    private final Account preparedMemory;
    private final @Nullable RecentWrites recentWrites;
    private volatile Descriptor descriptor = Descriptor.UNSHARDED;
    private volatile @Nullable Intake intake;
    private volatile @Nullable StoreException trouble;

    /** Used by the thread that applies entries. */
    private long triedNanos;

    /** Reads the rows of a store, and follows them from now on. No entry may be applied during this call. */
    public ShardView(Store store) {
        this.state = store.state();
        this.prepared = new PreparedKeys(state.environment().ticker()::nanos);
        this.preparedMemory = state.environment().allocator().open(Purpose.WORK);
        this.descriptorKey = Descriptor.key(state.shard());
        this.recentWrites = state.shard() == Descriptor.ROOT
                ? null
                : new RecentWrites(
                        state.environment().random().nextLong(), prepared, this::descriptor, state.recentDeletes());
        state.listenToSystem(new Listener());
        if (state.isSharded()) {
            load();
        }
    }

    /**
     * Returns the descriptor as of now. It is {@link Descriptor#UNSHARDED} until shards are enabled.
     *
     * @throws StoreException if there is {@link #trouble}
     */
    public Descriptor descriptor() {
        StoreException failure = trouble;
        if (failure != null) {
            throw failure;
        }
        return descriptor;
    }

    /** Returns the descriptor as of the revision of an open snapshot. May wait for the disk. */
    public Descriptor descriptorAt(long revision) {
        try {
            StateMachine.Found row = state.get(Frames.SYSTEM, descriptorKey, revision, false);
            return row == null ? Descriptor.UNSHARDED : Descriptor.decode(row.value());
        } catch (IOException e) {
            throw unreadable(e);
        }
    }

    /** Returns the intake row as of now, which may be closed; or null. */
    public @Nullable Intake intake() {
        return intake;
    }

    /**
     * Returns the revision of a merge that the descriptor names. May wait for the disk.
     *
     * @return 0 if this replica has not applied its part of the merge
     */
    public long mergeRevision(Merge merge) {
        if (state.shard() == merge.source()) {
            Merge own = descriptor().mergedInto();
            return own == null ? 0 : own.revision();
        }
        int other = state.shard() == merge.target() ? merge.merged() : merge.target();
        try {
            StateMachine.Found row = state.get(Frames.SYSTEM, Descriptor.key(other), Long.MAX_VALUE, false);
            return row == null ? 0 : row.revision();
        } catch (IOException e) {
            throw unreadable(e);
        }
    }

    public PreparedKeys prepared() {
        return prepared;
    }

    /** Returns null for the root, whose keys are never read together with those of a shard. */
    public @Nullable RecentWrites recentWrites() {
        return recentWrites;
    }

    /** Returns the revision up to which this replica has all writes, by their commit revisions. */
    public long settledRevision() {
        return state.settledRevision();
    }

    /** Returns why this replica cannot read its rows, or null. It tries again when it applies entries. */
    public @Nullable StoreException trouble() {
        return trouble;
    }

    /** Counts the prepared keys in the node's memory. Called by a replica that is certain to call {@link #close}. */
    public void begin() {
        prepared.chargeTo(preparedMemory);
    }

    /** Stops counting the prepared keys in the node's memory, since the replica has ended. */
    public void close() {
        preparedMemory.close();
    }

    private void load() {
        triedNanos = state.environment().ticker().nanos();
        long revision = state.openSnapshot();
        try (RangeReader rows = state.range(
                IndexKey.of(Frames.SYSTEM, new byte[] {PreparedRow.KIND}),
                IndexKey.of(Frames.SYSTEM, new byte[] {PreparedRow.KIND + 1}),
                true,
                revision)) {
            descriptor = descriptorAt(revision);
            StateMachine.Found intakeRow = state.get(Frames.SYSTEM, Intake.key(), revision, false);
            intake = intakeRow == null ? null : Intake.decode(intakeRow.value());
            for (RangeItem row = rows.next(); row != null; row = rows.next()) {
                prepared.add(PreparedRow.decodeLocks(row.key(), ByteBuffer.wrap(row.value())));
            }
            prepared.setUnknown(false);
            trouble = null;
        } catch (IOException | StoreException e) { // Such as damage, which another replica may repair.
            fail(e);
        } finally {
            state.releaseSnapshot(revision);
        }
    }

    private void fail(Exception cause) {
        if (trouble == null) {
            logger.error("shard {} cannot be read on this node until its rows are repaired", state.shard(), cause);
        }
        prepared.setUnknown(true);
        trouble = unreadable(cause);
    }

    private StoreException unreadable(Exception cause) {
        return new StoreException(
                StoreException.Kind.IO,
                "cannot read the rows that describe shard " + state.shard() + ": " + cause.getMessage(),
                cause);
    }

    private final class Listener implements SystemChanges {

        @Override
        public void applying(FrameCursor frame) {
            prepared.applying(frame);
            if (frame.kind() == FrameKind.PUT
                    && frame.keyLength() == descriptorKey.length
                    && frame.payload().get(frame.keyOffset()) == Descriptor.KIND
                    && Arrays.equals(frame.key(), descriptorKey)) {
                try {
                    descriptor = Descriptor.decode(frame.value());
                } catch (StoreException e) {
                    fail(e);
                }
            } else if (Intake.concerns(frame)) {
                try {
                    intake = Intake.isPut(frame) ? Intake.decode(frame.value()) : null;
                } catch (StoreException e) {
                    fail(e);
                }
            }
        }

        @Override
        public void published(long revision) {
            if (trouble != null && state.environment().ticker().nanos() - triedNanos >= RETRY_NANOS) {
                load();
            }
            prepared.published(revision);
        }
    }
}
