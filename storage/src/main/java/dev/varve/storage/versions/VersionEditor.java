package dev.varve.storage.versions;

import dev.varve.storage.compaction.Compaction;
import dev.varve.storage.compaction.MergeResult;
import dev.varve.storage.compaction.TableMerger;
import dev.varve.storage.files.StoreDirectory;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileHeader;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.index.TableReader;
import dev.varve.storage.io.FileDeleter;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.LogPosition;
import dev.varve.storage.log.Segment;
import dev.varve.storage.manifest.Manifest;
import dev.varve.storage.manifest.ManifestEdit;
import dev.varve.storage.manifest.ManifestState;
import dev.varve.storage.manifest.ReplayStart;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Changes the set of files that make up the index. A change is one edit of the manifest, which adds and removes tables,
 * moves the checkpoint, and drops segments that nothing needs any more. Then readers get a new version. Dropped files
 * are deleted when no version or pin uses them.
 *
 * <p>Thread-safe. Changes are made one after another. Otherwise one could drop a segment to which another is about to
 * point.
 */
public final class VersionEditor {

    private static final Logger logger = LoggerFactory.getLogger(VersionEditor.class);

    /** If a merge drops more segments than this, {@link #deleteUnused} deletes them. */
    private static final int FEW_SEGMENTS = 4;

    private final FileDeleter deleter;
    private final Path directory;
    private final Manifest manifest;
    private final Log log;
    private final VersionSet versions;
    private final Function<TableInfo, TableReader> tables;
    private final TableMerger merger;
    private final Damages damages;
    private final boolean keepsLog;
    private final ReentrantLock lock = new ReentrantLock();

    /** True if the manifest may contain the current change, and so list its files. Guarded by lock. */
    private boolean named;

    /** Segments that the manifest has dropped, but that may still be read. Guarded by lock. */
    private final Set<Long> dropped = new HashSet<>();

    /** The deletions that wait for {@link #deleteUnused}. Its monitor is held while one runs. */
    private final Queue<Runnable> unused = new ConcurrentLinkedQueue<>();

    /** The number of deletions that are in {@link #unused}, or will be when their last reader has ended. */
    private final AtomicInteger deferred = new AtomicInteger();

    /**
     * @param deleter deletes the segments that are no longer needed
     * @param tables creates the reader of a table
     * @param merger deletes the tables that are no longer needed
     * @param keepsLog true if entries of the log must stay readable by index after their flush, as Raft needs
     */
    public VersionEditor(
            StoreDirectory directory,
            FileDeleter deleter,
            Log log,
            VersionSet versions,
            Function<TableInfo, TableReader> tables,
            TableMerger merger,
            Damages damages,
            boolean keepsLog) {
        this.deleter = deleter;
        this.directory = directory.path();
        this.manifest = directory.manifest();
        this.log = log;
        this.versions = versions;
        this.tables = tables;
        this.merger = merger;
        this.damages = damages;
        this.keepsLog = keepsLog;
    }

    /**
     * Records the flush of a memtable: its table joins level 0, and the checkpoint moves behind its last entry.
     *
     * @param written the new table, or none if the memtable had no live entries
     */
    public void flushed(Version.Frozen frozen, MergeResult written) throws IOException {
        change(written, () -> {
            List<TableInfo> added = written.tables();
            TableReader reader = added.isEmpty() ? null : tables.apply(added.getFirst());
            List<ManifestEdit> edits = new ArrayList<>();
            added.forEach(info -> edits.add(new ManifestEdit.TableAdded(info)));
            ReplayStart checkpoint = checkpoint(frozen.through());
            edits.add(new ManifestEdit.Checkpointed(checkpoint));
            if (!keepsLog) {
                log.retention().truncate(log, checkpoint.appliedIndex());
            }
            List<Segment> obsolete = obsoleteSegments(checkpoint, added, Set.of());
            if (keepsLog) {
                obsolete = withLogBegin(edits, checkpoint, obsolete);
            }
            append(edits, obsolete, disposal -> {
                if (reader != null) {
                    versions.prepare(reader);
                }
                versions.flushed(frozen, reader, disposal);
            });
        });
    }

    /**
     * The files of the store at one moment.
     *
     * @param state the state of the manifest
     * @param pin keeps the files of that state
     */
    public record Pinned(ManifestState state, VersionSet.Pin pin) implements AutoCloseable {
        @Override
        public void close() {
            pin.close();
        }
    }

