package dev.varve.storage.versions;

import dev.varve.storage.compaction.Compaction;
import dev.varve.storage.compaction.MergeResult;
import dev.varve.storage.compaction.TableMerger;
import dev.varve.storage.files.StoreDirectory;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.index.SegmentBytes;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.index.TableReader;
import dev.varve.storage.io.FileDeleter;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.Segment;
import dev.varve.storage.manifest.Manifest;
import dev.varve.storage.manifest.ManifestEdit;
import dev.varve.storage.manifest.ManifestState;
import dev.varve.storage.manifest.ReplayStart;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Changes the set of files that make up the index. A change is one edit of the manifest, which adds and removes tables,
 * counts the live bytes of segments, and moves the checkpoint. Then readers get a new version. A further edit drops the
 * segments without live bytes, once the {@link SegmentAudit} has confirmed that. Dropped files are deleted when no
 * version or pin uses them.
 *
 * <p>Thread-safe. Changes are made one after another. Tables are read without the lock: once no table points to a
 * segment before the checkpoint, no later table does.
 */
public final class VersionEditor {

    private static final Logger logger = LoggerFactory.getLogger(VersionEditor.class);

    /** If a merge drops more segments than this, {@link #deleteUnused} deletes them. */
    private static final int FEW_SEGMENTS = 4;

    /** An audit that reads no more tables than this is made at once. */
    private static final int FEW_TABLES = 64;

    /** A larger audit waits until it frees the size of all segments divided by this. */
    private static final int AUDIT_DIVISOR = 256;

    /** Its monitor is held while {@link #deleteUnused} runs. */
    private final SegmentDeleter deleter;

    private final LogCheckpoints checkpoints;
    private final Manifest manifest;
    private final Log log;
    private final VersionSet versions;
    private final Function<TableInfo, TableReader> tables;
    private final TableMerger merger;
    private final SegmentAudit audit;
    private final boolean keepsLog;
    private final ReentrantLock lock = new ReentrantLock();

    /** True if the manifest may contain the current change, and so list its files. Guarded by lock. */
    private boolean named;

