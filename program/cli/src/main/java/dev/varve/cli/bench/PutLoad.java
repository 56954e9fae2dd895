package dev.varve.cli.bench;

import dev.varve.cli.Failure;
import dev.varve.storage.io.Ticker;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import org.HdrHistogram.Histogram;

/** Puts random keys, and measures each second by itself. For benchmarks that run in a process of their own. */
public final class PutLoad {

    private static final int KEYS = 100_000;

    private PutLoad() {}

    /** Puts that were answered within a stretch of time. */
    public static final class Interval {
        private final double seconds;

        /** In nanoseconds. */
        private final Histogram latencies;

        private Interval(double seconds, Histogram latencies) {
            this.seconds = seconds;
            this.latencies = latencies;
        }

        /** Joins intervals. */
        public static Interval of(List<Interval> parts) {
            Histogram all = new Histogram(Measurement.NANOS_MAX, Measurement.DIGITS);
            parts.forEach(part -> all.add(part.latencies));
            return new Interval(parts.stream().mapToDouble(part -> part.seconds).sum(), all);
        }

        /** Returns the number of answered puts. */
        public long count() {
            return latencies.getTotalCount();
        }

        /** Returns the answered puts per second. */
        public double rate() {
            return latencies.getTotalCount() / seconds;
        }

        /** Returns a percentile, from 0 to 100, of the latencies. */
        public double micros(double percentile) {
            return latencies.getValueAtPercentile(percentile) / 1e3;
        }
    }

    /**
     * Puts values for some seconds, on each connection one after the other.
     *
     * @return one interval for each second
     * @throws Failure if a request fails
     */
    public static List<Interval> run(InetSocketAddress address, int clients, int valueBytes, int seconds)
            throws IOException {
        return run(address, clients, valueBytes, seconds, 0);
    }

    /**
     * The same, with a given number of puts a second. Latencies count from the time when a put is due.
     *
     * @param perSecond 0 for as many as possible
     */
    public static List<Interval> run(
            InetSocketAddress address, int clients, int valueBytes, int seconds, double perSecond) throws IOException {
        Ticker ticker = Ticker.system();
        RequestWriter writer =
                new RequestWriter(address.getHostString() + ":" + address.getPort(), "bench-", valueBytes, 1, 1, null);
        Workload workload = Workload.of(
                Operation.PUT, KeyChooser.of(KeyDistribution.UNIFORM, KEYS, new SplittableRandom(ticker.nanos())));
        try (LoadGenerator generator = new LoadGenerator(List.of(address), null, clients, writer, valueBytes, ticker)) {
            Seconds measured = new Seconds(ticker, seconds);
            LoadGenerator.Run run =
                    new LoadGenerator.Run(workload, TimeUnit.SECONDS.toNanos(seconds), Long.MAX_VALUE, perSecond);
            Measurement whole = generator.run(run, measured::look);
            if (whole.errorCount() > 0) {
                throw new Failure("Requests failed: " + whole.errors());
            }
            return measured.finish(whole);
        }
    }

    /** Divides a measurement that goes on. */
    static final class Seconds {
        private final Ticker ticker;
        private final int count;
        private final long begunAt;
        private final List<Interval> intervals = new ArrayList<>();
        private Histogram earlier = new Histogram(Measurement.NANOS_MAX, Measurement.DIGITS);
        private long lookedAt;

        Seconds(Ticker ticker, int count) {
            this.ticker = ticker;
            this.count = count;
            this.begunAt = ticker.nanos();
            this.lookedAt = begunAt;
        }

        void look(Measurement measurement) {
            int next = intervals.size() + 1;
            if (next < count && ticker.nanos() - begunAt >= TimeUnit.SECONDS.toNanos(next)) {
                end(measurement);
            }
        }

        /** Returns all intervals. The last one lasts until the last answer. */
        List<Interval> finish(Measurement whole) {
            while (intervals.size() < count) { // After a long pause of this process, several are missing.
                end(whole);
            }
            return intervals;
        }

        private void end(Measurement measurement) {
            Histogram all =
                    measurement.latencies().getOrDefault(Operation.PUT, earlier).copy();
            Histogram latencies = all.copy();
            latencies.subtract(earlier);
            long now = ticker.nanos();
            intervals.add(new Interval((now - lookedAt) / 1e9, latencies));
            earlier = all;
            lookedAt = now;
        }
    }
}
