package dev.varve.storage.maintenance;

import dev.varve.storage.index.TableReader;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.SegmentShrinker;
import dev.varve.storage.log.SegmentShrinker.Outcome;
import dev.varve.storage.versions.Applier;
import dev.varve.storage.versions.Levels;
import dev.varve.storage.versions.Version;
import dev.varve.storage.versions.VersionSet;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Frees the space of log segments that are large compared to the store, when nobody has written for ten seconds. The
 * unused memory of the memtables is then released, too.
 *
 * <p>It first flushes the memtable, so that only tables can need the last segment. Then it lets the log continue in a
 * small segment, releases the large one if no table points into it, and replaces the spare segment. Used by one thread.
 */
public final class IdleShrink {

    private static final Logger logger = LoggerFactory.getLogger(IdleShrink.class);

    private static final long IDLE_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** An idle store needs segments as large as its data, up to this size. */
    private static final long SMALL_BYTES = 4 << 20;

    /** A larger store needs segments of its size divided by this. */
    private static final int LARGE_DIVISOR = 64;

    private final Idleness idleness;
    private final Applier applier;
    private final VersionSet versions;
    private final Log log;
    private final SegmentShrinker segments;
    private final LongSupplier checkpointIndex;
    private final Release release;

    /** The tables with which nothing could be gained since the last write; null if that is not known. */
    private @Nullable Levels unshrinkable;

    /** Removes the segments that nothing needs, and lets collection take the one that was just sealed. */
    @FunctionalInterface
    public interface Release {
        void run() throws IOException;
    }

    /**
     * Creates it.
     *
     * @param checkpointIndex the last log entry that the tables hold
     */
    public IdleShrink(
            Idleness idleness,
            Applier applier,
            VersionSet versions,
            Log log,
            LongSupplier checkpointIndex,
            Release release) {
        this.idleness = idleness;
        this.applier = applier;
        this.versions = versions;
        this.log = log;
        this.segments = new SegmentShrinker(log);
        this.checkpointIndex = checkpointIndex;
        this.release = release;
    }

    /** Checks whether there is something to gain. To be called about once a second. */
    public void look() {
        if (!idleness.lasts(IDLE_NANOS)) {
            unshrinkable = null;
            return;
        }
        applier.discardUnusedMemory();
        boolean large = segments.isLastOversized(0) || segments.isSpareOversized(SMALL_BYTES);
        if (!large || log.failure() != null || log.space().diskFull()) {
            return;
        }
        Version version = versions.acquire();
        try {
            if (version.tables().equals(unshrinkable)) {
                return;
            }
            long stored = storedBytes(version);
            long wanted = Math.max(Math.min(stored, SMALL_BYTES), stored / LARGE_DIVISOR);
            if (!segments.isLastOversized(wanted)) {
                shrinkSpare(Math.max(wanted, SMALL_BYTES));
                unshrinkable = version.tables();
            } else if (applier.applied().index() > checkpointIndex.getAsLong()) {
                applier.freezeUnlessOneWaits(); // A later call finds it flushed.
            } else if (shrink(wanted) == Outcome.NO_GAIN) {
                unshrinkable = version.tables();
            }
        } finally {
            versions.release(version);
        }
    }

    private Outcome shrink(long wanted) {
        try {
            Outcome outcome = segments.shrinkLast(wanted);
            if (outcome == Outcome.SHRUNK) {
                release.run();
                segments.shrinkSpare(wanted); // It was made for a store that is being written.
            }
            return outcome;
        } catch (IOException e) {
            logger.warn("The log keeps its large segments until the next write: {}", e.getMessage());
            return Outcome.NO_GAIN;
        }
    }

    /** Replaces a large spare segment, such as the one that is made when the store is opened. */
    private void shrinkSpare(long wanted) {
        try {
            if (segments.isSpareOversized(wanted)) {
                segments.shrinkSpare(wanted);
            }
        } catch (IOException e) {
            logger.warn("The log keeps its large spare segment until the next write: {}", e.getMessage());
        }
    }

    /** The size of the tables, of the values to which they point, and of the memtable. */
    private static long storedBytes(Version version) {
        long bytes = version.active().entries() == 0 ? 0 : version.active().usedBytes();
        for (TableReader table : version.tables().all()) {
            bytes += table.info().sizeBytes() + table.info().pointedBytes();
        }
        return bytes;
    }
}