    /** True if {@link #deleteUnused} should audit and drop segments. */
    private final AtomicBoolean auditDue = new AtomicBoolean();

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
        this.deleter = new SegmentDeleter(directory.path(), deleter, log);
        this.checkpoints = new LogCheckpoints(directory.manifest(), log, damages);
        this.manifest = directory.manifest();
        this.log = log;
        this.versions = versions;
        this.tables = tables;
        this.merger = merger;
        this.audit = new SegmentAudit(damages);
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
            added.forEach(info -> edits.add(added(info, written)));
            count(edits, written, SegmentBytes.NONE);
            ReplayStart checkpoint = checkpoints.behind(frozen.through());
            edits.add(new ManifestEdit.Checkpointed(checkpoint));
            if (keepsLog) {
                var _ = checkpoints.addLogBegin(edits, checkpoint);
            } else {
                log.retention().truncate(log, checkpoint.appliedIndex());
            }
            append(edits, List.of(), disposal -> {
                if (reader != null) {
                    versions.prepare(reader);
                }
                versions.flushed(frozen, reader, disposal);
            });
        });
        releaseAfterChange(Release.CHEAP);
    }

    private static ManifestEdit added(TableInfo table, MergeResult result) {
        return new ManifestEdit.TableAdded(table, result.segments().get(table.id()));
    }

    /** Adds the edit that counts the bytes of new tables, less those of the tables that they replace. */
    private static void count(List<ManifestEdit> edits, MergeResult result, SegmentBytes replaced) {
        SegmentBytes differences = result.segments().values().stream()
                .reduce(SegmentBytes.NONE, SegmentBytes::plus)
                .minus(replaced);
        if (!differences.isEmpty()) {
            edits.add(new ManifestEdit.LiveBytesChanged(differences));
        }
    }

    /** The change has succeeded, whatever happens here. */
    private void releaseAfterChange(Release occasion) {
        try {
            release(occasion);
        } catch (IOException e) {
            logger.warn("segments that are not needed cannot be removed now: {}", e.getMessage());
        }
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

    /**
     * Returns the {@linkplain ManifestState#shipped shipped} form of a pinned state.
     *
     * @throws IOException if a table points to a segment that it would lack. The counters have then been corrected
     */
    public ManifestState shipped(Pinned pinned) throws IOException {
        ManifestState shipped = pinned.state().shipped();
        Set<Long> kept = Set.copyOf(shipped.segments());
        List<FileName> omitted = pinned.state().segments().stream()
                .filter(id -> !kept.contains(id))
                .map(id -> new FileName(FileKind.LOG, id))
                .toList();
        if (!audit.referenced(SegmentAudit.suspects(pinned.pin().tables(), omitted), omitted)
                .isEmpty()) {
            recount();
            throw new IOException("the manifest had a wrong count of live bytes, which is now corrected; try again");
        }
        return shipped;
    }

    /** Computes the live bytes of all segments from the tables, and corrects the manifest where it differs. */
    public void recount() throws IOException {
        synchronized (audit) { // Other edits may come in between, since they add differences too.
            SegmentBytes correction;
            try (Pinned pinned = pin()) {
                correction = audit.count(pinned.pin().tables().all())
                        .correction(pinned.state().liveBytes().bySegment());
            }
            if (!correction.isEmpty()) {
                logger.warn("correcting the count of live bytes of {} segments from the tables", correction.size());
                manifest.append(List.of(new ManifestEdit.LiveBytesChanged(correction)));
            }
        }
    }

    /** Records a move: the upper tables of a compaction join the next level without being rewritten. */
    public void moved(Compaction compaction) throws IOException {
        int level = compaction.level() + 1;
        Set<Long> ids = compaction.upper().stream().map(TableInfo::id).collect(Collectors.toSet());
        change(MergeResult.NOTHING, () -> {
            versions.tables().requireDisjoint(ids, compaction.upper(), level);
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
        List<TableReader> old = readers(inputs);
        SegmentBytes replaced = pointedTo(old);
        change(result, () -> {
            versions.tables().requireDisjoint(inputs, result.tables(), level);
            List<ManifestEdit> edits = new ArrayList<>();
            result.values().forEach(info -> edits.add(new ManifestEdit.ValueSegmentAdded(info)));
            inputs.forEach(id -> edits.add(new ManifestEdit.TableRemoved(id)));
            for (TableInfo table : result.tables()) {
                edits.add(added(table, result));
                edits.add(new ManifestEdit.TableMoved(table.id(), level));
            }
            if (level == 0) {
                edits.addAll(behind(inputs));
            }
            count(edits, result, replaced);
            List<TableReader> added = result.tables().stream().map(tables).toList();
            added.forEach(table -> table.setLevel(level)); // Before one is opened, and takes memory for its filter.
            append(edits, List.of(), _ -> {
                added.forEach(versions::prepare);
                versions.replaced(
                        tables -> level == 0
                                ? tables.withGathered(Set.copyOf(old), added)
                                : tables.with(Set.copyOf(old), added, level),
                        () -> old.forEach(this::remove));
            });
        });
        releaseAfterChange(Release.AFTER_MERGE);
    }

    /**
     * The bytes that some tables point to. If a list is damaged, they are what the other tables leave of the counters.
     */
    private SegmentBytes pointedTo(List<TableReader> some) {
        SegmentAudit.Count own = audit.count(some);
        if (own.isWhole()) {
            return own.bytes();
        }
        try (Pinned pinned = pin()) {
            SegmentAudit.Count others = audit.count(pinned.pin().tables().all().stream()
                    .filter(table -> !some.contains(table))
                    .toList());
            return others.isWhole() ? pinned.state().liveBytes().bySegment().minus(others.bytes()) : own.bytes();
        }
    }

    /**
     * Deletes the segments that merges have dropped in large numbers, and that nobody reads any more. The end of a pass
     * of collection drops a part of the whole store, whose deletion can take seconds. So it is left to the merge
     * threads, and not to the last reader, which may be the flusher or an event loop. The same holds for an audit of
     * many tables.
     */
    public void deleteUnused() {
        synchronized (deleter) {
            if (auditDue.getAndSet(false)) {
                releaseAfterChange(Release.ALL);
            }
            deleter.runDeferred();
        }
    }

    /** True if {@link #deleteUnused} has work. */
    public boolean hasUnused() {
        return deleter.hasDeferred() || auditDue.get();
    }

    /** True if {@link #deleteUnused} has work, or will have when some reader ends. Nothing signals that end. */
    public boolean expectsUnused() {
        return deleter.expectsDeferred();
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

    /** The occasions to drop segments. */
    private enum Release {
        /** If the audit is cheap, or writes wait for the space. A larger one is left to {@link #deleteUnused}. */
        CHEAP,
        /** The same, and the deletion of many segments is left to it too. */
        AFTER_MERGE,
        /** Whatever the audit costs. */
        ALL,
        /** The same, and the checkpoint moves past a sealed segment that stays. */
        SEALED
    }

    /**
     * Drops the segments that nothing needs any more. A segment also counts as such if the checkpoint is at its end and
     * the log continues in the next one. In a large store, a few such segments may wait for more.
     */
    public void release() throws IOException {
        release(Release.CHEAP);
    }

    /** Like {@link #release()}, but no segment waits. */
    public void releaseAll() throws IOException {
        release(Release.ALL);
    }

    /** Like {@link #releaseAll}, but also moves the checkpoint past a segment that stays. It can then be collected. */
    public void releaseSealed() throws IOException {
        release(Release.SEALED);
    }

    /** Like {@link #releaseAll}; returns true if the given segment no longer belongs to the store. */
    public boolean release(long segmentId) throws IOException {
        releaseAll();
        ManifestState now = manifest.state();
        return !now.segments().contains(segmentId) && now.values().stream().noneMatch(info -> info.id() == segmentId);
    }

    private void release(Release occasion) throws IOException {
        Set<Long> confirmed = unreferenced(occasion == Release.ALL || occasion == Release.SEALED);
        if (confirmed.isEmpty() && occasion != Release.SEALED) {
            return;
        }
        lock.lock();
        try {
            ReplayStart last = checkpoints.last();
            ReplayStart checkpoint = checkpoints.behindSeal(last);
            List<Segment> obsolete =
                    checkpoints.droppable(checkpoint, confirmed::contains).toList();
            if (!obsolete.isEmpty() || (occasion == Release.SEALED && checkpoint.segmentId() != last.segmentId())) {
                List<ManifestEdit> edits = new ArrayList<>(List.of(new ManifestEdit.Checkpointed(checkpoint)));
                if (keepsLog && !checkpoints.addLogBegin(edits, checkpoint)) {
                    obsolete = obsolete.stream()
                            .filter(segment -> !segment.isLog())
                            .toList();
                }
                boolean defers = occasion == Release.AFTER_MERGE && obsolete.size() > FEW_SEGMENTS;
                append(
                        edits,
                        obsolete,
                        deletion -> versions.replaced(tables -> tables, defers ? deleter.defer(deletion) : deletion));
            }
        } finally {
            lock.unlock();
        }
    }

    /** Returns the ids of droppable segments to which no table points, according to the counters and the tables. */
    private Set<Long> unreferenced(boolean atAnyCost) throws IOException {
        List<Segment> candidates;
        VersionSet.Pin pin;
        lock.lock();
        try {
            SegmentBytes live = manifest.state().liveBytes().bySegment();
            candidates = checkpoints
                    .droppable(checkpoints.behindSeal(checkpoints.last()), id -> live.bytesIn(id) == 0)
                    .toList();
            if (candidates.isEmpty()) {
                return Set.of();
            }
            pin = versions.pin();
        } finally {
            lock.unlock();
        }
        List<FileName> names = candidates.stream().map(Segment::name).toList();
        Set<Long> referenced;
        try (pin) {
            List<TableReader> suspects = SegmentAudit.suspects(pin.tables(), names);
            if (!atAnyCost && suspects.size() > FEW_TABLES && !log.space().diskFull()) {
                if (freesMuch(candidates)) {
                    auditDue.set(true);
                }
                return Set.of();
            }
            referenced = audit.referenced(suspects, names);
        }
        if (!referenced.isEmpty()) {
            logger.error("tables point into {} segments whose count of live bytes is 0; they stay", referenced.size());
            recount();
        }
        return names.stream()
                .map(FileName::id)
                .filter(id -> !referenced.contains(id))
                .collect(Collectors.toSet());
    }

    private boolean freesMuch(List<Segment> segments) {
        return segments.stream().mapToLong(Segment::end).sum() >= log.segments().bytes() / AUDIT_DIVISOR;
    }

    /**
     * The tables and segments at one moment.
     *
     * @param state the state of the manifest
     * @param collectable the segments whose values may be moved: log segments that only tables may need, and all value
     *     segments
     */
    public record Files(Levels tables, ManifestState state, List<Segment> collectable) {}

    /** Returns the current files, without keeping them from being deleted. */
    public Files files() {
        lock.lock();
        try {
            return new Files(
                    versions.tables(),
                    manifest.state(),
                    checkpoints.droppable(checkpoints.last(), _ -> true).toList());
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
            version.accept(() -> dropping.forEach(deleter::delete));
        } catch (RuntimeException | Error e) {
            manifest.fail(e);
            throw e;
        }
    }

    private void remove(TableReader table) {
        try {
            table.close();
        } catch (IOException e) {
            logger.warn("cannot close {}, which is no longer needed: {}", table.name(), e.getMessage());
        }
        merger.delete(table.info().id());
    }
}
