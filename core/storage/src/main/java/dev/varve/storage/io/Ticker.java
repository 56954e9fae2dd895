package dev.varve.storage.io;

/** A monotonic clock. Thread-safe. */
@FunctionalInterface
public interface Ticker {

    /** Returns nanoseconds since an arbitrary origin. Only differences are meaningful. */
    long nanos();

    /**
     * Like {@link #nanos}, but this clock also counts the time while the machine sleeps, if the system has such a
     * clock. Its origin is another one.
     */
    default long elapsedNanos() {
        return nanos();
    }

    /** Returns the machine's monotonic clock. */
    static Ticker system() {
        return SystemTicker.INSTANCE;
    }
}
