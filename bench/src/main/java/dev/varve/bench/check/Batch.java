package dev.varve.bench.check;

import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** Some requests in a row, from sending the first to the answer of the last. */
record Batch(int requests, Instant begin, Instant end) {

    /**
     * Returns the usual one of the counts of some batches: their lowest decile. Background work only adds to a batch,
     * and hits more batches on a slow machine. The minimum would depend on a single lucky batch.
     */
    static double usual(double... counts) {
        return Arrays.stream(counts).sorted().toArray()[counts.length / 10];
    }

    /** Returns the usual number of system calls of a kind for each request. Calls between batches do not count. */
    static double usual(List<Batch> batches, List<Trace.Call> calls, Predicate<Trace.Call> kind) {
        List<Instant> starts =
                calls.stream().filter(kind).map(Trace.Call::start).toList();
        return usual(batches.stream()
                .mapToDouble(batch ->
                        (double) starts.stream().filter(batch::includes).count() / batch.requests())
                .toArray());
    }

    /** Lists the usual system calls for each request, such as "1.0 read, 1.0 write". */
    static String describe(List<Batch> batches, List<Trace.Call> calls) {
        return calls.stream()
                .map(Trace.Call::name)
                .distinct()
                .sorted()
                .map(name -> Map.entry(
                        name, usual(batches, calls, call -> call.name().equals(name))))
                .filter(count -> count.getValue() > 0)
                .map(count -> String.format(Locale.ROOT, "%.1f %s", count.getValue(), count.getKey()))
                .collect(Collectors.joining(", "));
    }

    private boolean includes(Instant time) {
        return !time.isBefore(begin) && time.isBefore(end);
    }
}
