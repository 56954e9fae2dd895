package dev.varve.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.CollectionChanges;
import dev.varve.storage.Cursor;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Random;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A store keeps the revisions after an edit of a chunked string for a while, and never shows an incomplete one. */
@Timeout(120)
class EditHistoryTest {

    private static final StoreOptions OPTIONS = StoreOptions.defaults()
            .withSegmentBytes(1 << 20)
            .withMaxBatchBytes(1 << 19)
            .withMemtableBytes(1 << 20);

    /** The attributes of a chunked string. The engine reads nothing else of a head. */
    private static final byte[] HEAD = {1, 6, 0};

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);

    private Store open() {
        return Store.open(CheckedStore.DIRECTORY, OPTIONS, machine.environment());
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private static long edit(Store store) {
        WriteBatch batch = new WriteBatch();
        CollectionChanges.of(batch).putHead(bytes("string"), HEAD, 0);
        return store.write(batch, Durability.MAJORITY);
    }

    /** Returns the keys that begin with "k" as of a revision, or null if the store refuses it. */
    private static @Nullable Map<String, String> contents(Store store, long revision) {
        try (Snapshot past = store.reader().snapshotOfEdit(revision)) {
            if (past == null) {
                return null;
            }
            Map<String, String> found = new TreeMap<>();
            try (Cursor keys = past.range(KeyRange.prefix(bytes("k")), Order.ASCENDING)) {
                while (keys.next()) {
                    found.put(new String(keys.key(), UTF_8), new String(keys.value(), UTF_8));
                    assertThat(past.get(keys.key())).isEqualTo(keys.value());
                }
            }
            return found;
        }
    }

    /** Puts or deletes adjacent keys, often enough for a run of tombstones, or deletes their range. */
    private static long change(Store store, NavigableMap<String, String> model, Random random) {
        int first = 100 + random.nextInt(100);
        int end = first + 1 + random.nextInt(random.nextBoolean() ? 3 : 100);
        int kind = random.nextInt(5);
        WriteBatch batch = new WriteBatch();
        model.subMap("k" + first, "k" + end).clear();
        for (int i = first; i < end && kind < 4; i++) {
            if (kind < 2) {
                String value = random.nextInt() + "x".repeat(kind * 300);
                batch.put(bytes("k" + i), bytes(value));
                model.put("k" + i, value);
            } else {
                batch.delete(bytes("k" + i));
            }
        }
        if (kind == 4) {
            batch.deleteRange(new KeyRange(bytes("k" + first), bytes("k" + end)));
        }
        return store.write(batch, Durability.MAJORITY);
    }

    @Test
    void eachRevisionSinceAnEditSurvivesFlushesAndMergesAndNoOtherIsShownWrong() {
        Random random = new Random(Seeds.first());
        TreeMap<String, String> model = new TreeMap<>();
        Map<Long, Map<String, String>> states = new HashMap<>();
        for (int round = 0; round < 3; round++) {
            try (Store store = open()) {
                long edited = Long.MAX_VALUE;
                for (int step = 1; step <= 150; step++) {
                    states.put(change(store, model, random), new TreeMap<>(model));
                    if (step == 40) {
                        edited = edit(store);
                    } else if (step % 12 == 0) {
                        store.compact();
                    }
                    store.reader().holdEdits(edited);
                }
                long keptFrom = edited;
                states.forEach((revision, state) -> {
                    Map<String, String> found = contents(store, revision);
                    if (found != null || revision >= keptFrom) {
                        assertThat(found).as("revision %d", revision).isEqualTo(state);
                    }
                });
            }
        }
    }

    @Test
    void anEditStaysForSecondsAndThenOnlyWhileItIsHeld() {
        try (Store store = open()) {
            long plain = store.put(bytes("k"), bytes("1"));
            long first = edit(store);
            store.put(bytes("k"), bytes("2"));
            long second = edit(store);
            store.put(bytes("k"), bytes("3"));
            machine.clock().advance(Duration.ofSeconds(8));
            store.reader().holdEdits(second);
            store.compact();
            assertThat(store.state().editHistory().register(plain)).isFalse();
            assertThat(store.state().editHistory().register(first)).isTrue();
            store.state().releaseSnapshot(first);

            machine.clock().advance(Duration.ofSeconds(8));
            store.put(bytes("k"), bytes("4"));
            store.compact();
            assertThat(contents(store, first)).isNull();
            assertThat(contents(store, second)).containsEntry("k", "2");

            machine.clock().advance(Duration.ofSeconds(12));
            store.put(bytes("k"), bytes("5"));
            store.compact();
            assertThat(contents(store, second)).isNull();
            assertThat(contents(store, store.revision() + 1)).isNull();
        }
    }

    @Test
    void aDiskThatFillsUpOutranksTheReaders() {
        try (Store store = open()) {
            long edited = edit(store);
            store.put(bytes("k"), bytes("1"));
            store.reader().holdEdits(edited);
            store.state().editHistory().look(() -> true);
            store.compact();
            assertThat(contents(store, edited)).isNull();
        }
    }
}