    /** Pins the current files. */
    public Pinned pin() {
        lock.lock();
        try {
            return new Pinned(manifest.state(), versions.pin());
        } finally {
            lock.unlock();
        }
    }

    /** Records a move: the upper tables of a compaction join the next level without being rewritten. */
    public void moved(Compaction compaction) throws IOException {
        int level = compaction.level() + 1;
        Set<Long> ids = compaction.upper().stream().map(TableInfo::id).collect(Collectors.toSet());
        change(MergeResult.NOTHING, () -> {
            List<TableReader> moved = readers(ids);
            List<ManifestEdit> edits = new ArrayList<>();
            ids.forEach(id -> edits.add(new ManifestEdit.TableMoved(id, level)));
            append(
                    edits,
                    List.of(),
                    disposal -> versions.replaced(tables -> tables.with(Set.copyOf(moved), moved, level), disposal));
        });
    }

    /**
     * Records a merge.
     *
     * @param inputs ids of the tables that the result replaces
     * @param level the level of the result
     */
    public void merged(Set<Long> inputs, int level, MergeResult result) throws IOException {
        change(result, () -> {
            List<ManifestEdit> edits = new ArrayList<>();
            result.values().forEach(info -> edits.add(new ManifestEdit.ValueSegmentAdded(info)));
            inputs.forEach(id -> edits.add(new ManifestEdit.TableRemoved(id)));
            for (TableInfo table : result.tables()) {
                edits.add(new ManifestEdit.TableAdded(table));
                edits.add(new ManifestEdit.TableMoved(table.id(), level));
            }
            if (level == 0) {
                edits.addAll(behind(inputs));
            }
            List<Segment> obsolete = obsoleteSegments(lastCheckpoint(), result.tables(), inputs);
            if (keepsLog && obsolete.stream().anyMatch(Segment::isLog)) {
                // The start of the log may have moved since the last flush, and freed these segments.
                obsolete = withLogBegin(edits, lastCheckpoint(), obsolete);
            }
            List<TableReader> old = readers(inputs);
            List<TableReader> added = result.tables().stream().map(tables).toList();
            added.forEach(table -> table.setLevel(level)); // Before one is opened, and takes memory for its filter.
            boolean many = obsolete.size() > FEW_SEGMENTS;
            append(edits, obsolete, deletion -> {
                Runnable disposal = many ? defer(deletion) : deletion;
                added.forEach(versions::prepare);
                versions.replaced(
                        tables -> level == 0
                                ? tables.withGathered(Set.copyOf(old), added)
                                : tables.with(Set.copyOf(old), added, level),
                        () -> {
                            old.forEach(this::remove);
                            disposal.run();
                        });
            });
        });
    }

    /** Returns an action that leaves a deletion to {@link #deleteUnused}, unless writes wait for the space. */
    private Runnable defer(Runnable deletion) {
        deferred.incrementAndGet();
        return () -> {
            if (log.space().diskFull()) {
                deferred.decrementAndGet();
                deletion.run();
            } else {
                unused.add(deletion);
            }
        };
    }

    /**
     * Deletes the segments that merges have dropped in large numbers, and that nobody reads any more. The end of a pass
     * of collection drops a part of the whole store, whose deletion can take seconds. So it is left to the merge
     * threads, and not to the last reader, which may be the flusher or an event loop.
     */
    public void deleteUnused() {
        synchronized (unused) {
            for (Runnable deletion; (deletion = unused.poll()) != null; ) {
                deferred.decrementAndGet();
                VersionSet.disposeOf(deletion);
            }
        }
    }

    /** True if {@link #deleteUnused} has work. */
    public boolean hasUnused() {
        return !unused.isEmpty();
    }

    /** True if {@link #deleteUnused} has work, or will have when some reader ends. Nothing signals that end. */
    public boolean expectsUnused() {
        return deferred.get() > 0;
    }

