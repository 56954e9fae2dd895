package dev.varve.sequencer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.collections.Buckets;
import dev.varve.sequencer.collections.CountRequest;
import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.collections.KeyRows;
import dev.varve.sequencer.collections.ReadCosts;
import dev.varve.sequencer.collections.StoredCounts;
import dev.varve.sequencer.collections.StoredRows;
import dev.varve.sequencer.collections.Thresholds;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.operations.Rows;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sequencer.users.Users;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.WriteBatch;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Compares counts and indexes in tiny buckets with scans of the same rows, in writes and at old snapshots.
 * {@code -Drows.seed=N} and {@code -Dranks.commands=N} choose another run.
 */
@Timeout(600)
final class RanksModelTest {

    private static final byte[] KEY = {0};
    private static final Thresholds TINY = RandomSteps.TINY.withBuckets(2);
    private static final int COMMANDS = Integer.getInteger("ranks.commands", 800);

    private final Random random = new Random(Long.getLong("rows.seed", Long.getLong("varve.sample", 0) + 1));
    private final List<CompletableFuture<Outcome>> outcomes = new ArrayList<>();
    private final List<Snapshot> snapshots = new ArrayList<>();
    private final AtomicInteger sharedAnswers = new AtomicInteger();
    private Store store;

    /** Changes rows and asks questions, as a seed chooses. */
    private record Steps(long seed, Runnable between) implements Operation {
        @Override
        public List<byte[]> keys() {
            return List.of(KEY);
        }

        @Override
        public Result apply(KeyView view) {
            Random random = new Random(seed);
            for (int steps = 1 + random.nextInt(random.nextInt(10) == 0 ? 60 : 6); steps > 0; steps--) {
                Rows rows = view.rows(KEY);
                rows = rows == null || random.nextInt(2000) == 0 ? view.create(KEY, KeyType.HASH) : rows;
                int at = random.nextInt(256);
                byte kind = kind(random);
                switch (random.nextInt(40)) {
                    case 0 -> rows.deleteRange(suffix(kind, at), suffix(kind, Math.min(255, at + random.nextInt(30))));
                    case 1, 2, 3, 4, 5, 6 -> rows.delete(suffix(kind, at));
                    case 7, 8, 9, 10, 11, 12, 13, 14, 15, 16 -> ask(rows, random);
                    default -> rows.put(suffix(kind, at), new byte[random.nextInt(6)]);
                }
                between.run();
            }
            return Result.of(true);
        }
    }

    private static byte kind(Random random) {
        return (byte) (random.nextInt(8) == 0 ? 0xfe + random.nextInt(2) : 1);
    }

    /** Each odd suffix directly follows an even one. */
    private static byte[] suffix(byte kind, int number) {
        return number % 2 == 0 ? new byte[] {kind, (byte) number} : new byte[] {kind, (byte) (number - 1), 0};
    }

    private static void ask(Rows rows, Random random) {
        byte kind = kind(random);
        byte[] from = random.nextInt(4) == 0 ? new byte[] {kind} : suffix(kind, random.nextInt(150));
        byte[] to = suffix(random.nextInt(20) == 0 ? kind(random) : kind, 100 + random.nextInt(156));
        boolean descending = random.nextBoolean();
        List<byte[]> all = new ArrayList<>();
        rows.scan(from, to, descending, row -> all.add(row.suffix()));
        int index = random.nextInt(all.size() + 2);
        switch (random.nextInt(3)) {
            case 0 -> assertThat(rows.count(from, to, Long.MAX_VALUE)).isEqualTo(all.size());
            case 1 -> assertThat(rows.count(from, to, index)).isIn(-1L, (long) all.size());
            default ->
                assertThat(rows.suffixAt(from, to, descending, index))
                        .isEqualTo(index < all.size() ? all.get(index) : null);
        }
    }

    @BeforeEach
    void open(@TempDir Path directory) {
        store = Store.open(directory, StoreOptions.defaults());
    }

    @AfterEach
    void close() {
        store.close();
    }

