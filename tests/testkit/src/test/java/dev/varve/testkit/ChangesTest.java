package dev.varve.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.varve.storage.Change;
import dev.varve.storage.Changes;
import dev.varve.storage.CompactedException;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.log.LogEntry;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A reader of the changes of a store misses none, or gets an error if the log no longer has them. */
@Timeout(120)
class ChangesTest {

    private static final int KIB = 1 << 10;

    /** Keeps about two of the small segments. */
    private static final StoreOptions OPTIONS = StoreOptions.defaults()
            .withSegmentBytes(256 * KIB)
            .withMemtableBytes(64 * KIB)
            .withLogRetentionBytes(400 * KIB);

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);
    private final Random random = new Random(7);

    /** The data after each revision. */
    private final List<Map<String, Integer>> history = new ArrayList<>(List.of(Map.of()));

    private Store open(StoreOptions options) {
        return Store.open(CheckedStore.DIRECTORY, options, machine.environment());
    }

    private static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    private static String text(byte[] bytes) {
        return new String(bytes, StandardCharsets.UTF_8);
    }

    /** Makes a random write. */
    private void write(Store store) {
        Map<String, Integer> data = new TreeMap<>(history.getLast());
        WriteBatch batch = new WriteBatch();
        int first = random.nextInt(100, 190);
        if (random.nextInt(8) == 0) {
            batch.deleteRange(KeyRange.closedOpen(bytes("k" + first), bytes("k" + (first + 5))));
            data.keySet().removeIf(key -> key.compareTo("k" + first) >= 0 && key.compareTo("k" + (first + 5)) < 0);
        }
        for (int i = 0; i < 1 + random.nextInt(3); i++) {
            String key = "k" + (first + i);
            if (random.nextInt(4) == 0) {
                batch.delete(bytes(key));
                data.remove(key);
            } else {
                int length = random.nextInt(10) == 0 ? 100 * KIB : random.nextInt(4 * KIB);
                batch.put(bytes(key), new byte[length]);
                data.put(key, length);
            }
        }
        assertThat(store.write(batch, Durability.ACCEPTED)).isEqualTo(history.size());
        history.add(data);
    }

    private static void apply(List<Change> changes, Map<String, Integer> copy) {
        for (Change change : changes) {
            switch (change) {
                case Change.Put put -> copy.put(text(put.key()), put.value().length);
                case Change.Delete delete -> copy.remove(text(delete.key()));
                case Change.Expire expire -> copy.remove(text(expire.key()));
                case Change.DeleteRange range ->
                    copy.keySet().removeIf(key -> range.range().contains(bytes(key)));
            }
        }
    }

    /** Follows the changes behind each revision. Returns the lowest one behind which the log has them. */
    private long checkAll(Store store) {
        long oldest = -1;
        for (int after = 0; after < history.size(); after++) {
            int from = after;
            CompactedException lost = catchThrowableOfType(
                    CompactedException.class, () -> store.changes(from).close());
            if (lost != null) {
                assertThat(oldest).isEqualTo(-1);
                assertThat(lost.oldest()).isGreaterThan(after);
                continue;
            }
            oldest = oldest < 0 ? after : oldest;
            if (after == oldest || after % 7 == 0) {
                Map<String, Integer> copy = new TreeMap<>(history.get(after));
                try (Changes changes = store.changes(after)) {
                    for (int revision = after + 1; revision < history.size(); revision++) {
                        assertThat(changes.next()).isTrue();
                        assertThat(changes.position()).isEqualTo(revision);
                        apply(changes.changes(), copy);
                        assertThat(copy).isEqualTo(history.get(revision));
                    }
                    assertThat(changes.next()).isFalse();
                }
            }
        }
        return oldest;
    }

    @Test
    void theLogHasAllChangesBehindItsOldestPositionThroughFlushesMergesAndRestarts() {
        for (int round = 0; round < 4; round++) {
            // The larger limit finds old segments that tables still need, and gaps between them.
            try (Store store = open(round == 2 ? OPTIONS.withLogRetentionBytes(100 << 20) : OPTIONS)) {
                assertThat(checkAll(store)).isLessThan(Math.max(1, history.size() - 10));
                for (int i = 0; i < 100; i++) {
                    write(store);
                }
                store.compact();
                assertThat(checkAll(store)).isBetween(round == 0 ? 0L : 1L, history.size() - 10L);
            }
        }
    }

    @Test
    void aStoreKeepsNoLogOnItsOwn() {
        try (Store store = open(OPTIONS.withLogRetentionBytes(0))) {
            for (int i = 0; i < 50; i++) {
                write(store);
            }
            assertThat(checkAll(store)).isLessThan(50);
            store.flush();
            assertThat(checkAll(store)).isEqualTo(50);
        }
    }

    @Test
    void aReaderWhileTheLogIsCompactedAtEachRevisionMissesNothing() throws InterruptedException {
        try (Store store = open(OPTIONS);
                Changes changes = store.changes(0)) {
            CompletableFuture<Void> writer = CompletableFuture.runAsync(() -> {
                for (int i = 0; i < 300; i++) {
                    write(store);
                    store.flush();
                }
            });
            Map<String, Integer> copy = new TreeMap<>();
            long next = 1;
            boolean lost = false;
            while (next <= 300 && !lost) {
                try {
                    assertThat(changes.next(Duration.ofSeconds(60))).isTrue();
                    assertThat(changes.position()).isEqualTo(next++);
                    apply(changes.changes(), copy);
                } catch (CompactedException e) {
                    assertThat(e.oldest()).isGreaterThanOrEqualTo(next);
                    lost = true;
                }
            }
            writer.join();
            assertThat(lost || copy.equals(history.getLast())).isTrue();
        }
    }

    @Test
    void anOpenReaderThatIsBehindKeepsMoreLogUntilItCloses() {
        StoreOptions options = OPTIONS.withLogRetentionBytes(100 << 20);
        try (Store store = open(options)) {
            Changes behind = store.changes(0);
            for (int i = 0; i < 100; i++) {
                store.put(bytes("k"), new byte[1 << 20], Durability.ACCEPTED);
            }
            store.flush();
            store.changes(10).close();
            assertThat(behind.next()).isTrue();
            behind.close();
            store.put(bytes("k"), new byte[1]);
            store.flush();
            assertThatThrownBy(() -> store.changes(10)).isInstanceOf(CompactedException.class);
            store.changes(60).close();
        }
    }

    @Test
    void aDiskThatFillsOutranksTheLogForReaders() {
        machine.files().setCapacityBytes(100 << 20);
        try (Store store = open(OPTIONS);
                Changes behind = store.changes(0)) {
            for (int i = 0; i < 50; i++) {
                write(store);
            }
            store.flush();
            assertThatThrownBy(behind::next)
                    .isInstanceOfSatisfying(
                            CompactedException.class,
                            e -> assertThat(e.oldest()).isEqualTo(50));
        }
    }

    @Test
    void onlyTheWantedKeysAreReported() {
        try (Store store = open(OPTIONS);
                Changes changes = store.changes(0, KeyRange.prefix(bytes("b"))::contains)) {
            store.put(bytes("a"), bytes("1"));
            store.write(new WriteBatch().put(bytes("a"), bytes("2")).put(bytes("b"), bytes("3")), Durability.LEADER);
            store.put(bytes("c"), bytes("4"));
            assertThat(changes.next()).isTrue();
            assertThat(changes.position()).isEqualTo(2);
            assertThat(changes.changes()).singleElement().isInstanceOfSatisfying(Change.Put.class, put -> {
                assertThat(put.key()).isEqualTo(bytes("b"));
                assertThat(put.value()).isEqualTo(bytes("3"));
            });
            assertThat(changes.next()).isFalse();
            assertThat(changes.position()).isEqualTo(3);
        }
    }

    @Test
    void theEndOfAKeyAtItsDeadlineIsNoDelete() {
        try (Store store = open(OPTIONS);
                Changes changes = store.changes(0)) {
            FrameEncoder frames = new FrameEncoder(64)
                    .add(FrameKind.DELETE, true, Frames.USER, bytes("a"), new byte[0], 1)
                    .add(FrameKind.DELETE, false, Frames.USER, bytes("b"), new byte[0]);
            CompletableFuture<Long> written = new CompletableFuture<>();
            store.writer()
                    .prepare(
                            new WriteBatch(),
                            frames,
                            Durability.LEADER,
                            (revision, failure) -> written.complete(revision))
                    .submit();
            written.join();
            assertThat(changes.next()).isTrue();
            assertThat(changes.changes())
                    .satisfiesExactly(
                            first -> assertThat(first).isInstanceOf(Change.Expire.class),
                            second -> assertThat(second).isInstanceOf(Change.Delete.class));
        }
    }

    @Test
    void aWaitingReaderEndsWithItsStore() {
        Store store = open(OPTIONS);
        Changes changes = store.changes(0);
        CompletableFuture<Boolean> waiting = CompletableFuture.supplyAsync(() -> {
            try {
                return changes.next(Duration.ofSeconds(100));
            } catch (InterruptedException e) {
                throw new IllegalStateException(e);
            }
        });
        store.close();
        assertThatThrownBy(waiting::join)
                .hasCauseInstanceOf(StoreException.class)
                .hasMessageContaining("has been closed");
        changes.close();
    }

    @Test
    void aPositionThatTheStoreHasNotReachedIsRefused() {
        try (Store store = open(OPTIONS)) {
            assertThatThrownBy(() -> store.changes(1)).isInstanceOf(StoreException.class);
        }
    }

    /** Logs an entry that is not committed yet. */
    private static void propose(MemberStore member, long term, String value) throws IOException {
        long index = member.state().log().lastIndex() + 1;
        member.state()
                .log()
                .append(List.of(new LogEntry(
                        RecordType.WRITES,
                        index,
                        term,
                        index,
                        member.state().log().state().nextRevision(),
                        member.store()
                                .writer()
                                .encode(new WriteBatch().put(bytes("k"), bytes(value)))
                                .payload())));
    }

    @Test
    void truncatedEntriesOfAMemberAreNeverSeen() throws IOException {
        Path directory = Path.of("/member");
        List<String> seen = new ArrayList<>();
        try (MemberStore member = MemberStore.open(machine.environment(), directory);
                Changes changes = member.store().changes(0)) {
            for (int term = 1; term <= 20; term++) {
                member.write(new WriteBatch().put(bytes("k"), bytes("kept " + term)), term);
                long kept = member.state().log().lastIndex();
                propose(member, term, "lost");
                propose(member, term, "lost");
                if (term % 3 == 0) {
                    read(changes, seen);
                }
                member.state().log().truncateSuffix(kept);
            }
            read(changes, seen);
            assertThat(seen).hasSize(20).allMatch(value -> value.startsWith("kept "));
            seen.clear();
            try (Changes all = member.store().changes(0)) {
                read(all, seen);
            }
            assertThat(seen).hasSize(20).allMatch(value -> value.startsWith("kept "));
        }
    }

    private static void read(Changes changes, List<String> seen) {
        while (changes.next()) {
            changes.changes().forEach(change -> seen.add(text(((Change.Put) change).value())));
        }
    }
}