    /**
     * Edits that remove and add the tables of level 0 that are newer than some others. The manifest lists level 0 in
     * order, so they must follow the new table.
     */
    private List<ManifestEdit> behind(Set<Long> ids) {
        List<ManifestEdit> edits = new ArrayList<>();
        for (TableReader table : versions.current().tables().levels().getFirst()) {
            if (ids.contains(table.info().id())) {
                break;
            }
            edits.addFirst(new ManifestEdit.TableAdded(table.info()));
            edits.addFirst(new ManifestEdit.TableRemoved(table.info().id()));
        }
        return edits;
    }

    /**
     * Drops the segments that nothing needs any more. A segment also counts as such if the checkpoint is at its end and
     * the log continues in the next one.
     */
    public void release() throws IOException {
        release(false);
    }

    /** Like {@link #release()}, but also moves the checkpoint past a segment that stays. It can then be collected. */
    public void releaseSealed() throws IOException {
        release(true);
    }

    private void release(boolean passesSeal) throws IOException {
        lock.lock();
        try {
            ReplayStart last = lastCheckpoint();
            ReplayStart checkpoint = behindSeal(last);
            List<Segment> obsolete = obsoleteSegments(checkpoint, List.of(), Set.of());
            if (!obsolete.isEmpty() || (passesSeal && checkpoint.segmentId() != last.segmentId())) {
                List<ManifestEdit> edits = new ArrayList<>();
                edits.add(new ManifestEdit.Checkpointed(checkpoint));
                if (keepsLog) {
                    obsolete = withLogBegin(edits, checkpoint, obsolete);
                }
                append(edits, obsolete, disposal -> versions.replaced(tables -> tables, disposal));
            }
        } finally {
            lock.unlock();
        }
    }

    /** Like {@link #release()}; returns true if the given segment no longer belongs to the store. */
    public boolean release(long segmentId) throws IOException {
        lock.lock();
        try {
            release();
            ManifestState now = manifest.state();
            return !now.segments().contains(segmentId)
                    && now.values().stream().noneMatch(info -> info.id() == segmentId);
        } finally {
            lock.unlock();
        }
    }

    /** Moves the checkpoint to the next segment if only a seal is between. */
    private ReplayStart behindSeal(ReplayStart checkpoint) {
        Segment segment = log.segments().find(checkpoint.segmentId());
        Segment next = segment == null ? null : log.segments().successor(segment, checkpoint.offset());
        return next == null ? checkpoint : checkpoint.at(next.id(), FileHeader.BYTES);
    }

    private ReplayStart lastCheckpoint() {
        ReplayStart checkpoint = manifest.state().replayStart();
        if (checkpoint == null) {
            throw new IllegalStateException("the store is open, but has no checkpoint");
        }
        return checkpoint;
    }

    /** The segments whose values may be moved: log segments that only tables may need, and all value segments. */
    public List<Segment> collectable() {
        lock.lock();
        try {
            return droppable(lastCheckpoint()).toList();
        } finally {
            lock.unlock();
        }
    }

    private List<TableReader> readers(Set<Long> ids) {
        return versions.current().tables().all().stream()
                .filter(table -> ids.contains(table.info().id()))
                .toList();
    }

    /** A change of the index's files. */
    @FunctionalInterface
    private interface Change {
        void make() throws IOException;
    }

    /**
     * Makes a change under the lock. If it fails, and the manifest certainly does not have it, deletes the files that
     * were written for it.
     */
    private void change(MergeResult written, Change change) throws IOException {
        lock.lock();
        try {
            named = false;
            change.make();
        } catch (IOException | RuntimeException | Error e) {
            if (!named) {
                merger.discard(written);
            }
            throw e;
        } finally {
            lock.unlock();
        }
    }

    /**
     * Appends edits to the manifest, also those that drop segments, and then publishes the new version. If publishing
     * fails, the manifest is marked as failed. Otherwise later merges would start from a state that it does not have.
     *
     * @param version publishes the version. Its argument deletes the dropped segments, and must run when nobody reads
     *     them any more
     */
    private void append(List<ManifestEdit> edits, List<Segment> dropping, Consumer<Runnable> version)
            throws IOException {
        dropping.forEach(segment -> edits.add(
                segment.isLog()
                        ? new ManifestEdit.SegmentRemoved(segment.id())
                        : new ManifestEdit.ValueSegmentRemoved(segment.id())));
        named = true;
        try {
            manifest.append(edits);
        } catch (IOException e) {
            named = manifest.failure() != null;
            throw e;
        }
        try {
            dropping.forEach(segment -> dropped.add(segment.id()));
            version.accept(() -> dropping.forEach(this::remove));
        } catch (RuntimeException | Error e) {
            manifest.fail(e);
            throw e;
        }
    }

