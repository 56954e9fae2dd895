package dev.varve.storage.maintenance;

import dev.varve.storage.compaction.ColdLog;
import dev.varve.storage.compaction.CollectionPass;
import dev.varve.storage.compaction.CollectionPicker;
import dev.varve.storage.compaction.CollectionStep;
import dev.varve.storage.compaction.Compaction;
import dev.varve.storage.compaction.MergeResult;
import dev.varve.storage.compaction.SpaceUse;
import dev.varve.storage.compaction.SpaceUse.Collectable;
import dev.varve.storage.compaction.TableFacts;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileName;
import dev.varve.storage.index.SegmentBytes;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.index.TableReader;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.Segment;
import dev.varve.storage.log.ValueSegmentInfo;
import dev.varve.storage.manifest.ManifestState;
import dev.varve.storage.versions.Covers;
import dev.varve.storage.versions.Damages;
import dev.varve.storage.versions.Levels;
import dev.varve.storage.versions.ReadHorizon;
import dev.varve.storage.versions.RevisionGaps;
import dev.varve.storage.versions.VersionEditor;
import dev.varve.storage.versions.VersionEditor.Files;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.ToDoubleFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps track of collection: chooses victims, remembers them until they are deleted, and excludes segments with
 * unreadable values.
 *
 * <p>Thread-safe. Merge threads run at a lower priority, and may read tables while they hold the monitor. So the
 * methods that a flush calls, {@link #flushed} and {@link #look}, do not take it.
 */
final class Collector {

    private static final Logger logger = LoggerFactory.getLogger(Collector.class);

    /** A pass is worth while from the size of a segment divided by this. */
    private static final int LEAST_PART = 4;

    private final Log log;
    private final VersionEditor editor;
    private final Supplier<ManifestState> manifest;
    private final ReadHorizon readers;
    private final RevisionGaps gaps;
    private final int segmentBytes;
    private final Damages damages;
    private final Quiet quiet;
    private final Cadence lookCadence;
    private final Cadence pickCadence;
    private final LiveAverage live;

    /** Changed under this, like the following fields. Those that {@link #look} needs are read without it. */
    private Set<Long> victims = Set.of();

    private volatile CollectionPass pass = CollectionPass.NONE;
    private final Set<Long> unreadable = ConcurrentHashMap.newKeySet();

    /** The segments at the store's last split in this process. */
    private Set<Long> atSplit = Set.of();

    /** The last report about the cold log; null if there was none since the store became quiet. */
    private @Nullable ColdLog cold;

    /** True if the current pass was started because the store is quiet. It ends when clients return. */
    private boolean resting;

    /** True from the first pass at rest until no further one is worthwhile. Clients do not reset it. */
    private boolean restStarted;

    /**
     * The regarded revision of rewritten tables, by table id: the newest revision in the tables above at the time of
     * the rewrite. For any other table it is the table's own newest revision, since everything up to there was merged
     * into it. Damaged tables above count too, although they could not be read. They are merged down once they have
     * been repaired.
     */
    private final Map<Long, Long> regarded = new ConcurrentHashMap<>();

    /**
     * The state of the store when each value segment was written, by segment id. As long as that state has not changed,
     * all values in the segment are still needed. Collecting it would free nothing, and one pass could follow another
     * forever.
     */
    private final Map<Long, Written> written = new HashMap<>();

    /**
     * The state that decides which values are needed.
     *
     * @param newest the newest revision in a table
     * @param oldest the lowest revision that was read or could be read later
     */
    private record Written(long newest, long oldest) {

        /** True if some of the values may no longer be needed. */
        boolean isOutdated(long newestNow, long oldestNow) {
            return newestNow > newest || (oldest < newest && oldestNow > oldest);
        }
    }

    /**
     * The state at the start of a merge.
     *
     * @param shortages number of merges that had failed for lack of space
     * @param oldest the lowest revision that was read or could be read later
     * @param resting true if the merge is part of a pass at rest
     */
    record Begin(int shortages, long oldest, boolean resting) {}

    /** How far collection was behind at a call of {@link #look}. Calls that began later have a higher number. */
    private record Debt(long number, double value) {}

    private final AtomicLong looks = new AtomicLong();
    private final AtomicReference<Debt> debt = new AtomicReference<>(new Debt(0, 0));

    private final Overwriting overwriting = new Overwriting();
    private final Covers covers = new Covers();

    private final PointerSearch search = new PointerSearch();

    /** Reads no table and needs no lock. It does not measure what range tombstones cover, which is no debt. */
    private class ResidentFacts implements SpaceUse.Hiding {
        @Override
        public long regarded(TableInfo table) {
            return Collector.this.regarded(table);
        }

        @Override
        public double released(TableInfo table) {
            return Collector.this.released(table);
        }

        @Override
        public long oldestRead() {
            return readers.oldest();
        }

        @Override
        public long revisions(long first, long last) {
            return gaps.count(first, last);
        }
    }

    /** May read tables, and needs the monitor. */
    private final class AllFacts extends ResidentFacts implements TableFacts {

        private final Files files;

        AllFacts(Files files) {
            this.files = files;
            covers.look(files.tables());
        }

        @Override
        public double covered(TableInfo table, TableInfo upper) {
            return covers.covered(table, upper);
        }

        @Override
        public Predicate<TableInfo> pointsInto(Set<Long> segments) {
            Map<Long, TableReader> byId = new HashMap<>();
            files.tables().all().forEach(table -> byId.put(table.info().id(), table));
            PointerSearch into = search.into(segments);
            return table -> into.finds(Objects.requireNonNull(byId.get(table.id())));
        }

        /** Tables of another origin came with a split or a copy, before all others. */
        @Override
        public long sequence(TableInfo table) {
            boolean isOwn =
                    FileName.origin(table.id()) == files.state().identity().origin();
            return isOwn ? FileName.count(table.id()) : 0;
        }
    }

    /**
     * True after a merge failed for lack of space. Then victims are collected one at a time, which needs the least
     * space.
     */
    private boolean scarce;

    /** Number of merges that failed for lack of space. */
    private int shortages;

    Collector(
            Ticker ticker,
            Log log,
            VersionEditor editor,
            Supplier<ManifestState> manifest,
            ReadHorizon readers,
            RevisionGaps gaps,
            int segmentBytes,
            Damages damages,
            Quiet quiet) {
        this.log = log;
        this.editor = editor;
        this.manifest = manifest;
        this.readers = readers;
        this.gaps = gaps;
        this.damages = damages;
        this.quiet = quiet;
        this.lookCadence = new Cadence(ticker);
        this.pickCadence = new Cadence(ticker);
        this.live = new LiveAverage(ticker);
        this.segmentBytes = segmentBytes;
    }

    /**
     * The next step, or null if there is nothing to do.
     *
     * @param held ids of tables that must stay as they are
     * @param underWay true while another step runs; then no new pass starts
     * @param isAwaited true if a caller waits until nothing is left to do
     */
    synchronized @Nullable Compaction next(Set<Long> held, boolean underWay, boolean isAwaited) {
        lookIfOwed();
        if (cold != null && (isScarce() || !quiet.lasts())) {
            cold = null;
            setVictims(resting ? Set.of() : victims);
            resting = false;
        }
        if (resting && underWay) { // One step at a time leaves a processor to clients.
            return null;
        }
        if (isAwaited || isScarce() || !victims.isEmpty()) {
            pickCadence.hurry();
        }
        if (!pickCadence.admits(manifest.get())) {
            return null;
        }
        Files files = editor.files();
        List<List<TableInfo>> tables = files.tables().infos();
        List<Collectable> segments = worthMoving(files);
        TableFacts facts = new AllFacts(files);
        SpaceUse use = use(files, segments, facts, overwriting::share);
        int most = isScarce() ? 1 : Integer.MAX_VALUE;
        CollectionPicker picker = new CollectionPicker(log.space().segmentBytes() / LEAST_PART);
        CollectionStep next = picker.pick(tables, segments, use, victims, underWay ? 0 : most, held, facts);
        if (next != null) {
            resting &= !next.victims().isEmpty() && victims.containsAll(next.victims());
        } else if (held.isEmpty()) {
            CollectionStep afterSplit = nextAfterSplit(tables, segments, use, facts);
            next = afterSplit != null ? afterSplit : nextAtRest(files, segments, facts);
            resting = afterSplit == null && next != null;
        }
        if (next == null) {
            setVictims(underWay || resting ? victims : Set.of());
            return null;
        }
        if (!victims.containsAll(next.victims())) {
            pass = pass.with(next.victims(), segments, use, log.space().room());
        }
        setVictims(next.victims());
        pickCadence.hurry();
        return next.step();
    }

    private void setVictims(Set<Long> ids) {
        victims = ids;
        if (ids.isEmpty()) {
            pass = CollectionPass.NONE;
        }
    }

    /** A child has the files of its parent, and a moved replica those of its source. Their ids have another origin. */
    private @Nullable CollectionStep nextAfterSplit(
            List<List<TableInfo>> tables, List<Collectable> segments, SpaceUse use, TableFacts facts) {
        ManifestState state = manifest.get();
        if (!state.isSharded() || isScarce()) {
            return null;
        }
        List<Collectable> inherited = segments.stream()
                .filter(segment -> atSplit.contains(segment.id())
                        || FileName.origin(segment.id()) != state.identity().origin())
                .toList();
        return inherited.isEmpty() ? null : CollectionPicker.pickAfterSplit(tables, inherited, use, facts);
    }

    /** Records that the present segments have keys which a split has just given away. */
    synchronized void split() {
        atSplit = log.segments().all().stream().map(Segment::id).collect(Collectors.toSet());
    }

    private @Nullable CollectionStep nextAtRest(Files files, List<Collectable> segments, TableFacts facts) {
        ColdLog known = cold;
        if (known == null) {
            return null;
        }
        // A guess about the tables of an earlier process would have them rewritten after each restart.
        SpaceUse use = use(files, segments, facts, overwriting::sampledShare);
        CollectionStep next =
                CollectionPicker.pickAtRest(files.tables().infos(), segments, use, facts, known, restStarted);
        restStarted = next != null;
        return next;
    }

    /** Records that the store is quiet, and what its cold log is like. */
    synchronized void surveyed(ColdLog found) {
        cold = found;
    }

    /** Tells a merge at rest whether it should still move values. It stops when clients return. */
    boolean isQuiet() {
        return quiet.lasts();
    }

    /** True if there is no space for more log, or was none for a merge. Then collection precedes all other merges. */
    synchronized boolean isScarce() {
        return scarce || log.space().diskFull();
    }

    /**
     * Records a flush.
     *
     * @param written the table, or nothing
     * @param share the part of its entries that overwrite or delete an older one
     */
    void flushed(MergeResult written, double share) {
        written.tables().forEach(table -> overwriting.flushed(table, share));
        if (Cadence.isLarge(manifest.get())) {
            lookCadence.owe(); // To a merge thread.
        } else {
            look();
        }
    }

    /** True if {@link #next} has put off work, and must be called again in a second. */
    boolean isOwed() {
        return lookCadence.isOwed() || pickCadence.isOwed();
    }

    /** Called by merge threads, also within a long merge. */
    void lookIfOwed() {
        if (lookCadence.isOwed()) {
            look();
        }
    }

    /** Updates {@link #debt}. In a large store that may be {@linkplain #isOwed put off}. */
    void look() {
        if (!lookCadence.admits(manifest.get())) {
            return;
        }
        long number = looks.incrementAndGet();
        Files files = editor.files();
        List<Collectable> segments = readable(files);
        SpaceUse use = use(files, segments, new ResidentFacts(), overwriting::share);
        double value = new CollectionPicker(segmentBytes / LEAST_PART)
                .debt(use.fileBytes() - pass.doneBytes(segments, use), live.add(use.likelyLiveBytes()));
        debt.updateAndGet(known -> known.number > number ? known : new Debt(number, value));
    }

    /** How far collection is behind, from 0 (not at all) to 1. Segments that cannot be collected do not count. */
    double debt() {
        return Objects.requireNonNull(debt.get()).value;
    }

    private List<Collectable> readable(Files files) {
        return collectable(files).stream()
                .filter(segment -> !unreadable.contains(segment.id()))
                .toList();
    }

    private List<Collectable> worthMoving(Files files) {
        long newest = newestRevision();
        long oldest = readers.oldest();
        return readable(files).stream()
                .filter(segment -> {
                    Written then = written.get(segment.id());
                    return then == null || then.isOutdated(newest, oldest);
                })
                .toList();
    }

    /** The segments whose values every merge moves. */
    synchronized Set<Long> victims() {
        return victims;
    }

    /** The size of all files less that of the live data; negative if compression saves more. */
    long deadBytes() {
        Files files = editor.files();
        SegmentBytes referenced = files.state().liveBytes().bySegment();
        return collectable(files).stream()
                .mapToLong(segment -> segment.sizeBytes() - segment.liveBytes(referenced))
                .sum();
    }

    private SpaceUse use(
            Files files, List<Collectable> segments, SpaceUse.Hiding hiding, ToDoubleFunction<TableInfo> overwrites) {
        SegmentBytes referenced = files.state().liveBytes().bySegment();
        return SpaceUse.of(
                files.tables().infos(), referenced, segments, otherBytes(files, segments), hiding, overwrites);
    }

    private long regarded(TableInfo table) {
        return regarded.getOrDefault(table.id(), table.maxRevision());
    }

    /**
     * The part of a table that was kept only for readers of older revisions. It counts as released when all current
     * readers read the table's regarded revision or a later one.
     */
    private double released(TableInfo table) {
        return table.oldPerMille() > 0 && regarded(table) <= readers.oldest() ? table.oldPerMille() / 1000.0 : 0;
    }

    /** The size of the log's segments that cannot be collected yet. */
    long keptLogBytes() {
        Set<Long> collectable = new HashSet<>();
        editor.files().collectable().forEach(segment -> collectable.add(segment.id()));
        return log.segments().ofLog().stream()
                .filter(segment -> !collectable.contains(segment.id()))
                .mapToLong(Segment::end)
                .sum();
    }

    private static List<Collectable> collectable(Files files) {
        Map<Long, ValueSegmentInfo> values = new HashMap<>();
        files.state().values().forEach(info -> values.put(info.id(), info));
        List<Collectable> collectable = new ArrayList<>();
        for (Segment segment : files.collectable()) {
            ValueSegmentInfo info = values.get(segment.id());
            long original = info == null ? segment.end() : info.originalBytes();
            collectable.add(new Collectable(segment.id(), segment.end(), original));
        }
        return collectable;
    }

    /** The size of all other segments. */
    private long otherBytes(Files files, List<Collectable> segments) {
        Set<Long> ids = new HashSet<>();
        segments.forEach(segment -> ids.add(segment.id()));
        return Stream.concat(
                        log.segments().ofLog().stream()
                                .filter(segment -> !ids.contains(segment.id()))
                                .map(Segment::end),
                        files.state().values().stream()
                                .filter(info -> !ids.contains(info.id()))
                                .map(ValueSegmentInfo::sizeBytes))
                .mapToLong(Number::longValue)
                .sum();
    }

    /**
     * Records that a table was rewritten in its level.
     *
     * @param tables the tables at the start of the rewrite
     */
    synchronized void rewritten(TableInfo table, int level, Levels tables, MergeResult result) {
        long newest = regarded(table);
        for (List<TableInfo> above : tables.infos().subList(0, level)) {
            for (TableInfo upper : above) {
                newest = Math.max(newest, upper.maxRevision());
            }
        }
        for (TableInfo written : result.tables()) {
            regarded.put(written.id(), newest);
        }
    }

    /** Must be called when a merge starts. The result is needed for {@link #merged}. */
    synchronized Begin begin() {
        return new Begin(shortages, readers.oldest(), resting);
    }

    /**
     * Records a merge or rewrite.
     *
     * @param begin the state at its start
     */
    synchronized void merged(Compaction merge, MergeResult result, Begin begin) {
        scarce &= shortages != begin.shortages;
        if (!merge.isRewriting()) { // The result has the lowest regarded revision of its inputs.
            long least = merge.inputs().mapToLong(this::regarded).min().orElse(0);
            result.tables().stream()
                    .filter(table -> table.maxRevision() < least)
                    .forEach(table -> regarded.put(table.id(), least));
        }
        overwriting.merged(merge, result);
        merge.inputs().forEach(table -> regarded.remove(table.id()));
        Set<Long> there = new HashSet<>();
        manifest.get().values().forEach(info -> there.add(info.id()));
        written.keySet().retainAll(there);
        long newest = newestRevision();
        // Segments in that map count as live only with their compressed size. After an interrupted pass at rest, the
        // files would then seem too large, and an ordinary pass would go on although clients have returned.
        if (!begin.resting) {
            result.values().forEach(info -> written.put(info.id(), new Written(newest, begin.oldest)));
        }
        result.unreadable().forEach((id, cause) -> {
            if (unreadable.add(id)) {
                logger.error(
                        "cannot collect a segment, since a value in it cannot be read; its space is not freed: {}",
                        cause.getMessage());
            }
            if (cause instanceof CorruptionException damage) {
                damages.met(damage);
            }
        });
    }

    private long newestRevision() {
        return manifest.get().tables().stream()
                .mapToLong(TableInfo::maxRevision)
                .max()
                .orElse(0);
    }

    /** Records the failure of a merge. */
    synchronized void failed(IOException cause) {
        if (IoErrors.isDiskFull(cause)) {
            scarce = true;
            shortages++;
            setVictims(Set.of());
        }
    }

    /** Records that nothing needs the unreadable parts of a segment any more. */
    synchronized void repaired(long segmentId) {
        unreadable.remove(segmentId);
    }

    /** Number of segments that are being collected. */
    synchronized int victimCount() {
        return victims.size();
    }

    /** Number of segments that cannot be collected, since they have unreadable values. */
    synchronized int unreadableCount() {
        return unreadable.size();
    }
}
