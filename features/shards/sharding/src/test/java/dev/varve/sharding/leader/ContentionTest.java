package dev.varve.sharding.leader;

import static dev.varve.sharding.leader.SimulatedShards.bytes;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.Commands;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sharding.protocol.LockMemory;
import dev.varve.sharding.protocol.ReadLocks;
import java.util.ArrayList;
import java.util.IntSummaryStatistics;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Five clients compete for three keys in three shards, without faults. Two send scripts that name one key or none, two
 * send transactions with their keys in any order, and one reads all keys. All times are simulated.
 */
class ContentionTest {

    private static final List<String> KEYS = List.of("a", "m", "z");
    private static final int COMMANDS = 50;

    /** One run meets a foreign key, each of the two keys may be busy once, and the last run succeeds. */
    private static final int RUNS_MAX = 4;

    /** A command waits for a few turns of the other clients. Each turn takes a few round trips. */
    private static final int ROUND_TRIPS_MAX = 30;

    private final SimulatedShards cluster = new SimulatedShards(1, null).splitAt("h", "p");
    private final SimulatedShards.Node node = cluster.new Node();
    private final ReadLocks readLocks = new ReadLocks(node, 1, LockMemory.ofHeap(Long.MAX_VALUE));
    private final List<Object> failures = new ArrayList<>();
    private final IntSummaryStatistics millis = new IntSummaryStatistics();
    private final IntSummaryStatistics runs = new IntSummaryStatistics();

    /** Moves 1 between two keys, and names only the first {@code named} ones. */
    private record Transfer(String from, String to, int named, Runnable onRun) implements Operation {
        @Override
        public List<byte[]> keys() {
            return Stream.of(from, to).limit(named).map(SimulatedShards::bytes).toList();
        }

        @Override
        public Result apply(KeyView view) {
            onRun.run();
            add(view, from, -1);
            add(view, to, 1);
            return Result.of(true);
        }

        private static void add(KeyView view, String key, int amount) {
            var value = view.get(bytes(key));
            int before = value == null ? 0 : Integer.parseInt(new String(value.bytes(), UTF_8));
            view.put(bytes(key), bytes(String.valueOf(before + amount)), 0);
        }
    }

    /** Without timers no lease ends and no leader looks at its locks, so a lost unlock or wake-up would hang. */
    @ParameterizedTest
    @CsvSource({"0, false", "40, false", "40, true"})
    void noCommandStarvesOrNeedsATimer(int replyMillisMax, boolean hasTimers) {
        cluster.hasTimers = hasTimers;
        cluster.replyMillis = _ -> cluster.random.nextInt(replyMillisMax + 1);
        List<Consumer<Runnable>> clients = List.of(
                then -> transfer(0, then),
                then -> transfer(cluster.random.nextInt(2), then),
                then -> transfer(2, then),
                then -> transfer(2, then),
                this::readAll);

        clients.forEach(client -> repeat(client, COMMANDS));
        cluster.runUntil(() -> millis.getCount() == (long) clients.size() * COMMANDS);
        cluster.runFor(100);

        assertThat(cluster.violations).isEmpty();
        assertThat(failures).isEmpty();
        assertThat(runs.getMax()).as("runs of one command").isLessThanOrEqualTo(RUNS_MAX);
        assertThat(millis.getMax()).as("longest command").isLessThan(ROUND_TRIPS_MAX * (replyMillisMax + 2));
        assertThat(cluster.groups.values().stream().flatMap(group -> group.replicas.stream()))
                .as("no lock is left")
                .allMatch(replica -> replica.sequencer.stats().commandsInFlight() == 0);
    }

    private void repeat(Consumer<Runnable> client, int times) {
        long begin = cluster.nanos;
        if (times > 0) {
            client.accept(() -> {
                millis.accept((int) TimeUnit.NANOSECONDS.toMillis(cluster.nanos - begin));
                cluster.soon(() -> repeat(client, times - 1));
            });
        }
    }

    private void transfer(int named, Runnable then) {
        int from = cluster.random.nextInt(KEYS.size());
        int to = (from + 1 + cluster.random.nextInt(KEYS.size() - 1)) % KEYS.size();
        int[] started = {0};
        Transfer transfer = new Transfer(KEYS.get(from), KEYS.get(to), named, () -> started[0]++);
        cluster.submit(node, Commands.transact(transfer), outcome -> {
            if (!(outcome instanceof Outcome.Committed)) {
                failures.add(outcome);
            }
            runs.accept(started[0]);
            then.run();
        });
    }

    private void readAll(Runnable then) {
        List<byte[]> keys = KEYS.stream().map(SimulatedShards::bytes).toList();
        long deadlineNanos = cluster.nanos + TimeUnit.SECONDS.toNanos(10);
        readLocks.lock(
                Tenant.ANONYMOUS,
                keys,
                List.of(),
                deadlineNanos,
                (locks, failure) -> Objects.requireNonNull(locks, () -> String.valueOf(failure))
                        .confirm(setback -> {
                            if (setback != null) {
                                failures.add(setback);
                            }
                            then.run();
                        }));
    }
}
