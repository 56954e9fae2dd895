package dev.varve.sequencer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.SequencerModel.Stored;
import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.collections.KeyRows;
import dev.varve.sequencer.operations.ChunkedString;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.Rows;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import java.util.Map;
import java.util.TreeMap;

/**
 * What a store with {@linkplain RandomSteps#TINY tiny collections} holds, in the terms of the {@link SequencerModel}.
 *
 * @param strayRows the rows in keyspace 2 that no head owns
 */
record StoredContents(Map<Byte, Stored> keys, long strayRows) {

    static StoredContents read(StoredKeys store) {
        Map<Byte, Stored> keys = new TreeMap<>();
        long strayRows = 0;
        try (StoredCursor key = store.keys(KeyRange.all(), Order.ASCENDING, true)) {
            while (key.next()) {
                String text = SequencerModel.text(key.value());
                KeyType type = Head.typeAt(key);
                if (key.isHead()) {
                    Rows rows = KeyRows.reading(store, key.key(), Head.decode(key.value()));
                    text = ModelRows.text(rows);
                    Rows expected = new ModelRows(type, text, _ -> {});
                    assertThat(rows.count()).isEqualTo(expected.count());
                    assertThat(rows.sizeBytes()).isEqualTo(expected.sizeBytes());
                    strayRows -= rows.isSmall() ? outsideTheHead(expected) : rows.count();
                    text = type == KeyType.STRING ? text(new ChunkedString(rows)) : text;
                }
                keys.put(key.key()[0], new Stored(type, text, key.revision(), key.deadlineMicros()));
            }
        }
        try (StoredCursor row = store.rows(new byte[0], new byte[] {-1, -1}, Order.ASCENDING, false)) {
            while (row.next()) {
                strayRows++;
            }
        }
        return new StoredContents(keys, strayRows);
    }

    private static String text(ChunkedString string) {
        string.rows().forEach(row -> {
            assertThat(row.value()).as("a stored chunk").isNotEqualTo(new byte[row.length()]);
            return true;
        });
        return SequencerModel.text(string.read(0, string.length()));
    }

    private static long outsideTheHead(Rows rows) {
        long[] count = {0};
        rows.forEach(row -> {
            count[0] += row.length() > RandomSteps.TINY.listedValueBytesMax() ? 1 : 0;
            return true;
        });
        return count[0];
    }
}
