package dev.varve.storage.maintenance;

import dev.varve.storage.index.TableReader;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.SegmentShrinker;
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
 * Gives back the space of large log segments when little is stored and nobody has written for ten seconds. The
 * unused memory of the memtables is then released, too, however much is stored.
 *
 * <p>It first flushes the memtable, so that only tables can need the last segment. Then it lets the log continue in a
 * small segment, releases the large one if no table points into it, and replaces the spare segment. Used by one thread.
 */
public final class IdleShrink {

    private static final Logger logger = LoggerFactory.getLogger(IdleShrink.class);

    private static final long IDLE_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final Idleness idleness;
    private final Applier applier;
    private final VersionSet versions;
    private final Log log;
    private final SegmentShrinker segments;
    private final LongSupplier checkpointIndex;
    private final Runnable release;

    /** The tables with which nothing could be gained since the last write; null if that is not known. */
    private @Nullable Levels unshrinkable;

    /**
     * Creates it.
     *
     * @param checkpointIndex the last log entry that the tables hold
     * @param release removes segments that nothing needs
     */
    public IdleShrink(
            Idleness idleness,
            Applier applier,
            VersionSet versions,
            Log log,
            LongSupplier checkpointIndex,
            Runnable release) {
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
        if (!segments.isOversized(0) || log.failure() != null || log.space().diskFull()) {
            return;
        }
        Version version = versions.acquire();
        try {
            if (version.tables().equals(unshrinkable)) {
                return;
            }
            long stored = storedBytes(version);
            if (!segments.isOversized(stored)) {
                unshrinkable = version.tables();
            } else if (applier.applied().index() > checkpointIndex.getAsLong()) {
                applier.freezeUnlessOneWaits(); // A later call finds it flushed.
            } else if (!shrink(stored)) {
                unshrinkable = version.tables();
            }
        } finally {
            versions.release(version);
        }
    }

    private boolean shrink(long stored) {
        try {
            if (!segments.shrinkLast(stored)) {
                return false;
            }
            release.run();
            segments.shrinkSpare(stored); // Its size came from the large segment, which is gone now.
            return true;
        } catch (IOException e) {
            logger.warn("The log keeps its large segments until the next write: {}", e.getMessage());
            return false;
        }
    }

    /** The size of the tables, of the values to which they point, and of the memtable. */
    private static long storedBytes(Version version) {
        long bytes = version.active().entries() == 0 ? 0 : version.active().usedBytes();
        for (TableReader table : version.tables().all()) {
            bytes += table.info().sizeBytes();
            for (long pointed : table.info().segmentBytes().values()) {
                bytes += pointed;
            }
        }
        return bytes;
    }
}
