package dev.varve.storage.engine;

import dev.varve.storage.log.Log;
import dev.varve.storage.maintenance.Background;
import dev.varve.storage.manifest.ReplayStart;
import dev.varve.storage.versions.Applier;
import java.io.IOException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The background work of a store, as the state machine sees it. It starts when the log has been replayed; until then it
 * is not behind with anything, and nothing blocks it. Thread-safe.
 */
final class Upkeep implements AutoCloseable {

    private static final Logger logger = LoggerFactory.getLogger(Upkeep.class);

    private volatile @Nullable Background background;

    /** The first index of the log at the last call of {@link #releaseTruncated}. */
    private long releasedTo;

    void start(Background started) {
        background = started;
        started.start();
    }

    /** @throws IllegalStateException if the store is still being opened */
    Background background() {
        Background running = background;
        if (running == null) {
            throw new IllegalStateException("the store is being opened");
        }
        return running;
    }

    /** A memtable was frozen and can be flushed. May wait. */
    void frozen() {
        Background running = background;
        if (running != null) {
            running.flusher().frozen();
        }
    }

    /** How far flushes are behind: see {@link dev.varve.storage.maintenance.WritePacer}. */
    double flushDebt(Applier applier) {
        Background running = background;
        return running == null ? 0 : running.flusher().debt(applier);
    }

    /** True if frozen memtables can be expected to be flushed. */
    boolean flushes() {
        Background running = background;
        return running != null && running.flusher().works();
    }

    /** How far merges are behind. */
    double mergeDebt(Applier applier) {
        Background running = background;
        return running == null ? 0 : running.compactor().debt(applier.fill());
    }

    /** How far the collection of dead values is behind. */
    double spaceDebt() {
        Background running = background;
        return running == null ? 0 : running.compactor().spaceDebt();
    }

    /** Why memtables cannot be flushed, or null. */
    @Nullable
    IOException blockage() {
        Background running = background;
        return running == null ? null : running.flusher().blocked();
    }

    /** True if memtables cannot be flushed for lack of space. */
    boolean flushNeedsSpace() {
        Background running = background;
        return running != null && running.flusher().diskFull();
    }

    /**
     * Deletes segments that are no longer needed, if entries were removed from the beginning of the log since the last
     * call, or if the log lacks space. Usually the next flush does that. But the log that is kept for followers is
     * truncated after a flush, and no other flush may follow. Nor does one follow when a reader of changes is closed,
     * or the disk fills up. For one thread.
     *
     * @param checkpoint the last entry that the tables hold
     */
    void releaseTruncated(Log log, ReplayStart checkpoint) {
        log.archives().look(log, DurableEntries.markOf(checkpoint));
        if (log.retention().isActive()) {
            log.retention().truncate(log, checkpoint.appliedIndex());
        }
        long first = log.firstIndex();
        if (first != releasedTo || log.space().diskFull()) {
            releasedTo = first;
            releaseSegments();
        }
    }

    /** Deletes segments that are no longer needed. */
    private void releaseSegments() {
        Background running = background;
        if (running == null) {
            return;
        }
        try {
            running.editor().release();
            running.compactor().truncated();
        } catch (IOException e) {
            logger.warn("segments that are not needed cannot be removed now: {}", e.getMessage());
        }
    }

    /** See {@link dev.varve.storage.versions.VersionEditor#releaseSealed}. */
    void releaseSealed() throws IOException {
        background().editor().releaseSealed();
    }

    /** Ends the threads, and waits for them. */
    @Override
    public void close() {
        Background running = background;
        if (running != null) {
            running.close();
        }
    }
}
