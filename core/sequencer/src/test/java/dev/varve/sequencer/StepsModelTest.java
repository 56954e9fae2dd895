package dev.varve.sequencer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.shards.Slice;
import dev.varve.storage.Durability;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.engine.AppliedWrites;
import dev.varve.storage.format.DeadlineRow;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.testkit.CheckedStore;
import dev.varve.testkit.Seeds;
import dev.varve.testkit.SimulatedEnvironment;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Gives one store random commands with steps, and another store each step as a command of its own. Both logs are
 * replayed write by write, and must lead through the same states.
 */
@Timeout(300)
final class StepsModelTest {

    private static final long FUTURE_MICROS = 4_000_000_000_000_000L;

    @Test
    void eachStepIsLoggedLikeACommandOfItsOwn() {
        Seeds.forEach(StepsModelTest.class, "eachStepIsLoggedLikeACommandOfItsOwn", Seeds.count(50), seed -> {
            Random random = new Random(seed);
            try (Server piped = new Server(seed);
                    Server single = new Server(seed)) {
                for (int round = 0; round < 15; round++) {
                    round(random, piped, single);
                }
            }
        });
    }

    /** Submits three commands at once, so that the later ones are decided from pending writes. */
    private static void round(Random random, Server piped, Server single) throws IOException {
        List<List<Operation>> pipelines = new ArrayList<>();
        List<CompletableFuture<Outcome>> outcomes = new ArrayList<>();
        for (int i = 0; i < 3; i++) {
            List<Operation> operations = new ArrayList<>();
            for (int left = 2 + random.nextInt(10); left > 0; left--) {
                operations.add(operation(random));
            }
            pipelines.add(operations);
            outcomes.add(piped.submit(operations));
        }
        for (int i = 0; i < pipelines.size(); i++) {
            List<Operation> operations = pipelines.get(i);
            Outcome.Committed all = committed(outcomes.get(i));
            for (int step = 0; step < operations.size(); step++) {
                Outcome.Committed one = committed(single.submit(operations.subList(step, step + 1)));
                assertThat(text(all.results().get(step)))
                        .isEqualTo(text(one.results().getFirst()));
                assertThat(piped.stateAt(all.revision() - (operations.size() - 1 - step)))
                        .as("after step %d", step)
                        .isEqualTo(single.stateAt(one.revision()));
            }
        }
    }

    private static Outcome.Committed committed(CompletableFuture<Outcome> outcome) {
        if (outcome.join() instanceof Outcome.Failed failed) {
            throw failed.failure();
        }
        return (Outcome.Committed) outcome.join();
    }

    private static String text(Result result) {
        return result.failure() + " " + result.number() + " " + Arrays.toString(result.value());
    }

    private static Operation operation(Random random) {
        byte[] key = {(byte) random.nextInt(1, 4)};
        byte[] other = {(byte) (key[0] % 3 + 1)};
        byte[] value = {(byte) ('0' + random.nextInt(10))};
        long deadline = random.nextBoolean() ? 0 : FUTURE_MICROS + random.nextInt(3);
        return switch (random.nextInt(24)) {
            case 0, 1 -> new Until(key, value, deadline);
            case 2, 3 -> new Operation.Append(key, value);
            case 4 -> new Operation.WriteAt(key, random.nextInt(3), value);
            case 5 -> new Operation.Add(key, 1);
            case 6, 7 -> new Operation.Delete(key, null, false);
            case 8, 9, 10 -> new Until(key, null, deadline);
            case 11 -> new Operation.Copy(key, other, random.nextBoolean(), true);
            case 12 -> random.nextInt(3) == 0 ? new Operation.DeleteAll() : new Operation.Get(key);
            default -> new RandomSteps(random.nextLong(), key, other);
        };
    }

    /** Sets a deadline, and a value if there is one. An expiry would depend on the clock of each store. */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    private record Until(byte[] key, byte @Nullable [] value, long deadlineMicros) implements Operation.OnKey {
        @Override
        public Result apply(KeyView view) {
            if (value != null) {
                view.put(key, value, deadlineMicros);
            } else if (view.find(key) != null) {
                view.setDeadline(key, deadlineMicros);
            }
            return Result.of(true);
        }
    }

    /** A store with a sequencer, and a copy that follows its log. */
    private static final class Server implements AutoCloseable {
        private final Store store;
        private final LocalSequencer sequencer;
        private final Store copy;
        private final AppliedWrites.Reader log;
        private final Set<String> deadlineRows = new TreeSet<>();

        Server(long seed) {
            store = open(seed);
            copy = open(seed);
            log = store.state().writes().reader(0);
            sequencer = new LocalSequencer(store, Thread::startVirtualThread, RandomSteps.TINY);
        }

        private static Store open(long seed) {
            return Store.open(
                    CheckedStore.DIRECTORY,
                    StoreOptions.defaults(),
                    SimulatedEnvironment.create(seed).environment());
        }

        CompletableFuture<Outcome> submit(List<Operation> operations) {
            Write write = new Write().continueOnFailure(Integer.MAX_VALUE);
            operations.forEach(write::add);
            if (operations.size() > 1) {
                BitSet steps = new BitSet();
                steps.set(1, operations.size());
                write.inSteps(steps);
            }
            CompletableFuture<Outcome> outcome = new CompletableFuture<>();
            sequencer.submit(write.command(Sender.ANONYMOUS), Durability.MAJORITY, outcome::complete);
            return outcome;
        }

        /** Describes the keys, their rows and their deadline rows. The copy stays as it is for an earlier revision. */
        String stateAt(long revision) throws IOException {
            while (log.revision() < revision) {
                FrameEncoder write = new FrameEncoder(0);
                var _ = log.next(frame -> {
                    Slice.copy(frame, write);
                    if (frame.keyspace() == Frames.SYSTEM && frame.keyLength() > 0 && DeadlineRow.isRow(frame.key())) {
                        String row = HexFormat.of().formatHex(frame.key());
                        var _ = frame.kind() == FrameKind.PUT ? deadlineRows.add(row) : deadlineRows.remove(row);
                    }
                });
                CompletableFuture<Long> written = new CompletableFuture<>();
                copy.writer()
                        .prepare(new WriteBatch(), write, Durability.ACCEPTED, (at, _) -> written.complete(at))
                        .submit();
                assertThat(written.join()).isEqualTo(log.revision());
            }
            StoredContents contents = StoredContents.read(copy.reader().newest());
            assertThat(contents.strayRows()).isZero();
            StringBuilder text = new StringBuilder(deadlineRows.toString());
            contents.keys()
                    .forEach((key, stored) ->
                            text.append(List.of(key, stored.type(), stored.value(), stored.deadline())));
            return text.toString();
        }

        @Override
        public void close() {
            log.close();
            sequencer.close();
            store.close();
            copy.close();
        }
    }
}
