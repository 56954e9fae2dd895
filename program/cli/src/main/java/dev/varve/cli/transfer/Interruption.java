package dev.varve.cli.transfer;

/** Runs an action if somebody ends the program, as with Ctrl-C, before this is closed. */
final class Interruption implements AutoCloseable {

    private final Thread hook;

    Interruption(Runnable action) {
        hook = Thread.ofPlatform().unstarted(action);
        Runtime.getRuntime().addShutdownHook(hook);
    }

    @Override
    public void close() {
        try {
            Runtime.getRuntime().removeShutdownHook(hook);
        } catch (IllegalStateException ending) {
            // It is running.
        }
    }
}
