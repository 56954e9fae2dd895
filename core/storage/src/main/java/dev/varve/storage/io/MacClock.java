package dev.varve.storage.io;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.util.Objects.requireNonNull;

import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import org.jspecify.annotations.Nullable;

/** The clock of macOS that also counts the time while the machine sleeps. Thread-safe. */
@SuppressWarnings("restricted") // Java has no such clock.
final class MacClock {

    /** On macOS this clock continues during sleep. Java's own clock is {@code CLOCK_UPTIME_RAW}, which stops. */
    private static final int CLOCK_MONOTONIC_RAW = 4;

    private static final boolean MAC = System.getProperty("os.name").startsWith("Mac");

    /** Linked on first use, so not on other systems. */
    private static final class Library {
        private static final @Nullable MethodHandle CLOCK_GETTIME = link();
    }

    private MacClock() {}

    private static @Nullable MethodHandle link() {
        try {
            Linker linker = Linker.nativeLinker();
            return linker.downcallHandle(
                    linker.defaultLookup().findOrThrow("clock_gettime"),
                    FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_LONG));
        } catch (RuntimeException | LinkageError e) {
            return null; // Native access is denied. Sleep then counts as a lag of cluster time.
        }
    }

    /** Returns whether this is macOS, and the JVM may call its C library. */
    static boolean isAvailable() {
        return MAC && Library.CLOCK_GETTIME != null;
    }

    /** Reads the clock into a {@code struct timespec}, which the caller keeps alive. */
    static void read(MemorySegment time) {
        try {
            var _ = (int) requireNonNull(Library.CLOCK_GETTIME).invokeExact(CLOCK_MONOTONIC_RAW, time.address());
        } catch (Throwable e) {
            throw new IllegalStateException(e); // The call itself throws nothing.
        }
    }
}
