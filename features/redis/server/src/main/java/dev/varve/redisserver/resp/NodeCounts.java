package dev.varve.redisserver.resp;

import dev.varve.http.metrics.LoopMetrics;
import dev.varve.http.metrics.Tally;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;

/** Sums up the tallies of the event loops for {@code INFO}, and measures their rates. Thread-safe. */
final class NodeCounts {

    static final long SAMPLE_MILLIS = 1000;

    /** The requests and bytes of each second between the last two samples. */
    record Rates(double requests, double receivedBytes, double sentBytes) {}

    private record Sample(long nanos, long requests, Map<Tally, Long> tallies) {
        long of(Tally tally) {
            return tallies.getOrDefault(tally, 0L);
        }
    }

    private final List<LoopMetrics> loops;
    private Sample last;
    private volatile Rates rates = new Rates(0, 0, 0);

    /** The metrics never go back, so a reset only remembers them. */
    private volatile Sample atReset;

    NodeCounts(List<LoopMetrics> loops, long nowNanos) {
        this.loops = loops;
        this.last = new Sample(nowNanos, 0, Map.of());
        this.atReset = last;
    }

    /** The count since the start, or since the last reset. */
    long of(Tally tally) {
        long before = atReset.of(tally);
        return total(tally) - before;
    }

    /** Like {@link #of}, for answered requests. */
    long requests() {
        long before = atReset.requests();
        return totalRequests() - before;
    }

    Rates rates() {
        return rates;
    }

    /** Called by one thread, every {@value #SAMPLE_MILLIS} ms. */
    void sample(long nowNanos) {
        Sample now = read(nowNanos);
        double seconds = (nowNanos - last.nanos()) / 1e9;
        if (seconds > 0) {
            rates = new Rates(
                    (now.requests() - last.requests()) / seconds,
                    (now.of(Tally.RECEIVED_BYTES) - last.of(Tally.RECEIVED_BYTES)) / seconds,
                    (now.of(Tally.SENT_BYTES) - last.of(Tally.SENT_BYTES)) / seconds);
            last = now;
        }
    }

    void reset(long nowNanos) {
        atReset = read(nowNanos);
    }

    private Sample read(long nowNanos) {
        Map<Tally, Long> tallies = new EnumMap<>(Tally.class);
        for (Tally tally : Tally.values()) {
            tallies.put(tally, total(tally));
        }
        return new Sample(nowNanos, totalRequests(), tallies);
    }

    private long total(Tally tally) {
        return loops.stream().mapToLong(loop -> loop.tally(tally)).sum();
    }

    private long totalRequests() {
        return loops.stream().mapToLong(LoopMetrics::answered).sum();
    }
}
