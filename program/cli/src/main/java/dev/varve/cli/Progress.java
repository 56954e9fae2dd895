package dev.varve.cli;

import dev.varve.storage.io.ByteSizes;
import dev.varve.transfer.Meter;
import dev.varve.transfer.follow.Display;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.Locale;
import java.util.concurrent.atomic.AtomicLong;
import me.tongfei.progressbar.DelegatingProgressBarConsumer;
import me.tongfei.progressbar.ProgressBar;
import me.tongfei.progressbar.ProgressBarBuilder;
import org.jspecify.annotations.Nullable;

/**
 * A bar on standard error with rate and time to go, where people look at it; nothing where they do not. Thread-safe;
 * close it before saying anything else.
 */
public final class Progress implements Display.Task {

    private static final int WIDTH_CHARS = 100;
    private static final int UPDATE_MILLIS = 200;
    private static final int BAR_CHARS = 25;

    /** A sum of bytes is shown again each time that it passes a multiple of this. */
    private static final int SHOWN_BYTES = 64 << 10;

    /** The unit of what takes a given time. */
    public static final String SECONDS = " s";

    private static final String CLEAR_LINE = "\r\033[K";

    private final Console console;
    private final @Nullable ProgressBar bar;

    private Progress(Console console, @Nullable ProgressBar bar) {
        this.console = console;
        this.bar = bar;
    }

    /**
     * Shows a bar.
     *
     * @param task what is being done
     * @param max how much there is to do; -1 if unknown
     * @param unit what is counted, such as " MiB"
     * @param unitSize how many steps make one unit
     */
    public static Progress start(Console console, String task, long max, String unit, long unitSize) {
        if (!console.terminal()) {
            return new Progress(console, null);
        }
        ProgressBar bar = new ProgressBarBuilder()
                .setTaskName(task)
                .setInitialMax(max)
                .setUpdateIntervalMillis(UPDATE_MILLIS)
                .setMaxRenderedLength(WIDTH_CHARS)
                .setRenderer((state, width) -> state.getTaskName()
                        + render(state.getCurrent(), state.getMax(), state.getTotalElapsed(), unit, unitSize)
                        + state.getExtraMessage())
                .setConsumer(new DelegatingProgressBarConsumer(line -> draw(console, line), WIDTH_CHARS))
                .build();
        return new Progress(console, bar);
    }

    /**
     * What a bar says behind the name of its task. How much there is to do, and the time that is left, are shown only
     * where they are known, and a rate only of what is no time itself.
     */
    public static String render(long done, long max, Duration elapsed, String unit, long unitSize) {
        StringBuilder line = new StringBuilder();
        if (max > 0) {
            double part = Math.min(1, (double) done / max);
            int filled = (int) (part * BAR_CHARS);
            line.append(" [")
                    .append("=".repeat(filled))
                    .append(" ".repeat(BAR_CHARS - filled))
                    .append(String.format(Locale.ROOT, "] %3d%%", (int) (part * 100)));
        }
        line.append("  ").append(count((double) done, unitSize));
        if (max > 0) {
            line.append('/').append(count((double) max, unitSize));
        }
        line.append(unit);
        double seconds = elapsed.toMillis() / 1e3;
        if (!unit.equals(SECONDS)) {
            line.append("  ")
                    .append(count(seconds > 0 ? done / seconds : 0, unitSize))
                    .append(unit)
                    .append("/s");
            boolean isKnown = max > 0 && done > 0;
            long shown = (long) (isKnown ? seconds * Math.max(0, max - done) / done : seconds);
            line.append(String.format(Locale.ROOT, "  %d:%02d", shown / 60, shown % 60))
                    .append(isKnown ? " left" : "");
        }
        return line.toString();
    }

    /** With one decimal where units are made of steps. */
    private static String count(double steps, long unitSize) {
        return String.format(Locale.ROOT, unitSize > 1 ? "%,.1f" : "%,.0f", steps / unitSize);
    }

    private static void draw(Console console, String line) {
        console.err().print(CLEAR_LINE + line.stripTrailing());
        console.err().flush();
    }

    @Override
    public void step(long steps) {
        if (bar != null) {
            bar.stepBy(steps);
        }
    }

    /** Shows a bar for a number of bytes, which is -1 if it is unknown. */
    static Progress ofBytes(Console console, String task, long bytes) {
        return start(console, task, bytes, " MiB", 1 << 20);
    }

    /** Sets the bar to zero, and returns a stream whose reads move it. */
    InputStream following(InputStream bytes) {
        if (bar != null) {
            bar.stepTo(0);
        }
        return new FilterInputStream(bytes) {
            @Override
            public int read(byte[] buffer, int offset, int length) throws IOException {
                int read = in.read(buffer, offset, length);
                step(Math.max(read, 0));
                return read;
            }
        };
    }

    /** Returns a meter of bytes, whose sum is shown after a bar that counts something else. */
    public Meter bytesBehind() {
        AtomicLong sum = new AtomicLong();
        return new Meter() {
            @Override
            public void step(long bytes) {
                if (bar != null && sum.addAndGet(bytes) % SHOWN_BYTES < bytes) {
                    message(ByteSizes.show(sum.get()));
                }
            }

            @Override
            public void say(String line) {
                Progress.this.say(line);
            }
        };
    }

    /** Says something behind the bar. */
    public void message(String message) {
        if (bar != null) {
            bar.setExtraMessage(" " + message);
        }
    }

    /** Says one line above the bar. */
    @Override
    public void say(String line) {
        console.err().print(bar == null ? "" : CLEAR_LINE);
        console.say(line);
    }

    /** Takes the bar away. */
    @Override
    public void close() {
        if (bar != null) {
            bar.close();
            console.err().print(CLEAR_LINE);
            console.err().flush();
        }
    }
}