    private Command command(Runnable between) {
        return switch (random.nextInt(1000)) {
            case 0 -> Commands.delete(KEY);
            case 1 -> Commands.write(new WriteBatch().deleteRange(KeyRange.all()));
            default -> Commands.transact(new Steps(random.nextLong(), between));
        };
    }

    private CompletableFuture<Outcome> nextOutcome() {
        outcomes.add(new CompletableFuture<>());
        return outcomes.getLast();
    }

    /** Asks at a new snapshot or at an older one, and flushes now and then. */
    private void read(StoredCounts counts) {
        if (snapshots.isEmpty() || random.nextBoolean()) {
            snapshots.add(store.snapshot());
        }
        if (snapshots.size() > 4) {
            snapshots.remove(random.nextInt(snapshots.size())).close();
        }
        if (random.nextInt(400) == 0) {
            store.flush();
        }
        Snapshot snapshot = snapshots.get(random.nextInt(snapshots.size()));
        Head head = Head.of(StoredKeys.of(snapshot).key(KEY, -1, false));
        KeyRows.Owner reader = new KeyRows.Owner() {
            @Override
            public void beforeChange() {}

            @Override
            public void afterChange() {}

            @Override
            public @Nullable Buckets counts(CountRequest request) {
                Buckets found = counts.ofSnapshot(request, snapshot, Tenant.ANONYMOUS, ReadCosts.FREE, () -> {});
                sharedAnswers.addAndGet(found == null ? 0 : 1);
                return found;
            }
        };
        if (head != null) {
            StoredRows stored = new StoredRows(StoredKeys.of(snapshot), ReadCosts.FREE);
            ask(KeyRows.open(KEY, head, stored, TINY, ReadCosts.FREE, reader), random);
        }
    }

    private void check() {
        for (CompletableFuture<Outcome> outcome : outcomes) {
            if (outcome.join() instanceof Outcome.Failed failed) {
                throw failed.failure();
            }
        }
        assertThat(sharedAnswers).hasValueGreaterThan(COMMANDS / 20);
    }

    @Test
    void pendingWritesMayBeCommittedAtAnyTimeAlsoDuringARun() {
        Queue<Runnable> commits = new ArrayDeque<>();
        Queue<Runnable> reports = new ArrayDeque<>();
        ManualExecutor pool = new ManualExecutor();
        StoredState state = new StoredState(store, new Users(store.state(), () -> 0, Runnable::run), TINY);
        Proposer proposer = (batch, _, _, callback) -> () -> commits.add(() -> {
            long revision = store.write(batch, Durability.ACCEPTED);
            reports.add(() -> callback.completed(revision, null));
        });
        WriteSequencer sequencer = new WriteSequencer(state, proposer, pool, SequencerLimits.defaults());
        boolean[] isSlow = {false};
        Runnable between = () -> {
            if (isSlow[0] && random.nextInt(8) == 0 && !commits.isEmpty()) {
                commits.remove().run();
            }
        };
        while (outcomes.size() < COMMANDS || pool.size() + commits.size() + reports.size() > 0) {
            int choice = random.nextInt(9);
            if (choice == 0 && outcomes.size() < COMMANDS) {
                sequencer.submit(command(between), Durability.ACCEPTED, nextOutcome()::complete);
                read(Objects.requireNonNull(state.counts()));
            } else if (choice == 1 && !commits.isEmpty()) {
                commits.remove().run();
            } else if ((choice == 2 || choice == 3) && !reports.isEmpty()) {
                reports.remove().run();
            } else if (choice > 3 && pool.size() > 0) {
                isSlow[0] = true;
                pool.run(0);
                isSlow[0] = false;
            }
        }
        check();
    }

    @Test
    @Tag("proof")
    void piecesPatchesAndFoldsKeepTheCountsExact() {
        try (LocalSequencer sequencer =
                new LocalSequencer(store, Thread::startVirtualThread, TINY.withPieces(400, 150))) {
            while (outcomes.size() < COMMANDS) {
                sequencer.submit(command(() -> {}), Durability.ACCEPTED, nextOutcome()::complete);
                read(sequencer.counts());
                outcomes.get(Math.max(0, outcomes.size() - 3)).join();
            }
            check();
        }
    }
}
