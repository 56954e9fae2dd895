package dev.varve.lua;

/**
 * Limits a run. Each method may stop the run by any exception or error other than a {@link LuaError}. A script cannot
 * catch it.
 */
public interface Supervisor {

    /** Reports work, about every 1,000 steps. A step takes roughly 50 ns. */
    void worked(long steps);

    /**
     * Asks for memory before it is allocated.
     *
     * @param bytes the memory of the run with the next allocation. It may be less than in the call before
     * @return the memory up to which the run may grow without asking again
     */
    long grant(long bytes);

    /** Returns the most that {@link #grant} allows. The run asks for more only if it can reach that much. */
    default long limitBytes() {
        return Long.MAX_VALUE;
    }

    /** Returns the memory that an array of this many bytes takes, without its header. */
    default long arrayBytes(int length) {
        return length;
    }

    /** Reports that the run is about to use more than a tenth of a limit of depth, and so needs a large stack. */
    void goesDeep();
}
