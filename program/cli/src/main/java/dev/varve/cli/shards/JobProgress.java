package dev.varve.cli.shards;

import dev.varve.cli.Console;
import dev.varve.cli.Progress;
import dev.varve.protocol.ShardJob;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Shows a job on standard error: a line for each step, and on a terminal a bar while a replica is copied. */
final class JobProgress implements AutoCloseable {

    /** The least time between two lines about one step. */
    private static final long REPEAT_NANOS = TimeUnit.SECONDS.toNanos(5);

    private final Console console;
    private String step = "";
    private String line = "";
    private long saidNanos;
    private @Nullable Progress bar;
    private long barTotalBytes;
    private long barDoneBytes;

    JobProgress(Console console) {
        this.console = console;
    }

    void show(ShardJob job) {
        if (job.totalBytes() != barTotalBytes
                || job.doneBytes() < barDoneBytes
                || !job.step().equals(step)) {
            close();
        }
        String now = "  " + ShardText.step(job, !console.terminal());
        long nanos = console.ticker().nanos();
        if (!job.step().equals(step) || (!now.equals(line) && nanos - saidNanos >= REPEAT_NANOS)) {
            close();
            console.say(now);
            step = job.step();
            line = now;
            saidNanos = nanos;
        }
        if (bar == null && console.terminal() && ShardText.copies(job)) {
            bar = Progress.start(console, "  copy", job.totalBytes(), " MiB", 1 << 20);
            barTotalBytes = job.totalBytes();
        }
        if (bar != null) {
            bar.step(job.doneBytes() - barDoneBytes);
            barDoneBytes = job.doneBytes();
        }
    }

    /** Removes the bar. */
    @Override
    public void close() {
        if (bar != null) {
            bar.close();
        }
        bar = null;
        barTotalBytes = 0;
        barDoneBytes = 0;
    }
}
