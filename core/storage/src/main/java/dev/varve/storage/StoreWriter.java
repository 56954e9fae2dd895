package dev.varve.storage;

import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.engine.ClusterTime;
import dev.varve.storage.engine.NextGap;
import dev.varve.storage.engine.NodeResources;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RevisionFrame;
import dev.varve.storage.format.RevisionGap;
import dev.varve.storage.format.SpaceClaim;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.log.GroupCommit;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Writes to a store: checks and encodes a batch, refuses it if the store cannot take it now, and commits it through the
 * log.
 *
 * <p>Programs write through {@link Store}. The modules of the server take the steps one by one, since the order of
 * their writes, or a group of nodes, decides between encoding and logging. Thread-safe.
 *
 * @hidden
 */
// The frames are exported to the modules of the server only. Javadoc takes @hidden on types.
@SuppressWarnings({"exports", "InvalidBlockTag"})
public final class StoreWriter {

    private final StoreOptions options;
    private final StateMachine state;
    private final StoreCounters counters;
    private final Runnable openCheck;
    private volatile BatchEncoder encoder;

    /** Each write raises the store to this level, if it is below. */
    private volatile int levelDue;

    /** Each write records this gap until the store has it. */
    private volatile @Nullable RevisionGap gapDue;

    /** True if the store was created by this opening, so that no copy of it can have had other writes. */
    private final boolean created;

    /** Null in the store of a member of a group: the group writes to its log. */
    private final @Nullable GroupCommit commits;

    /**
     * A writer to an open store.
     *
     * @param member true if the store belongs to a member of a group
     * @param openCheck throws an exception if the store has been closed
     */
    StoreWriter(StoreOptions options, StateMachine state, StoreCounters counters, boolean member, Runnable openCheck) {
        this.options = options;
        this.state = state;
        this.counters = counters;
        this.openCheck = openCheck;
        this.encoder = new BatchEncoder(options);
        this.created = state.log().lastIndex() == 1 && state.log().recovered().records() == 0;
        this.commits = member ? null : state.log().groupCommit(this::committed, options.maxPendingBytes());
    }

    /**
     * Replaces the limit for values by the two limits of a server. From now on one value may exceed a batch. The caller
     * checks the size of new rows, since stored rows must remain movable under any limit.
     */
    public void limitValues(int valueBytesMax, int stringBytesMax) {
        encoder = new BatchEncoder(options, valueBytesMax, stringBytesMax);
    }

    /**
     * Lets the next write raise the store to {@link StoreOptions#maxLevel}. The row is a part of that write, so it
     * takes no revision of its own, and a store that is only read keeps its level. That write also
     * {@linkplain NextGap skips revisions}, unless the store is new. Not for the store of a member.
     */
    public void raiseLevel() {
        requireOwnLog();
        boolean isNew = created && state.log().lastIndex() == 1;
        if (state.clusterLevel() < ClusterLevel.USERS && isNew) {
            ClusterTime.begin(state);
        } else if (state.clusterLevel() < ClusterLevel.USERS) {
            // The time stood still while the store was closed. A deadline from before the jump would come too early.
            ClusterTime.jumpFirst(state, state.environment().wallMicros());
        }
        boolean isFirstCall = levelDue == 0;
        levelDue = options.maxLevel();
        if (isFirstCall && !created && level() >= ClusterLevel.VERSION_0_7) {
            gapDue = NextGap.afterOpening(state);
            state.gaps().announce(state.visibleRevision());
        }
    }

    /** Returns the level whose formats the next write may have. */
    public int level() {
        return Math.max(levelDue, state.clusterLevel());
    }

    /** Returns the revision up to which the next write skips, or 0. */
    public long gapEnd() {
        RevisionGap gap = gapDue;
        return gap == null ? 0 : gap.end();
    }

    /** Returns a write with the level and the gap that are due. */
    private GroupCommit.Write logWrite(
            FrameEncoder frames,
            @Nullable RevisionFrame stamp,
            Durability durability,
            GroupCommit.@Nullable Completion completion) {
        int level = levelDue;
        if (level > state.clusterLevel()) {
            ClusterLevel.add(frames, level);
        }
        RevisionGap gap = gapDue;
        RevisionFrame first = gap == null ? stamp : state.gaps().record(gap, stamp, frames, frames.frames() == 0);
        return new GroupCommit.Write(frames, first, durability != Durability.ACCEPTED, completion);
    }

