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
     * @param bytes the sum of all allocations of the run, live or not, including the next one
     * @return the sum up to which the run may allocate without asking again
     */
    long grant(long bytes);

    /** Reports that the run is about to use more than a tenth of a limit of depth, and so needs a large stack. */
    void goesDeep();
}
