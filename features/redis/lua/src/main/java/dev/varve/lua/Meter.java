package dev.varve.lua;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Counts the work and the memory of one run, and reports them to a {@link Supervisor}. Not thread-safe.
 *
 * <p>Each allocation adds to the memory. Before the meter asks for more, a {@link Census} may find that the run reaches
 * less. It takes place once enough was allocated to pay for its work, and always before the limit would be exceeded.
 *
 * <p>A census finds the values on the {@link ValueStack}, and those that are {@linkplain #keep kept}. So a node that
 * has a value only in a variable of Java must {@linkplain ValueStack#pin pin} it before anything is allocated. A
 * {@link Builtin} need not: all that it allocates itself counts until it returns.
 */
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

    /** The result of the last census, and all allocations since. */
    private long allocatedBytes;

    private long grantedBytes;

    /** The next census is worth its work when {@link #allocatedBytes} has reached this. */
    private long dueBytes;

    private byte mark;

    /** Null while no script runs. */
    @Nullable
    ValueStack stack;

    /** Whether the innermost running function is a builtin one. */
    boolean inBuiltin;

    /** The allocations of the builtin functions that have not returned yet. */
    long builtinBytes;

    private final List<Object> kept = new ArrayList<>(2);
    private long keptBytes;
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
        long wanted = allocatedBytes + bytes;
        if (wanted > grantedBytes && grantedBytes > 0 && (wanted >= dueBytes || wanted > supervisor.limitBytes())) {
            collect();
        }
        builtinBytes += inBuiltin ? bytes : 0;
        allocateWithoutCensus(bytes);
    }

    /** Like {@link #allocate}, for a caller whose values a census would not find. */
    void allocateWithoutCensus(long bytes) {
        allocatedBytes += bytes;
        if (allocatedBytes > grantedBytes) {
            grantedBytes = supervisor.grant(allocatedBytes);
        }
        copy(bytes);
    }

    /** Stops counting the memory that the running script can no longer reach. */
    public void collect() {
        ValueStack values = stack;
        if (values == null) {
            return;
        }
        mark = (byte) (mark % Byte.MAX_VALUE + 1); // Never 0, which new values have.
        Census census = new Census(this, mark);
        kept.forEach(census::add);
        values.addTo(census);
        // A census may count a value twice, such as one that a builtin function has just stored.
        allocatedBytes = Math.min(allocatedBytes, census.finish() + builtinBytes + keptBytes);
        dueBytes = allocatedBytes + census.items() / STEP_ITEMS * STEP_BYTES;
        scan(census.items());
    }

    /** Counts a value of Lua until the end of the run, since Java code refers to it. */
    public void keep(Object value) {
        kept.add(value);
    }

    /** Counts allocated memory until the end of the run. It must be no value of Lua. */
    public void keepBytes(long bytes) {
        keptBytes += bytes;
    }

    /** Counts a string that the caller is about to create. */
    public void allocateString(long length) {
        // Java cannot create a longer one, so no supervisor may allow it.
        allocate(length > Integer.MAX_VALUE - STRING_BYTES ? Long.MAX_VALUE / 4 : stringBytes((int) length));
    }

    long stringBytes(int length) {
        return STRING_BYTES + supervisor.arrayBytes(length);
    }

    /** Returns a part of a string, and counts it. */
    public String substring(String text, int from, int to) {
        if (to - from < text.length()) {
            allocateString(to - from);
        }
        return text.substring(from, to);
    }

    /** Returns the memory that counts: all allocations, less the garbage that was found. */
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
