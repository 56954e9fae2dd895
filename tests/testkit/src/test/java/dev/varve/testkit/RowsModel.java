package dev.varve.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.CollectionChanges;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RowKeys;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** Draws writes of strings, heads, rows, copies and messages, and knows what a store must hold after each. */
final class RowsModel {

    private static final byte[] BEYOND_ROWS = filled(1_000);
    private static final int SUFFIXES = 12;

    private final RandomGenerator random;
    private final OperationGenerator generator;

    /** The state at each revision. */
    private final List<State> states = new ArrayList<>();

    private record Value(byte[] bytes, long revision, long deadlineMicros, boolean isHead) {

        String text(byte[] key) {
            return HexFormat.of().formatHex(key) + "=" + bytes.length + "#" + Arrays.hashCode(bytes) + "@" + revision
                    + " until " + deadlineMicros + (isHead ? " head" : "");
        }
    }

    /** @param messages those of the write that led to this state */
    private record State(NavigableMap<byte[], Value> keys, NavigableMap<byte[], Value> rows, List<String> messages) {}

    RowsModel(RandomGenerator random, OperationGenerator generator) {
        this.random = random;
        this.generator = generator;
        states.add(
                new State(new TreeMap<>(Arrays::compareUnsigned), new TreeMap<>(Arrays::compareUnsigned), List.of()));
    }

    private static byte[] filled(int length) {
        byte[] bytes = new byte[length];
        Arrays.fill(bytes, (byte) 0xff);
        return bytes;
    }

    long revision() {
        return states.size() - 1L;
    }

    /** Forgets the writes after a revision. */
    void truncate(long revision) {
        states.subList((int) revision + 1, states.size()).clear();
    }

    /** Returns the messages of a write. */
    List<String> messages(long revision) {
        return states.get((int) revision).messages;
    }

    static String message(byte[] channel, boolean sharded, byte[] message) {
        return HexFormat.of().formatHex(channel) + " " + sharded + " " + Arrays.hashCode(message);
    }

    /** Draws the next write, and applies it. */
    WriteBatch next() {
        State last = states.getLast();
        State state = new State(new TreeMap<>(last.keys), new TreeMap<>(last.rows), new ArrayList<>());
        states.add(state);
        WriteBatch batch = new WriteBatch();
        for (int i = random.nextInt(8); i >= 0 || batch.isEmpty(); i--) {
            change(batch, state);
        }
        return batch;
    }

    private void change(WriteBatch batch, State state) {
        CollectionChanges changes = CollectionChanges.of(batch);
        byte[] key = generator.key();
        byte[] value = generator.value();
        byte[] row = rowKey(key);
        int dice = random.nextInt(100);
        if (dice < 20) {
            copy(changes, state, key, row, value);
        } else if (dice < 45) {
            changes.putRow(row, value);
            state.rows.put(row, new Value(value, revision(), 0, false));
        } else if (dice < 60) {
            changes.deleteRow(row);
            state.rows.remove(row);
        } else if (dice < 75) {
            long deadline = random.nextInt(3) == 0 ? generator.deadlineMicros() : 0;
            changes.putHead(key, value, deadline);
            state.keys.put(key, new Value(value, revision(), deadline, true));
        } else if (dice < 83) {
            batch.put(key, value);
            state.keys.put(key, new Value(value, revision(), 0, false));
        } else if (dice < 87) {
            batch.delete(key);
            state.keys.remove(key);
        } else if (dice < 91) {
            byte[] end = rowKey(key);
            changes.deleteRows(row, end);
            state.rows.keySet().removeIf(KeyRange.closedOpen(row, end)::contains);
        } else if (dice < 93) {
            KeyRange range = random.nextInt(3) == 0 ? generator.range() : KeyRange.closed(key, key);
            batch.deleteRange(range);
            state.keys.keySet().removeIf(range::contains);
            state.rows.keySet().removeIf(each -> range.contains(RowKeys.key(each)));
        } else {
            byte[] channel = random.nextBoolean() ? key : new byte[0];
            boolean sharded = random.nextBoolean();
            changes.publish(channel, value, sharded);
            state.messages.add(message(channel, sharded, value));
        }
    }

