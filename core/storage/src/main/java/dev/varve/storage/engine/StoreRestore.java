package dev.varve.storage.engine;

import static java.util.Objects.requireNonNull;

import dev.varve.storage.files.Founding;
import dev.varve.storage.files.LogOwner;
import dev.varve.storage.files.RestoreDirectory;
import dev.varve.storage.files.StagedDirectories;
import dev.varve.storage.files.StateListener;
import dev.varve.storage.files.StateOptions;
import dev.varve.storage.files.StoreDirectory;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.format.RecordHeader;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.format.RevisionFrame;
import dev.varve.storage.format.RevisionGap;
import dev.varve.storage.format.WriteParts;
import dev.varve.storage.log.ClusterClock;
import dev.varve.storage.log.LogEntry;
import dev.varve.storage.log.LogState;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Builds a single server's store, or the first replica of a shard, from the files of a backup and the entries that
 * follow it. The store is open without a jump of cluster time, and nothing in it expires.
 *
 * <p>The caller first {@linkplain #replay replays} archived entries, then {@linkplain #write writes} its own changes,
 * and then {@linkplain #finish finishes}. Entries are collected, so that many share one fsync. Used by one thread.
 */
public final class StoreRestore implements Closeable {

    /** The size of the entries that share one fsync. */
    private static final int GROUP_BYTES = 2 << 20;

    static final StateListener UNOBSERVED = new StateListener() {
        @Override
        public void forced(long nanos, int writes, long bytes) {}

        @Override
        public void flushed(long nanos, long entries, long bytes) {}

        @Override
        public void compacted(long nanos, long readBytes, long writtenBytes, long movedBytes) {}
    };

    /** Null unless the store was made from a backup. */
    private final @Nullable RestoreDirectory directory;

    private final StateMachine state;

    /** Entries that are not in the log yet. */
    private final List<LogEntry> group = new ArrayList<>();

    private long groupBytes;

    /** The end of the log, including the group. */
    private LogState end;

    /** The index and the next revision after the last entry of the old log that was replayed, or skipped. */
    private long oldIndex;

    private long oldRevision;

    /** True once the replay has ended, and this store counts cluster time itself. */
    private boolean leads;

    /** The last revision of the old store that this one has. Known once the replay has ended. */
    private long replayedRevision;

    private boolean closed;

    private StoreRestore(@Nullable RestoreDirectory directory, StateMachine state) {
        this.directory = directory;
        this.state = state;
        this.end = state.log().state();
        this.oldIndex = end.lastIndex();
        this.oldRevision = end.nextRevision();
    }

    /** Creates and opens the store in a directory that has received all files of its backup. */
    public static StoreRestore open(RestoreDirectory directory, StateOptions options) throws IOException {
        return new StoreRestore(
                directory, StateOpening.open(directory.createStore(), options, LogOwner.STORE, UNOBSERVED));
    }

    /** Opens a store that is only {@linkplain #share shared}. */
    static StoreRestore open(StoreDirectory directory, StateOptions options) throws IOException {
        return new StoreRestore(null, StateOpening.open(directory, options, LogOwner.STORE, UNOBSERVED));
    }

    /** Returns the index, next revision and cluster time after the last entry. */
    public LogState end() {
        return end;
    }

    /**
     * Appends an entry of the old log, or its first writes.
     *
     * @param entry the next entry. Its payload is used after this call, and must not change
     * @param lastRevision writes with a higher revision are left out
     * @throws CorruptionException if the entry does not follow the last one, or is damaged
     */
    public void replay(LogEntry entry, long lastRevision) throws IOException {
        follow(entry);
        ByteBuffer payload = entry.payload();
        FrameCursor frames = FrameCursor.trusted(payload); // The log verifies the checksums.
        long revision = entry.firstRevision() - 1;
        while (frames.next()) {
            revision = frames.revisionAfter(revision);
            if (frames.first() && revision > lastRevision) {
                payload = payload.slice(0, frames.offset()).order(payload.order());
                break;
            }
        }
        append(entry.type(), entry.timeMicros(), payload);
    }

    /**
     * Appends the writes of a shard's entry whose commit revision is not above a revision. The caller passes all
     * entries until the old log has settled that revision.
     *
     * <p>A finish can follow writes that are left out. It depends on none of them, since its keys were locked from its
     * prepare on, and that precedes the commit revision.
     *
     * @throws CorruptionException if the entry does not follow the last one, or is damaged
     */
    public void replayCommitted(LogEntry entry, long lastRevision) throws IOException {
        follow(entry);
        if (oldRevision - 1 <= lastRevision) {
            append(entry.type(), entry.timeMicros(), entry.payload());
        } else if (entry.type() == RecordType.WRITES) {
            // Parts are void unless their commit follows.
            boolean isPart = WriteParts.numberOf(entry.payload()) != WriteParts.NONE;
            ByteBuffer kept = isPart ? entry.payload() : CommittedWrites.upTo(lastRevision, entry);
            if (kept.limit() > 0) {
                append(RecordType.WRITES, RevisionFrame.begins(kept) ? entry.timeMicros() : end.timeMicros(), kept);
            }
        }
    }

    private void follow(LogEntry entry) throws IOException {
        if (leads) {
            throw new IllegalStateException("the replay has ended");
        }
        if (entry.index() != oldIndex + 1 || entry.firstRevision() != oldRevision) {
            throw new CorruptionException(
                    "the log archive",
                    0,
                    "found entry " + entry.index() + " with revision " + entry.firstRevision() + " instead of entry "
                            + (oldIndex + 1) + " with revision " + oldRevision);
        }
        oldIndex = entry.index();
        oldRevision = entry.lastRevision() + 1;
    }

    /** Ends the replay, and lets cluster time jump forward as at the start of a server. Returns the time. */
    public long jumpTo(long timeMicros) throws IOException {
        ClusterClock clock = lead();
        ClusterTime.jumpTo(state(), timeMicros);
        return clock.micros();
    }

    /** Ends the replay, and appends a client write. */
    public void write(FrameEncoder frames) throws IOException {
        ClusterClock clock = lead();
        long timeMicros = clock.stamp(frames, frames.frames() == 0);
        clock.jumpLogged();
        append(RecordType.WRITES, timeMicros, frames.payload());
    }

    /** Appends a client write with the time of the last entry. No entry of the old log may follow. */
    public void amend(FrameEncoder frames) throws IOException {
        append(RecordType.WRITES, end.timeMicros(), frames.payload());
    }

    private ClusterClock lead() {
        ClusterClock clock = state.log().clock();
        if (!leads) {
            leads = true;
            replayedRevision = end.nextRevision() - 1;
            clock.logged(end.timeMicros());
            clock.lead();
        }
        return clock;
    }

    private void append(RecordType type, long timeMicros, ByteBuffer payload) throws IOException {
        long index = end.lastIndex() + 1;
        LogEntry entry = new LogEntry(type, index, RestoreDirectory.TERM, timeMicros, end.nextRevision(), payload);
        end = new LogState(index, RestoreDirectory.TERM, entry.lastRevision() + 1, timeMicros);
        group.add(entry);
        groupBytes += RecordHeader.BYTES + payload.limit();
        if (groupBytes >= GROUP_BYTES) {
            commit();
        }
    }

    private void commit() throws IOException {
        if (group.isEmpty()) {
            return;
        }
        IOException trouble = state.failure() != null ? state.failure() : state.blockage();
        if (trouble != null) {
            throw trouble;
        }
        state.pace(groupBytes);
        long[] positions = state.log().append(group);
        for (int i = 0; i < positions.length; i++) {
            state.apply(group.get(i), positions[i]);
        }
        state.publish();
        group.clear();
        groupBytes = 0;
    }

    /** Returns the state for reading, in which all entries so far are visible. */
    public StateMachine state() throws IOException {
        commit();
        return state;
    }

    /** Makes the node the only member, closes the store, and publishes it. */
    public void finish() throws IOException {
        if (leads && end.nextRevision() - 1 > replayedRevision && state().clusterLevel() >= ClusterLevel.VERSION_0_7) {
            // The old store has given the revisions of the restore's own writes to other writes.
            RevisionGap gap = new RevisionGap(
                    replayedRevision, NextGap.afterOpening(state).end(), RevisionGap.RESTART);
            FrameEncoder rows = new FrameEncoder(0);
            amend(rows.behind(state.gaps().record(gap, null, rows, true)));
        }
        closeAs(state.manifestState().identity().nodeId());
        requireNonNull(directory).publish(state.manifestState());
    }

    /** Like {@link #finish}, but publishes the store as the only replica of a shard, or of the root for 0. */
    public void finishReplica(int shard, long incarnation, String node) throws IOException {
        String member = new Founding(node, incarnation, true)
                .memberId(state.manifestState().identity().origin());
        closeAs(member);
        requireNonNull(directory).publishReplica(state.manifestState(), shard, incarnation, member);
    }

    /** Like {@link #finish}, but the present state becomes the staged store of a shard. This store stays open. */
    public void stage(StagedDirectories directories, int shard, long incarnation) throws IOException {
        share(checkpoint -> directories.stage(checkpoint, shard, incarnation));
    }

    void share(StateCopies.Linker linker) throws IOException {
        endAs(state.manifestState().identity().nodeId());
        state.share(linker);
    }

    private void closeAs(String member) throws IOException {
        endAs(member);
        state.flush();
        state.closeInOrder();
        close();
    }

    private void endAs(String member) throws IOException {
        append(
                RecordType.CONFIGURATION,
                end.timeMicros(),
                RaftConfiguration.alone(member).toFrame().payload());
        commit();
        state.abandonOpenWrite(); // The moment may lie within a large write.
    }

    /** Closes the store. Without {@link #finish}, the directory stays unfinished. */
    @Override
    public void close() throws IOException {
        if (!closed) {
            closed = true;
            state.close();
        }
    }
}
