package dev.varve.sequencer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.storage.Durability;
import dev.varve.storage.PreparedWrite;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.WriteCallback;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** What the request row remembers of operations that higher modules encode. */
final class EncodedOperationTest {

    private static final byte[] KEY = {'k'};
    private static final Operation CHANGE = new Operation.Add(KEY, 1);

    private final FakeLog log = new FakeLog();
    private final ManualExecutor pool = new ManualExecutor();
    private boolean full;

    private final WriteSequencer sequencer = new WriteSequencer(
            log,
            new Proposer() {
                @Override
                public PreparedWrite prepare(
                        WriteBatch batch, @Nullable SystemRows rows, Durability durability, WriteCallback callback) {
                    return log.prepare(batch, rows, durability, callback);
                }

                @Override
                public boolean othersLackSpace() {
                    return full;
                }
            },
            pool,
            SequencerLimits.defaults());

    private record Replying(Result result) implements EncodedOperation {

        Replying(int bytes) {
            this(new Result(null, 0, new byte[bytes]));
        }

        @Override
        public List<byte[]> keys() {
            return List.of();
        }

        @Override
        public Result apply(KeyView view) {
            return result;
        }

        @Override
        public byte[] encode() {
            return new byte[0];
        }
    }

    /** Computes for a while, and may take a minute longer than other operations. */
    private record Computing(FakeLog clock, int seconds) implements EncodedOperation {

        @Override
        public List<byte[]> keys() {
            return List.of();
        }

        @Override
        public Result apply(KeyView view) {
            view.spend(Integer.MAX_VALUE);
            clock.nanos += TimeUnit.SECONDS.toNanos(seconds);
            view.spend(Integer.MAX_VALUE);
            return Result.of(true);
        }

        @Override
        public long extraNanos() {
            return TimeUnit.MINUTES.toNanos(1);
        }

        @Override
        public byte[] encode() {
            return new byte[0];
        }
    }

    private Answer submit(RequestId name, Operation... operations) {
        Answer answer = new Answer();
        sequencer.submit(Commands.transact(operations).named(name), Durability.MAJORITY, answer);
        pool.runAll();
        log.commitAll();
        return answer;
    }

    private static RequestId name(int number) {
        return RequestId.ofNode(1, 0, number);
    }

    @Test
    void manyScriptsDoNotAddUpTheirTimeLimits() {
        Operation slow = new Computing(log, 40);

        assertThat(submit(name(1), slow, slow).committed).isPositive();
        assertThat(submit(name(2), slow, slow, slow).failure).hasMessageContaining("has computed for more than");
    }

    @Test
    void aFullDiskRemembersOnlyShortReplies() {
        full = true;
        submit(name(1), CHANGE, new Replying(256));
        assertThat(submit(name(1), CHANGE, new Replying(256)).counters).containsExactly(1, 0);

        submit(name(2), CHANGE, new Replying(257));
        Answer again = submit(name(2), CHANGE, new Replying(257));
        assertThat(again.committed).isPositive();
        assertThat(again.results).isEmpty();
    }

    @Test
    void anOperationThatMustBeSentAgainDropsAllChangesAlsoOfALateCopy() {
        Operation refusing = new Replying(Result.of(Result.Failure.SEND_AGAIN));

        assertThat(submit(name(1), CHANGE, refusing).results)
                .extracting(Result::failure)
                .containsExactly(Result.Failure.SEND_AGAIN);
        assertThat(submit(name(1), CHANGE, new Replying(1)).results)
                .extracting(Result::failure)
                .containsExactly(Result.Failure.SEND_AGAIN);
        assertThat(log.applied(KEY)).isNull();
    }

    @Test
    void aRequestThatNeverLeftItsNodeWritesARowOnlyWithChanges() {
        assertThat(submit(name(1).local(true), new Replying(1)).committed).isZero();
        assertThat(submit(name(2), new Replying(1)).committed).isPositive();

        submit(name(3).local(true), CHANGE, new Replying(1));
        assertThat(submit(name(3), CHANGE, new Replying(1)).counters).containsExactly(1, 0);
    }
}
