package dev.varve.testkit.cluster;

import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Comparator;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.locks.LockSupport;

/**
 * Notes when a sleeping thread wakes late. So it sees garbage collections of this process, and a machine that pauses or
 * is overloaded. It does not see a slow disk. Thread-safe.
 */
final class StallMeter {

    static final Duration SLEEP = Duration.ofMillis(10);

    /** A shorter delay is no stall. */
    static final Duration STALL_MIN = Duration.ofMillis(100);

    record Stall(Instant start, Duration length) {}

    private final Ticker ticker;
    private final InstantSource clock;
    private final Queue<Stall> stalls = new ConcurrentLinkedQueue<>();
    private long wokeNanos;

    StallMeter(Ticker ticker, InstantSource clock) {
        this.ticker = ticker;
        this.clock = clock;
        this.wokeNanos = ticker.nanos();
    }

    /** Starts a meter that runs until the process ends. */
    static StallMeter start() {
        StallMeter meter = new StallMeter(Ticker.system(), Environment.system().wallClock());
        Thread.ofPlatform().name("stall-meter").daemon().start(() -> {
            while (true) {
                LockSupport.parkNanos(SLEEP.toNanos());
                meter.wake();
            }
        });
        return meter;
    }

    synchronized void wake() {
        long now = ticker.nanos();
        Duration delay = Duration.ofNanos(now - wokeNanos).minus(SLEEP);
        wokeNanos = now;
        if (delay.compareTo(STALL_MIN) >= 0) {
            stalls.add(new Stall(clock.instant().minus(delay), delay));
        }
    }

    /** Returns the longest stall that has ended after a moment. */
    Optional<Stall> longestSince(Instant since) {
        wake(); // After a stall, the failing test may run before the meter's thread does.
        return stalls.stream()
                .filter(stall -> stall.start().plus(stall.length()).isAfter(since))
                .max(Comparator.comparing(Stall::length));
    }
}
