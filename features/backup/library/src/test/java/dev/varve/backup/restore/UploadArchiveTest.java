package dev.varve.backup.restore;

import static dev.varve.backup.restore.ArchivedStore.bytes;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.backup.restore.ArchivedStore.Restored;
import dev.varve.sequencer.LocalSequencer;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.UploadStep;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.collections.KeyRows;
import dev.varve.sequencer.operations.ChunkedString;
import dev.varve.storage.Durability;
import dev.varve.storage.StoredKeys;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Backups and an archive that are made while an upload replaces another one. */
@Timeout(300)
class UploadArchiveTest {

    private static final byte[] KEY = bytes("key");

    private final ArchivedStore source = new ArchivedStore();

    UploadArchiveTest() throws IOException {
        source.start();
    }

    @AfterEach
    void close() {
        source.close();
    }

    @Test
    void aRestoreToAnyPieceHasTheOldValue() throws IOException {
        NavigableMap<Long, String> values = new TreeMap<>();
        try (LocalSequencer sequencer = new LocalSequencer(source.store, Thread::startVirtualThread)) {
            write(sequencer, new UploadStep.PutChunks(KEY, 1, 0, List.of(bytes("old")), 3));
            write(sequencer, new UploadStep.Finish(KEY, 1, 3, 2, 1, 0, null));
            for (int i = 0; i < 3; i++) {
                List<byte[]> chunks = List.of(bytes("new" + i));
                values.put(write(sequencer, new UploadStep.PutChunks(KEY, 2, i, chunks, 4 * i + 4)), "old");
                source.pass(Duration.ofSeconds(1));
                source.backUp();
            }
            values.put(write(sequencer, new UploadStep.Finish(KEY, 2, 12, 2, 3, 0, null)), "new0new1new2");
        }
        source.pass(Duration.ofSeconds(1));
        source.archive();

        for (long revision : values.keySet()) {
            try (Restored restored = source.restore(source.revision(revision))) {
                StoredKeys keys = restored.store().reader().newest();
                Head head = requireNonNull(Head.of(keys.key(KEY, -1, false)));
                byte[] value = new ChunkedString(KeyRows.reading(keys, KEY, head)).read(0, (int) head.size());
                assertThat(new String(value, UTF_8)).as("revision %d", revision).isEqualTo(values.get(revision));
            }
        }
    }

    private static long write(LocalSequencer sequencer, UploadStep step) {
        CompletableFuture<Outcome> outcome = new CompletableFuture<>();
        sequencer.submit(new Write().add(step).command(Sender.SYSTEM), Durability.LEADER, outcome::complete);
        return ((Outcome.Committed) outcome.join()).revision();
    }
}
