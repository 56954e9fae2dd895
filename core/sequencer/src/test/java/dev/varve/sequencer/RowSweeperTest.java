package dev.varve.sequencer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.collections.Generation;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.operations.Rows;
import dev.varve.storage.CollectionChanges;
import dev.varve.storage.Durability;
import dev.varve.storage.Order;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.WriteBatch;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class RowSweeperTest {

    /** Creates a set of five rows, which is large by the tiny thresholds. */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    private record Fill(byte[] key) implements Operation.OnKey {
        @Override
        public Result apply(KeyView view) {
            Rows rows = view.create(key, KeyType.SET);
            for (byte i = 0; i < 5; i++) {
                rows.add(new byte[] {i}, new byte[0]);
            }
            return Result.of(true);
        }
    }

    @Test
    void aPassDeletesOnlyTheRowsThatNoHeadOwns(@TempDir Path directory) {
        byte[] last = new byte[4096];
        Arrays.fill(last, (byte) -1);
        byte[] damaged = {'d'};
        try (Store store = Store.open(directory, StoreOptions.defaults())) {
            WriteBatch unreadable = new WriteBatch();
            CollectionChanges.of(unreadable).putHead(damaged, new byte[] {9}, 0);
            CollectionChanges.of(unreadable).putRow(new Generation(damaged, 1).start(), damaged);
            store.write(unreadable, Durability.ACCEPTED);
            try (LocalSequencer local = new LocalSequencer(store, Runnable::run, RandomSteps.TINY)) {
                store.state().rowOwners().stop(); // Otherwise the rows would need no pass.
                for (int i = 0; i < 150; i++) { // More than one step.
                    write(local, Commands.transact(new Fill(new byte[] {0, (byte) i})));
                    write(local, Commands.put(new byte[] {0, (byte) i}, damaged));
                }
                write(local, Commands.transact(new Fill(new byte[] {0, 7})));
                write(local, Commands.transact(new Fill(last)));
                write(local, Commands.delete(last));

                local.sequencer().sweeper().sweepNow();
                awaitSwept(local.sequencer(), 151);
                assertThat(owners(store)).containsExactly("[0, 7]", "[0, 7]", "[0, 7]", "[0, 7]", "[0, 7]", "[100]");
            }
        }
    }

    /** Without the refusal, the first pass would wait for a clock that stands still. */
    @Test
    void aFullDiskStartsAPass() {
        FakeLog log = new FakeLog();
        log.rows.put(new Generation(new byte[] {1}, 1).start(), new byte[0]);
        Proposer full = (batch, rows, durability, callback) -> () -> callback.completed(
                1, batch.mutations().isEmpty() ? null : new StoreException(StoreException.Kind.DISK_FULL, "no space"));
        WriteSequencer sequencer = new WriteSequencer(log, full, Runnable::run, SequencerLimits.defaults());
        try (RowSweeper sweeper = sequencer.sweeper()) {
            sweeper.start();
            sequencer.submit(Commands.put(new byte[] {2}, new byte[0]), Durability.MAJORITY, outcome -> {});
            awaitSwept(sequencer, 1);
        }
    }

    private static void write(LocalSequencer sequencer, Command command) {
        CompletableFuture<Outcome> outcome = new CompletableFuture<>();
        sequencer.submit(command, Durability.ACCEPTED, outcome::complete);
        assertThat(outcome.join()).isInstanceOf(Outcome.Committed.class);
    }

    private static void awaitSwept(WriteSequencer sequencer, long count) {
        long end = System.nanoTime() + TimeUnit.MINUTES.toNanos(1);
        while (sequencer.stats().sweptCollections() < count && System.nanoTime() - end < 0) {
            LockSupport.parkNanos(1_000_000);
        }
        assertThat(sequencer.stats().sweptCollections()).isEqualTo(count);
    }

    private static List<String> owners(Store store) {
        byte[] end = new byte[5000];
        Arrays.fill(end, (byte) -1);
        List<String> owners = new ArrayList<>();
        try (StoredCursor rows = store.reader().newest().rows(new byte[0], end, Order.ASCENDING, false)) {
            while (rows.next()) {
                owners.add(Arrays.toString(Generation.ofRow(rows.key()).key()));
            }
        }
        return owners;
    }
}
