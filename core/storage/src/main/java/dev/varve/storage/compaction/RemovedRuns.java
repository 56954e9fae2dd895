package dev.varve.storage.compaction;

import dev.varve.storage.index.FragmentCursor;
import dev.varve.storage.index.IndexCursor;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.index.KeyStretch;
import dev.varve.storage.index.RangeTombstones;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Replaces runs of tombstones by range tombstones, while entries are written to tables. A cursor can seek past a range
 * tombstone. It would have to iterate over tombstones and the entries that they hide.
 *
 * <p>The range tombstone gets a revision C that a reader has registered, or may register next. It says that as of C
 * there is no key from the first to the last key of the run. That holds under two conditions: all keys of the run were
 * deleted as of C, and no other table has a live key between them. Then readers of C or later miss nothing, whatever
 * the range tombstone covers in other tables. Readers of earlier revisions do not see it, so the tombstones that they
 * need stay. Entries newer than C do not belong to a run.
 *
 * <p>Other tables are read only once a run is long enough, and then for as long as it lasts. If they have keys in
 * between, a number of tombstones is passed on unchecked before the next attempt. That number doubles with each
 * failure. Not thread-safe.
 */
public final class RemovedRuns {

    /**
     * With a memtable of this size a run needs 1,024 tombstones. With smaller memtables it needs proportionally fewer.
     */
    private static final long MEMTABLE_BYTES = 32 << 20;

    private static final int LEAST_MAX = 1024;
    private static final int LEAST_MIN = 2;

    /** Upper limit of a pause, as a multiple of the shortest run. */
    private static final int MAX_PAUSE = 32;

    /**
     * Upper limit of waiting entries, as a multiple of the shortest run. Tombstones and entries for older readers wait.
     */
    private static final int MAX_WAITING = 4;

    private static final Logger logger = LoggerFactory.getLogger(RemovedRuns.class);

    /** Number of tombstones in the shortest run that becomes a range tombstone. */
    private final int least;

    private final long revision;

    /** The next lower registered revision; 0 if there is none. */
    private final long before;

    /** Below a later range tombstone the tombstones stay, since a reader may still register an earlier revision. */
    private final long historyFrom;

    private final FragmentCursor ranges;
    private final Elsewhere.@Nullable Opener opener;
    private final List<RangeTombstones.Fragment> found = new ArrayList<>();

    /** Entries of the run that have not been passed on, since a range tombstone may replace them. */
    private final List<Waiting> waiting = new ArrayList<>();

    /** The first key of the run; null if there is none. */
    private byte @Nullable [] start;

    /** The last key, {@link #keyLength} bytes. If there is a run, this is its last key. */
    private byte[] key = new byte[64];

    private int keyLength = -1;

    /** True if the run has become a range tombstone. */
    private boolean open;

    /** Number of tombstones in the run that a range tombstone can replace. */
    private int replaceable;

    /** Number of tombstones to pass on before the next run starts, and the length of the last pause. */
    private int pause;

    private int lastPause;
    private @Nullable Elsewhere elsewhere;

    private record Waiting(byte[] key, IndexEntry entry, boolean old) {}

    /** Receives the entries that stay. */
    interface Target {
        /**
         * Receives the next entry.
         *
         * @param old see {@link LiveVersions#isOld}
         */
        void add(byte[] key, int keyLength, IndexEntry entry, boolean old) throws IOException;
    }

    /**
     * The tombstones of one source.
     *
     * @param count number of tombstones
     * @param from lowest revision that they may have
     * @param to highest revision that they may have
     */
    public record Source(long count, long from, long to) {

        private double within(long low, long high) {
            double common = Math.min(high, to) - Math.max(low + 1, from) + 1.0;
            return common <= 0 ? 0 : count * common / (to - from + 1.0);
        }
    }

