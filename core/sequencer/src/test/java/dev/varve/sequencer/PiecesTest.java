package dev.varve.sequencer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.collections.Thresholds;
import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.operations.Rows;
import dev.varve.sequencer.users.Users;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.PreparedWrite;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.WriteCallback;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Writes whose rows go ahead in pieces of a few rows. {@code -Drows.seed=N} chooses another run of the model. */
@Timeout(300)
final class PiecesTest {

    private static final byte[] A = {0};
    private static final byte[] B = {1};
    private static final byte[] C = {-1};
    private static final Thresholds PIECES = RandomSteps.TINY.withPieces(90, 70);
    private static final int BATCH_BYTES = 8 << 10;

    private final List<Node> nodes = new ArrayList<>();

    @TempDir
    private Path directory;

    private record Step(List<byte[]> keys, Consumer<KeyView> action, boolean isInPipeline) implements EncodedOperation {
        @Override
        public Result apply(KeyView view) {
            action.accept(view);
            return Result.of(true);
        }

        @Override
        public byte[] encode() {
            throw new UnsupportedOperationException();
        }
    }

    /** A sequencer on a real store. One thread commits the writes. */
    private final class Node implements Proposer {
        final Store store;
        final ExecutorService committer = Executors.newSingleThreadExecutor();
        final ExecutorService pool = Executors.newCachedThreadPool();
        final AtomicInteger pieces = new AtomicInteger();
        final WriteSequencer sequencer;

        /** Runs on the thread of the run, before it proposes the piece with this number. */
        volatile IntConsumer beforePiece = _ -> {};

        volatile Runnable afterCommit = () -> {};

        Node(Thresholds thresholds) {
            this(thresholds, StoreOptions.defaults());
        }

        Node(Thresholds thresholds, StoreOptions options) {
            store = Store.open(directory.resolve("node" + nodes.size()), options);
            Users users = new Users(store.state(), () -> 0, Runnable::run);
            StoredState state = new StoredState(store, users, thresholds);
            sequencer = new WriteSequencer(state, this, pool, SequencerLimits.defaults());
            nodes.add(this);
        }

        @Override
        public PreparedWrite prepare(
                WriteBatch batch, @Nullable SystemRows rows, Durability durability, WriteCallback callback) {
            if (((PendingCommand) callback).command.operations().isEmpty()
                    && batch.mutations().isEmpty()) {
                beforePiece.accept(pieces.incrementAndGet());
            }
            var _ = store.writer().encode(batch); // Refuses a batch that is too large.
            return () -> committer.execute(() -> {
                long revision = store.write(batch, Durability.ACCEPTED);
                afterCommit.run();
                callback.completed(revision, null);
            });
        }

        CompletableFuture<Outcome> submit(Command command) {
            CompletableFuture<Outcome> outcome = new CompletableFuture<>();
            sequencer.submit(command, Durability.ACCEPTED, outcome::complete);
            return outcome;
        }

        void write(Command command) {
            assertThat(submit(command).join()).isInstanceOf(Outcome.Committed.class);
        }

        StoredContents stored() {
            try (Snapshot snapshot = store.snapshot()) {
                return StoredContents.read(StoredKeys.of(snapshot));
            }
        }

        Map<Byte, String> contents() {
            Map<Byte, String> contents = new TreeMap<>();
            stored().keys().forEach((key, value) -> contents.put(key, value.type() + " " + value.value()));
            return contents;
        }

        long patch(byte[] key) {
            return Objects.requireNonNull(Head.of(store.reader().newest().key(key, -1, false)))
                    .patch();
        }

        void awaitSweep() {
            await(() -> {
                sequencer.sweeper().sweepNow();
                return stored().strayRows() == 0;
            });
        }
    }

    @AfterEach
    void close() {
        for (Node node : nodes) {
            node.sequencer.sweeper().close();
            node.pool.close();
            node.committer.close();
            node.store.close();
        }
    }

