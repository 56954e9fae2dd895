package dev.varve.commands;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.Durability;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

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