    private RemovedRuns(int least, long revision, long before, LiveVersions live, Elsewhere.@Nullable Opener opener) {
        this.least = least;
        this.revision = revision;
        this.before = before;
        this.historyFrom = live.historyFrom();
        this.ranges = live.cover();
        this.opener = opener;
    }

    /**
     * Creates an instance for a merge or flush.
     *
     * @param memtableBytes size of a memtable
     * @param live decides which entries are live
     * @param newest highest revision for range tombstones. Every table or memtable that is neither a source nor in
     *     {@code elsewhere} has later entries only
     * @param sources numbers and revisions of the tombstones in the sources
     * @param elsewhere opens the tables that may have other keys; null if there are none
     * @return null if there are too few tombstones to replace
     */
    public static @Nullable RemovedRuns of(
            long memtableBytes,
            LiveVersions live,
            long newest,
            List<Source> sources,
            Elsewhere.@Nullable Opener elsewhere) {
        int least = Math.clamp(LEAST_MAX * memtableBytes / MEMTABLE_BYTES, LEAST_MIN, LEAST_MAX);
        double most = least - 1;
        long best = 0;
        long below = 0;
        long last = 0;
        for (long read : live.registered()) {
            long low = last;
            double count = sources.stream()
                    .mapToDouble(source -> source.within(low, read))
                    .sum();
            if (read <= newest && count > most) {
                most = count;
                best = read;
                below = last;
            }
            last = read;
        }
        return best == 0 ? null : new RemovedRuns(least, best, below, live, elsewhere);
    }

    /**
     * Receives the next entry.
     *
     * @param kept false if the entry is not live
     * @param old see {@link LiveVersions#isOld}
     */
    void take(byte[] entryKey, int length, IndexEntry entry, boolean kept, boolean old, Target target)
            throws IOException {
        if (keyLength < 0 || !Arrays.equals(key, 0, keyLength, entryKey, 0, length)) {
            meet(entryKey, length, entry, target);
        }
        if (!kept) {
            return;
        }
        boolean replaced = entry.isTombstone() && entry.revision() <= revision && entry.revision() > before;
        if (start == null) {
            pause -= replaced && pause > 0 ? 1 : 0;
        } else if (open && isSuperfluous(entry)) {
            return;
        } else if (!open) {
            waiting.add(new Waiting(Arrays.copyOf(entryKey, length), entry, old));
            replaceable += replaced ? 1 : 0;
            if (replaceable >= least || waiting.size() >= MAX_WAITING * least) {
                decide(target);
            }
            return;
        }
        target.add(entryKey, length, entry, old);
    }

    /** Returns whether no reader needs an entry once the range tombstone covers it. */
    private boolean isSuperfluous(IndexEntry entry) {
        return entry.isTombstone()
                && entry.revision() > before
                && entry.revision() <= revision
                && revision <= historyFrom;
    }

    /** Moves on to another key, which ends the run or extends it. */
    private void meet(byte[] next, int length, IndexEntry newest, Target target) throws IOException {
        boolean removed = newest.revision() <= revision
                && (newest.isTombstone() || ranges.covering(next, length, revision) > newest.revision());
        if (start != null && (!removed || (open && !passElsewhere(next, length)))) {
            end(target);
        }
        if (key.length < length) {
            key = new byte[2 * length];
        }
        System.arraycopy(next, 0, key, 0, length);
        keyLength = length;
        if (start == null && removed && pause == 0) {
            start = Arrays.copyOf(next, length);
        }
    }

    /** Ends the run, and passes on the waiting entries. */
    private void end(Target target) throws IOException {
        byte[] first = start;
        if (open && first != null) {
            found.add(fragment(first));
        }
        start = null;
        open = false;
        passOn(target);
    }

    private void passOn(Target target) throws IOException {
        replaceable = 0;
        for (Waiting each : waiting) {
            target.add(each.key, each.key.length, each.entry, each.old);
        }
        waiting.clear();
    }

