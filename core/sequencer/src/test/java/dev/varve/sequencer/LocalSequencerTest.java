package dev.varve.sequencer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Result;
import dev.varve.storage.Durability;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.io.Environment;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(120)
final class LocalSequencerTest {

    /** An eighth of the default limits. */
    private static final StoreOptions OPTIONS = StoreOptions.defaults()
            .withMaxValueBytes(1 << 20)
            .withMaxBatchBytes(1 << 20)
            .withMaxPendingBytes(2 << 20)
            .withSegmentBytes(8 << 20);

    @Test
    void largeWritesWaitForASlowDiskAndLeaveRoomForSmallOnes(@TempDir Path directory) {
        try (Store store = Store.open(directory, OPTIONS);
                LocalSequencer sequencer = new LocalSequencer(store, Runnable::run)) {
            List<CompletableFuture<Outcome>> outcomes = new ArrayList<>();
            whileTheDiskStalls(store, () -> {
                for (byte i = 0; i < 16; i++) {
                    outcomes.add(put(sequencer, i, i % 2 == 0 ? 750_000 : 10));
                }
            });
            assertThat(outcomes.stream().map(CompletableFuture::join)).hasOnlyElementsOfType(Outcome.Committed.class);
        }
    }

    @Test
    void smallerWritesGoOnBesideAWriteThatExceedsTheLimit(@TempDir Path directory) {
        try (Store store = Store.open(directory, OPTIONS.withMaxPendingBytes(300 << 10));
                LocalSequencer sequencer = new LocalSequencer(store, Runnable::run)) {
            for (int round = 0; round < 2; round++) {
                List<CompletableFuture<Outcome>> taken = new ArrayList<>();
                List<CompletableFuture<Outcome>> refused = new ArrayList<>();
                whileTheDiskStalls(store, () -> {
                    taken.add(put(sequencer, (byte) 0, 400_000));
                    taken.add(put(sequencer, (byte) 1, 305_000)); // Fills the limit.
                    refused.add(put(sequencer, (byte) 2, 270_000));
                    for (byte i = 3; i < 11; i++) { // The last one fills the quarter of small writes.
                        taken.add(put(sequencer, i, 10_000));
                    }
                    refused.add(put(sequencer, (byte) 11, 10_000));
                });
                assertThat(taken.stream().map(CompletableFuture::join)).hasOnlyElementsOfType(Outcome.Committed.class);
                assertThat(refused.stream().map(CompletableFuture::join))
                        .allMatch(outcome -> outcome instanceof Outcome.Failed failed
                                && failed.failure().kind() == StoreException.Kind.OVERLOADED);
            }
        }
    }

    /** Stores a row of the largest size, which has to leave its write as a piece. */
    private record LargestRow() implements EncodedOperation {

        private static final byte[] KEY = {'k'};

        @Override
        public List<byte[]> keys() {
            return List.of(KEY);
        }

        @Override
        public Result apply(KeyView view) {
            return Result.of(view.create(KEY, KeyType.HASH).put(new byte[1], new byte[OPTIONS.maxBatchBytes()]));
        }

        @Override
        public byte[] encode() {
            throw new UnsupportedOperationException();
        }
    }

    @Test
    void aPieceWithALargeRowWaitsForMemoryBeforeItIsEncoded(@TempDir Path directory) {
        Allocator allocator =
                new Allocator(96 << 20, 0, task -> Thread.ofVirtual().start(task));
        try (Store store = Store.open(directory, OPTIONS, Environment.system().with(allocator));
                ExecutorService pool = Executors.newCachedThreadPool();
                LocalSequencer sequencer = new LocalSequencer(store, pool)) {
            store.writer().limitValues(OPTIONS.maxValueBytes(), OPTIONS.maxValueBytes()); // As a server does.
            put(sequencer, (byte) 0, 1).join();
            long index = store.state().log().lastIndex();
            CompletableFuture<Outcome> outcome = new CompletableFuture<>();
            try (Account other = allocator.open(Purpose.WORK)) {
                other.charge(allocator.clientBytes());
                sequencer.submit(Commands.transact(new LargestRow()), Durability.ACCEPTED, outcome::complete);
                while (allocator.waiting() == 0 && !outcome.isDone()) {
                    LockSupport.parkNanos(1_000_000);
                }
                assertThat(outcome).isNotDone();
                assertThat(store.state().log().lastIndex()).isEqualTo(index);
            }
            assertThat(outcome.join()).isInstanceOf(Outcome.Committed.class);
            assertThat(store.state().log().lastIndex())
                    .as("a piece and the write")
                    .isGreaterThan(index + 1);
        }
    }