    // ------------------------------------------------------------------------------------------------------ steps

    /**
     * Checks a batch and encodes it as the frames of one client write, with plain checksums.
     *
     * @throws StoreException if the batch is empty or over a limit
     */
    public FrameEncoder encode(WriteBatch batch) {
        return encoder.encode(batch);
    }

    /**
     * The first half of {@link Store#submit}, which takes longer for a large batch: checks and encodes it. The batch
     * must not be changed until the callback was called.
     *
     * @throws StoreException if the batch is empty or over a limit
     */
    public PreparedWrite prepare(WriteBatch batch, Durability durability, WriteCallback callback) {
        return prepare(batch, encoder.encode(batch), durability, callback);
    }

    /**
     * Like {@link #prepare(WriteBatch, Durability, WriteCallback)}, for a batch that is encoded already. Its frames may
     * also change system data.
     *
     * @param batch may be empty if its frames are not
     */
    public PreparedWrite prepare(WriteBatch batch, FrameEncoder frames, Durability durability, WriteCallback callback) {
        return prepare(batch, frames, null, durability, callback);
    }

    /**
     * Like the other methods, with the revisions of a shard.
     *
     * @param frames none for a raise
     * @param stamp the frame that begins the entry; null for none
     */
    public PreparedWrite prepare(
            WriteBatch batch,
            FrameEncoder frames,
            @Nullable RevisionFrame stamp,
            Durability durability,
            WriteCallback callback) {
        GroupCommit.Write write = logWrite(
                frames,
                stamp,
                durability,
                (revision, failure) ->
                        callback.completed(revision, failure == null ? null : StoreFailures.writing(failure)));
        return () -> submit(batch, write, callback);
    }

    /**
     * Refuses a batch that the store cannot take now, before anything is logged. The leader of a group calls this
     * before it proposes a write, and so keeps the reserve for deletes on its disk.
     *
     * @throws StoreException of kind {@code DISK_FULL}, {@code BLOCKED}, {@code LOG_FAILED} or {@code CLOSED}
     */
    public void admit(WriteBatch batch) {
        openCheck.run();
        StoreException failure = failure();
        if (failure != null) {
            throw failure;
        }
        StoreException tooLarge = tooLarge();
        if (tooLarge != null && claim(batch) == SpaceClaim.DATA) {
            throw tooLarge;
        }
        if (state.lacksSpace() && claim(batch) == SpaceClaim.DATA) {
            CollectionChanges collections = batch.collections();
            long bytes = collections == null ? 0 : collections.sizeBytes();
            bytes += batch.mutations().stream()
                    .mapToLong(each ->
                            each instanceof Mutation.OfValue put ? put.key().length + (long) put.value().length : 0)
                    .sum();
            throw diskFull(
                    collections != null && collections.isInParts()
                            ? "a write beyond --max-batch-bytes counts as data, also if it only deletes, and "
                            : "the write has " + bytes + " bytes, and ");
        }
    }

    /** Returns the refusal of new data if the node has too many files for its memory, otherwise null. */
    public @Nullable StoreException tooLarge() {
        NodeResources node = state.resources();
        boolean raisesLevel = levelDue > state.clusterLevel(); // That may free most of the memory.
        return node.hasTooManyFiles() && !raisesLevel ? StoreFailures.tooManyFiles(node, state.clusterLevel()) : null;
    }

    /** How much of the reserve for deletes a batch may use. */
    public static SpaceClaim claim(WriteBatch batch) {
        CollectionChanges collections = batch.collections();
        if (collections != null && collections.isInParts()) {
            return SpaceClaim.DATA;
        }
        boolean puts = batch.mutations().stream().anyMatch(Mutation.OfValue.class::isInstance);
        return collections == null
                ? SpaceClaim.of(puts, false)
                : SpaceClaim.of(puts || collections.putsOrPublishes(), collections.shrinks());
    }

    /** Adds writes that the member of a group has applied to the figures of the store. */
    public void countApplied(int writes, long mutations, long bytes) {
        counters.committed(writes, mutations, bytes);
    }

    // ---------------------------------------------------------------------------------------------------- writing

