package dev.varve.bench.harness;

import dev.varve.cli.Console;
import java.time.Duration;
import java.util.Locale;

/** Shows the progress of a benchmark on standard error: one line for each step, so that a file shows it, too. */
public final class Steps {

    private final Console console;
    private final long begin = System.nanoTime();

    public Steps(Console console) {
        this.console = console;
    }

    /** Prints a step, with the minutes and seconds since the start. */
    public void say(String step) {
        Duration elapsed = Duration.ofNanos(System.nanoTime() - begin);
        console.say(String.format(Locale.ROOT, "%d:%02d %s", elapsed.toMinutes(), elapsed.toSecondsPart(), step));
    }
}
