package dev.varve.backup.restore;

/** What a restore does with the keys that had a deadline at the restored moment. */
public enum DeadlinePolicy {
    /** Deadlines stay points in time. Keys whose deadline has passed are left out. */
    KEEP,
    /** Each key gets the time that it had left at the moment, counted from now. */
    EXTEND,
    /** All keys with a deadline are left out, so that no revoked login or lock comes back. */
    DROP;

    /**
     * Returns the time that a key has left, which is not positive if the key is left out. All times are microseconds of
     * cluster time.
     */
    long leftMicros(long deadlineMicros, long momentMicros, long nowMicros) {
        return switch (this) {
            case KEEP -> deadlineMicros - nowMicros;
            case EXTEND -> deadlineMicros - momentMicros;
            case DROP -> 0;
        };
    }
}
