package dev.varve.storage;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.format.RowKeys;
import dev.varve.storage.io.ScanGuard;
import java.lang.ref.WeakReference;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableSet;
import java.util.Random;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Cursors over rows that are mostly deleted. */
class DeletedRowsTest {

    private static final int END = 1500;
    private static final byte[] PREFIX = RowKeys.prefix(new byte[] {'k'});
    private static final byte[] EMPTY = {};

    private final Random random = new Random(Long.getLong("varve.sample", 0) + 1);
    private final NavigableSet<Integer> model = new TreeSet<>();
    private Store store;

    private record Moment(Snapshot snapshot, NavigableSet<Integer> rows) {}

    @BeforeEach
    void open(@TempDir Path directory) {
        store = Store.open(directory, StoreOptions.defaults());
    }

    @AfterEach
    void close() {
        store.close();
    }

    private static byte[] row(int number) {
        return ByteBuffer.allocate(PREFIX.length + Integer.BYTES)
                .put(PREFIX)
                .putInt(number)
                .array();
    }

    private void write(Consumer<CollectionChanges> changes) {
        WriteBatch batch = new WriteBatch();
        changes.accept(CollectionChanges.of(batch));
        store.write(batch, Durability.ACCEPTED);
    }

    private void put(int number) {
        model.add(number);
        write(changes -> changes.putRow(row(number), EMPTY));
    }

    private void delete(int number) {
        model.remove(number);
        write(changes -> changes.deleteRow(row(number)));
    }

    /** Leaves tombstones at all even numbers. */
    private void bury() {
        write(changes -> {
            for (int number = 0; number < END; number += 2) {
                model.remove(number);
                changes.deleteRow(row(number));
            }
        });
    }

    private static List<Integer> read(StoredKeys keys, int from, int to, Order order) {
        List<Integer> found = new ArrayList<>();
        try (StoredCursor cursor = keys.rows(row(from), row(to), order, false)) {
            while (cursor.next()) {
                found.add(ByteBuffer.wrap(cursor.key()).getInt(PREFIX.length));
            }
        }
        return order == Order.ASCENDING ? found : found.reversed();
    }

    @ParameterizedTest
    @EnumSource
    void deletedRowsArePassedOnceAlthoughRowsComeAndGoBetweenThem(Order order) {
        bury();
        StoredKeys keys = store.reader().newest();
        assertThat(read(keys, 0, END, order)).isEmpty();
        for (int i = 0; i < 50; i++) {
            int number = random.nextInt(END);
            put(number);
            long before = store.state().passedEntries();
            assertThat(read(keys, 0, END, order)).containsExactly(number);
            assertThat(store.state().passedEntries() - before).isLessThan(200);
            delete(number);
        }
    }

    @Test
    void everySnapshotFindsItsRows() {
        List<Moment> moments = new ArrayList<>();
        for (int step = 0; step < 1000; step++) {
            int number = random.nextInt(END);
            if (step % 250 == 0) {
                if (step > 0) {
                    store.flush();
                }
                bury();
            } else if (random.nextInt(50) == 0) {
                model.subSet(number, number + 400).clear();
                write(changes -> changes.deleteRows(row(number), row(number + 400)));
            } else if (model.size() > random.nextInt(12)) {
                delete(List.copyOf(model).get(random.nextInt(model.size())));
            } else {
                put(number);
            }
            moments.add(new Moment(store.snapshot(), new TreeSet<>(model)));
            if (moments.size() > 8) {
                moments.remove(random.nextInt(moments.size())).snapshot.close();
            }
            Moment moment = random.nextBoolean() ? moments.getLast() : moments.get(random.nextInt(moments.size()));
            int from = random.nextInt(END);
            int to = from + 1 + random.nextInt(END / 2);
            Order order = random.nextBoolean() ? Order.ASCENDING : Order.DESCENDING;
            assertThat(read(StoredKeys.of(moment.snapshot), from, to, order))
                    .as("step %d", step)
                    .isEqualTo(List.copyOf(moment.rows.subSet(from, to)));
        }
    }

    /** The store keeps the cursor for the next reader. The guard of a write refers to all its values. */
    @Test
    void aClosedCursorLetsGoOfItsGuard() {
        put(1);
        put(5);
        write(changes -> changes.deleteRows(row(0), row(2)));

        WeakReference<ScanGuard> guard = readWithGuard();
        System.gc();

        assertThat(guard.get()).isNull();
    }

    private WeakReference<ScanGuard> readWithGuard() {
        ScanGuard guard = new ScanGuard() {
            @Override
            public boolean avoidsDisk() {
                return true;
            }

            @Override
            public void beforeDisk() {}

            @Override
            public void spend(int steps) {}
        };
        try (StoredCursor cursor = store.reader().newest().guardedRows(row(0), row(END), Order.ASCENDING, guard)) {
            assertThat(cursor.next()).isTrue();
        }
        return new WeakReference<>(guard);
    }
}
