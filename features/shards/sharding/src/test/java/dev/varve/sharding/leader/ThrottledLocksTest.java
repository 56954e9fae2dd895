package dev.varve.sharding.leader;

import static dev.varve.sharding.leader.SimulatedShards.bytes;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.Answer;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sharding.protocol.LockMemory;
import dev.varve.sharding.protocol.LockSet;
import dev.varve.sharding.protocol.ShardCalls;
import dev.varve.sharding.protocol.ShardReply;
import dev.varve.sharding.protocol.ShardRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Writes whose home is shard 1, and whose locks are delayed by the three other shards. The clock is simulated. */
class ThrottledLocksTest {

    private final SimulatedShards cluster = new SimulatedShards(1, null).splitAt("k:h", "k:p", "k:w");
    private long throttledMillis;

    /** Locks one shard after the other, since it names none of their keys. */
    private record Script() implements Operation.OnKey {
        @Override
        public byte[] key() {
            return bytes("k:a");
        }

        @Override
        public Result apply(KeyView view) {
            List.of("k:i", "k:q", "k:x").forEach(key -> view.get(bytes(key)));
            return Result.of(true);
        }
    }

    private SimulatedReplica leader(int shard) {
        return Objects.requireNonNull(cluster.group(shard).leader);
    }

    /** Runs the script while each shard uses all the delay that a lock allows. */
    private void runThrottled(Sender sender, long timeoutMillis) {
        cluster.replyMillis = request -> {
            int millis = request instanceof ShardRequest.Lock lock ? lock.throttleMillis() : 0;
            throttledMillis += millis;
            return millis;
        };
        Answer answer = new Answer();
        long deadlineNanos = cluster.nanos + TimeUnit.MILLISECONDS.toNanos(timeoutMillis);
        leader(1).decide(new Write().add(new Script()).command(sender), deadlineNanos, answer);
        cluster.runUntil(() -> answer.given);
        assertThat(answer.failure).isNull();
        assertThat(cluster.violations).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"200, 100", "10000, 500"})
    void allShardsTogetherLeaveAWriteHalfOfItsTime(long timeoutMillis, long mostMillis) {
        runThrottled(Sender.ANONYMOUS, timeoutMillis);
        assertThat(throttledMillis).isBetween(mostMillis / 2, mostMillis);
    }

    @Test
    void noShardDelaysAWriteOfTheNodeItself() {
        runThrottled(Sender.SYSTEM, 10_000);
        assertThat(throttledMillis).isZero();
    }

    @Test
    void aLockThatItsUnlockHasOvertakenEndsAtOnce() {
        cluster.hasTimers = false; // No lease runs out.
        LockSet locks = new LockSet(
                new LateLocks(), new AttemptId(1, 1, 1), Tenant.ANONYMOUS, new LockMemory(1 << 20), () -> false);
        locks.lock(List.of(bytes("k:i"), bytes("k:q")), List.of(), _ -> {});
        locks.close();
        cluster.runFor(1000);

        List<ShardReply> replies = new ArrayList<>();
        ShardRequest other = new ShardRequest.Lock(
                new AttemptId(1, 1, 2), Tenant.ANONYMOUS, List.of(bytes("k:i")), List.of(), false);
        cluster.catalogue.call(2, other, replies::add);
        cluster.runUntil(() -> !replies.isEmpty());
        assertThat(replies).singleElement().isInstanceOf(ShardReply.Locked.class);
    }

    /** Delays the requests for locks, and no others. */
    private final class LateLocks implements ShardCalls {
        @Override
        public void call(int shard, ShardRequest request, Consumer<ShardReply> reply) {
            cluster.after(
                    request instanceof ShardRequest.Lock ? 500 : 0,
                    () -> cluster.catalogue.call(shard, request, reply));
        }

        @Override
        public @Nullable Descriptor shardWith(byte[] key) {
            return cluster.catalogue.shardWith(key);
        }

        @Override
        public void learn(Descriptor descriptor) {
            cluster.catalogue.learn(descriptor);
        }

        @Override
        public void later(Runnable task, long millis) {
            cluster.catalogue.later(task, millis);
        }

        @Override
        public long nanos() {
            return cluster.nanos;
        }

        @Override
        public Executor waitingThreads() {
            return cluster.catalogue.waitingThreads();
        }
    }
}
