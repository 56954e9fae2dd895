package dev.varve.backup.tasks;

import dev.varve.backup.progress.Pause;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.IoErrors;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.HexFormat;

/**
 * The outside world of a task.
 *
 * @param environment clocks, randomness, and the file system for temporary files
 * @param pause waits before a retry
 * @param progress receives progress and events
 */
public record TaskContext(Environment environment, Pause pause, ProgressListener progress) {

    /** Returns a monotonic time that also counts while the machine sleeps. Only differences are meaningful. */
    Duration elapsed() {
        return Duration.ofNanos(environment.ticker().elapsedNanos());
    }

    /** True if at least a duration has passed since a value of {@link #elapsed}. */
    boolean hasPassed(Duration duration, Duration since) {
        return elapsed().minus(since).compareTo(duration) >= 0;
    }

    String randomId() {
        return HexFormat.of().toHexDigits(environment.random().nextLong());
    }

    static String group(int shard) {
        return shard == 0 ? "the root" : "shard " + shard;
    }

    /** Returns the message of a failure as a sentence. */
    static String sentence(IOException failure) {
        String message = IoErrors.describe(failure);
        return message.endsWith(".") ? message : message + ".";
    }

    /**
     * Releases a lock or hold, also in an interrupted thread, where clients of servers and buckets refuse to work. A
     * failure is only noted, since both end by themselves.
     */
    void release(String what, Closeable resource) {
        boolean interrupted = Thread.interrupted();
        try {
            resource.close();
        } catch (IOException e) {
            progress.note("Cannot release " + what + ", which ends by itself: " + sentence(e));
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