    private ReplayStart checkpoint(Applied through) {
        Segment segment = log.segments().get(LogPosition.segmentNumber(through.position()));
        return new ReplayStart(
                through.index(),
                through.term(),
                through.revision(),
                through.timeMicros(),
                segment.id(),
                LogPosition.offset(through.position()),
                through.configuration(),
                through.configurationIndex(),
                through.settledRevision());
    }

    /**
     * Adds an edit with the start of the log, and returns the segments that may then be dropped. If the first entry is
     * damaged, the manifest keeps its start of the log, and no log segment is dropped. So damage does not keep
     * memtables from being flushed.
     */
    private List<Segment> withLogBegin(List<ManifestEdit> edits, ReplayStart checkpoint, List<Segment> obsolete)
            throws IOException {
        try {
            edits.add(logBegins(checkpoint));
            return obsolete;
        } catch (CorruptionException e) {
            damages.met(e);
            return obsolete.stream().filter(segment -> !segment.isLog()).toList();
        }
    }

    private ManifestEdit.LogBegins logBegins(ReplayStart checkpoint) throws IOException {
        while (true) {
            long index = log.firstIndex();
            try {
                return logBegins(checkpoint, index);
            } catch (IllegalArgumentException e) {
                if (index == log.firstIndex()) {
                    throw e;
                }
                logger.debug("the start of the log moved meanwhile", e);
            }
        }
    }

    private ManifestEdit.LogBegins logBegins(ReplayStart checkpoint, long index) throws IOException {
        if (index > log.lastIndex()) {
            return new ManifestEdit.LogBegins(
                    checkpoint.appliedIndex() + 1,
                    checkpoint.revision() + 1,
                    checkpoint.segmentId(),
                    checkpoint.offset());
        }
        long position = log.position(index);
        return new ManifestEdit.LogBegins(
                index,
                log.firstRevision(index),
                log.segments().get(LogPosition.segmentNumber(position)).id(),
                LogPosition.offset(position));
    }

    /** The droppable segments to which no table points. */
    private List<Segment> obsoleteSegments(ReplayStart checkpoint, List<TableInfo> added, Set<Long> removed) {
        Set<Long> referenced = new HashSet<>();
        for (TableReader table : versions.current().tables().all()) {
            if (!removed.contains(table.info().id())) {
                referenced.addAll(table.info().segmentBytes().keySet());
            }
        }
        added.forEach(table -> referenced.addAll(table.segmentBytes().keySet()));
        return droppable(checkpoint)
                .filter(segment -> !referenced.contains(segment.id()))
                .toList();
    }

    /**
     * The segments that may be dropped once no table points to them. These are log segments before the checkpoint and
     * before the entries that are kept for other members or for readers, and value segments that the manifest lists.
     * Other value segments are still being written.
     */
    private Stream<Segment> droppable(ReplayStart checkpoint) {
        Segment begin = log.segments().find(checkpoint.segmentId());
        int limit = begin == null ? 0 : begin.number();
        int oldest = log.oldestEntrySegment();
        int below = oldest < 0 ? limit : Math.min(limit, oldest);
        Set<Long> values = new HashSet<>();
        manifest.state().values().forEach(info -> values.add(info.id()));
        return log.segments().all().stream()
                .filter(segment -> segment.isLog() ? segment.number() < below : values.contains(segment.id()))
                .filter(segment -> !dropped.contains(segment.id()));
    }

    private void remove(TableReader table) {
        try {
            table.close();
        } catch (IOException e) {
            logger.warn("cannot close {}, which is no longer needed: {}", table.name(), e.getMessage());
        }
        merger.delete(table.info().id());
    }

    private void remove(Segment segment) {
        log.forget(segment);
        try {
            segment.close();
        } catch (IOException e) {
            logger.warn("cannot close {}, which is no longer needed: {}", segment.name(), e.getMessage());
        }
        Path path = directory.resolve(segment.name().toString());
        try {
            deleter.delete(path);
        } catch (IOException e) {
            logger.warn("cannot delete {}, which is no longer needed: {}", path, e.getMessage());
        }
    }
}