    private static void await(BooleanSupplier condition) {
        while (!condition.getAsBoolean() && !Thread.currentThread().isInterrupted()) {
            LockSupport.parkNanos(1_000_000);
        }
    }

    private static Command step(Consumer<KeyView> action) {
        return Commands.transact(new Step(List.of(A, B), action, false));
    }

    private static Command fill(byte[] key) {
        return step(filling(key));
    }

    private static Consumer<KeyView> filling(byte[] key) {
        return view -> {
            Rows rows = view.create(key, KeyType.HASH);
            for (byte i = 0; i < 20; i++) {
                rows.add(new byte[] {i}, new byte[] {i, i});
            }
        };
    }

    private static Command rename() {
        return Commands.transact(new Operation.Copy(A, B, true, true));
    }

    /** Deletes single rows and a range, and replaces others. */
    private static Command change(int value) {
        return step(view -> {
            Rows rows = Objects.requireNonNull(view.rows(A));
            for (byte i = 0; i < 12; i = (byte) (i + 2)) {
                rows.delete(new byte[] {i});
                rows.put(new byte[] {(byte) (i + 1)}, new byte[] {(byte) value});
            }
            rows.deleteRange(new byte[] {9}, new byte[] {17});
        });
    }

    @Test
    void piecesChangeNoResult() {
        long seed = Long.getLong("rows.seed", Long.getLong("varve.sample", 0) + 1);
        Random random = new Random(seed);
        Node whole = new Node(RandomSteps.TINY);
        Node inPieces = new Node(PIECES);
        int rounds = Integer.getInteger("rows.steps", 6000) / 40;
        for (int round = 0; round < rounds; round++) {
            if (round == rounds / 2) { // Until now patches have stayed.
                inPieces.sequencer.sweeper().start();
            }
            List<CompletableFuture<String>> expected = new ArrayList<>();
            List<CompletableFuture<String>> found = new ArrayList<>();
            for (int i = random.nextInt(6); i >= 0; i--) {
                Command command = randomCommand(random);
                expected.add(whole.submit(command).thenApply(PiecesTest::text));
                found.add(inPieces.submit(command).thenApply(PiecesTest::text));
            }
            assertThat(found.stream().map(CompletableFuture::join).toList())
                    .as("seed %d, round %d", seed, round)
                    .isEqualTo(expected.stream().map(CompletableFuture::join).toList());
            assertThat(inPieces.contents()).as("seed %d, round %d", seed, round).isEqualTo(whole.contents());
        }
        assertThat(whole.pieces).hasValue(0);
        assertThat(inPieces.pieces).hasValueGreaterThan(rounds);
        inPieces.awaitSweep();
        assertThat(inPieces.contents()).isEqualTo(whole.contents());
    }

    private static Command randomCommand(Random random) {
        List<byte[]> keys = List.of(A, B, C);
        byte[] key = keys.get(random.nextInt(3));
        byte[] other = keys.get(random.nextInt(3));
        List<Operation> operations = new ArrayList<>();
        for (int i = random.nextInt(4); i >= 0; i--) {
            operations.add(
                    switch (random.nextInt(40)) {
                        case 0 -> new Operation.Delete(key, null);
                        case 1 -> new Operation.DeleteAll();
                        case 2, 3, 4 -> new Operation.Copy(other, key, false, true);
                        default -> new RandomSteps(random.nextLong(), key, other);
                    });
        }
        return switch (random.nextInt(60)) {
            case 0 -> Commands.put(key, new byte[] {1});
            case 1 -> Commands.write(new WriteBatch().deleteRange(KeyRange.closed(key, key)));
            default -> Commands.of(operations);
        };
    }

    private static String text(Outcome outcome) {
        assertThat(outcome).isInstanceOf(Outcome.Committed.class);
        return ((Outcome.Committed) outcome)
                .results().stream()
                        .map(result -> result.number() + " "
                                + (result.value() == null ? "" : new String(result.value(), StandardCharsets.UTF_8)))
                        .toList()
                        .toString();
    }

