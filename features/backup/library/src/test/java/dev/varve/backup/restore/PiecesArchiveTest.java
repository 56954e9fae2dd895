package dev.varve.backup.restore;

import static dev.varve.backup.restore.ArchivedStore.bytes;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.backup.catalog.ClusterCatalog;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.restore.ArchivedStore.Restored;
import dev.varve.backup.tasks.ChangeSearch;
import dev.varve.sequencer.LocalSequencer;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.collections.KeyRows;
import dev.varve.sequencer.collections.Thresholds;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.operations.Rows;
import dev.varve.storage.Durability;
import dev.varve.storage.StoredKeys;
import dev.varve.testkit.SimulatedEnvironment;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** An archive with writes whose rows go ahead in pieces: a new collection, two patches with a fold, and a rename. */
@Timeout(300)
class PiecesArchiveTest {

    private static final byte[] OLD = bytes("old");
    private static final byte[] NEW = bytes("new");

    private final ArchivedStore source = new ArchivedStore();

    /** The contents after each command, by its revision. */
    private final NavigableMap<Long, String> states = new TreeMap<>();

    private record Step(Consumer<KeyView> action) implements Operation {
        @Override
        public List<byte[]> keys() {
            return List.of(OLD);
        }

        @Override
        public Result apply(KeyView view) {
            action.accept(view);
            return Result.of(true);
        }
    }

    PiecesArchiveTest() throws IOException {
        states.put(0L, "");
        source.start();
        Thresholds small = new Thresholds(2, 100, 10, 2, 200, 200, 128, 4, 4);
        try (LocalSequencer sequencer = new LocalSequencer(source.store, Thread::startVirtualThread, small)) {
            write(sequencer, "old aAbBcCdDeEfFgGhHiIjJkKlL", new Step(view -> {
                Rows rows = view.create(OLD, KeyType.HASH);
                "abcdefghijkl".chars().forEach(c -> put(rows, c, Character.toUpperCase(c)));
            }));
            write(sequencer, "old bBdDfFhHjJlL", new Step(view -> {
                Rows rows = requireNonNull(view.rows(OLD));
                "acegik".chars().forEach(c -> rows.delete(new byte[] {(byte) c}));
                "xyz".chars().forEach(c -> put(rows, c, '0'));
                rows.deleteRange(bytes("x"), bytes("zz"));
            }));
            source.backUp();
            write(sequencer, "old a1b1c1d1e1f1g1hHjJlL", new Step(view -> {
                Rows rows = requireNonNull(view.rows(OLD));
                "abcdefg".chars().forEach(c -> put(rows, c, '1'));
            }));
            write(sequencer, "new a1b1c1d1e1f1g1hHjJlL", new Operation.Copy(OLD, NEW, true, true));
        }
        source.pass(Duration.ofSeconds(1));
        source.archive();
    }

    @AfterEach
    void close() {
        source.close();
    }

    private static void put(Rows rows, int suffix, int value) {
        rows.put(new byte[] {(byte) suffix}, new byte[] {(byte) value});
    }

    private void write(LocalSequencer sequencer, String state, Operation operation) {
        CompletableFuture<Outcome> outcome = new CompletableFuture<>();
        sequencer.submit(new Write().add(operation).command(Sender.SYSTEM), Durability.LEADER, outcome::complete);
        long revision = ((Outcome.Committed) outcome.join()).revision();
        assertThat(revision - states.lastKey()).as("writes of the command").isGreaterThan(1);
        states.put(revision, state);
    }

    private static void append(StringBuilder text, byte[] key, Rows rows) {
        text.append(new String(key, UTF_8)).append(' ');
        rows.forEach(row -> {
            text.append(new String(row.suffix(), UTF_8)).append(new String(row.value(), UTF_8));
            return true;
        });
    }

    @Test
    void aRestoreToAnyRevisionHasAllOfAWriteOrNothing() throws IOException {
        for (long revision = 1; revision <= states.lastKey(); revision++) {
            StringBuilder found = new StringBuilder();
            try (Restored restored = source.restore(source.revision(revision))) {
                StoredKeys keys = restored.store().reader().newest();
                for (byte[] key : List.of(NEW, OLD)) {
                    Head head = Head.of(keys.key(key, -1, false));
                    if (head != null) {
                        append(found, key, KeyRows.reading(keys, key, head));
                    }
                }
            }
            assertThat(found)
                    .as("revision %d", revision)
                    .hasToString(states.floorEntry(revision).getValue());
        }
    }

    /** At the revision of its head, a patch is not folded yet. */
    @Test
    void theKeysForARunningServerAreReadThroughTheirPatch() throws IOException {
        for (long revision : states.tailMap(1L).keySet()) {
            SimulatedEnvironment machine = source.newMachine();
            Path work = Path.of("/keys");
            machine.files().createDirectories(work);
            StringBuilder found = new StringBuilder();
            try (RestoredKeys keys = RestoredKeys.open(
                    source.repository(),
                    machine.environment(),
                    work,
                    RestoreOptions.to(source.revision(revision)),
                    new byte[0],
                    ProgressListener.NONE)) {
                for (RestoredKey key = keys.next(); key != null; key = keys.next()) {
                    append(found, key.key(), keys.rows(key));
                }
            }
            assertThat(found).hasToString(states.get(revision));
        }
    }

    @Test
    void aSearchShowsOnlyTheLastWriteOfEachCommand() throws IOException {
        List<Long> found = new ArrayList<>();
        new ChangeSearch(ClusterCatalog.read(source.repository()), change -> true, ProgressListener.NONE)
                .between(Instant.EPOCH, source.now(), change -> found.add(change.revision()));

        List<Long> expected = new ArrayList<>(states.tailMap(1L).keySet());
        expected.add(states.lastKey()); // The rename changes two keys.
        assertThat(found).isEqualTo(expected);
    }
}
