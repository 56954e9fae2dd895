package dev.varve.storage.io;

/**
 * Lets a thread that must not wait use a cursor. The cursor reports its work before it does it, and the guard stops the
 * cursor by throwing an {@link Error}. After that the cursor can only be closed.
 */
public interface ScanGuard {

    /** Allows everything. */
    ScanGuard NONE = new ScanGuard() {
        @Override
        public boolean avoidsDisk() {
            return false;
        }

        @Override
        public void beforeDisk() {}

        @Override
        public void spend(int steps) {}
    };

    /** True if the cursor must try the system's cache first, and call {@link #beforeDisk} if that misses. */
    boolean avoidsDisk();

    /** Called before a call that may wait for the disk. */
    void beforeDisk();

    /** Counts work. A step takes about as long as a lookup in memory. */
    void spend(int steps);
}
