package dev.varve.lua;

/** Counts the work and the memory of one run, and reports them to a {@link Supervisor}. Not thread-safe. */
public final class Meter {

    private static final int REPORT_STEPS = 1000;

    /** Copying or comparing so many bytes in bulk is one step. */
    private static final int STEP_BYTES = 128;

    /** Looking at so many bytes or values one by one is one step. */
    private static final int STEP_ITEMS = 8;

    /** The size of a string without its characters. */
    private static final int STRING_BYTES = 40;

    private final Supervisor supervisor;
    private long steps;
    private long allocatedBytes;
    private long grantedBytes;
    private boolean deep;

    public Meter(Supervisor supervisor) {
        this.supervisor = supervisor;
    }

    /** Counts work. Every loop whose length a script controls must call this method, or one of its variants. */
    public void spend(long count) {
        steps += count;
        if (steps >= REPORT_STEPS) {
            long done = steps;
            steps = 0;
            supervisor.worked(done);
        }
    }

    /** Counts a loop over bytes or values. */
    public void scan(long items) {
        spend(1 + items / STEP_ITEMS);
    }

    /** Counts bytes that are copied or compared in bulk. */
    public void copy(long bytes) {
        spend(bytes / STEP_BYTES);
    }

    /** Returns the steps that the supervisor does not know yet. */
    public long unreportedSteps() {
        return steps;
    }

    /** Counts memory that the caller is about to allocate, and the work to fill it. */
    public void allocate(long bytes) {
        allocatedBytes += bytes;
        if (allocatedBytes > grantedBytes) {
            grantedBytes = supervisor.grant(allocatedBytes);
        }
        copy(bytes);
    }

    /** Counts a string that the caller is about to create. */
    public void allocateString(long length) {
        if (length > Integer.MAX_VALUE - STRING_BYTES) {
            length = Long.MAX_VALUE / 4; // Java cannot create it, so no supervisor may allow it.
        }
        allocate(STRING_BYTES + length);
    }

    /** Returns a part of a string, and counts it. */
    public String substring(String text, int from, int to) {
        if (to - from < text.length()) {
            allocateString(to - from);
        }
        return text.substring(from, to);
    }

    /** Returns the sum of all allocations. */
    public long allocatedBytes() {
        return allocatedBytes;
    }

    /**
     * Checks a level of a recursion in Java, before the caller enters it.
     *
     * @param subject names what is nested, in the plural
     * @throws DepthException if the level exceeds the limit
     */
    public void nest(int level, int levelMax, String subject) {
        if (level > levelMax / 10 && !deep) {
            supervisor.goesDeep();
            deep = true;
        }
        if (level > levelMax) {
            throw new DepthException(subject + " are nested more than " + levelMax + " levels deep");
        }
    }
}
