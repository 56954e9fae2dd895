package dev.varve.storage.compaction;

import dev.varve.storage.compaction.SpaceUse.Collectable;
import dev.varve.storage.index.TableInfo;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the segments to collect and the tables to rewrite for that, from sizes alone.
 *
 * <p>Segments are collected in passes. A pass starts when the files are {@value #BEGIN} times as large as the live
 * data, hidden entries not counted. It chooses victims, those with the largest dead part first (the greedy policy of
 * Rosenblum and Ousterhout, "The design and implementation of a log-structured file system", 1992). It stops choosing
 * at one of two limits:
 *
 * <ul>
 * <li>The files would shrink to {@value #END} times the live data.
 * <li>The moved values would raise the files above {@value #BOUND} times the live data. But a pass may always move
 * {@value #ROOM} of the live data.
 * </ul>
 *
 * <p>Then one table after another that points to a victim is rewritten without such pointers, the oldest first. A
 * victim is deleted when no table points to it.
 *
 * <p>While writers keep the files large, the pass takes further victims as it goes, and so never ends. Each victim is
 * deleted one round of the tables after it was taken. So space is freed evenly, and not all at the end.
 *
 * <p>Passes are large for two reasons. With few victims in each pass, the index would be rewritten over and over, just
 * when collection is behind. And large passes leave fewer overlapping runs of value segments.
 *
 * <p>A quiet store also starts a pass for compression, for key order, or for less dead space ({@link #pickAtRest}).
 * A shard does not wait for the factor either, to free what a split has left ({@link #pickAfterSplit}).
 *
 * <p>A child knows the segments from before its split by the origin in their ids. The parent remembers them in memory,
 * and after a restart leaves them to ordinary passes.
 */
public final class CollectionPicker {

    /** Upper limit of the files' size, as a multiple of the live data. */
    static final double BOUND = 1.5;

    /** A pass starts when the files are likely this multiple of the live data. */
    static final double BEGIN = 1.25;

    /** It also starts when they may be this multiple, since nothing estimates what range tombstones hide. */
    static final double BEGIN_AT_MOST = 1.4;

    static final double END = 1.0;

    /** A pass may always move this part of the live data. */
    static final double ROOM = 0.17;

    /**
     * A pass takes further victims until this part of the live data is left to move. The average victim is half done,
     * so each round of the tables then moves {@link #ROOM}.
     */
    private static final double REFILL_TO = ROOM / 2;

    /** It takes them when only this part is left. Each time, all tables must be searched for pointers again. */
    private static final double REFILL_FROM = REFILL_TO * 7 / 8;

    /** From this multiple of the live data on, writers are slowed. */
    static final double DEBT_FROM = 1.4;

    /** At this multiple of the live data, writers are slowed as much as possible. */
    static final double DEBT_TO = 1.65;

    /**
     * Files may exceed {@link #DEBT_FROM} by this multiple of {@link #leastBytes} before that counts as debt, since
     * space is freed in whole segments.
     */
    private static final int SLACK = 4;

    /** A segment with a smaller dead part is never a victim. */
    static final double LEAST_DEAD = 0.2;

    /** At rest, a segment is a victim if moving its values gains this part of its size. */
    private static final double REST_LEAST_GAIN = 1.0 / 8;

    /**
     * At rest, passes start if they gain this part of all files. A pass rewrites the tables, so the next backup must
     * copy them again. A few new keys are not worth that.
     */
    private static final double REST_BEGIN = 1.0 / 16;

    /** At rest, passes do not start for a smaller gain. */
    public static final long REST_BEGIN_BYTES = 16 << 20;

    /** Passes that have started go on until the gain is this part of the gain for which they start. */
    private static final double REST_END = 1.0 / 4;

    /** Putting scattered values in key order counts as a gain of this part of their size. */
    private static final double ORDER_GAIN = 1.0 / 4;

    /** After a split, passes go on while they can free this part of the live data. */
    private static final double SPLIT_END = 1.0 / 32;

    /** A smaller table has too few blocks to estimate what range tombstones cover, and is cheap to rewrite. */
    private static final int SMALL_TABLE_BYTES = 64 << 10;

    private final long leastBytes;

    /** @param leastBytes smallest number of bytes that is worth a pass */
    public CollectionPicker(long leastBytes) {
        this.leastBytes = leastBytes;
    }

    /**
     * The next step.
     *
     * @param levels the tables of each level: level 0 newest first, the others by key
     * @param segments the segments that may be collected
     * @param use the space use, with these segments
     * @param begun the victims of the current pass
     * @param most largest number of victims for a new pass; 0 if none may start. 1 means that disk space is scarce, so
     *     that any saving is worth a pass
     * @param held ids of tables that must stay as they are
     * @return null if there is nothing to do
     */
    public @Nullable CollectionStep pick(
            List<List<TableInfo>> levels,
            List<Collectable> segments,
            SpaceUse use,
            Set<Long> begun,
            int most,
            Set<Long> held,
            TableFacts facts) {
        long live = use.liveBytes() - use.hiddenBytes();
        long likelyLive = use.likelyLiveBytes();
        Victims victims = new Victims(use, segments, begun);
        if (most != 1
                && !victims.ids.isEmpty()
                && victims.filesAfter > BEGIN * likelyLive
                && victims.moved < REFILL_FROM * live) {
            victims.take(END * live, REFILL_TO * live, Integer.MAX_VALUE);
        }
        CollectionStep going = next(levels, victims.ids, held, facts);
        if (going != null || most == 0) {
            return going;
        }
        long limit = (long) (most == 1 ? live : Math.min(BEGIN * likelyLive, BEGIN_AT_MOST * live));
        if (use.fileBytes() <= limit || use.fileBytes() - live < leastBytes) {
            return null;
        }
        // Hidden entries make some segments look fuller than others. Dropping them costs less than wrong victims.
        boolean isObscure = 2 * use.likelyHiddenBytes() > use.fileBytes() - use.liveBytes();
        CollectionStep probe = most > 1 && isObscure ? stalest(levels, held, facts) : null;
        if (probe != null) {
            return probe;
        }
        victims = new Victims(use, segments, Set.of());
        victims.take(END * live, Math.max(BOUND * live - use.fileBytes(), ROOM * live), most);
        CollectionStep begin = next(levels, victims.ids, held, facts);
        return begin != null ? begin : stalest(levels, held, facts);
    }

    /** The victims of a pass, and what it has left to do. */
    private static final class Victims {

        private final SpaceUse use;
        private final List<Collectable> segments;
        private final double ratio;
        final Set<Long> ids = new HashSet<>();

        /** The expected size of the values that are left to move. */
        double moved;

        /** The size of the files once the victims are deleted. */
        double filesAfter;

        Victims(SpaceUse use, List<Collectable> segments, Set<Long> begun) {
            this.use = use;
            // The others only wait for their deletion.
            this.segments = segments.stream()
                    .filter(segment -> use.referenced().bytesIn(segment.id()) > 0)
                    .toList();
            this.ratio = compression(segments);
            this.filesAfter = use.fileBytes();
            this.segments.stream()
                    .filter(segment -> begun.contains(segment.id()))
                    .forEach(this::add);
        }

        /** Takes the segments with the largest dead part, until one of the limits is reached, but at least one. */
        void take(double filesMin, double movedMax, int most) {
            List<Collectable> byDeadPart = segments.stream()
                    .filter(segment ->
                            !ids.contains(segment.id()) && use.dead(segment) >= LEAST_DEAD * segment.sizeBytes())
                    .sorted(Comparator.comparingDouble(segment -> -(double) use.dead(segment) / segment.sizeBytes()))
                    .toList();
            for (Collectable segment : byDeadPart) {
                if (!ids.isEmpty()
                        && (filesAfter <= filesMin || moved + moved(segment) > movedMax || ids.size() >= most)) {
                    break;
                }
                add(segment);
            }
        }

        private void add(Collectable segment) {
            ids.add(segment.id());
            moved += moved(segment);
            filesAfter -= segment.sizeBytes() - moved(segment);
        }

        private double moved(Collectable segment) {
            boolean compressed = segment.originalBytes() > segment.sizeBytes();
            return (segment.sizeBytes() - use.dead(segment)) * (compressed ? 1 : ratio);
        }
    }

    /**
     * The first step of a pass over the segments that a split has left. Two shards link these files, and each has
     * deleted the other's keys. A file is freed only when both have collected it. Ordinary passes would choose opposite
     * files, and end when they have copied much and freed little.
     *
     * @param levels the tables of each level; all of them may be rewritten
     * @param inherited those of these segments that may be collected
     * @param use the space use of the whole store
     * @return null if the gain is too small
     */
    public static @Nullable CollectionStep pickAfterSplit(
            List<List<TableInfo>> levels, List<Collectable> inherited, SpaceUse use, TableFacts facts) {
        Compaction trimmed =
                trimmed(levels, inherited.stream().map(Collectable::id).collect(Collectors.toSet()), facts);
        if (trimmed != null) { // Only afterwards the tables show how much of each segment is dead.
            return new CollectionStep(Set.of(), trimmed);
        }
        List<Collectable> worthwhile = inherited.stream()
                .filter(segment -> use.dead(segment) >= LEAST_DEAD * segment.sizeBytes())
                .sorted(Comparator.comparingLong(Collectable::id)) // The other shard has the same order.
                .toList();
        if (worthwhile.stream().mapToLong(use::dead).sum() < SPLIT_END * use.liveBytes()) {
            return null;
        }
        double room = ROOM * use.liveBytes();
        Set<Long> victims = new HashSet<>();
        for (Collectable segment : worthwhile) {
            victims.add(segment.id());
            room -= segment.sizeBytes() - use.dead(segment);
            if (room < 0) {
                break;
            }
        }
        return next(levels, victims, Set.of(), facts);
    }

    /** Rewrites a table that points to some segments, and of which range tombstones hide much. */
    private static @Nullable Compaction trimmed(List<List<TableInfo>> levels, Set<Long> segments, TableFacts facts) {
        Predicate<TableInfo> points = facts.pointsInto(segments);
        for (int level = 0; level < levels.size(); level++) {
            for (TableInfo table : levels.get(level)) {
                double covered = SpaceUse.covering(levels, level, table, facts).stream()
                        .mapToDouble(upper -> table.sizeBytes() < SMALL_TABLE_BYTES ? 1 : facts.covered(table, upper))
                        .sum();
                if (facts.released(table) + covered >= LEAST_DEAD && points.test(table)) {
                    return level == 0 ? CompactionPicker.young(levels, Set.of()) : Compaction.rewriting(level, table);
                }
            }
        }
        return null;
    }

    /**
     * The first step of a pass in a quiet store. Its victims are the segments that are better as new value segments:
     * smaller, or in key order. New value segments gain nothing, so no value is moved twice without a write.
     *
     * @param levels the tables of each level; all of them may be rewritten
     * @param segments the segments that may be collected, oldest first
     * @param use the space use, with these segments
     * @param started true if the last pass was one at rest
     * @return null if the gain is too small, or if the disk lacks space
     */
    public static @Nullable CollectionStep pickAtRest(
            List<List<TableInfo>> levels,
            List<Collectable> segments,
            SpaceUse use,
            TableFacts facts,
            ColdLog cold,
            boolean started) {
        List<Collectable> worthwhile = segments.stream()
                .filter(segment -> gain(segment, use, cold) >= REST_LEAST_GAIN * segment.sizeBytes())
                .sorted(Comparator.comparingDouble(segment -> -gain(segment, use, cold) / segment.sizeBytes()))
                .toList();
        double gain = worthwhile.stream()
                .mapToDouble(segment -> gain(segment, use, cold))
                .sum();
        double begin = Math.max(REST_BEGIN_BYTES, REST_BEGIN * use.fileBytes());
        long spare = cold.spareBytes()
                - levels.stream().mapToLong(Compaction::sizeBytes).sum();
        if (spare <= 0 || gain + use.likelyHiddenBytes() < (started ? REST_END * begin : begin)) {
            return null;
        }
        // Hidden entries go first. Only then the tables show how much of each segment is dead.
        CollectionStep first = use.likelyHiddenBytes() >= REST_END * begin ? stalest(levels, Set.of(), facts) : null;
        return first != null || gain < REST_END * begin
                ? first
                : next(levels, victimsAtRest(worthwhile, use, cold, spare), Set.of(), facts);
    }

    /**
     * The first segments whose values fit into the spare space, even uncompressed. Their copies keep the files below
     * {@value #DEBT_FROM} times the live data, so that writers who interrupt the pass are not slowed.
     */
    private static Set<Long> victimsAtRest(List<Collectable> segments, SpaceUse use, ColdLog cold, long spareBytes) {
        long live = use.likelyLiveBytes();
        double room = Math.max(DEBT_FROM * live - use.fileBytes(), ROOM * live);
        long spare = spareBytes;
        Set<Long> victims = new HashSet<>();
        for (Collectable segment : segments) {
            room -= movedBytes(segment, use, cold);
            spare -= segment.sizeBytes() - use.dead(segment);
            if (spare < 0 || (room < 0 && !victims.isEmpty())) {
                break;
            }
            victims.add(segment.id());
        }
        return victims;
    }

    /** The bytes that moving the values of a segment frees, plus the worth of their key order. */
    private static double gain(Collectable segment, SpaceUse use, ColdLog cold) {
        double moved = movedBytes(segment, use, cold);
        boolean scattered = cold.scattered() && cold.ids().contains(segment.id());
        return segment.sizeBytes() - moved + (scattered ? ORDER_GAIN * moved : 0);
    }

    private static double movedBytes(Collectable segment, SpaceUse use, ColdLog cold) {
        return (segment.sizeBytes() - use.dead(segment)) * (cold.ids().contains(segment.id()) ? cold.storedPart() : 1);
    }

    /**
     * How far collection is behind: 0 if a pass is not overdue, 1 if the files are so far above their limit that
     * writers must be slowed as much as possible.
     *
     * @param fileBytes the size of the files, without what a pass has {@linkplain CollectionPass#doneBytes done}
     * @param live the likely size of the live data
     */
    public double debt(long fileBytes, long live) {
        double slack = SLACK * leastBytes;
        double from = DEBT_FROM * live + slack;
        double span = Math.max(slack, (DEBT_TO - DEBT_FROM) * live);
        return Math.clamp((fileBytes - from) / span, 0, 1);
    }

    /** The expected size of a moved value as a part of its length: the average of the values that were moved before. */
    private static double compression(List<Collectable> segments) {
        long size = 0;
        long original = 0;
        for (Collectable segment : segments) {
            if (segment.originalBytes() > segment.sizeBytes()) {
                size += segment.sizeBytes();
                original += segment.originalBytes();
            }
        }
        return original == 0 ? 1 : (double) size / original;
    }

    /** The next rewrite that removes pointers to victims: level 0 first, then the table that was written first. */
    private static @Nullable CollectionStep next(
            List<List<TableInfo>> levels, Set<Long> victims, Set<Long> held, TableFacts facts) {
        if (victims.isEmpty()) {
            return null;
        }
        Predicate<TableInfo> points = facts.pointsInto(victims);
        Compaction young = CompactionPicker.young(levels, held);
        if (young != null
                && levels.getFirst().stream()
                        .filter(table -> !held.contains(table.id()))
                        .anyMatch(points)) {
            return new CollectionStep(victims, young);
        }
        return IntStream.range(1, levels.size())
                .boxed()
                .flatMap(level -> levels.get(level).stream()
                        .filter(table -> !held.contains(table.id()))
                        .map(table -> Compaction.rewriting(level, table)))
                .sorted(Comparator.comparingLong(
                        step -> facts.sequence(step.upper().getFirst())))
                .filter(step -> points.test(step.upper().getFirst()))
                .findFirst()
                .map(step -> new CollectionStep(victims, step))
                .orElse(null);
    }

    /** Rewrites the table with the largest part that may be hidden. */
    private static @Nullable CollectionStep stalest(
            List<List<TableInfo>> levels, Set<Long> held, SpaceUse.Hiding hiding) {
        Compaction stalest = null;
        double most = 0;
        for (int level = 0; level < levels.size(); level++) {
            for (TableInfo table : levels.get(level)) {
                double spent = SpaceUse.spentShare(levels, level, table, hiding);
                double share = Math.max(spent, SpaceUse.hiddenShare(levels, level, table, hiding));
                boolean worthwhile = table.pointedBytes() > 0 || hiding.released(table) > 0 || spent > 0;
                if (share > most && worthwhile && !held.contains(table.id())) {
                    Compaction candidate =
                            level == 0 ? CompactionPicker.young(levels, held) : Compaction.rewriting(level, table);
                    if (candidate != null) {
                        most = share;
                        stalest = candidate;
                    }
                }
            }
        }
        return stalest == null ? null : new CollectionStep(Set.of(), stalest);
    }
}
