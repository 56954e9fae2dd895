package dev.varve.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.Cursor;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.NavigableSet;
import java.util.Random;
import java.util.TreeSet;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** A client reads the first page of a range, deletes it, and begins again. */
@Timeout(120)
class FirstPageTest {

    private static final int KEYS = 10_000;
    private static final int PAGE = 50;

    /** A page reads ahead, and passes the keys that were deleted since the page before it. */
    private static final int PAGE_ENTRIES_MAX = 6 * PAGE;

    private static final StoreOptions OPTIONS = StoreOptions.defaults().withSegmentBytes(4 << 20);

    private static Store open(StoreOptions options) {
        return Store.open(
                Path.of("/data"), options, SimulatedEnvironment.create(1).environment());
    }

    private static byte[] key(int number) {
        return ByteBuffer.allocate(Integer.BYTES).putInt(number).array();
    }

    private static void put(Store store, List<Integer> keys) {
        WriteBatch batch = new WriteBatch();
        keys.forEach(number -> batch.put(key(number), new byte[1]));
        store.write(batch, Durability.ACCEPTED);
    }

    private static void delete(Store store, List<Integer> keys) {
        WriteBatch batch = new WriteBatch();
        keys.forEach(number -> batch.delete(key(number)));
        store.write(batch, Durability.ACCEPTED);
    }

    private static List<Integer> numbers(int from, int to) {
        return IntStream.range(from, to).boxed().toList();
    }

    private static List<Integer> page(Cursor cursor, int size) {
        try (cursor) {
            List<Integer> keys = new ArrayList<>();
            while (keys.size() < size && cursor.next()) {
                keys.add(ByteBuffer.wrap(cursor.key()).getInt());
            }
            return keys;
        }
    }

    private static List<Integer> page(NavigableSet<Integer> keys, Order order, int size) {
        return (order == Order.ASCENDING ? keys : keys.descendingSet())
                .stream().limit(size).toList();
    }

    @ParameterizedTest
    @CsvSource({"ASCENDING,false", "ASCENDING,true", "DESCENDING,false", "DESCENDING,true"})
    void aPageDoesNotPassTheKeysOfEarlierPages(Order order, boolean flushed) {
        try (Store store = open(OPTIONS)) {
            NavigableSet<Integer> left = new TreeSet<>(numbers(0, KEYS));
            put(store, List.copyOf(left));
            if (flushed) {
                store.flush();
            }
            while (!left.isEmpty()) {
                long before = store.state().passedEntries();
                List<Integer> page = page(store.range(KeyRange.all(), order), PAGE);
                assertThat(page).isEqualTo(page(left, order, PAGE));
                assertThat(store.state().passedEntries() - before).isLessThan(PAGE_ENTRIES_MAX);
                delete(store, page);
                page.forEach(left::remove);
            }
        }
    }

    /** Of two clients, the one with the earlier snapshot often reads later. */
    @ParameterizedTest
    @EnumSource
    void aReaderThatIsOvertakenSkipsThemToo(Order order) {
        try (Store store = open(OPTIONS)) {
            put(store, numbers(0, KEYS));
            List<Integer> page = page(store.range(KeyRange.all(), order), PAGE);
            while (!page.isEmpty()) {
                try (Snapshot earlier = store.snapshot()) {
                    delete(store, page);
                    List<Integer> next = page(store.range(KeyRange.all(), order), PAGE);
                    long before = store.state().passedEntries();
                    assertThat(page(earlier.range(KeyRange.all(), order), PAGE)).isEqualTo(page);
                    assertThat(store.state().passedEntries() - before).isLessThan(PAGE_ENTRIES_MAX);
                    page = next;
                }
            }
        }
    }

    private record Reader(Snapshot snapshot, NavigableSet<Integer> keys) {}

    @Test
    void readersOfAnyAgeSeeTheirKeysWhileDeletedOnesReturn() {
        Seeds.forEach(
                FirstPageTest.class, "readersOfAnyAgeSeeTheirKeysWhileDeletedOnesReturn", Seeds.count(17), seed -> {
                    Random random = new Random(seed);
                    try (Store store = open(OPTIONS.withMemtableBytes(random.nextBoolean() ? 256 << 10 : 8 << 20))) {
                        NavigableSet<Integer> keys = new TreeSet<>();
                        Deque<Reader> readers = new ArrayDeque<>();
                        for (int step = 0; step < 400; step++) {
                            change(store, keys, random);
                            readers.addLast(new Reader(store.snapshot(), new TreeSet<>(keys)));
                            if (readers.size() > 6) {
                                (random.nextBoolean() ? readers.removeFirst() : readers.removeLast())
                                        .snapshot()
                                        .close();
                            }
                            for (Reader reader : readers.reversed()) {
                                check(reader, random);
                            }
                        }
                        readers.forEach(reader -> reader.snapshot().close());
                    }
                });
    }

    private static void change(Store store, NavigableSet<Integer> keys, Random random) {
        int span = 2000;
        int from = random.nextInt(span);
        int choice = random.nextInt(100);
        if (keys.size() < 100) {
            keys.addAll(numbers(0, span));
            put(store, numbers(0, span));
        } else if (choice < 55) {
            List<Integer> page = page(keys, anyOrder(random), 1 + random.nextInt(choice < 35 ? 3 : 150));
            page.forEach(keys::remove);
            delete(store, page);
        } else if (choice < 92) {
            List<Integer> added = numbers(from, from + 1 + random.nextInt(3));
            keys.addAll(added);
            put(store, added);
        } else if (choice < 99) {
            int to = from + 1 + random.nextInt(300);
            keys.subSet(from, to).clear();
            store.deleteRange(KeyRange.closedOpen(key(from), key(to)));
        } else {
            store.flush();
        }
    }

    private static Order anyOrder(Random random) {
        return random.nextBoolean() ? Order.ASCENDING : Order.DESCENDING;
    }

    private static void check(Reader reader, Random random) {
        Order order = anyOrder(random);
        int from = random.nextInt(4) == 0 ? random.nextInt(1000) : 0;
        int to = random.nextInt(4) == 0 ? 1000 + random.nextInt(1000) : Integer.MAX_VALUE;
        assertThat(page(reader.snapshot().range(KeyRange.closedOpen(key(from), key(to)), order), 20))
                .isEqualTo(page(reader.keys().subSet(from, true, to, false), order, 20));
    }
}