    /** Puts a string, head or row with an origin, which lies below or far above the real revisions. */
    private void copy(CollectionChanges changes, State state, byte[] key, byte[] row, byte[] value) {
        long origin = 1 + random.nextLong(random.nextBoolean() ? revision() : Long.MAX_VALUE);
        if (random.nextInt(3) == 0) {
            changes.putRow(row, value, origin);
            state.rows.put(row, new Value(value, origin, 0, false));
            return;
        }
        int marks = List.of(0, Frames.ATTRIBUTES, Frames.INDEXED).get(random.nextInt(3));
        long deadline = marks == Frames.INDEXED || random.nextBoolean() ? generator.deadlineMicros() : 0;
        changes.putCopy(key, value, deadline, marks, origin);
        state.keys.put(key, new Value(value, origin, deadline, marks == Frames.ATTRIBUTES));
    }

    private byte[] rowKey(byte[] key) {
        byte[] prefix = RowKeys.prefix(key);
        byte[] row = Arrays.copyOf(prefix, prefix.length + 1);
        row[prefix.length] = (byte) (random.nextInt(SUFFIXES) - 1);
        return row;
    }

    /** Checks all keys and rows, in a random direction. */
    void checkAll(StoredKeys stored, long revision) {
        State state = states.get((int) revision);
        Order order = generator.order();
        assertThat(texts(stored.keys(KeyRange.all(), order, random.nextBoolean())))
                .isEqualTo(texts(state.keys, KeyRange.all(), order));
        assertThat(texts(stored.rows(new byte[0], BEYOND_ROWS, order, random.nextBoolean())))
                .isEqualTo(texts(state.rows, KeyRange.all(), order));
    }

    /** Checks a key, one of its rows, and a range of its rows. */
    void checkSome(StoredKeys stored, long revision) {
        State state = states.get((int) revision);
        byte[] key = generator.key();
        byte[] row = rowKey(key);
        boolean resident = random.nextBoolean();
        int lengthMax = random.nextBoolean() ? Integer.MAX_VALUE : random.nextInt(300) - 1;
        Value ofKey = state.keys.get(key);
        check(
                stored.key(key, lengthMax, resident),
                ofKey,
                ofKey != null && ofKey.isHead ? Integer.MAX_VALUE : lengthMax,
                resident);
        check(stored.find(key, resident), ofKey, -1, resident);
        check(stored.row(row, lengthMax, resident), state.rows.get(row), lengthMax, resident);
        byte[] end = rowKey(key);
        Order order = generator.order();
        assertThat(texts(stored.rows(row, end, order, random.nextBoolean())))
                .isEqualTo(texts(state.rows, KeyRange.closedOpen(row, end), order));
    }

    private static void check(@Nullable Stored found, @Nullable Value expected, int lengthMax, boolean resident) {
        if (resident && found != null && found.isCold()) {
            return;
        }
        assertThat(found)
                .usingRecursiveComparison()
                .isEqualTo(
                        expected == null
                                ? null
                                : new Stored(
                                        expected.revision,
                                        expected.deadlineMicros,
                                        expected.isHead,
                                        expected.bytes.length,
                                        expected.bytes.length <= lengthMax ? expected.bytes : null));
    }

    private static List<String> texts(NavigableMap<byte[], Value> values, KeyRange range, Order order) {
        return (order == Order.ASCENDING ? values : values.descendingMap())
                .entrySet().stream()
                        .filter(entry -> range.contains(entry.getKey()))
                        .map(entry -> entry.getValue().text(entry.getKey()))
                        .toList();
    }

    private static List<String> texts(StoredCursor opened) {
        List<String> texts = new ArrayList<>();
        try (StoredCursor cursor = opened) {
            while (cursor.next()) {
                byte[] value = cursor.value();
                assertThat(cursor.valueLength()).isEqualTo(value.length);
                texts.add(new Value(value, cursor.revision(), cursor.deadlineMicros(), cursor.isHead())
                        .text(cursor.key()));
            }
        }
        return texts;
    }
}
