package dev.varve.sequencer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** Which commands advance with a long run. */
final class ProgressTest {

    private static final long SECOND = TimeUnit.SECONDS.toNanos(1);

    private final FakeLog log = new FakeLog();
    private final ManualExecutor pool = new ManualExecutor();
    private final WriteSequencer sequencer = new WriteSequencer(log, log, pool, SequencerLimits.defaults());

    /** Waits for two seconds after each progress. */
    private static final class Client implements WaitObserver {
        final Answer answer = new Answer();
        long advancedNanos = -1;

        @Override
        public void advanced(long nanos) {
            advancedNanos = nanos;
        }

        @Override
        public long deadlineNanos(long firstNanos) {
            return Math.max(firstNanos, advancedNanos + 2 * SECOND);
        }
    }

    /** An operation that needs a thread. */
    private record Work(String key, Consumer<KeyView> steps) implements EncodedOperation {

        @Override
        public List<byte[]> keys() {
            return List.of(bytes(key));
        }

        @Override
        public Result apply(KeyView view) {
            view.spend(Integer.MAX_VALUE);
            steps.accept(view);
            return Result.of(true);
        }

        @Override
        public byte[] encode() {
            return new byte[0];
        }
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private static Operation count(String key) {
        return new Operation.Add(bytes(key), 1);
    }

    private Client submit(Command command) {
        Client client = new Client();
        sequencer.submit(
                command.by(Sender.ANONYMOUS, client), Durability.MAJORITY, log.nanos + 2 * SECOND, client.answer);
        return client;
    }

    private Client submit(Operation... operations) {
        return submit(Commands.transact(operations));
    }

    private void compute(KeyView view, int seconds) {
        for (int i = 0; i < seconds; i++) {
            log.nanos += SECOND;
            view.spend(Integer.MAX_VALUE);
        }
    }

    private void finish() {
        pool.runAll();
        log.commitAll();
    }

    @Test
    void commandsThatWaitForALongRunAdvanceWithIt() {
        List<Client> clients = List.of(
                submit(new Work("a", view -> compute(view, 20))),
                submit(count("a"), count("b")),
                submit(count("b")),
                submit(new Write()
                        .deleteRange(KeyRange.closed(bytes("b"), bytes("c")))
                        .command(Sender.ANONYMOUS)),
                submit(count("c")),
                submit(new Work("waits for a thread", view -> {})));
        Answer impatient = new Answer();
        sequencer.submit(Commands.increment(bytes("a"), 1), Durability.MAJORITY, 2 * SECOND, impatient);
        finish();

        assertThat(clients).allMatch(client -> client.advancedNanos == 20 * SECOND);
        assertThat(clients).allMatch(client -> client.answer.committed >= 0);
        assertThat(impatient).hasToString("failed: OVERLOADED");
    }

    @Test
    void aQueueOfShortRunsAdvancesToo() {
        for (int i = 0; i < 100; i++) {
            submit(new Work("a", view -> log.nanos += SECOND / 20));
        }
        Client last = submit(count("a"));
        finish();

        assertThat(last.answer.counters).containsExactly(1);
    }

    @Test
    void readsFromDiskAreProgress() {
        log.preload(bytes("a"), bytes("1"));
        log.setCold(bytes("a"), true);
        long[] seen = new long[1];
        Client[] client = new Client[1];
        client[0] = submit(count("a"), new Work("a", view -> seen[0] = client[0].advancedNanos));
        log.whileReading = () -> log.nanos += SECOND;
        finish();

        assertThat(seen[0]).isPositive();
    }

    @Test
    void theEndOfARunStartsTheTimeForItsCommit() {
        Client client = submit(new Work("a", view -> log.nanos += 2 * SECOND));
        pool.runAll();

        assertThat(client.advancedNanos).isEqualTo(2 * SECOND);
    }

    @Test
    void aStalledRunOrCommitDoesNotAdvanceWithOtherKeys() {
        submit(Commands.put(bytes("uncommitted"), bytes("1")));
        Client awaitsCommit = submit(Commands.putIfRevision(bytes("uncommitted"), bytes("2"), 1));
        Client stalled = submit(new Work("stalled", view -> {
            pool.run(0); // Another thread works while this one hangs.
            assertThat(log.nanos).isEqualTo(20 * SECOND);
            sequencer.suspend(new StoreException(StoreException.Kind.CLOSED, "the test is over"));
        }));
        Client behind = submit(count("stalled"));
        submit(new Work("other", view -> compute(view, 20)));
        pool.run(0);

        assertThat(awaitsCommit.advancedNanos).isNegative();
        assertThat(List.of(stalled, behind)).allMatch(client -> client.advancedNanos == 0);
    }

    @Test
    void aRunEndsWithItsEpoch() {
        Client client = submit(new Work("a", view -> {
            sequencer.suspend(new StoreException(StoreException.Kind.NO_LEADER, "another node leads"));
            compute(view, 20);
        }));
        finish();

        assertThat(client.answer).hasToString("failed: NO_LEADER");
        assertThat(log.nanos).isEqualTo(SECOND);
    }
}
