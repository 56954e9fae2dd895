package dev.varve.cli.backup;

import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * Turns Ctrl-C and SIGTERM into an interrupt of the thread that created it, and delays the end of the process until it
 * is closed. So the command can release its lock and its hold.
 */
public final class Interruptible implements AutoCloseable {

    /** The chart, the Compose file and the systemd unit kill a service after 90 s. */
    static final long SERVICE_CLEANUP_SECONDS = 80;

    /** Less than the 30 s that Kubernetes gives a pod by default. */
    private static final long CLEANUP_SECONDS = 25;

    private final Thread hook;
    private final CountDownLatch closed = new CountDownLatch(1);
    private final Thread worker = Thread.currentThread();
    private final Console console;
    private final long cleanupSeconds;
    private volatile String message;
    private volatile int exitCode = ExitCode.FAILED;

    /** @param message says what an interrupted command has left, and how to continue */
    public Interruptible(Console console, String message) {
        this(console, message, false);
    }

    private Interruptible(Console console, String message, boolean service) {
        this.console = console;
        this.message = message;
        cleanupSeconds = service ? SERVICE_CLEANUP_SECONDS : CLEANUP_SECONDS;
        hook = Thread.ofPlatform().name("varve-stop").unstarted(() -> {
            stop();
            if (service) {
                Runtime.getRuntime().halt(exitCode);
            }
        });
        Runtime.getRuntime().addShutdownHook(hook);
    }

    /** For a command that runs until it is stopped. The exit code is 1 unless it calls {@link #succeed} in time. */
    static Interruptible service(Console console, String message) {
        return new Interruptible(console, message, true);
    }

    /** Records that a service has stopped cleanly. */
    void succeed(String message) {
        this.message = message;
        exitCode = ExitCode.OK;
    }

    /** Replaces the message, also if the signal has already arrived. */
    void setMessage(String message) {
        this.message = message;
    }

    /** Does what a signal asks for. */
    void stop() {
        worker.interrupt();
        try {
            var _ = closed.await(cleanupSeconds, TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        console.say(message);
    }

    @Override
    public void close() {
        closed.countDown();
        try {
            Runtime.getRuntime().removeShutdownHook(hook);
        } catch (IllegalStateException ending) {
            // The hook is running.
        }
    }
}
