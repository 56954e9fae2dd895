package dev.varve.cli.backup;

import dev.varve.backup.progress.ProgressListener;
import dev.varve.cli.Console;
import dev.varve.cli.Progress;
import java.time.Duration;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Shows the progress of long work: a bar on a terminal, and otherwise a line now and then. Thread-safe. */
public final class TaskProgress implements ProgressListener, AutoCloseable {

    private static final long MEBIBYTE = 1 << 20;
    private static final Duration LINE_INTERVAL = Duration.ofSeconds(10);
    private static final Pattern BAR = Pattern.compile("\\[[= ]*] +");

    private final Console console;
    private final boolean drawsBar;
    private @Nullable Progress bar;
    private String task = "";
    private Unit unit = Unit.ITEMS;
    private long total;
    private long done;
    private long beganNanos;
    private long saidNanos;

    public TaskProgress(Console console) {
        this(console, console.terminal());
    }

    private TaskProgress(Console console, boolean drawsBar) {
        this.console = console;
        this.drawsBar = drawsBar;
    }

    /** Prints only lines, for a command that prints other lines meanwhile. */
    static TaskProgress withoutBar(Console console) {
        return new TaskProgress(console, false);
    }

    @Override
    public synchronized void begin(String next, long amount, Unit counted) {
        end();
        task = next;
        total = amount;
        unit = counted;
        done = 0;
        beganNanos = console.ticker().nanos();
        saidNanos = beganNanos;
        if (drawsBar) {
            bar = Progress.start(console, task, total, unitName(), unitSize());
        }
    }

    private String unitName() {
        return unit == Unit.BYTES ? " MiB" : "";
    }

    private long unitSize() {
        return unit == Unit.BYTES ? MEBIBYTE : 1;
    }

    @Override
    public synchronized void advance(long amount) {
        // A total can be an estimate.
        long step = total > 0 ? Math.min(amount, total - done) : amount;
        done += step;
        if (bar != null) {
            bar.step(step);
            return;
        }
        long now = console.ticker().nanos();
        if (now - saidNanos >= LINE_INTERVAL.toNanos()) {
            saidNanos = now;
            String line = Progress.render(done, total, Duration.ofNanos(now - beganNanos), unitName(), unitSize());
            console.say(task + BAR.matcher(line).replaceFirst(""));
        }
    }

    @Override
    public synchronized void note(String message) {
        if (bar != null) {
            bar.say(message);
        } else {
            console.say(message);
        }
    }

    @Override
    public void close() {
        end();
    }

    /** Takes the bar away. */
    @Override
    public synchronized void end() {
        if (bar != null) {
            bar.close();
            bar = null;
        }
    }
}
