package dev.varve.storage.engine;

import dev.varve.storage.compaction.CompactionPicker;
import dev.varve.storage.files.HeldFiles;
import dev.varve.storage.files.LogOwner;
import dev.varve.storage.files.ShardDirectories;
import dev.varve.storage.files.StateListener;
import dev.varve.storage.files.StateOptions;
import dev.varve.storage.files.StoreDirectory;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RecordHeader;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.format.RevisionGap;
import dev.varve.storage.format.SplitMark;
import dev.varve.storage.format.WriteParts;
import dev.varve.storage.index.BlockCache;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.index.KeyCache;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.index.TableReader;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileDeleter;
import dev.varve.storage.log.GroupCommit;
import dev.varve.storage.log.IdleMark;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.LogEntry;
import dev.varve.storage.log.ReadMode;
import dev.varve.storage.log.Segment;
import dev.varve.storage.log.SegmentSet;
import dev.varve.storage.log.ValueSegments;
import dev.varve.storage.maintenance.Background;
import dev.varve.storage.maintenance.IdleFlush;
import dev.varve.storage.maintenance.IdleShrink;
import dev.varve.storage.maintenance.Idleness;
import dev.varve.storage.maintenance.MemtableBudget;
import dev.varve.storage.maintenance.MergePacer;
import dev.varve.storage.maintenance.Quiet;
import dev.varve.storage.maintenance.Repairer;
import dev.varve.storage.maintenance.Scrubber;
import dev.varve.storage.maintenance.StateSizes;
import dev.varve.storage.maintenance.WritePacer;
import dev.varve.storage.manifest.ManifestEdit;
import dev.varve.storage.manifest.ManifestState;
import dev.varve.storage.manifest.ReplayStart;
import dev.varve.storage.versions.Applier;
import dev.varve.storage.versions.Damages;
import dev.varve.storage.versions.EditHistory;
import dev.varve.storage.versions.EntryHead;
import dev.varve.storage.versions.Levels;
import dev.varve.storage.versions.LogValueReader;
import dev.varve.storage.versions.OldReaderWarning;
import dev.varve.storage.versions.RangeReader;
import dev.varve.storage.versions.ReadHorizon;
import dev.varve.storage.versions.RecentDeletes;
import dev.varve.storage.versions.RevisionGaps;
import dev.varve.storage.versions.RowListener;
import dev.varve.storage.versions.RowOwners;
import dev.varve.storage.versions.SectionCache;
import dev.varve.storage.versions.SnapshotExpiredException;
import dev.varve.storage.versions.SnapshotRegistry;
import dev.varve.storage.versions.VersionSet;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.IntUnaryOperator;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The state of an open store. It applies committed entries, and joins the parts that read, flush and copy.
 *
 * <p>Thread safety: one thread at a time calls {@link #apply} and {@link #publish}; any thread calls everything else.
 */
public final class StateMachine implements Closeable {

    /** The filter of {@link RowOwners} is exact enough for a million keys with rows, and in a shard for an eighth. */
    private static final int ROOT_OWNERS_BYTES = 2 << 20;

    private static final int SHARD_OWNERS_BYTES = ROOT_OWNERS_BYTES / 8;

    /** The {@link RecentDeletes} list up to 1 MiB of deletes, and in a shard a quarter of that. */
    private static final int ROOT_DELETE_PAGES = (1 << 20) / RecentDeletes.PAGE_BYTES;

    private static final int SHARD_DELETE_PAGES = ROOT_DELETE_PAGES / 4;

    private final StoreDirectory directory;
    private final LogOwner owner;
    private final Log log;
    private final NodeResources.Seat seat;
    private final MemtableBudget.Account memtables;
    private final KeyCache keys;
    private final VersionSet versions;
    private final Applier applier;
    private final VisibleState visible;
    private final EditHistory history;
    private final RowOwners rowOwners;
    private final RecentDeletes recentDeletes;
    private final WritePacer pacer;
    private final Damages damages;
    private final Upkeep upkeep = new Upkeep();
    private final UserChanges users = new UserChanges();
    private final NewDeadlines newDeadlines = new NewDeadlines();
    private final RevisionGaps gaps = new RevisionGaps();
    private final StateCopies copies;
    private final SplitHalt halt;
    private final Holds holds;
    private final Quiet quiet;
    private final IdleFlush idleFlush;
    private final ClockLag clockLag;
    private volatile long settledRevision;
    private volatile boolean closed;
    private volatile SystemChanges[] systemChanges = {};

    /** Replays the log, and starts the background work; see {@link StateOpening}. */
    StateMachine(
            StoreDirectory directory,
            StateOptions options,
            LogOwner owner,
            StateListener listener,
            NodeResources.Seat seat)
            throws IOException {
        this.seat = seat;
        this.directory = directory;
        this.damages = new Damages(directory::storeFiles);
        this.owner = owner;
        ManifestState found = directory.manifest().state();
        Environment environment = directory.environment();
        SegmentSet segments = new SegmentSet(environment.allocator(), environment.fileCache());
        this.keys = seat.keys();
        NodeResources node = seat.node();
        BlockCache cache = keys.blocks();
        Function<TableInfo, TableReader> tables = info -> new TableReader(
                environment.files(), directory.path(), found.storeId(), info, segments, cache, keys.store());
        List<TableReader> known = found.tables().stream().map(tables).toList();
        this.versions = new VersionSet(
                options.memtableBytes(), Levels.of(known, found.levels()), node::isShared, node.stretchMemory());
        SnapshotRegistry snapshots = new SnapshotRegistry(environment.ticker(), options.snapshotAgeNanos());
        LogValueReader values = new LogValueReader(segments, node.shared(SectionCache.class, SectionCache::new));
        this.visible = new VisibleState(versions, snapshots, values, keys, seat.readThreads());
        this.history = new EditHistory(
                environment.ticker(),
                snapshots,
                found.tables().stream()
                        .mapToLong(TableInfo::maxRevision)
                        .reduce(StateOpening.start(found.replayStart()).revision(), Math::max));
        this.rowOwners = new RowOwners(found.shard() == 0 ? ROOT_OWNERS_BYTES : SHARD_OWNERS_BYTES);
        this.recentDeletes = new RecentDeletes(
                StateOpening.start(found.replayStart()).revision(),
                found.shard() == 0 ? ROOT_DELETE_PAGES : SHARD_DELETE_PAGES);
        this.applier = new Applier(
                options,
                versions,
                segments,
                keys,
                history,
                rowOwners,
                recentDeletes,
                StateOpening.start(found.replayStart()),
                upkeep::frozen,
                this::applying);
        this.memtables = seat.memtables(versions, applier, upkeep::flushes);
        this.pacer = new WritePacer(
                environment.ticker(),
                () -> Math.max(upkeep.flushDebt(applier), memtables.debt()),
                () -> upkeep.mergeDebt(applier),
                upkeep::spaceDebt);
        seat.count(new StoreUse(listener, visible, pacer));
        MergePacer mergePacer = node.work().pacer();
        this.log = directory.openLog(
                segments,
                seat.disk(),
                options,
                owner,
                StateOpening.replay(owner, applier, segments, users),
                (nanos, writes, bytes) -> {
                    if (writes > 0) {
                        mergePacer.forced(nanos);
                    }
                    listener.forced(nanos, writes, bytes);
                });
        this.clockLag = new ClockLag(directory, log.state().timeMicros(), this::clusterLevel);
        FileDeleter deleter = seat.reclaimer().deleterOf(directory.path(), directory.files()::check);
        this.copies = new StateCopies(directory, deleter, log, applier, upkeep);
        this.halt = new SplitHalt(directory, applier, copies);
        this.holds = new Holds(log, environment.ticker());
        this.quiet = new Quiet(environment.ticker(), node::load, holds::keepFiles);
        try {
            if (owner == LogOwner.STORE) {
                applier.abandonOpenWrite();
            }
            if (owner == LogOwner.STORE && log.lastIndex() == 0) {
                LogEntry first = StateOpening.firstEntry(
                        found.identity().nodeId(), log.clock().micros());
                apply(first, log.append(List.of(first))[0]);
            }
            users.publish(visible, applier.applied().revision());
            settledRevision = applier.applied().settledRevision();
            newDeadlines.published();
            loadGaps();
            ValueSegments valueSegments = new ValueSegments(
                    environment.files(),
                    directory.path(),
                    found.storeId(),
                    directory.manifest()::nextFileId,
                    log.space()::valueSegmentBytes,
                    options.codec(),
                    segments,
                    seat.disk().valueBuffers(),
                    deleter);
            valueSegments.open(found.values());
            directory.removeLeftovers(log);
            log.keepSpare();
            Idleness idleness = new Idleness(environment.ticker(), applier::writtenRevision);
            this.idleFlush = new IdleFlush(idleness, applier, versions, directory, log, options);
            IdleShrink idleShrink = new IdleShrink(
                    idleness, applier, versions, log, () -> lastCheckpoint().appliedIndex(), upkeep::releaseSealed);
            OldReaderWarning oldReaders = new OldReaderWarning(directory.path(), options.snapshotAgeNanos());
            IdleMark idleMark = new IdleMark(log, environment.ticker());
            upkeep.start(new Background(
                    directory,
                    deleter,
                    options,
                    owner,
                    log,
                    versions,
                    tables,
                    values,
                    valueSegments,
                    new ReadHorizon(
                            visible::revision,
                            () -> lastCheckpoint().revision(),
                            snapshots,
                            applier::writtenRevision,
                            history),
                    gaps,
                    node.work(),
                    damages,
                    quiet,
                    () -> {
                        checkDirectory();
                        idleMark.look();
                        clockLag.look();
                        memtables.look();
                        holds.look();
                        oldReaders.look(
                                visible.oldestReader(), environment.ticker().nanos());
                        history.look(() -> log.space().isFillingUp());
                        flushDeletes();
                        upkeep.releaseTruncated(log, lastCheckpoint());
                        idleFlush.look();
                        idleShrink.look();
                        node.look();
                    },
                    this::flush,
                    listener));
        } catch (IOException | RuntimeException | Error e) {
            upkeep.close();
            log.close();
            for (TableReader table : versions.current().tables().all()) {
                table.close(); // Its filter counts against the node's limit.
            }
            throw e;
        }
    }

    private void loadGaps() {
        if (clusterLevel() < ClusterLevel.VERSION_0_7) {
            return;
        }
        byte[] start = IndexKey.of(Frames.SYSTEM, new byte[] {RevisionGap.KIND});
        byte[] end = IndexKey.of(Frames.SYSTEM, new byte[] {RevisionGap.KIND + 1});
        long revision = openSnapshot();
        try (RangeReader rows = range(start, end, true, revision)) {
            gaps.load(rows);
        } finally {
            releaseSnapshot(revision);
        }
    }

    // --------------------------------------------------------------------------------------------------- applying

    /**
     * Applies a committed entry, the next one after the last applied. {@link #publish} makes it visible. May wait for a
     * flush.
     *
     * @param entry its payload has plain checksums
     * @param position where the entry stands in the log
     * @throws IllegalStateException if the entry is not the next one, or if it is not yet on the device of this member.
     *     Raft may commit an entry through two followers before the leader's own disk has it. Also thrown while a
     *     {@linkplain #pendingSplit split is pending}
     */
    public void apply(LogEntry entry, long position) throws IOException {
        if (owner == LogOwner.GROUP && log.durableIndex() < entry.index()) {
            throw new IllegalStateException("entry " + entry.index() + " is applied although only entry "
                    + log.durableIndex() + " is on the device");
        }
        if (owner == LogOwner.GROUP) {
            halt.requirePassed(entry.index());
        }
        EntryHead head =
                new EntryHead(entry.type(), entry.index(), entry.term(), entry.timeMicros(), entry.firstRevision());
        applier.apply(head, position, entry.payload(), 0);
    }

    /** Applies the committed writes of a single node, like {@link #apply(LogEntry, long)} for each. */
    public void apply(List<GroupCommit.Write> writes) throws IOException {
        int from = 0;
        for (int i = 0; i < writes.size(); i++) {
            WriteParts parts = writes.get(i).parts();
            if (parts != null) {
                applyLastRecords(writes.subList(from, i));
                applyParts(writes.get(i), parts);
                from = i;
            }
        }
        applyLastRecords(from == 0 ? writes : writes.subList(from, writes.size()));
    }

    private void applyParts(GroupCommit.Write write, WriteParts parts) throws IOException {
        long position = write.position() - parts.logBytes();
        for (int number = 0; number < parts.count(); number++) {
            long index = write.index() - parts.count() + number;
            EntryHead head = new EntryHead(RecordType.WRITES, index, 1, write.partsMicros(), write.revision());
            applier.apply(head, position, parts.part(number), 0);
            position += RecordHeader.BYTES + parts.sizeBytes(number);
        }
    }

    private void applyLastRecords(List<GroupCommit.Write> writes) throws IOException {
        List<EntryHead> heads = new ArrayList<>(writes.size());
        List<ByteBuffer> payloads = new ArrayList<>(writes.size());
        long[] positions = new long[writes.size()];
        for (GroupCommit.Write write : writes) {
            positions[heads.size()] = write.position();
            heads.add(new EntryHead(RecordType.WRITES, write.index(), 1, write.timeMicros(), write.revision()));
            payloads.add(write.lastRecord().payload());
        }
        applier.apply(heads, positions, payloads);
    }

    /**
     * Makes a writer wait if flushes, merges or collection are behind: a second at most. Blocking writers call this
     * before they write. For other writes the thread that commits calls it.
     *
     * @param bytes how much log the writer takes
     */
    public void pace(long bytes) {
        pacer.pace(bytes);
    }

    /** Returns the throttle for writers. */
    public WritePacer pacer() {
        return pacer;
    }

    /** Makes everything that has been applied visible. May then wait for the flush of any store of the node. */
    public void publish() {
        users.publish(visible, applier.applied().revision());
        settledRevision = applier.applied().settledRevision();
        newDeadlines.published();
        for (SystemChanges listener : systemChanges) {
            listener.published(visible.revision());
        }
        flushDeletes();
        memtables.applied(log.stalls());
    }

    /**
     * Freezes the memtable if the disk lacks space, so that it is flushed: only tables show how much space deletes
     * free. Never waits, and does nothing while another memtable is being flushed. Under Raft the leader refuses puts
     * before the log of this node lacks space.
     */
    private void flushDeletes() {
        if ((upkeep.flushNeedsSpace() || log.space().diskFull())
                && versions.current().tables().young() < CompactionPicker.YOUNG_TABLES) {
            applier.freezeUnlessOneWaits();
        }
    }

    /**
     * Called before a frame is applied that is no plain change of a user's key. Writes a raised level to the manifest
     * first. So a version that cannot read what follows refuses the store.
     */
    private void applying(FrameCursor frame) throws IOException {
        int level = ClusterLevel.neededBy(frame);
        if (level != 0 && level > clusterLevel()) {
            directory.manifest().raiseLevel(level);
        }
        ClusterLevel.check(level, "the store");
        users.applying(frame);
        newDeadlines.applying(frame);
        if (frame.keyspace() == Frames.SYSTEM) {
            gaps.applying(frame);
            for (SystemChanges listener : systemChanges) {
                listener.applying(frame);
            }
        }
        if (frame.kind() == FrameKind.SPLIT && owner == LogOwner.GROUP) {
            halt.applying(frame);
        }
    }

    /**
     * Returns the split at which the store of a member is halted, or null. It is the last applied entry, also of a
     * store that has just been opened. No further entry may be applied before {@link #linkChild}.
     */
    public @Nullable SplitMark pendingSplit() {
        return halt.pending();
    }

    /**
     * Flushes, links the state as a replica of the child of the {@linkplain #pendingSplit pending split}, and ends the
     * halt. Links nothing if the node has or had such a replica, or if this member is none of the child's.
     *
     * @return whether the node has a replica of the child now
     * @throws IOException if the disk is full, for example. The store stays halted, and the call may be repeated
     */
    public boolean linkChild(ShardDirectories shards) throws IOException {
        boolean has = halt.link(shards);
        idleFlush.split();
        upkeep.background().compactor().split();
        return has;
    }

    /** Ends the halt at a split without a child. Only for a {@link SavedStore}. */
    void skipSplit() {
        halt.skip();
    }

    /** Ends merges and collection for good. Only for a {@link SavedStore}. */
    void stopMerges() {
        upkeep.background().compactor().close();
    }

    /** Flushes everything that has been applied, and waits for that and for the memtables that are frozen meanwhile. */
    public void flush() throws IOException {
        applier.freeze();
        upkeep.background().flusher().awaitFlushed();
    }

    /** Waits until no tables are due to be merged. */
    public void awaitMerged() throws IOException {
        upkeep.background().compactor().awaitMerged();
        upkeep.background().editor().releaseAll();
    }

    /** Index of the last entry that has been applied, or that waits for the commit of its large write. */
    public long appliedIndex() {
        return applier.lastIndex();
    }

    /** True while entries wait for the commit of their large write. No checkpoint can cover them. */
    public boolean isWithinWrite() {
        return applier.isWithinWrite();
    }

    /** See {@link Applier#partSteps}. On a single node it also grows while the parts are written. */
    public long partSteps() {
        return applier.partSteps() + log.partForces();
    }

    /** See {@link StateCopies#share}. */
    void share(StateCopies.Linker linker) throws IOException {
        copies.share(linker);
    }

    /** See {@link Applier#abandonOpenWrite}. */
    void abandonOpenWrite() {
        applier.abandonOpenWrite();
    }

    /** Term of the last entry that has been applied. */
    public long appliedTerm() {
        return applier.applied().term();
    }

    // ---------------------------------------------------------------------------------------------------- reading

    /**
     * A value that was found.
     *
     * @param value the value
     * @param revision its {@linkplain IndexEntry#reportedRevision reported revision}
     * @param deadlineMicros the deadline of the key in microseconds of cluster time; 0 if it has none
     * @param attributes true if the value starts with attributes
     */
    public record Found(byte[] value, long revision, long deadlineMicros, boolean attributes) {
        /** Stands for "the answer needs the device". */
        public static final Found COLD = new Found(new byte[0], -1, 0, false);

        /** True for {@link #COLD}. */
        public boolean isCold() {
            return revision < 0;
        }
    }

    /**
     * Reads a key.
     *
     * @param maxRevision a registered revision, or {@link Long#MAX_VALUE} to read what is visible now
     * @param resident true to read only what is in memory
     * @return null if there is no such key; {@link Found#COLD} if {@code resident} is set and the device is needed
     * @throws SnapshotExpiredException if the store has given up the registered revision
     */
    public @Nullable Found get(int keyspace, byte[] key, long maxRevision, boolean resident) throws IOException {
        IndexEntry entry = read(keyspace, key, maxRevision, resident, any -> true);
        if (entry == null) {
            return null;
        }
        byte[] value = entry.value();
        return value == null
                ? Found.COLD
                : new Found(value, entry.reportedRevision(), entry.deadlineMicros(), entry.attributes());
    }

    /**
     * Like {@link #get}, but returns the entry of the index, and reads its value only if that is wanted. The
     * entry may lack its position and checksum.
     *
     * @return null if there is no such key; {@link IndexEntry#COLD} if {@code resident} is set and the device is needed
     */
    public @Nullable IndexEntry read(
            int keyspace, byte[] key, long maxRevision, boolean resident, Predicate<IndexEntry> wantsValue)
            throws IOException {
        try {
            return visible.read(null, keyspace, key, maxRevision, mode(resident), wantsValue, null);
        } catch (IOException e) {
            readFailed(e);
            throw e;
        }
    }

    private static ReadMode mode(boolean resident) {
        return resident ? ReadMode.MEMORY : ReadMode.DEVICE;
    }

    /**
     * Like a {@link #read} that may wait, and as quick if all is in memory. But it reads only mapped files from the
     * device.
     *
     * @return {@link IndexEntry#COLD_VALUE} if only the value needs the device; {@link IndexEntry#COLD} if a block
     *     does, or after an error
     */
    public @Nullable IndexEntry tryRead(int keyspace, byte[] key, long maxRevision, Predicate<IndexEntry> wantsValue) {
        try {
            return visible.read(null, keyspace, key, maxRevision, ReadMode.MAPPING_OR_MEMORY, wantsValue, null);
        } catch (IOException _) {
            return IndexEntry.COLD; // The read that follows reports it.
        }
    }

    /**
     * Brings the blocks of some keys into memory, and the values of the first ones, up to a limit of bytes. Waits for
     * the device a few times, however many keys there are. See {@link Prefetch}.
     *
     * @param lengthMax gives for the index of a key the length up to which its value is wanted; null for no values
     * @return the number of keys that have what they need; 0 if the system takes no hints
     */
    public int prefetch(int keyspace, List<byte[]> keys, long maxRevision, @Nullable IntUnaryOperator lengthMax) {
        return visible.prefetch(keyspace, keys, maxRevision, lengthMax);
    }

    /** Reads keys as of one visible revision. One thread uses it, and closes it soon. */
    public final class Moment implements AutoCloseable {

        private final VisibleState.View view = visible.acquire();
        private boolean released;

        private Moment() {}

        public long revision() {
            return view.revision();
        }

        /** Like {@link StateMachine#read}. */
        public @Nullable IndexEntry read(int keyspace, byte[] key, boolean resident, Predicate<IndexEntry> wantsValue)
                throws IOException {
            if (released) {
                throw new IllegalStateException("the reads of revision " + revision() + " have been closed");
            }
            try {
                return visible.read(view, keyspace, key, Long.MAX_VALUE, mode(resident), wantsValue, null);
            } catch (IOException e) {
                readFailed(e);
                throw e;
            }
        }

        @Override
        public void close() {
            if (!released) {
                released = true;
                visible.release(view);
            }
        }
    }

    /** Returns false if a key is certainly as it was at a revision that has been visible. Takes one look at memory. */
    public boolean mayHaveChanged(int keyspace, byte[] key, long revision) {
        return revision != visible.revision()
                && versions.current().active().mayHaveChanged(IndexKey.of(keyspace, key), revision);
    }

    /** Announces point reads of some keys. These then take less time together. */
    public void expect(int keyspace, List<byte[]> keys) {
        visible.expect(keyspace, keys);
    }

    /** Holds the visible revision with its memtables and files. This takes no lock, unlike {@link #openSnapshot}. */
    public Moment moment() {
        return new Moment();
    }

    /** Notes the damage that any reader has met, also one of system data, so that it is repaired. */
    private void readFailed(IOException e) {
        if (e instanceof CorruptionException damage && !closed) { // Closed files cannot be read either.
            damages.met(damage);
        }
    }

    /**
     * The visible entry of a key in the index. Does not read the value.
     *
     * @param resident true to read only what is in memory
     * @return null if there is no such key; {@link IndexEntry#COLD} if {@code resident} is set and the device is needed
     */
    public @Nullable IndexEntry entry(int keyspace, byte[] key, boolean resident) throws IOException {
        return read(keyspace, key, Long.MAX_VALUE, resident, any -> false);
    }

    /**
     * The visible entry of a key, or null, for background work. The key does not become hot, and the lookup does not
     * count as use of the store. May wait for the disk.
     */
    public @Nullable IndexEntry peek(int keyspace, byte[] key) throws IOException {
        return visible.peek(keyspace, key);
    }

    /** Notices the plain writes that may have left rows behind. */
    public RowOwners rowOwners() {
        return rowOwners;
    }

    /** Adds a listener unless it is known. Returns the revision after which it learns of every change of rows. */
    public long listenToRows(RowListener listener) {
        versions.openRowTables();
        return applier.listenToRows(listener);
    }

    /**
     * Returns whether a key existed at a revision, for a {@link RowListener}. Returns null if that needs the disk.
     *
     * @param revision is applied, and is not older than the visible one
     */
    public @Nullable Boolean existedResident(int keyspace, byte[] key, long revision) {
        return visible.existedResident(keyspace, key, revision);
    }

    /** The lowest revision that a snapshot has now, or may get later. */
    public long oldestReadRevision() {
        return visible.oldestRead();
    }

    /** The number of keys and rows that cursors have passed so far, deleted ones included. */
    public long passedEntries() {
        return visible.passedEntries();
    }

    /** True if clients have hardly used the store for some time; see {@link Quiet}. */
    public boolean isQuiet() {
        return quiet.lasts();
    }

    /** Finds the keys with an indexed deadline. */
    public DeadlineIndex deadlineIndex() {
        return new DeadlineIndex(visible, this::readFailed);
    }

    /** The deadlines that have become visible. */
    public NewDeadlines newDeadlines() {
        return newDeadlines;
    }

    /** The revisions that the store has skipped, because writes may have been lost. */
    public RevisionGaps gaps() {
        return gaps;
    }

    /** The last revision that readers see. */
    public long visibleRevision() {
        return visible.revision();
    }

    /**
     * A revision below the commit revisions of all writes that are not visible yet. It never falls. Only in a
     * shard can it stay below the visible revision. A reader asks for it before it reads.
     */
    public long settledRevision() {
        return settledRevision;
    }

    /**
     * Registers the visible revision. It stays readable until {@link #releaseSnapshot}, or until it is older than the
     * options allow.
     */
    public long openSnapshot() {
        return visible.openSnapshot();
    }

    /**
     * Registers a revision that is visible now, or will be. It stays readable as after {@link #openSnapshot}.
     *
     * @return false if a newer one is visible
     */
    public boolean openSnapshotAt(long revision) {
        return visible.openSnapshotAt(revision);
    }

    /** Keeps the revisions readable at which chunked strings were edited. */
    public EditHistory editHistory() {
        return history;
    }

    /** Ends a registration. */
    public void releaseSnapshot(long revision) {
        visible.releaseSnapshot(revision);
    }

    /**
     * A cursor as of a registered revision, which it registers once more.
     *
     * @param start first index key, or null
     * @param end first index key beyond the range, or null
     */
    public RangeReader range(byte @Nullable [] start, byte @Nullable [] end, boolean ascending, long revision) {
        return visible.range(start, end, ascending, revision, true).reporting(this::readFailed);
    }

    /** Like {@link #range}, but items have a value only if it is in the index. */
    public RangeReader index(byte @Nullable [] start, byte @Nullable [] end, boolean ascending, long revision) {
        return visible.range(start, end, ascending, revision, false).reporting(this::readFailed);
    }

    /**
     * Starts a sample of the users' keys from {@code start} to {@code end}, which is exclusive, or null for no end.
     *
     * @param expiredMicros leaves out the keys whose deadline is not later
     */
    public KeySample sample(byte[] start, byte @Nullable [] end, long expiredMicros, KeySample.Visitor visitor) {
        return new KeySample(versions, Frames.USER, start, end, expiredMicros, visitor);
    }

    /** Like {@link #sample}, for the system keyspace. The visitor must want no rows. */
    public KeySample sampleNotes(byte[] start, byte[] end, KeySample.Visitor visitor) {
        return new KeySample(versions, Frames.SYSTEM, start, end, 0, visitor);
    }

    /** The visible client writes that the log still has. */
    public AppliedWrites writes() {
        return new AppliedWrites(
                log, versions, applier, visible, users, environment().ticker());
    }

    // ---------------------------------------------------------------------------------------------------- copying

    /**
     * Writes everything that has been applied into another directory, as a store of its own. Reads, writes and merges
     * go on meanwhile.
     *
     * @param target an empty directory, or one that does not exist
     * @return the last revision in the copy
     */
    public long copyTo(Path target) throws IOException {
        return copies.copyTo(target, clockLag.micros());
    }

    /**
     * Keeps the files of a checkpoint readable while the store goes on. The hold lasts until it or the store is closed.
     *
     * @param name names the directory of the links; an earlier hold of this name ends
     * @param fresh false for the last checkpoint, which may be old or have half an entry in a table. True for a backup:
     *     a new checkpoint has all applied entries, and writes wait for its flush. Such a hold also ends after five
     *     minutes without use, and when the disk has space for less than 128 MiB of log
     * @throws dev.varve.storage.io.IoErrors.DiskFullException if the disk lacks space for the hold
     */
    public HeldFiles hold(String name, boolean fresh) throws IOException {
        return holds.add(name, fresh, () -> copies.hold(name, fresh));
    }

    /** Returns whether a running backup holds the files of this store. Never blocks. */
    public boolean isHeldByBackup() {
        return holds.hasRunningBackup();
    }

    /** Returns a reader of the entries that are applied and fsynced now. May fsync the log. */
    public DurableEntries durableEntries() throws IOException {
        return new DurableEntries(log, versions, applier, lastCheckpoint());
    }

    // ------------------------------------------------------------------------------------------------------ parts

    /** The log. */
    public Log log() {
        return log;
    }

    public Environment environment() {
        return directory.environment();
    }

    /** The resources that this store shares with the other stores of its node. */
    public NodeResources resources() {
        return seat.node();
    }

    /** What the manifest says. */
    public ManifestState manifestState() {
        return directory.manifest().state();
    }

    /** The size of each segment and table. Reads no file. */
    public Map<Path, Long> fileSizes() {
        Map<Path, Long> sizes = new HashMap<>();
        BiConsumer<FileName, Long> add =
                (name, bytes) -> sizes.put(directory.path().resolve(name.toString()), bytes);
        log().segments().ofLog().forEach(segment -> add.accept(segment.name(), (long) segment.end()));
        ManifestState state = manifestState();
        state.values().forEach(values -> add.accept(new FileName(FileKind.VALUES, values.id()), values.sizeBytes()));
        state.tables().forEach(table -> add.accept(new FileName(FileKind.TABLE, table.id()), table.sizeBytes()));
        return sizes;
    }

    /** The last checkpoint. */
    public ReplayStart lastCheckpoint() {
        ReplayStart checkpoint = manifestState().replayStart();
        if (checkpoint == null) {
            throw new IllegalStateException("an open store has a checkpoint");
        }
        return checkpoint;
    }

    /** The {@link ClusterLevel} that the applied entries need. */
    public int clusterLevel() {
        return manifestState().clusterLevel();
    }

    /** The shard of which this store is a replica; 0 for the root, and without shards. */
    public int shard() {
        return manifestState().shard();
    }

    /** True for a shard, and for the root from its split on. Then each revision follows the clock. */
    public boolean isSharded() {
        return manifestState().isSharded();
    }

    /** Adds a listener that learns of all changes of the system keyspace from now on. */
    public synchronized void listenToSystem(SystemChanges listener) {
        SystemChanges[] more = Arrays.copyOf(systemChanges, systemChanges.length + 1);
        more[more.length - 1] = listener;
        systemChanges = more;
    }

    /** Tells which keys may have been deleted after a revision. */
    public RecentDeletes recentDeletes() {
        return recentDeletes;
    }

    /** Returns the largest usual size of a segment of the log. It is smaller on a small disk that shards share. */
    public int segmentBytes() {
        return log.space().segmentBytes();
    }

    /** Returns how far cluster time lags behind the wall clock. */
    public ClockLag clockLag() {
        return clockLag;
    }

    /** Reports changes of users. */
    public UserChanges users() {
        return users;
    }

    /** Replaces damaged data by those of another replica. */
    public Repairer repairer() {
        return upkeep.background().repairer();
    }

    /** Reads all files once in a while. */
    public Scrubber scrubber() {
        return upkeep.background().scrubber();
    }

    /** The known damage in files that are part of the store. */
    public Damages damages() {
        damages.forgetGone();
        return damages;
    }

    /** Figures about memtables, tables, delays and space. */
    public StateSizes sizes() {
        return StateSizes.of(
                versions.current(), upkeep.background(), pacer, visible.snapshots(), visible.oldestReader());
    }

    /** The size of the log that is kept for recovery and for its readers. */
    public long keptLogBytes() {
        return StateSizes.keptLogBytes(upkeep.background());
    }

    /** Figures about the block cache, which all stores of the node share. */
    public BlockCache.Figures cache() {
        return keys.blocks().figures();
    }

    /** Figures about the cache of hot keys. */
    public KeyCache.Figures keyCache() {
        return keys.figures();
    }

    // ----------------------------------------------------------------------------------------------------- health

    /** Why nothing can be written until the store is opened again, or null. */
    public @Nullable IOException failure() {
        IOException lost = directory.files().loss();
        IOException cause = lost != null ? lost : log.failure();
        return cause != null ? cause : directory.manifest().failure();
    }

    /** Makes the store fail if it no longer owns its directory. Waits for the disk. */
    public void checkDirectory() {
        try {
            directory.files().check();
        } catch (IOException e) {
            log.fail(e);
        }
    }

    /**
     * Why memtables cannot be flushed, or null. Nothing should be written until they can, which may happen by itself.
     */
    public @Nullable IOException blockage() {
        return upkeep.blockage();
    }

    /**
     * Why the log cannot get its next segment, besides a lack of space, or null. The last segment still takes writes
     * until it is full.
     */
    public @Nullable IOException logBlockage() {
        return log.space().blockage();
    }

    /** True if memtables cannot be flushed for lack of space. */
    public boolean flushNeedsSpace() {
        return upkeep.flushNeedsSpace();
    }

    /** True if only deletes should be written, for lack of space. */
    public boolean lacksSpace() {
        return flushNeedsSpace() || log.space().onlyForDeletes();
    }

    /** How many more bytes of log the disk can take; see {@link dev.varve.storage.log.LogSpace#part}. */
    public long logRoom() {
        return log.space().part();
    }

    // ---------------------------------------------------------------------------------------------------- closing

    /**
     * Marks in the manifest that the log ends here and is on the device. Nothing may be written afterwards. The mark
     * counts only if it is the last edit, so this first ends the threads that write to the manifest.
     */
    public void closeInOrder() throws IOException {
        holds.close();
        upkeep.close();
        clockLag.save();
        log.end();
        Segment last = log.activeSegment();
        directory.manifest().append(List.of(new ManifestEdit.Closed(last.id(), last.end())));
    }

    /** Closes the files without writing anything. */
    @Override
    public void close() throws IOException {
        closed = true;
        holds.close();
        upkeep.close();
        List<Closeable> files = new ArrayList<>(versions.current().tables().all());
        files.add(visible);
        files.add(log);
        files.add(seat::leave);
        files.add(directory);
        IOException failure = null;
        for (Closeable file : files) {
            try {
                file.close();
            } catch (IOException e) {
                failure = failure == null ? e : failure;
            }
        }
        if (failure != null) {
            throw failure;
        }
    }
}