    private RangeTombstones.Fragment fragment(byte[] first) {
        return new RangeTombstones.Fragment(
                first, KeyStretch.behind(Arrays.copyOf(key, keyLength)), new long[] {revision});
    }

    /** Decides about a run when enough entries wait: it becomes a range tombstone, or is given up. */
    private void decide(Target target) throws IOException {
        if (replaceable >= least && isEmptyElsewhere()) {
            open = true;
            lastPause = 0;
            waiting.removeIf(each -> isSuperfluous(each.entry));
            passOn(target);
        } else {
            lastPause = Math.clamp(2L * lastPause, least, MAX_PAUSE * least);
            pause = lastPause;
            end(target);
        }
    }

    private boolean isEmptyElsewhere() {
        byte[] first = start;
        if (opener == null || first == null) {
            return opener == null;
        }
        try {
            Elsewhere others = elsewhere;
            if (others == null) {
                others = opener.open();
                elsewhere = others;
            }
            others.seek(first);
        } catch (IOException e) {
            logger.debug("a run of tombstones ends here: other tables cannot be read", e);
            return false;
        }
        for (Waiting each : waiting) {
            if (!passElsewhere(each.key, each.key.length)) {
                return false;
            }
        }
        return true;
    }

    private boolean passElsewhere(byte[] next, int length) {
        try {
            return elsewhere == null || elsewhere.pass(next, length, revision);
        } catch (IOException e) {
            logger.debug("a run of tombstones ends here: other tables cannot be read", e);
            return false;
        }
    }

    /** Ends the last run, and passes on the waiting entries. */
    void finish(Target target) throws IOException {
        end(target);
    }

    /** The range tombstones so far. The last one ends at the last received key. */
    RangeTombstones rangeTombstones() {
        byte[] first = start;
        List<RangeTombstones.Fragment> all = new ArrayList<>(found);
        if (open && first != null) {
            all.add(fragment(first));
        }
        return RangeTombstones.of(all);
    }

    /** The tables that are not part of the merge, and may have keys between the merged ones. Not thread-safe. */
    public static final class Elsewhere {

        private final IndexCursor entries;
        private final FragmentCursor ranges;
        private boolean there;

        /** The last key that has been checked, {@link #decidedLength} bytes. */
        private byte[] decided = new byte[64];

        private int decidedLength = -1;

        /** Opens the tables. */
        @FunctionalInterface
        public interface Opener {
            /** Opens the tables. */
            Elsewhere open() throws IOException;
        }

        /**
         * @param entries all of their entries, newer versions of a key first
         * @param ranges range tombstones of these tables and of the merged ones
         */
        public Elsewhere(IndexCursor entries, FragmentCursor ranges) {
            this.entries = entries;
            this.ranges = ranges;
        }

        private void seek(byte[] first) throws IOException {
            decidedLength = -1;
            there = entries.seek(first);
        }

        /** Moves past a key; false if there is a live key before it as of the revision. */
        private boolean pass(byte[] next, int length, long revision) throws IOException {
            for (; there; there = entries.next()) {
                byte[] at = entries.keyBytes();
                int atLength = entries.keyLength();
                int order = Arrays.compareUnsigned(at, 0, atLength, next, 0, length);
                if (order > 0) {
                    return true;
                }
                if (order < 0 && isThere(at, atLength, revision)) {
                    return false;
                }
            }
            return true;
        }

        private boolean isThere(byte[] at, int length, long revision) throws IOException {
            if (entries.revision() > revision
                    || (decidedLength >= 0 && Arrays.equals(decided, 0, decidedLength, at, 0, length))) {
                return false;
            }
            decided = decided.length < length ? new byte[2 * length] : decided;
            System.arraycopy(at, 0, decided, 0, length);
            decidedLength = length;
            return !entries.entry().isTombstone() && ranges.covering(at, length, revision) <= entries.revision();
        }
    }
}
