package dev.varve.storage.manifest;

import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileHeader;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.format.SplitMark;
import dev.varve.storage.format.StoreId;
import dev.varve.storage.format.UnsupportedVersionException;
import dev.varve.storage.index.SegmentBytes;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.log.ValueSegmentInfo;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The sum of the edits of a manifest. Immutable.
 *
 * @param storeId id of the store
 * @param identity identity of the store
 * @param nextFileCount greater than the count of every file of this node that an edit has named
 * @param segments ids of the log's segments, in the order of their creation
 * @param values the value segments, in the order of their addition
 * @param tables the tables, oldest first
 * @param levels the level of each table that is not in level 0, by table id
 * @param liveBytes the bytes to which the tables point
 * @param replayStart the checkpoint, up to which the tables cover the log; null until there is a log
 * @param closed the end of the log, if closing it cleanly was the last edit
 * @param logBegins the start of the log for Raft; null if no edit has set it
 * @param voteStoreId id of the store in the header of the vote file
 * @param clusterLevel the {@link ClusterLevel} that a version must be able to read to open the
 *     store
 * @param shard the shard of which the store is a replica; 0 for the root, and without shards
 * @param split the last split of the store's group; null if it has had none
 */
public record ManifestState(
        StoreId storeId,
        ManifestEdit.Identity identity,
        int nextFileCount,
        List<Long> segments,
        List<ValueSegmentInfo> values,
        List<TableInfo> tables,
        Map<Long, Integer> levels,
        LiveBytes liveBytes,
        @Nullable ReplayStart replayStart,
        ManifestEdit.@Nullable Closed closed,
        ManifestEdit.@Nullable LogBegins logBegins,
        StoreId voteStoreId,
        int clusterLevel,
        int shard,
        ManifestEdit.@Nullable Split split) {

    /** The counters of so many segments take half of a record. */
    private static final int COUNTERS_IN_EDIT = 2048;

    /** The state of a newly founded store. */
    static ManifestState founded(StoreId storeId, ManifestEdit.Identity identity) {
        return new ManifestState(
                storeId,
                identity,
                1,
                List.of(),
                List.of(),
                List.of(),
                Map.of(),
                LiveBytes.NONE,
                null,
                null,
                null,
                storeId,
                0,
                0,
                null);
    }

    /**
     * The state of a copy that is a store of its own.
     *
     * @param copyIdentity identity of the copy. Its origin must be new, and its first two file ids belong to manifest
     *     and log
     * @param copySegments ids of the copy's log segments
     * @param copyCheckpoint the checkpoint in the copy's log
     * @param copyClosed the end of the copy's log
     */
    public ManifestState copied(
            ManifestEdit.Identity copyIdentity,
            List<Long> copySegments,
            ReplayStart copyCheckpoint,
            ManifestEdit.Closed copyClosed) {
        return new ManifestState(
                storeId,
                copyIdentity,
                3,
                copySegments,
                values,
                tables,
                levels,
                liveBytes,
                copyCheckpoint,
                copyClosed,
                null,
                storeId,
                clusterLevel,
                0,
                null);
    }

    /**
     * The state that this member sends to another one: its tables at the last checkpoint, and the segments to which
     * they point.
     *
     * @throws IllegalStateException if there is no checkpoint yet
     */
    public ManifestState shipped() {
        return new ManifestState(
                storeId,
                identity,
                nextFileCount,
                segments.stream().filter(liveBytes.bySegment()::containsKey).toList(),
                values,
                tables,
                levels,
                liveBytes,
                madeCheckpoint(),
                null,
                null,
                storeId,
                clusterLevel,
                shard,
                split);
    }

    /**
     * The state of this member after it has replaced its store by that of another member. Its identity and its vote
     * stay. Its log restarts after the checkpoint, in an empty segment. Log segments of the other member serve as value
     * segments here.
     *
     * @param sent the {@link #shipped} state of the other member
     * @param logSegment the empty segment, whose id this member has drawn last
     */
    public ManifestState replacedBy(ManifestState sent, long logSegment) {
        ReplayStart here = sent.madeCheckpoint().at(logSegment, FileHeader.BYTES);
        ManifestEdit.LogBegins begins =
                new ManifestEdit.LogBegins(here.appliedIndex() + 1, here.revision() + 1, logSegment, FileHeader.BYTES);
        return new ManifestState(
                sent.storeId,
                identity,
                FileName.count(logSegment) + 1,
                Stream.concat(sent.segments.stream(), Stream.of(logSegment)).toList(),
                sent.values,
                sent.tables,
                sent.levels,
                sent.liveBytes,
                here,
                null,
                begins,
                voteStoreId,
                sent.clusterLevel,
                shard,
                sent.split);
    }

    /**
     * The state of the child of a split, which is the last entry of this {@link #shipped} state. The child is like a
     * new member that has installed the checkpoint.
     *
     * @param childIdentity its origin must be new
     * @param logSegment the empty segment in which the child's log begins, with the last id that it has drawn
     */
    public ManifestState child(SplitMark mark, ManifestEdit.Identity childIdentity, long logSegment) {
        Sum child = new Sum(founded(storeId, childIdentity).replacedBy(this, logSegment));
        child.shard = mark.child();
        child.split = null;
        RaftConfiguration members = mark.members();
        if (members != null) {
            ByteBuffer frame = members.toFrame().payload();
            byte[] configuration = new byte[frame.limit()];
            frame.get(configuration);
            child.replayStart = madeCheckpoint().with(configuration).at(logSegment, FileHeader.BYTES);
        }
        return child.state();
    }

    /** The state of a restored store as a replica in a new cluster with shards. The root has split off shard 1. */
    public ManifestState asReplica(int ofShard, long incarnation, String member) {
        Sum replica = new Sum(this);
        replica.identity = new ManifestEdit.Identity(incarnation, identity.origin(), identity.createdMicros(), member);
        replica.shard = ofShard;
        replica.split = ofShard == 0 ? new ManifestEdit.Split(0, new SplitMark(1, null)) : null;
        return replica.state();
    }

    /** True for a shard, and for the root once shards are enabled. */
    public boolean isSharded() {
        return shard != 0 || split != null;
    }

    /** True if no table has a part of the entry after the checkpoint. */
    public boolean isWhole() {
        long revision = madeCheckpoint().revision();
        return tables.stream().allMatch(table -> table.maxRevision() <= revision);
    }

    /**
     * The last checkpoint.
     *
     * @throws IllegalStateException if there is none yet
     */
    public ReplayStart madeCheckpoint() {
        if (replayStart == null) {
            throw new IllegalStateException("there is no checkpoint yet");
        }
        return replayStart;
    }

    /** Encodes the edits that make up this state, for {@link #decode}. */
    public ByteBuffer encode() {
        return ManifestCodec.encode(edits());
    }

    /**
     * Decodes a state.
     *
     * @param source the file of the edits, for error messages
     * @throws CorruptionException if the edits do not make up a state
     */
    public static ManifestState decode(StoreId storeId, ByteBuffer edits, FileName source)
            throws CorruptionException, UnsupportedVersionException {
        return Manifest.add(null, storeId, edits, source, 0).state();
    }

    /** The level of a table. */
    public int level(long tableId) {
        return levels.getOrDefault(tableId, 0);
    }

    /** True if the level allows counters of live bytes, and a state in several records. */
    boolean hasCounters() {
        return clusterLevel >= ClusterLevel.VERSION_0_7;
    }

    /** Returns edits as this state's level stores them: with the lists of the tables, or with the counters. */
    List<ManifestEdit> stored(List<ManifestEdit> edits) {
        return edits.stream()
                .filter(edit -> hasCounters() || !(edit instanceof ManifestEdit.LiveBytesChanged))
                .map(edit -> edit instanceof ManifestEdit.TableAdded added ? stored(added) : edit)
                .toList();
    }

    private ManifestEdit stored(ManifestEdit.TableAdded added) {
        TableInfo table = added.table();
        if (hasCounters()) {
            return new ManifestEdit.TableAdded(table);
        }
        SegmentBytes listed = liveBytes.byTable().getOrDefault(table.id(), SegmentBytes.NONE);
        return added.segments() != null ? added : new ManifestEdit.TableAdded(table, listed);
    }

    /** The state after further edits. */
    ManifestState after(List<ManifestEdit> edits) {
        Sum sum = new Sum(this);
        edits.forEach(sum::add);
        return sum.state();
    }

    /** Sums up edits. Not thread-safe. */
    static final class Sum {

        private final StoreId storeId;
        private ManifestEdit.Identity identity;
        private int nextFileCount;
        private final EditedList<Long> segments;
        private final EditedList<ValueSegmentInfo> values;
        private final EditedList<TableInfo> tables;
        private final Map<Long, Integer> levels;

        /** The new levels of tables. A removed table has level 0. */
        private final Map<Long, Integer> moves = new HashMap<>();

        private final LiveBytes.Sum liveBytes;
        private @Nullable ReplayStart replayStart;
        private ManifestEdit.@Nullable Closed closed;
        private ManifestEdit.@Nullable LogBegins logBegins;
        private StoreId voteStoreId;
        private int clusterLevel;
        private int shard;
        private ManifestEdit.@Nullable Split split;
        private boolean isContinued;

        Sum(ManifestState begin) {
            this.storeId = begin.storeId;
            this.identity = begin.identity;
            this.nextFileCount = begin.nextFileCount;
            this.segments = new EditedList<>(begin.segments, Long::longValue);
            this.values = new EditedList<>(begin.values, ValueSegmentInfo::id);
            this.tables = new EditedList<>(begin.tables, TableInfo::id);
            this.levels = begin.levels;
            this.liveBytes = new LiveBytes.Sum(begin.liveBytes);
            this.replayStart = begin.replayStart;
            this.closed = begin.closed;
            this.logBegins = begin.logBegins;
            this.voteStoreId = begin.voteStoreId;
            this.clusterLevel = begin.clusterLevel;
            this.shard = begin.shard;
            this.split = begin.split;
        }

        /** Adds an edit. Any edit after the log was closed means that it is open again. */
        void add(ManifestEdit edit) {
            closed = null;
            isContinued = false;
            switch (edit) {
                case ManifestEdit.VoteBelongsTo vote -> voteStoreId = vote.storeId();
                case ManifestEdit.LevelRaised raised -> raise(raised.level());
                case ManifestEdit.ReplicaOf replica -> shard = replica.shard();
                case ManifestEdit.Split last -> split = last;
                case ManifestEdit.Identity changed -> identity = changed;
                case ManifestEdit.FileCount count -> nextFileCount = Math.max(nextFileCount, count.next());
                case ManifestEdit.SegmentCreated created -> {
                    segments.add(created.id());
                    named(created.id());
                }
                case ManifestEdit.SegmentRemoved removed -> segments.remove(removed.id());
                case ManifestEdit.ValueSegmentAdded added -> {
                    values.add(added.segment());
                    named(added.segment().id());
                }
                case ManifestEdit.ValueSegmentRemoved removed -> values.remove(removed.id());
                case ManifestEdit.TableAdded added -> {
                    tables.add(added.table());
                    liveBytes.list(added.table().id(), added.segments());
                    named(added.table().id());
                }
                case ManifestEdit.LiveBytesChanged changed -> liveBytes.add(changed.differences());
                case ManifestEdit.Continued _ -> isContinued = true;
                case ManifestEdit.TableMoved moved -> moves.put(moved.id(), moved.level());
                case ManifestEdit.TableRemoved removed -> {
                    tables.remove(removed.id());
                    moves.put(removed.id(), 0);
                    liveBytes.list(removed.id(), null);
                }
                case ManifestEdit.Checkpointed made -> replayStart = made.checkpoint();
                case ManifestEdit.Closed end -> closed = end;
                case ManifestEdit.LogBegins begin -> logBegins = begin;
            }
        }

        /** True if the last edit has announced more of the state. */
        boolean isContinued() {
            return isContinued;
        }

        private void raise(int level) {
            clusterLevel = Math.max(clusterLevel, level);
            if (clusterLevel >= ClusterLevel.VERSION_0_7) {
                liveBytes.dropLists();
            }
        }

        private void named(long id) {
            if (FileName.origin(id) == identity.origin()) {
                nextFileCount = Math.max(nextFileCount, FileName.count(id) + 1);
            }
        }

        private Map<Long, Integer> movedLevels() {
            Map<Long, Integer> moved = new HashMap<>(levels);
            moves.forEach((id, level) -> moved.compute(id, (_, _) -> level == 0 ? null : level));
            return Map.copyOf(moved);
        }

        ManifestState state() {
            return new ManifestState(
                    storeId,
                    identity,
                    nextFileCount,
                    segments.build(),
                    values.build(),
                    tables.build(),
                    moves.isEmpty() ? levels : movedLevels(),
                    liveBytes.build(),
                    replayStart,
                    closed,
                    logBegins,
                    voteStoreId,
                    clusterLevel,
                    shard,
                    split);
        }
    }

    /** The edits that make up this state, for a new manifest. */
    List<ManifestEdit> edits() {
        List<ManifestEdit> edits = new ArrayList<>();
        edits.add(identity);
        if (!voteStoreId.equals(storeId)) {
            edits.add(new ManifestEdit.VoteBelongsTo(voteStoreId));
        }
        if (clusterLevel > 0) { // The first released version refuses this edit, so it is written only if necessary.
            edits.add(new ManifestEdit.LevelRaised(clusterLevel));
        }
        if (shard != 0) {
            edits.add(new ManifestEdit.ReplicaOf(shard));
        }
        if (split != null) {
            edits.add(split);
        }
        edits.add(new ManifestEdit.FileCount(nextFileCount));
        segments.forEach(id -> edits.add(new ManifestEdit.SegmentCreated(id)));
        values.forEach(segment -> edits.add(new ManifestEdit.ValueSegmentAdded(segment)));
        for (TableInfo table : tables) {
            edits.add(new ManifestEdit.TableAdded(table));
            if (level(table.id()) > 0) {
                edits.add(new ManifestEdit.TableMoved(table.id(), level(table.id())));
            }
        }
        liveBytes
                .bySegment()
                .parts(COUNTERS_IN_EDIT)
                .forEach(part -> edits.add(new ManifestEdit.LiveBytesChanged(part)));
        if (replayStart != null) {
            edits.add(new ManifestEdit.Checkpointed(replayStart));
        }
        if (logBegins != null) {
            edits.add(logBegins);
        }
        if (closed != null) {
            edits.add(closed);
        }
        return stored(edits);
    }
}
