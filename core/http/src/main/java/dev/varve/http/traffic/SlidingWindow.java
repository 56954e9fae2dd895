package dev.varve.http.traffic;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * A window that slides in steps: it has {@value #SLICES} complete slices of time, and the current one. Times count from
 * the start of the server. Not thread-safe.
 *
 * @param <S> the samples of one slice
 */
public final class SlidingWindow<S> {
    private static final int SLICES = 5;

    private record Slice<S>(long number, S samples) {}

    private final long sliceNanos;
    private final Supplier<S> empty;

    /** The oldest is first. A slice without samples may be missing. */
    private final Deque<Slice<S>> slices = new ArrayDeque<>();

    public SlidingWindow(int seconds, Supplier<S> empty) {
        this.sliceNanos = TimeUnit.SECONDS.toNanos(seconds) / SLICES;
        this.empty = empty;
    }

    /** Returns the slice of the present time, and drops those that have left the window. */
    public S current(long nanos) {
        long number = nanos / sliceNanos;
        if (slices.isEmpty() || slices.getLast().number < number) {
            slices.removeIf(slice -> slice.number < number - SLICES);
            slices.add(new Slice<>(number, empty.get()));
        }
        return slices.getLast().samples;
    }

    /** Returns the slices that are in the window at the present time, the oldest first. */
    public List<S> all(long nanos) {
        var _ = current(nanos);
        return slices.stream().map(Slice::samples).toList();
    }

    /** Returns the time that those slices cover. */
    long coveredNanos(long nanos) {
        var _ = current(nanos);
        return nanos - Math.max(0, slices.getLast().number - SLICES) * sliceNanos;
    }
}