    @Test
    void aChangeOfLeaderAtEveryPieceLeavesTheOldState() {
        Node whole = new Node(RandomSteps.TINY);
        Node node = new Node(PIECES);
        node.sequencer.sweeper().start();
        for (Command command : List.of(fill(A), fill(B), change(1), change(2), rename())) {
            Map<Byte, String> before = whole.contents();
            whole.write(command);
            List<Map<Byte, String>> seen = new ArrayList<>();
            node.afterCommit = () -> seen.add(node.contents());
            int attempts = 1;
            while (!completesBefore(node, command, attempts)) {
                node.awaitSweep();
                assertThat(node.contents()).isEqualTo(before);
                attempts++;
            }
            node.awaitSweep();
            assertThat(attempts).isGreaterThan(2);
            assertThat(node.contents()).isEqualTo(whole.contents());
            node.afterCommit = () -> {};
            CompletableFuture.runAsync(() -> {}, node.committer).join();
            assertThat(seen).containsOnly(before, whole.contents());
        }
    }

    /** Ends the epoch before a piece. Returns whether the command had fewer. */
    private static boolean completesBefore(Node node, Command command, int piece) {
        node.pieces.set(0);
        node.beforePiece = number -> {
            if (number == piece) {
                node.sequencer.suspend(new StoreException(StoreException.Kind.NO_LEADER, "deposed"));
            }
        };
        if (node.submit(command).join() instanceof Outcome.Failed failed) {
            assertThat(failed.failure()).hasMessage("deposed");
            CompletableFuture.runAsync(() -> {}, node.committer).join();
            node.sequencer.resume(node);
            return false;
        }
        return true;
    }

    @Test
    void otherKeysGoOnAndTheSweeperWaitsForARunningCommand() {
        Node node = new Node(PIECES);
        node.write(fill(A));
        Map<Byte, String> before = node.contents();
        CompletableFuture<Boolean> held = new CompletableFuture<>();
        CompletableFuture<Boolean> freed = new CompletableFuture<>();
        node.pieces.set(0);
        node.beforePiece = number -> {
            if (number == 4) {
                held.complete(true);
                freed.join();
            }
        };
        CompletableFuture<Outcome> renamed = node.submit(rename());
        try {
            held.join();
            assertThat(node.contents()).isEqualTo(before);
            assertThat(node.stored().strayRows()).isPositive();
            node.write(Commands.put(C, C));
            node.sequencer.sweeper().start();
            node.sequencer.sweeper().sweepNow();
            await(() -> node.sequencer.stats().waitingCommands() == 2);
        } finally {
            freed.complete(true);
        }
        assertThat(renamed.join()).isInstanceOf(Outcome.Committed.class);
        await(() -> node.sequencer.stats().commandsInFlight() == 0);
        assertThat(node.contents()).containsOnlyKeys(B[0], C[0]).containsEntry(B[0], before.get(A[0]));
    }

    @Test
    void aSweepThatWaitsForACommandDelaysNoFold() {
        Node node = new Node(PIECES);
        node.write(fill(B));
        node.write(fill(A));
        node.write(change(1));
        CompletableFuture<Boolean> held = new CompletableFuture<>();
        CompletableFuture<Boolean> freed = new CompletableFuture<>();
        var _ = node.submit(Commands.transact(new Step(
                List.of(B),
                view -> {
                    view.spend(Integer.MAX_VALUE);
                    held.complete(true);
                    freed.join();
                },
                false)));
        try {
            held.join();
            node.sequencer.sweeper().start();
            await(() -> node.stored().strayRows() == 0);
            assertThat(node.stored().strayRows()).isZero();
        } finally {
            freed.complete(true);
        }
    }

