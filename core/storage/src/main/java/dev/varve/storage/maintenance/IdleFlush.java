package dev.varve.storage.maintenance;

import dev.varve.storage.files.StateOptions;
import dev.varve.storage.files.StoreDirectory;
import dev.varve.storage.index.Memtable;
import dev.varve.storage.log.Log;
import dev.varve.storage.versions.Applier;
import dev.varve.storage.versions.Levels;
import dev.varve.storage.versions.Version;
import dev.varve.storage.versions.VersionSet;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Flushes memtables that are not full, for four reasons:
 *
 * <ul>
 * <li>Nobody has written for a second, and the memtable is at least half full. Then reads search fewer places, and
 * opening the store replays less. Smaller tables would cost more to merge than that is worth.
 * <li>The memtable hides much compared to the size of the tables, such as large deleted values. Their space can only be
 * freed after a flush. This is checked when nobody has written for a second, and every minute while there are writes.
 * <li>A cursor has passed many deleted rows or keys in the memtable, as the reader of a queue does. The flush replaces
 * them by a range tombstone, which cursors skip. This happens at most once a second.
 * <li>The memtable has the first range tombstone since a split, which is usually its trim. Parent and child then free
 * their shared files at the same time.
 * </ul>
 *
 * <p>Nothing is flushed if the flush cannot succeed, or could take space that writes will need. Used by one thread.
 */
public final class IdleFlush {

    private static final double LEAST_FILL = 1.0 / 2;

    /** Fewer hidden bytes are not worth an early flush. */
    private static final long LEAST_HIDDEN_BYTES = 1 << 20;

    /** For small segments, the limit is the size of a segment divided by this. */
    private static final int LEAST_SEGMENT_DIVISOR = 4;

    /**
     * Hidden bytes must exceed the size of all tables divided by this. The merges that follow a flush write up to that
     * much.
     */
    private static final int MERGED_DIVISOR = 2;

    /** While there are writes, hidden bytes are estimated at every n-th call only. */
    private static final int LOOKS_WHILE_BUSY = 60;

    private static final long SLOW_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Idleness idleness;
    private final Applier applier;
    private final VersionSet versions;
    private final StoreDirectory directory;
    private final Log log;

    /** Disk space for a table, the next segment of the log, and a reserve. */
    private final long leastUsableBytes;

    private final long leastHiddenBytes;

    /** The state for which hidden bytes were last estimated; null if there was no estimate. */
    private @Nullable Asked asked;

    /** True if the hidden bytes of that state are worth a flush. */
    private boolean muchHidden;

    /** Number of calls since then. */
    private int looks;

    /** The earliest time of the next flush for cursors. */
    private long slowNanos;

    /** True until the first range tombstone after a split. Any shard that is opened may be a new child. */
    private volatile boolean awaitsTrim;

    /** The state on which the number of hidden bytes depends. */
    private record Asked(Memtable memtable, int entries, int rangeTombstones, Levels tables) {

        static Asked of(Version version) {
            Memtable active = version.active();
            return new Asked(active, active.entries(), active.rangeTombstones().count(), version.tables());
        }

        boolean isEmpty() {
            return entries == 0 && rangeTombstones == 0;
        }
    }

    public IdleFlush(
            Idleness idleness,
            Applier applier,
            VersionSet versions,
            StoreDirectory directory,
            Log log,
            StateOptions options) {
        this.idleness = idleness;
        this.applier = applier;
        this.versions = versions;
        this.directory = directory;
        this.log = log;
        this.awaitsTrim = directory.manifest().state().isSharded();
        this.slowNanos = directory.environment().ticker().nanos();
        this.leastUsableBytes = options.memtableBytes() + 2L * options.segmentBytes();
        this.leastHiddenBytes = Math.min(LEAST_HIDDEN_BYTES, options.segmentBytes() / LEAST_SEGMENT_DIVISOR);
    }

    /** Freezes the memtable if it should be flushed. Must be called about once a second. */
    public void look() {
        boolean idle = idleness.isThere();
        // A frozen memtable must not wait for the estimates below, which may read the device.
        if (!isWritable() || !versions.current().frozen().isEmpty()) {
            return;
        }
        boolean wanted = idle && applier.fill() >= LEAST_FILL && !log.space().diskFull() && hasSpace(leastUsableBytes);
        if (wanted || hasTrim() || slowsCursors() || hidesMuch(idle)) {
            applier.freezeUnlessOneWaits();
        }
    }

    /** Records a split. Any thread may call it. */
    public void split() {
        awaitsTrim = true;
    }

    private boolean hasTrim() {
        Version version = versions.current();
        boolean due = awaitsTrim
                && version.active().rangeTombstones().count() > 0
                && version.frozen().isEmpty()
                && hasSpace(version.active().usedBytes());
        if (due) {
            awaitsTrim = false;
        }
        return due;
    }

    private boolean slowsCursors() {
        Memtable active = versions.current().active();
        if (!active.isSlow()) {
            return false;
        }
        long now = directory.environment().ticker().nanos();
        if (now - slowNanos < 0 || !hasSpace(active.usedBytes())) {
            return false;
        }
        slowNanos = now + SLOW_PAUSE_NANOS;
        return true;
    }

    private boolean isWritable() {
        return log.failure() == null && directory.manifest().failure() == null;
    }

    private boolean hasSpace(long bytes) {
        try {
            return directory.environment().files().usableBytes(directory.path()) >= bytes;
        } catch (IOException e) {
            return false;
        }
    }

    /** True if the flush would free enough space to be worth the merges that follow. */
    private boolean hidesMuch(boolean idle) {
        looks++;
        if (!idle && looks < LOOKS_WHILE_BUSY) {
            return false;
        }
        Version version = versions.acquire();
        try {
            Asked now = Asked.of(version);
            if (now.isEmpty()) {
                return false;
            }
            if (!now.equals(asked)) {
                asked = now;
                looks = 0;
                long tableBytes = version.tables().all().stream()
                        .mapToLong(table -> table.info().sizeBytes())
                        .sum();
                long least = Math.max(leastHiddenBytes, tableBytes / MERGED_DIVISOR);
                muchHidden = Overwriting.hiddenBytes(now.memtable(), version.tables()) >= least;
            }
            return muchHidden && hasSpace(now.memtable().usedBytes()); // There may be space later, without a write.
        } finally {
            versions.release(version);
        }
    }
}
