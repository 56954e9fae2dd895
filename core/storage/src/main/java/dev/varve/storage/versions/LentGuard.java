package dev.varve.storage.versions;

import dev.varve.storage.io.ScanGuard;

/**
 * The guard of a reader, as its cursors know it. A {@linkplain RangeWalk parked} cursor outlives its reader, and must
 * not keep the reader's guard, which may refer to large values. Not thread-safe.
 */
final class LentGuard implements ScanGuard {

    private ScanGuard guard;

    LentGuard(ScanGuard guard) {
        this.guard = guard;
    }

    /** Forgets the guard. */
    void end() {
        guard = NONE;
    }

    @Override
    public boolean avoidsDisk() {
        return guard.avoidsDisk();
    }

    @Override
    public void beforeDisk() {
        guard.beforeDisk();
    }

    @Override
    public void spend(int steps) {
        guard.spend(steps);
    }
}