    @Test
    void aPatchIsFoldedWithoutAWriteOfItsHeadWhichTheNextChangeTidies() {
        Node node = new Node(PIECES);
        node.write(fill(A));
        node.write(change(1));
        StoredContents patched = node.stored();
        assertThat(patched.strayRows()).isPositive();

        node.sequencer.sweeper().start(); // No pass is due: the run has named its patch.
        await(() -> node.stored().strayRows() == 0);

        assertThat(node.stored().keys()).isEqualTo(patched.keys());
        assertThat(node.patch(A)).isNotZero();
        node.write(step(view -> Objects.requireNonNull(view.rows(A)).delete(new byte[] {1})));
        assertThat(node.patch(A)).isZero();
    }

    private Node withSmallBatches() {
        Node node = new Node(
                RandomSteps.TINY,
                StoreOptions.defaults().withMaxValueBytes(BATCH_BYTES).withMaxBatchBytes(BATCH_BYTES));
        node.write(fill(A));
        return node;
    }

    private static Command put(int... lengths) {
        return step(view -> {
            for (int i = 0; i < lengths.length; i++) {
                Objects.requireNonNull(view.rows(A)).put(new byte[] {(byte) i}, new byte[lengths[i]]);
            }
        });
    }

    @Test
    void noSizeIsTooLargeForOneBatchAndTooSmallForPieces() {
        Node node = withSmallBatches();
        for (int length = BATCH_BYTES / 2 - 200; length <= BATCH_BYTES / 2; length++) {
            node.write(put(BATCH_BYTES / 2, length));
        }
        assertThat(node.pieces).hasPositiveValue();
    }

    @Test
    void aRowThatFillsABatchIsFolded() {
        Node node = withSmallBatches();
        int length = BATCH_BYTES - StoreOptions.CHANGE_BYTES - 20;
        node.write(put(length - 1));
        node.write(put(length)); // The run folds the first patch, and the sweeper the second one.
        StoredContents patched = node.stored();
        assertThat(patched.strayRows()).isPositive();

        node.sequencer.sweeper().start();
        node.awaitSweep();

        assertThat(node.stored().keys()).isEqualTo(patched.keys());
    }

    @Test
    void manyLargeWritesTakeFewThreads() {
        Node node = new Node(PIECES);
        AtomicInteger writing = new AtomicInteger();
        CompletableFuture<Boolean> freed = new CompletableFuture<>();
        node.beforePiece = _ -> {
            writing.incrementAndGet();
            freed.join();
        };
        Consumer<KeyView> slow = view -> view.spend(Integer.MAX_VALUE);
        List<CompletableFuture<Outcome>> outcomes = new ArrayList<>();
        try {
            for (byte i = 10; i < 30; i++) {
                byte[] key = {i};
                outcomes.add(node.submit(Commands.transact(new Step(List.of(key), slow.andThen(filling(key)), false))));
            }
            await(() -> writing.get() > 2 || (writing.get() == 2 && node.sequencer.largeRuns.tasks() == 20));
            assertThat(writing).hasValue(2);
        } finally {
            freed.complete(true);
        }
        assertThat(outcomes).allMatch(outcome -> outcome.join() instanceof Outcome.Committed);
        assertThat(node.contents()).hasSize(20);
    }

    @Test
    void aPipelineWritesNoPieces() {
        Node node = new Node(PIECES);
        node.write(fill(A));
        node.pieces.set(0);

        Outcome outcome = node.submit(Commands.transact(new Step(List.of(A, B), view -> view.copyKey(A, B), true)))
                .join();

        assertThat(refusal(outcome)).contains("pipeline");
        assertThat(node.pieces).hasValue(0);
    }

    private static String refusal(Outcome outcome) {
        StoreException failure = ((Outcome.Failed) outcome).failure();
        assertThat(failure.kind()).isEqualTo(StoreException.Kind.TOO_LARGE);
        return String.valueOf(failure.getMessage());
    }
}
