package dev.varve.storage.versions;

import dev.varve.storage.io.FileDeleter;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.Segment;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Deletes the segments that the manifest has dropped, at once or later on a merge thread. Thread-safe. */
final class SegmentDeleter {

    private static final Logger logger = LoggerFactory.getLogger(SegmentDeleter.class);

    private final Path directory;
    private final FileDeleter deleter;
    private final Log log;

    /** The deletions that wait for {@link #runDeferred}. */
    private final Queue<Runnable> waiting = new ConcurrentLinkedQueue<>();

    /** The number of deletions that are in {@link #waiting}, or will be when their last reader has ended. */
    private final AtomicInteger deferred = new AtomicInteger();

    SegmentDeleter(Path directory, FileDeleter deleter, Log log) {
        this.directory = directory;
        this.deleter = deleter;
        this.log = log;
    }

    /** Closes and deletes a segment that nobody reads. */
    void delete(Segment segment) {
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

    /** Returns an action that leaves a deletion to {@link #runDeferred}, unless writes wait for the space. */
    Runnable defer(Runnable deletion) {
        deferred.incrementAndGet();
        return () -> {
            if (log.space().diskFull()) {
                deferred.decrementAndGet();
                deletion.run();
            } else {
                waiting.add(deletion);
            }
        };
    }

    void runDeferred() {
        for (Runnable deletion; (deletion = waiting.poll()) != null; ) {
            deferred.decrementAndGet();
            VersionSet.disposeOf(deletion);
        }
    }

    /** True if {@link #runDeferred} has work. */
    boolean hasDeferred() {
        return !waiting.isEmpty();
    }

    /** True if {@link #runDeferred} has work, or will have when some reader ends. */
    boolean expectsDeferred() {
        return deferred.get() > 0;
    }
}
