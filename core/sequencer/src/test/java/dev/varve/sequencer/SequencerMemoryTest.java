package dev.varve.sequencer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.operations.ValueLimits;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sequencer.users.User;
import dev.varve.storage.Durability;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The sequencers of two shards share the limits of one node. */
class SequencerMemoryTest {

    private static final Sender GREEDY = new Sender(User.ANONYMOUS, 0, 0, Tenant.connection(1));
    private static final Sender MODEST = new Sender(User.ANONYMOUS, 0, 0, Tenant.connection(2));

    private final SequencerMemory node = new SequencerMemory(newLog(), new SequencerLimits(80, 200_000, 1000, 1000));
    private final Shard one = new Shard();
    private final Shard other = new Shard();

    private static FakeLog newLog() {
        FakeLog log = new FakeLog();
        log.limits = new ValueLimits(50_000, 100_000);
        return log;
    }

    private final class Shard {
        final FakeLog log = newLog();
        final ManualExecutor pool = new ManualExecutor();
        final WriteSequencer sequencer = new WriteSequencer(log, log, pool, node);

        Answer submit(Sender sender, Command command) {
            Answer answer = new Answer();
            sequencer.submit(command.by(sender), Durability.MAJORITY, answer);
            return answer;
        }

        Answer put(Sender sender, int number, int valueBytes) {
            return submit(sender, Commands.put(key(number), new byte[valueBytes]));
        }

        Answer appendToLargeValue() {
            log.preload(key(0), new byte[40_000]);
            return submit(GREEDY, Commands.transact(new Operation.Append(key(0), new byte[1])));
        }

        void finish() {
            while (pool.size() > 0 || log.apply() || log.report()) {
                pool.runAll();
            }
        }
    }

    private static byte[] key(int number) {
        return ("k" + number).getBytes(UTF_8);
    }

    @AfterEach
    void nothingStaysCharged() {
        one.finish();
        other.finish();
        assertThat(List.of(node.commands, node.bytes, node.values, node.large))
                .allSatisfy(budget -> assertThat(budget.used()).isZero());
    }

    @Test
    void aGreedyTenantHasOneShareForAllShards() {
        IntStream.range(0, 80).forEach(i -> one.put(GREEDY, i, 1));

        Answer greedy = other.put(GREEDY, 0, 1);
        Answer modest = other.put(MODEST, 1, 1);
        other.finish();

        assertThat(greedy.toString()).isEqualTo("failed: OVERLOADED");
        assertThat(modest.committed).isPositive();
    }

    @Test
    void theFirstWriteOfAShardCountsAgainstTheBytesOfTheNode() {
        IntStream.range(0, 4).forEach(i -> one.put(GREEDY, i, 45_000));

        assertThat(other.put(GREEDY, 0, 45_000).toString()).isEqualTo("failed: OVERLOADED");
    }

    @Test
    void memoryThatOneShardFreesWakesAnother() {
        one.appendToLargeValue();
        Answer waiting = other.appendToLargeValue();
        other.finish();
        assertThat(node.values.waiting()).isOne();

        one.finish();
        other.finish();

        assertThat(waiting.committed).isPositive();
    }

    /** Computes for so many seconds by the clock of a log. */
    private record Computation(FakeLog log, int seconds) implements Operation {
        @Override
        public List<byte[]> keys() {
            return List.of(key(0));
        }

        @Override
        public Result apply(KeyView view) {
            for (int i = 0; i < seconds; i++) {
                view.spend(20_000);
                log.nanos += TimeUnit.SECONDS.toNanos(1);
            }
            return Result.of(true);
        }
    }

    @Test
    void aCommandThatWaitsForAThreadAdvancesWithTheRunsOfAnotherShard() {
        long[] advanced = {0};
        WaitObserver observer = new WaitObserver() {
            @Override
            public void advanced(long nanos) {
                advanced[0] = nanos;
            }
        };
        Write waiting = new Write().add(new Computation(other.log, 1)).observedBy(observer);
        other.sequencer.submit(waiting.command(MODEST), Durability.MAJORITY, new Answer());
        one.submit(GREEDY, Commands.transact(new Computation(one.log, 5)));

        one.finish();

        assertThat(advanced[0]).isGreaterThanOrEqualTo(TimeUnit.SECONDS.toNanos(4));
    }
}
