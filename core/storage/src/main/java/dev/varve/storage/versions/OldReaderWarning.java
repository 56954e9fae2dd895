package dev.varve.storage.versions;

import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/** Logs a snapshot or cursor that keeps old data for long, since it may have been forgotten. Used by one thread. */
public final class OldReaderWarning {

    /** A reader of this age is logged, once. */
    private static final long OLD_NANOS = TimeUnit.MINUTES.toNanos(1);

    /** The least time between two warnings. Otherwise a program that forgets each cursor would fill the log. */
    private static final long PAUSE_NANOS = TimeUnit.MINUTES.toNanos(10);

    private final Path directory;
    private final long expiryNanos;
    private final Consumer<String> log;
    private long loggedRevision = -1;
    private long loggedNanos;

    /** @param expiryNanos the age at which a reader expires */
    public OldReaderWarning(Path directory, long expiryNanos) {
        this(directory, expiryNanos, LoggerFactory.getLogger(OldReaderWarning.class)::warn);
    }

    OldReaderWarning(Path directory, long expiryNanos, Consumer<String> log) {
        this.directory = directory;
        this.expiryNanos = expiryNanos;
        this.log = log;
    }

    /** Must be called about once a second. */
    public void look(@Nullable OldestReader oldest, long nowNanos) {
        if (oldest == null
                || oldest.ageNanos() < OLD_NANOS
                || oldest.revision() == loggedRevision
                || (loggedRevision >= 0 && nowNanos - loggedNanos < PAUSE_NANOS)) {
            return;
        }
        loggedRevision = oldest.revision();
        loggedNanos = nowNanos;
        log.accept("the oldest reader of " + directory + " has been open for "
                + TimeUnit.NANOSECONDS.toSeconds(oldest.ageNanos()) + " s: "
                + (oldest.readers() == 1 ? "a snapshot or cursor" : oldest.readers() + " snapshots or cursors")
                + " of revision " + oldest.revision() + ", last opened by "
                + (oldest.thread().isEmpty() ? "an unnamed thread" : "thread " + oldest.thread())
                + ". Data that were overwritten or deleted since then take space until it is closed, or expires at "
                + TimeUnit.NANOSECONDS.toSeconds(expiryNanos) + " s");
    }
}
