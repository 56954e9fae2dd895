package dev.varve.replication.group;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.messages.CommandCodec;
import dev.varve.replication.messages.Commands;
import dev.varve.replication.messages.ProgressCodec;
import dev.varve.replication.messages.ProgressCodec.Awaited;
import dev.varve.replication.node.InProcessCluster;
import dev.varve.replication.node.Unbounded;
import dev.varve.replication.raft.ReplicaNode;
import dev.varve.replication.transfer.ByteRate;
import dev.varve.replication.transport.CallHandler;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.RequestId;
import dev.varve.sequencer.SequencerLimits;
import dev.varve.sequencer.StoredState;
import dev.varve.sequencer.WriteSequencer;
import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.users.Users;
import dev.varve.storage.Store;
import dev.varve.storage.io.Environment;
import dev.varve.testkit.SimulatedFileSystem;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class ForwardedCommandsTest {

    private static final byte[] KEY = {'k'};

    private final AtomicLong nanos = new AtomicLong();
    private final Store store = Store.open(
            InProcessCluster.DATA,
            InProcessCluster.SIZES,
            new Environment(new SimulatedFileSystem(), nanos::get, InstantSource.system(), new Random(1)));

    private final List<Runnable> pool = new ArrayList<>();
    private final List<ReplicaNode.EntryCallback> proposed = new ArrayList<>();
    private final LeaderSequencer decisions = new LeaderSequencer(
            new WriteSequencer(
                    new StoredState(store, new Users(store.state(), () -> 0, Runnable::run)),
                    (batch, note, durability, callback) -> store.writer().prepare(batch, durability, callback),
                    pool::add,
                    SequencerLimits.defaults()),
            new ReadRounds(answer -> {}, 1000, nanos::get, (task, millis) -> {}),
            () -> 1,
            term -> new RaftProposer(
                    store.writer()::encode,
                    new Unbounded(),
                    (writes, callback) -> proposed.add(callback),
                    nanos::get,
                    new ByteRate(nanos::get, 1 << 20),
                    _ -> {}),
            new WriteThrottle(store.state().pacer(), () -> 0, nanos::get, (_, _) -> {}),
            nanos::get);

    private final ForwardedCommands forwarded =
            new ForwardedCommands(decisions, store::revision, (task, millis) -> {}, _ -> new Work());

    private final List<String> told = new ArrayList<>();

    /** Computes for ten seconds, in which the follower asks about the commands 1 to 4. It renews only 1 and 2. */
    private final class Work implements EncodedOperation {

        @Override
        public List<byte[]> keys() {
            return List.of(KEY);
        }

        @Override
        public Result apply(KeyView view) {
            for (int second = 0; second < 10; second++) {
                view.spend(Integer.MAX_VALUE);
                nanos.addAndGet(TimeUnit.SECONDS.toNanos(1));
                if (second > 0) {
                    assertThat(ask(awaited(1, 2000), awaited(2, 2000), awaited(3, 1), awaited(4, 2000)))
                            .containsExactly(1000, 1000, 1000, ProgressCodec.NEVER);
                }
            }
            nanos.addAndGet(TimeUnit.SECONDS.toNanos(1));
            return Result.of(true);
        }

        @Override
        public byte[] encode() {
            return new byte[0];
        }
    }

    @AfterEach
    void close() {
        store.close();
    }

    private static Awaited awaited(int number, int timeoutMillis) {
        return new Awaited(ProgressCodec.name(RequestId.ofNode(7, number, number)), timeoutMillis);
    }

    private int[] ask(Awaited... commands) {
        List<byte[]> answer = new ArrayList<>();
        forwarded.askedForProgress("b", ProgressCodec.encodeQuestion(List.of(commands)), replyTo(answer::add));
        return ProgressCodec.decodeAnswer(answer.getFirst(), commands.length);
    }

    private void forward(int number, Command command) {
        Command named = command.named(RequestId.ofNode(7, number, number));
        forwarded.asked("b", CommandCodec.encode(new CommandCodec.Forwarded(2000, named)), replyTo(answer -> {
            Outcome outcome = CommandCodec.decodeAnswer(answer, named);
            told.add(number + " "
                    + (outcome instanceof Outcome.Failed failed
                            ? failed.failure().kind()
                            : "done"));
        }));
    }

    private static CallHandler.Reply replyTo(Consumer<byte[]> caller) {
        return new CallHandler.Reply() {
            @Override
            public void answer(byte[] body) {
                caller.accept(body);
            }

            @Override
            public void fail(String why) {
                throw new AssertionError(why);
            }
        };
    }

    @Test
    void aCommandWaitsBehindLongWorkOnlyWhileItsNodeRenewsIt() {
        decisions.begin(1, () -> {}, () -> {});
        forward(1, Commands.transact(100, new Work()));
        forward(2, Commands.put(KEY, new byte[1]));
        forward(3, Commands.put(KEY, new byte[1]));
        nanos.addAndGet(TimeUnit.SECONDS.toNanos(5)); // The follower has seen a large write advance meanwhile.
        assertThat(ask(awaited(1, 2000))).containsExactly(ProgressCodec.NEVER);
        while (!pool.isEmpty()) {
            pool.removeFirst().run();
        }

        assertThat(told).as("the others wait for their commits").containsExactly("3 OVERLOADED");
        assertThat(ask(awaited(3, 2000))).containsExactly(ProgressCodec.NEVER);
    }
}
