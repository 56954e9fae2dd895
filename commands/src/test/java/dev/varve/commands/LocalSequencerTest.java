package dev.varve.commands;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.Durability;
import dev.varve.storage.Store;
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
            CompletableFuture<Boolean> stalled = new CompletableFuture<>();
            CompletableFuture<Boolean> resumed = new CompletableFuture<>();
            List<CompletableFuture<Outcome>> outcomes = new ArrayList<>();
            WriteBatch first = new WriteBatch().put(new byte[] {-1}, new byte[1]);
            store.writer()
                    .prepare(first, Durability.ACCEPTED, (revision, failure) -> {
                        stalled.complete(true);
                        resumed.join(); // Holds the committing thread, as a slow fsync does.
                    })
                    .submit();
            try {
                stalled.join();
                for (byte i = 0; i < 16; i++) {
                    CompletableFuture<Outcome> outcome = new CompletableFuture<>();
                    outcomes.add(outcome);
                    byte[] value = new byte[i % 2 == 0 ? 750_000 : 10];
                    sequencer.submit(Commands.put(new byte[] {i}, value), Durability.ACCEPTED, outcome::complete);
                }
            } finally {
                resumed.complete(true);
            }
            assertThat(outcomes.stream().map(CompletableFuture::join)).hasOnlyElementsOfType(Outcome.Committed.class);
        }
    }
}
