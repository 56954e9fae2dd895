package dev.varve.sequencer;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.Rows;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The reference for {@link Rows}: a sorted map, which a model stores as text. */
final class ModelRows implements Rows {

    private static final HexFormat HEX = HexFormat.of();

    private final KeyType type;
    private final Consumer<ModelRows> whenChanged;

    /** Suffixes and values in hexadecimal, which sorts as the bytes do. */
    private final NavigableMap<String, String> rows = new TreeMap<>();

    private byte[] fields;

    /** @param text as {@link #text} returns it; empty for a new collection */
    ModelRows(KeyType type, String text, Consumer<ModelRows> whenChanged) {
        this.type = type;
        this.whenChanged = whenChanged;
        String[] parts = text.split("[ =]", -1);
        this.fields = HEX.parseHex(parts[0]);
        for (int i = 1; i < parts.length; i += 2) {
            rows.put(parts[i], parts[i + 1]);
        }
    }

    /** Returns the fields and all rows of a collection in ascending order. */
    static String text(Rows collection) {
        StringBuilder text = new StringBuilder(HEX.formatHex(collection.fields()));
        collection.scan(new byte[0], "\u00ff\u00ff\u00ff".getBytes(ISO_8859_1), false, row -> {
            text.append(' ').append(HEX.formatHex(row.suffix())).append('=').append(HEX.formatHex(row.value()));
            return true;
        });
        return text.toString();
    }

    @Override
    public KeyType type() {
        return type;
    }

    @Override
    public long count() {
        return rows.size();
    }

    @Override
    public long sizeBytes() {
        return rows.entrySet().stream()
                .mapToLong(row -> (row.getKey().length() + row.getValue().length()) / 2)
                .sum();
    }

    @Override
    public byte[] fields() {
        return fields;
    }

    @Override
    public void setFields(byte[] changed) {
        fields = changed;
        whenChanged.accept(this);
    }

    @Override
    public byte @Nullable [] get(byte[] suffix) {
        String value = rows.get(HEX.formatHex(suffix));
        return value == null ? null : HEX.parseHex(value);
    }

    @Override
    public int length(byte[] suffix) {
        byte[] value = get(suffix);
        return value == null ? -1 : value.length;
    }

    @Override
    public boolean put(byte[] suffix, byte[] value) {
        boolean isNew = rows.put(HEX.formatHex(suffix), HEX.formatHex(value)) == null;
        whenChanged.accept(this);
        return isNew;
    }

    @Override
    public void add(byte[] suffix, byte[] value) {
        put(suffix, value);
    }

    @Override
    public boolean delete(byte[] suffix) {
        boolean existed = rows.remove(HEX.formatHex(suffix)) != null;
        if (existed) {
            whenChanged.accept(this);
        }
        return existed;
    }

    @Override
    public void remove(byte[] suffix, int length) {
        delete(suffix);
    }

    @Override
    public long deleteRange(byte[] from, byte[] to) {
        List<String> doomed = new ArrayList<>(within(from, to).keySet());
        doomed.forEach(suffix -> delete(HEX.parseHex(suffix)));
        return doomed.size();
    }

    private NavigableMap<String, String> within(byte[] from, byte[] to) {
        String start = HEX.formatHex(from);
        String end = HEX.formatHex(to);
        return start.compareTo(end) < 0 ? rows.subMap(start, true, end, false) : new TreeMap<>();
    }

    @Override
    public void scan(byte[] from, byte[] to, boolean descending, Visitor visitor) {
        visit(descending ? within(from, to).descendingMap() : within(from, to), visitor);
    }

    @Override
    public void forEach(Visitor visitor) {
        visit(rows, visitor);
    }

    private static void visit(Map<String, String> rows, Visitor visitor) {
        for (Map.Entry<String, String> row : rows.entrySet()) {
            if (!visitor.visit(new Found(HEX.parseHex(row.getKey()), HEX.parseHex(row.getValue())))) {
                return;
            }
        }
    }

    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    private record Found(byte[] suffix, byte[] value) implements Row {
        @Override
        public int length() {
            return value.length;
        }
    }

    @Override
    public boolean isSmall() {
        return false;
    }
}