    /** Returns the largest value, and writes it to another key. With its frames it has three copies, as LMOVE has. */
    private record Move() implements EncodedOperation {

        @Override
        public List<byte[]> keys() {
            return List.of(new byte[] {0}, new byte[] {1});
        }

        @Override
        public Result apply(KeyView view) {
            byte[] value = Objects.requireNonNull(view.get(keys().getFirst(), Integer.MAX_VALUE))
                    .bytes();
            view.hold(value.length);
            view.put(keys().getLast(), value, 0);
            return new Result(null, 0, value.clone());
        }

        @Override
        public byte[] encode() {
            throw new UnsupportedOperationException();
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aThirdCopyOfTheLargestValueWaitsForAnEntryOfRaft(boolean getsLate, @TempDir Path directory) {
        int valueBytes = 1_000_000;
        Allocator allocator =
                new Allocator(8 << 20, 3 << 19, task -> Thread.ofVirtual().start(task));
        assertThat(allocator.sureBytes(Purpose.WORK)).isBetween(2L * valueBytes, 3L * valueBytes - 1);
        Environment system = Environment.system();
        AtomicLong nanos = new AtomicLong();
        Environment environment =
                new Environment(system.files(), nanos::get, system.wallClock(), system.random(), system.heapBytes());
        try (Store store = Store.open(directory, OPTIONS, environment.with(allocator));
                ExecutorService pool = Executors.newCachedThreadPool();
                LocalSequencer sequencer = new LocalSequencer(store, pool);
                Account request = allocator.open(Purpose.REQUEST)) {
            request.charge(allocator.sureBytes(Purpose.REQUEST));
            CompletableFuture<Outcome> outcome = new CompletableFuture<>();
            try (Account entry = allocator.open(Purpose.NODE)) {
                entry.charge(Allocator.sizeOf(valueBytes));
                assertThat(put(sequencer, (byte) 0, valueBytes).join()).isInstanceOf(Outcome.Committed.class);

                sequencer.submit(Commands.transact(new Move()), Durability.ACCEPTED, 1, outcome::complete);
                while (!allocator.isWanted(Purpose.NODE) && !outcome.isDone()) {
                    LockSupport.parkNanos(1_000_000);
                }
                assertThat(outcome).isNotDone();
                if (getsLate) {
                    nanos.set(2);
                    assertThat(outcome.join())
                            .isInstanceOfSatisfying(
                                    Outcome.Failed.class,
                                    failed -> assertThat(failed.failure()).hasMessageContaining("until its deadline"));
                }
            }
            assertThat(outcome.join() instanceof Outcome.Committed).isEqualTo(!getsLate);
            assertThat(store.get(new byte[] {1}) == null).isEqualTo(getsLate);
        }
        assertThat(allocator.usedBytes(Purpose.NODE)).isZero();
        assertThat(allocator.waiting()).isZero();
    }

    private static CompletableFuture<Outcome> put(LocalSequencer sequencer, byte key, int valueBytes) {
        CompletableFuture<Outcome> outcome = new CompletableFuture<>();
        sequencer.submit(Commands.put(new byte[] {key}, new byte[valueBytes]), Durability.ACCEPTED, outcome::complete);
        return outcome;
    }

    private static void whileTheDiskStalls(Store store, Runnable writes) {
        CompletableFuture<Boolean> stalled = new CompletableFuture<>();
        CompletableFuture<Boolean> resumed = new CompletableFuture<>();
        WriteBatch first = new WriteBatch().put(new byte[] {-1}, new byte[1]);
        store.writer()
                .prepare(first, Durability.ACCEPTED, (revision, failure) -> {
                    stalled.complete(true);
                    resumed.join(); // Holds the committing thread, as a slow fsync does.
                })
                .submit();
        try {
            stalled.join();
            writes.run();
        } finally {
            resumed.complete(true);
        }
    }
}
