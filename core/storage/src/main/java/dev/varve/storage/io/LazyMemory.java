package dev.varve.storage.io;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/**
 * Memory outside the heap whose pages are allocated and cleared on first use. The JVM clears its own allocations at
 * once. For a memtable that takes as long as replaying a fifth of a memtable.
 */
public final class LazyMemory {

    /** The system rounds sizes up to its page size, which is 4 to 64 KiB. */
    private static final int LARGEST_PAGE = 64 << 10;

    private LazyMemory() {}

    /**
     * Returns zeroed memory, aligned to 8 bytes, that the garbage collector frees. It comes from the JVM where the
     * system cannot provide it.
     *
     * @param bytes more than 0
     */
    public static MemorySegment allocate(long bytes) {
        LinuxCalls calls = LinuxCalls.instance();
        @Nullable MemorySegment memory = calls == null ? null : calls.mapMemory(bytes, Arena.ofAuto());
        return memory != null ? memory : Arena.ofAuto().allocate(bytes, 8);
    }

    /** Like {@link #allocate}, but rounds the size up, so that {@link #discard} can return all of it. */
    public static MemorySegment allocatePages(long bytes) {
        return allocate(Math.ceilDiv(bytes, LARGEST_PAGE) * LARGEST_PAGE);
    }

    /** Returns whether {@link #discard} has an effect on this system. */
    public static boolean canDiscard() {
        return LinuxCalls.instance() != null;
    }

    /**
     * Returns the pages of unused memory to the system now, without waiting for the garbage collector.
     *
     * @param memory the result of {@link #allocate}; its contents are lost. What lies after the last multiple of
     *     64 KiB stays in use
     */
    public static void discard(MemorySegment memory) {
        LinuxCalls calls = LinuxCalls.instance();
        long pages = memory.byteSize() / LARGEST_PAGE;
        if (calls != null && pages > 0) {
            calls.discard(memory.asSlice(0, pages * LARGEST_PAGE));
        }
    }

    /** Like {@link #discard}, but keeps the contents before an offset. */
    public static void discardFrom(MemorySegment memory, long offset) {
        long start = Math.ceilDiv(offset, LARGEST_PAGE) * LARGEST_PAGE;
        if (start < memory.byteSize()) {
            discard(memory.asSlice(start));
        }
    }
}
