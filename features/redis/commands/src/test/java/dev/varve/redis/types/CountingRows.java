package dev.varve.redis.types;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.Rows;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Rows in memory that keep their tombstones, count what is read, and check what a caller claims to know. */
public final class CountingRows implements Rows {

    private final KeyType type;
    private final boolean small;
    private final NavigableMap<byte[], Optional<byte[]>> rows = new TreeMap<>(Arrays::compareUnsigned);
    private final Set<String> inOrderOfInsertion = new LinkedHashSet<>();
    private byte[] fields = {};

    public long pointReads;
    public long scans;
    public long scannedRows;
    public long scannedTombstones;
    public long writes;

    public CountingRows(KeyType type, boolean small) {
        this.type = type;
        this.small = small;
    }

    public static byte[] bytes(String text) {
        return text.getBytes(ISO_8859_1);
    }

    public static String text(byte[] bytes) {
        return new String(bytes, ISO_8859_1);
    }

    public void resetCounts() {
        pointReads = 0;
        scans = 0;
        scannedRows = 0;
        scannedTombstones = 0;
        writes = 0;
    }

    @Override
    public KeyType type() {
        return type;
    }

    @Override
    public long count() {
        return inOrderOfInsertion.size();
    }

    @Override
    public long sizeBytes() {
        throw new UnsupportedOperationException("no type needs it");
    }

    @Override
    public byte[] fields() {
        return fields;
    }

    @Override
    public void setFields(byte[] fields) {
        writes++;
        this.fields = fields;
    }

    @Override
    public byte @Nullable [] get(byte[] suffix) {
        pointReads++;
        return stored(suffix).orElse(null);
    }

    @Override
    public int length(byte[] suffix) {
        byte[] value = get(suffix);
        return value == null ? -1 : value.length;
    }

    @Override
    public boolean put(byte[] suffix, byte[] value) {
        writes++;
        rows.put(suffix, Optional.of(value));
        return inOrderOfInsertion.add(text(suffix));
    }

    @Override
    public void add(byte[] suffix, byte[] value) {
        assertThat(put(suffix, value)).as("the added row is new").isTrue();
    }

    @Override
    public boolean delete(byte[] suffix) {
        writes += stored(suffix).isPresent() ? 1 : 0;
        rows.replace(suffix, Optional.empty());
        return inOrderOfInsertion.remove(text(suffix));
    }

    @Override
    public void remove(byte[] suffix, int length) {
        assertThat(stored(suffix).orElseThrow()).hasSize(length);
        delete(suffix);
    }

    @Override
    public long deleteRange(byte[] from, byte[] to) {
        return List.copyOf(rows.subMap(from, to).keySet()).stream()
                .filter(this::delete)
                .count();
    }

    @Override
    public void scan(byte[] from, byte[] to, boolean descending, Visitor visitor) {
        scans++;
        var range = rows.subMap(from, true, to, false);
        for (Map.Entry<byte[], Optional<byte[]>> row : (descending ? range.descendingMap() : range).entrySet()) {
            if (row.getValue().isEmpty()) {
                scannedTombstones++;
                continue;
            }
            scannedRows++;
            if (!visitor.visit(new KnownRow(this, row.getKey()))) {
                return;
            }
        }
    }

    @Override
    public void forEach(Visitor visitor) {
        if (!small) {
            scan(new byte[] {0}, new byte[] {-1}, false, visitor);
            return;
        }
        for (String suffix : inOrderOfInsertion) {
            if (!visitor.visit(new KnownRow(this, bytes(suffix)))) {
                return;
            }
        }
    }

    @Override
    public boolean isSmall() {
        return small;
    }

    private Optional<byte[]> stored(byte[] suffix) {
        return rows.getOrDefault(suffix, Optional.empty());
    }
}
