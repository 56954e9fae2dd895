package dev.varve.sharding;

import dev.varve.storage.io.Ticker;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.function.LongSupplier;
import java.util.stream.IntStream;

/** Nodes with {@link RevisionClock}s in simulated time, which is in microseconds. Each write has its own shard. */
final class SimulatedClocks {

    static final long MILLI = 1000;
    static final long SECOND = 1_000_000;

    private static final long EPOCH = 1_800_000_000 * SECOND;

    /** Returns how long a message takes, or a negative number if it is lost. */
    interface Network {
        long delay(int from, int to);
    }

    private record Event(long micros, long number, Runnable action) {}

    private final Random random;
    private final Queue<Event> events =
            new PriorityQueue<>(Comparator.comparingLong(Event::micros).thenComparingLong(Event::number));
    private long scheduled;
    private long highestAnswered;

    final List<Node> nodes = new ArrayList<>();
    final List<String> reversals = new ArrayList<>();
    Network network = (_, _) -> 100;

    /** By how much the cluster time has jumped. */
    long jumpedMicros;

    /** Returns how far the leader of a write is ahead of the cluster time. */
    LongSupplier leaderMicros = () -> 0;

    long now;
    int requests;
    int answered;
    int heldWrites;
    int heldAnswers;
    long longestWriteMicros;

    SimulatedClocks(int size, Random random) {
        this.random = random;
        IntStream.range(0, size).forEach(number -> nodes.add(new Node(number)));
    }

    long clusterMicros() {
        return EPOCH + now + jumpedMicros;
    }

    void startAll() {
        nodes.forEach(node -> node.clock.start());
    }

    void restart(int number) {
        nodes.get(number).pausedUntil = Long.MAX_VALUE;
        nodes.set(number, new Node(number));
    }

    void pass(long micros) {
        long end = now + micros;
        while (!events.isEmpty() && events.element().micros <= end) {
            Event next = events.remove();
            now = next.micros;
            next.action.run();
        }
        now = end;
    }

    void resetCounts() {
        requests = 0;
        answered = 0;
        heldWrites = 0;
        heldAnswers = 0;
        longestWriteMicros = 0;
    }

    private void at(long micros, Runnable action) {
        events.add(new Event(micros, scheduled++, action));
    }

    /** One run of a node. Its ticker is up to half of the allowed drift too fast or too slow. */
    final class Node implements RevisionClock.Host, Ticker {

        private final int number;
        private final long originNanos = random.nextLong();
        private final long lagMicros = random.nextLong(20 * MILLI);
        private final int driftPpm = random.nextInt(RevisionClock.DRIFT_PPM) - RevisionClock.DRIFT_PPM / 2;

        final RevisionClock clock = new RevisionClock(this, this, random.nextLong());
        long pausedUntil;
        long loggedRevision;

        private Node(int number) {
            this.number = number;
        }

        /** Makes a write that takes so long, and runs a task with its answer. */
        void write(long micros, Runnable then) {
            long before = highestAnswered;
            long began = now;
            clock.start();
            clock.beforeWrite(() -> {
                heldWrites += now > began ? 1 : 0;
                long revision =
                        Math.max(clock.floor() + 1, SimulatedClocks.this.clusterMicros() + leaderMicros.getAsLong());
                if (revision <= before) {
                    reversals.add("node " + number + " at " + now + " is " + (before - revision) + " too low");
                }
                after(micros, () -> {
                    long committed = now;
                    clock.beforeAnswer(revision, () -> {
                        heldAnswers += now > committed ? 1 : 0;
                        longestWriteMicros = Math.max(longestWriteMicros, now - began);
                        highestAnswered = Math.max(highestAnswered, revision);
                        answered++;
                        then.run();
                    });
                });
            });
        }

        private void after(long micros, Runnable task) {
            at(now + micros, () -> {
                if (pausedUntil <= now) {
                    task.run();
                } else if (pausedUntil != Long.MAX_VALUE) {
                    after(pausedUntil - now, task);
                }
            });
        }

        @Override
        public long nanos() {
            return originNanos + now * 1000 + now * driftPpm / 1000;
        }

        @Override
        public String node() {
            return Integer.toString(number);
        }

        @Override
        public List<String> others() {
            return nodes.stream()
                    .filter(other -> other.number != number)
                    .map(Node::node)
                    .toList();
        }

        /** Only the first node has the present time. */
        @Override
        public long clusterMicros() {
            return SimulatedClocks.this.clusterMicros() - (number == 0 ? 0 : lagMicros);
        }

        @Override
        public long loggedRevision() {
            return loggedRevision;
        }

        @Override
        public CompletableFuture<ClockReport> exchange(String node, ClockReport report) {
            requests++;
            CompletableFuture<ClockReport> answer = new CompletableFuture<>();
            Node other = nodes.get(Integer.parseInt(node));
            send(other, () -> {
                ClockReport given = other.clock.asked(report);
                other.send(this, () -> answer.complete(given));
            });
            after(SECOND, () -> answer.completeExceptionally(new TimeoutException()));
            return answer;
        }

        private void send(Node to, Runnable arrival) {
            long delay = network.delay(number, to.number);
            if (delay >= 0) {
                to.after(delay, arrival);
            }
        }

        @Override
        public void later(Runnable task, long millis) {
            after(millis * MILLI, task);
        }
    }
}
