package dev.varve.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.CollectionChanges;
import dev.varve.storage.Durability;
import dev.varve.storage.EarlyKeys;
import dev.varve.storage.KeyCacheStats;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.RowKeys;
import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A key that was looked up early is read as it is now, whatever has happened in between. */
@Timeout(120)
class EarlyKeysTest {

    private static final StoreOptions OPTIONS =
            StoreOptions.defaults().withSegmentBytes(256 << 10).withMemtableBytes(64 << 10);

    private static final int KEYS = 12;

    private static Store open(long seed) {
        return Store.open(
                CheckedStore.DIRECTORY,
                OPTIONS,
                SimulatedEnvironment.create(seed).environment());
    }

    private static byte[] key(int i) {
        return new byte[] {(byte) ('a' + i)};
    }

    private static String text(@Nullable Stored stored) {
        return stored == null
                ? "absent"
                : stored.revision() + " " + (stored.value() == null ? "-" : new String(stored.value(), UTF_8));
    }

    private static List<String> all(StoredKeys keys) {
        List<String> all = new ArrayList<>();
        for (int i = 0; i < KEYS; i++) {
            all.add(text(keys.key(key(i), Integer.MAX_VALUE, false)));
            all.add(text(keys.find(key(i), false)));
            all.add(text(keys.row(RowKeys.prefix(key(i)), Integer.MAX_VALUE, false)));
        }
        return all;
    }

    private static void change(Store store, RandomGenerator random) {
        int i = random.nextInt(KEYS);
        byte[] value = Integer.toString(random.nextInt())
                .repeat(1 + random.nextInt(40))
                .getBytes(UTF_8);
        WriteBatch batch = new WriteBatch();
        switch (random.nextInt(8)) {
            case 0 -> batch.delete(key(i));
            case 1 -> batch.deleteRange(new KeyRange(key(i), key(i + 2)));
            case 2 -> CollectionChanges.of(batch).putRow(RowKeys.prefix(key(i)), value);
            case 3 -> CollectionChanges.of(batch).deleteRow(RowKeys.prefix(key(i)));
            case 4, 5 -> store.flush();
            default -> batch.put(key(i), value);
        }
        if (!batch.isEmpty()) {
            store.write(batch, Durability.ACCEPTED);
        }
    }

    @Test
    void writesRangeDeletesAndFlushesInBetweenAreSeen() {
        Seeds.forEach(getClass(), "writesRangeDeletesAndFlushesInBetweenAreSeen", 3, seed -> {
            RandomGenerator random = Seeds.random(seed);
            try (Store store = open(seed)) {
                for (int round = 0; round < 150; round++) {
                    EarlyKeys early = store.reader().early();
                    for (int i = 0; i < KEYS; i++) {
                        early.lookUpKey(key(i), random.nextBoolean() ? -1 : 1000);
                        early.lookUpRow(RowKeys.prefix(key(i)), random.nextBoolean() ? -1 : 1000);
                    }
                    for (int changes = random.nextInt(4); changes > 0; changes--) {
                        change(store, random);
                    }
                    assertThat(all(early)).isEqualTo(all(store.reader().newest()));
                }
            }
        });
    }

    @Test
    void aKeyThatHasNotChangedIsNotLookedUpAgain() {
        try (Store store = open(1)) {
            long revision = store.put(key(0), "old".getBytes(UTF_8));
            store.flush();
            var _ = store.get(key(0));
            EarlyKeys early = store.reader().early();
            early.lookUpKey(key(0), 100);
            store.put(key(1), new byte[1]);

            KeyCacheStats before = store.reader().keyCache();
            assertThat(text(early.key(key(0), 100, true))).isEqualTo(revision + " old");
            assertThat(store.reader().keyCache()).isEqualTo(before);
        }
    }

    @Test
    void theLookupsOfOneWriteAreLimited() {
        try (Store store = open(1)) {
            EarlyKeys early = store.reader().early();
            long before = store.reader().keyCache().misses();
            for (int i = 0; i < 10 * EarlyKeys.LOOKUPS_MAX; i++) {
                early.lookUpKey(Integer.toString(i).getBytes(UTF_8), 100);
            }
            assertThat(store.reader().keyCache().misses() - before).isEqualTo(EarlyKeys.LOOKUPS_MAX);
        }
    }
}
