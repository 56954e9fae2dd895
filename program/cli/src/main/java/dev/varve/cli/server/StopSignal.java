package dev.varve.cli.server;

import dev.varve.cli.ExitCode;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jline.utils.Signals;

/** SIGTERM and SIGINT, which stop a server. A stop is no failure, so the exit code is 0 at any moment. */
public final class StopSignal {

    private static final List<String> NAMES = List.of("TERM", "INT");

    private StopSignal() {}

    /** Lets a signal end the process at once. For the time in which the server has opened nothing yet. */
    public static void exitAtOnce() {
        NAMES.forEach(name -> Signals.register(name, () -> System.exit(ExitCode.OK)));
    }

    /** Returns a future that the next signal completes. From now on a signal has no other effect. */
    static CompletableFuture<Void> await() {
        CompletableFuture<Void> received = new CompletableFuture<>();
        NAMES.forEach(name -> Signals.register(name, () -> received.complete(null)));
        return received;
    }
}
