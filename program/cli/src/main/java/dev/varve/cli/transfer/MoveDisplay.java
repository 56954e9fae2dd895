package dev.varve.cli.transfer;

import dev.varve.cli.Console;
import dev.varve.cli.Progress;
import dev.varve.transfer.follow.Display;
import java.util.Locale;
import java.util.concurrent.TimeUnit;

/** Shows a move on standard error. On a terminal the lag is redrawn in place, and elsewhere it gets a few lines. */
final class MoveDisplay implements Display {

    private static final long LINE_NANOS = TimeUnit.SECONDS.toNanos(10);
    private static final String CLEAR_LINE = "\r\033[K";

    private final Console console;

    /** The last text about the lag; empty before the first. */
    private String shown = "";

    private long shownAt;

    MoveDisplay(Console console) {
        this.console = console;
    }

    @Override
    public Task begin(String name, long steps, boolean countsKeys) {
        return Progress.start(console, name, steps, countsKeys ? " keys" : " MiB", countsKeys ? 1 : 1 << 20);
    }

    @Override
    public synchronized void say(String line) {
        console.err().print(console.terminal() ? CLEAR_LINE : "");
        console.say(line);
    }

    @Override
    public synchronized void lag(long nanos) {
        if (shown.isEmpty()) {
            say("Stop the writers. When the lag is 0, press Ctrl-C. Switch the address once the move is finished.");
        }
        String seconds = nanos == 0 ? "0" : String.format(Locale.ROOT, "%.2f", Math.max(0.01, nanos / 1e9));
        String text = "Following: " + seconds + " s behind.";
        long now = console.ticker().nanos();
        if (console.terminal()) {
            console.err().print(CLEAR_LINE + text);
            console.err().flush();
        } else if (shown.isEmpty() || (!text.equals(shown) && (nanos == 0 || now - shownAt >= LINE_NANOS))) {
            console.say(text);
        } else {
            return;
        }
        shown = text;
        shownAt = now;
    }
}
