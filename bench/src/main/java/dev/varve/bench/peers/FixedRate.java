package dev.varve.bench.peers;

import dev.varve.bench.harness.Latencies;
import dev.varve.bench.harness.Series;
import dev.varve.bench.harness.StealTime;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Sends pipelines at a fixed rate, whatever the server does. A latency counts from the moment at which its pipeline was
 * due. So a pause of the server counts for every pipeline that it delays, also if no connection was free to send it.
 *
 * @param perSecond commands a second
 * @param command makes one command; called by several threads
 */
record FixedRate(double perSecond, double seconds, Supplier<List<String>> command) {

    static final int PIPELINE = 32;

    private static final int CLIENTS = 16;

    /** The time in which the clients connect, before the first pipeline is due. */
    private static final long LEAD_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    /** A server that is behind gets this much more time. Pipelines that are unsent by then count as that late. */
    private static final long GRACE_NANOS = TimeUnit.SECONDS.toNanos(30);

    /** Returns the figures by name. See {@link Writers#run}. */
    Map<String, Double> run(Writers writers, Runnable eachSecond) {
        long pipelines = Math.max(1, Math.round(perSecond * seconds / PIPELINE));
        double gapNanos = 1e9 * PIPELINE / perSecond;
        AtomicLong next = new AtomicLong();
        AtomicLong answered = new AtomicLong();
        Latencies latencies = new Latencies();
        StealTime steal = new StealTime();
        long begin = System.nanoTime() + LEAD_NANOS;
        AtomicLong lastNanos = new AtomicLong((long) (pipelines * gapNanos));
        long giveUp = begin + lastNanos.get() + GRACE_NANOS;
        writers.run(
                CLIENTS,
                client -> {
                    for (long number; (number = next.getAndIncrement()) < pipelines; ) {
                        long due = begin + (long) (number * gapNanos);
                        if (System.nanoTime() - giveUp < 0) {
                            List<List<String>> commands =
                                    Stream.generate(command).limit(PIPELINE).toList();
                            for (long left; (left = due - System.nanoTime()) > 0; ) {
                                LockSupport.parkNanos(left);
                            }
                            answered.addAndGet(client.send(commands) ? PIPELINE : 0);
                        }
                        long now = System.nanoTime();
                        lastNanos.accumulateAndGet(now - begin, Math::max);
                        synchronized (latencies) {
                            latencies.add(TimeUnit.NANOSECONDS.toMicros(now - due), PIPELINE);
                        }
                    }
                },
                eachSecond);
        Map<String, Double> figures = new HashMap<>(latencies.figures());
        figures.putAll(steal.figures());
        figures.put(Series.PER_SECOND, answered.get() * 1e9 / lastNanos.get());
        figures.put(Writers.FAILED, (double) writers.failures());
        return figures;
    }
}
