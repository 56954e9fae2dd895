package dev.varve.sequencer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.SequencerModel.Issued;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.users.Users;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.PreparedWrite;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.WriteCallback;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Compares tiny collections in a real store with sorted maps. The test decides when each write is committed and
 * reported, so commands meet pending rows. {@code -Drows.seed=N} and {@code -Drows.steps=N} choose another run.
 */
final class KeyRowsModelTest {

    /** Escaping concerns the first key, and the end of all rows the last one. */
    private static final byte[][] KEYS = {{0}, {1}, {-1}};

    private record Proposed(WriteBatch batch, WriteCallback callback) {}

    private final Random random = new Random(Long.getLong("rows.seed", Long.getLong("varve.sample", 0) + 1));
    private final Queue<Proposed> proposed = new ConcurrentLinkedQueue<>();
    private final Queue<Runnable> reports = new ConcurrentLinkedQueue<>();
    private final ManualExecutor pool = new ManualExecutor();
    private final List<Issued> history = new ArrayList<>();
    private final List<SequencerModel.State> states = new ArrayList<>();
    private final Set<WriteBatch> plain = Collections.newSetFromMap(new IdentityHashMap<>());
    private long strayRows;

    @Test
    void collectionsEqualSortedMapsAndNoRowLeaks(@TempDir Path directory) {
        try (Store store = Store.open(directory, StoreOptions.defaults())) {
            Users users = new Users(store.state(), () -> 0, Runnable::run);
            StoredState state = new StoredState(store, users, RandomSteps.TINY);
            WriteSequencer sequencer = new WriteSequencer(state, this::prepare, pool, SequencerLimits.defaults());
            states.add(new SequencerModel.State(Map.of(), 0, ""));
            int steps = Integer.getInteger("rows.steps", 6000);
            for (int step = 1; step <= steps; step++) {
                switch (random.nextInt(6)) {
                    case 0 -> submit(sequencer, state);
                    case 1, 2 -> commit(store);
                    case 3 -> report();
                    default -> runSlowly();
                }
                if (step % (steps / 3) == 0) {
                    store.flush();
                }
            }
            settle(store);
            leaveRowsBehind(store, sequencer, state);
            new SequencerModel(states, List.of()).check(List.of(history));
            assertThat(history).noneMatch(issued -> issued.answer.failure != null);
            assertThat(strayRows).as("plain puts have left rows behind").isPositive();

            sweep(store, sequencer);
            assertThat(states.getLast().keys())
                    .isEqualTo(states.get(states.size() - 2).keys());
        }
    }

    /** Range deletes remove stray rows too, so the run may have ended without any. */
    private void leaveRowsBehind(Store store, WriteSequencer sequencer, StateReader state) {
        for (int i = 0; i < 1000 && strayRows == 0; i++) {
            submit(sequencer, state);
            settle(store);
        }
    }

    private void sweep(Store store, WriteSequencer sequencer) {
        try (RowSweeper sweeper = sequencer.sweeper()) {
            sweeper.start();
            sweeper.sweepNow();
            for (long begin = System.nanoTime(); strayRows > 0; LockSupport.parkNanos(1_000_000)) {
                assertThat(System.nanoTime() - begin)
                        .as("the wait for the sweeper")
                        .isLessThan(TimeUnit.MINUTES.toNanos(1));
                settle(store); // The lookup of a lease may need the disk.
            }
        }
        assertThat(sequencer.stats().sweptCollections()).isPositive();
    }

    private PreparedWrite prepare(
            WriteBatch batch, @Nullable SystemRows rows, Durability durability, WriteCallback callback) {
        return () -> proposed.add(new Proposed(batch, callback));
    }

    private void submit(WriteSequencer sequencer, StateReader state) {
        Command command = switch (random.nextInt(30)) {
            case 0 -> Commands.put(key(), new byte[] {1});
            case 1 -> Commands.delete(key());
            case 2 -> Commands.write(new WriteBatch().deleteRange(KeyRange.closed(key(), key())));
            case 3 -> Commands.transact(new Operation.Set(key(), new byte[] {2}), steps()); // Alone it is a plain put.
            case 4 -> Commands.transact(steps(), new Operation.Delete(key(), null), steps());
            case 5, 6 ->
                Commands.transact(steps(), new Operation.Copy(key(), key(), random.nextBoolean(), true), steps());
            case 7 -> Commands.transact(steps(), random.nextInt(4) == 0 ? new Operation.DeleteAll() : steps(), steps());
            default -> Commands.transact(steps());
        };
        if (command.ranges().isEmpty()) {
            plain.add(command.changes());
        }
        Issued issued = new Issued(command, state);
        issued.answer.then = () -> issued.visibleAtAnswer = state.revision();
        history.add(issued);
        sequencer.submit(command, Durability.ACCEPTED, issued.answer);
    }

    private Operation steps() {
        return new RandomSteps(random.nextLong(), key(), key());
    }

    private byte[] key() {
        return KEYS[random.nextInt(KEYS.length)];
    }

    private boolean commit(Store store) {
        Proposed next = proposed.poll();
        if (next == null) {
            return false;
        }
        long revision = store.write(next.batch, Durability.ACCEPTED);
        assertThat(revision).isEqualTo(states.size());
        StoredContents contents = StoredContents.read(store.reader().newest());
        if (!plain.contains(next.batch)) {
            assertThat(contents.strayRows()).as("the rows without a head").isLessThanOrEqualTo(strayRows);
        }
        strayRows = contents.strayRows();
        states.add(new SequencerModel.State(contents.keys(), 0, ""));
        return reports.add(() -> next.callback.completed(revision, null));
    }

    private boolean report() {
        Runnable next = reports.poll();
        if (next != null) {
            next.run();
        }
        return next != null;
    }

    private boolean runSlowly() {
        boolean any = pool.size() > 0;
        if (any) {
            pool.run(random.nextInt(pool.size()));
        }
        return any;
    }

    private void settle(Store store) {
        boolean more = true;
        while (more) {
            more = commit(store) || report() || runSlowly();
        }
    }
}