    /** See {@link Store#write}. */
    long write(WriteBatch batch, Durability durability) {
        GroupCommit.Write write = logWrite(encoder.encode(batch), null, durability, null);
        admit(batch);
        state.pace(write.frames().sizeBytes());
        try {
            commits().commit(write);
        } catch (IOException e) {
            throw StoreFailures.writing(e);
        }
        return write.lastRevision();
    }

    private void submit(WriteBatch batch, GroupCommit.Write write, WriteCallback callback) {
        try {
            admit(batch);
            if (!commits().submit(write)) {
                throw new StoreException(
                        Kind.OVERLOADED,
                        "more than " + options.maxPendingBytes()
                                + " bytes wait for the disk (option maxPendingBytes); try again later");
            }
        } catch (StoreException e) {
            callback.completed(-1, e);
        } catch (IOException e) {
            callback.completed(-1, StoreFailures.writing(e));
        }
    }

    private void committed(List<GroupCommit.Write> writes) throws IOException {
        int clientWrites = 0;
        long bytes = 0;
        long mutations = 0;
        long submitted = 0;
        for (GroupCommit.Write write : writes) {
            FrameEncoder frames = write.frames();
            clientWrites += Math.max(1, frames.writes());
            mutations += frames.frames();
            submitted += write.submitted() ? frames.sizeBytes() : 0;
            bytes += frames.sizeBytes() - (long) frames.frames() * Frames.HEADER_BYTES;
        }
        state.apply(writes);
        RevisionGap gap = gapDue;
        if (gap != null && state.gaps().has(gap)) {
            gapDue = null;
        }
        state.publish();
        counters.committed(clientWrites, mutations, bytes);
        if (submitted > 0) {
            state.pace(submitted); // Blocking writers have waited before their write; these wait for their answers.
        }
    }

    /** Flushes everything that is committed, while nothing else is. */
    void flush() {
        try {
            commits().exclusively(state::flush);
        } catch (IOException e) {
            throw StoreFailures.writing(e);
        }
    }

    /** Throws an exception in the store of a member of a group. */
    void requireOwnLog() {
        commits();
    }

    private GroupCommit commits() {
        GroupCommit own = commits;
        if (own == null) {
            throw new StoreException(Kind.INVALID_ARGUMENT, "the store belongs to a group, which alone writes to it");
        }
        return own;
    }

    GroupCommit.PendingSize pendingSize() {
        return commits == null ? new GroupCommit.PendingSize(0, 0) : commits.pendingSize();
    }

    /** Waits for the writes that have been taken. */
    void close() throws IOException {
        if (commits != null) {
            commits.close();
        }
    }

    // ----------------------------------------------------------------------------------------------------- health

    /** Whether the store, which is open, takes writes. */
    Health health() {
        StoreException failure = failure();
        if (failure != null) {
            Health.State kind = failure.kind() == Kind.LOG_FAILED ? Health.State.LOG_FAILED : Health.State.BLOCKED;
            return new Health(kind, failure.getMessage());
        }
        if (state.lacksSpace() || state.log().space().refusesData()) {
            return new Health(Health.State.DISK_FULL, diskFull("").getMessage());
        }
        StoreException tooLarge = tooLarge();
        if (tooLarge != null) {
            return new Health(Health.State.BLOCKED, tooLarge.getMessage());
        }
        IOException logBlockage = state.logBlockage();
        if (logBlockage != null) {
            return new Health(
                    Health.State.BLOCKED, StoreFailures.logBlocked(logBlockage).getMessage());
        }
        return new Health(Health.State.OK, "the store takes reads and writes");
    }

    /** Why the store takes no writes at all, or null. */
    private @Nullable StoreException failure() {
        IOException failed = state.failure();
        if (failed != null) {
            return StoreFailures.logFailed(failed);
        }
        IOException blockage = state.blockage();
        return blockage == null || IoErrors.isDiskFull(blockage) ? null : StoreFailures.flushesBlocked(blockage);
    }

    private StoreException diskFull(String needed) {
        long left = Math.max(0, state.logRoom() - state.log().space().deleteBytes());
        return StoreFailures.diskFull(
                needed + "there are " + left + " bytes for data, and "
                        + state.log().space().deleteBytes() + " more for deletes",
                null);
    }
}
