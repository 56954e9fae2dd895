package dev.varve.redis.script;

import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.Rows;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The rows of a collection, which report each row that is read.
 *
 * @param step takes the length of the value, or 0 if that is not read. It may stop the command by an exception
 */
record CountedRows(Rows rows, IntConsumer step) implements Rows {

    /** Deleting a range reads it without a report. Beyond so many rows, a scan reports the range first. */
    private static final int UNCOUNTED_MAX = 10_000;

    /** Finding a rank takes about as long as reading a value of this size. */
    private static final int RANK_BYTES = 32 << 10;

    private Visitor counting(Visitor visitor) {
        return row -> {
            step.accept(row.length());
            return visitor.visit(row);
        };
    }

    @Override
    public void scan(byte[] from, byte[] to, boolean descending, Visitor visitor) {
        rows.scan(from, to, descending, counting(visitor));
    }

    @Override
    public void forEach(Visitor visitor) {
        rows.forEach(counting(visitor));
    }

    @Override
    public long count(byte[] from, byte[] to, long readsMax) {
        step.accept(RANK_BYTES);
        return rows.count(from, to, readsMax);
    }

    @Override
    public byte @Nullable [] suffixAt(byte[] from, byte[] to, boolean descending, long index) {
        step.accept(RANK_BYTES);
        return rows.suffixAt(from, to, descending, index);
    }

    @Override
    public long deleteRange(byte[] from, byte[] to) {
        if (rows.count() > UNCOUNTED_MAX) {
            scan(from, to, false, _ -> true);
        }
        return rows.deleteRange(from, to);
    }

    @Override
    public byte @Nullable [] get(byte[] suffix) {
        byte[] value = rows.get(suffix);
        step.accept(value == null ? 0 : value.length);
        return value;
    }

    @Override
    public int length(byte[] suffix) {
        step.accept(0);
        return rows.length(suffix);
    }

    @Override
    public boolean put(byte[] suffix, byte[] value) {
        step.accept(0);
        return rows.put(suffix, value);
    }

    @Override
    public boolean delete(byte[] suffix) {
        step.accept(0);
        return rows.delete(suffix);
    }

    @Override
    public void add(byte[] suffix, byte[] value) {
        rows.add(suffix, value);
    }

    @Override
    public byte @Nullable [] draft(byte[] suffix) {
        return rows.draft(suffix);
    }

    @Override
    public void remove(byte[] suffix, int length) {
        rows.remove(suffix, length);
    }

    @Override
    public KeyType type() {
        return rows.type();
    }

    @Override
    public long count() {
        return rows.count();
    }

    @Override
    public long sizeBytes() {
        return rows.sizeBytes();
    }

    @Override
    public byte[] fields() {
        return rows.fields();
    }

    @Override
    public void setFields(byte[] fields) {
        rows.setFields(fields);
    }

    @Override
    public boolean isSmall() {
        return rows.isSmall();
    }
}
