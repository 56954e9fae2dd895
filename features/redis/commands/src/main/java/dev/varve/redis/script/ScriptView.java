package dev.varve.redis.script;

import dev.varve.sequencer.events.KeyEvent;
import dev.varve.sequencer.operations.ChunkedString;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Rows;
import dev.varve.sequencer.operations.StoredValue;
import dev.varve.sequencer.operations.Times;
import dev.varve.sequencer.operations.ValueLimits;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.KeyRange;
import java.util.List;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The view of one command of a script. It checks the script's time while the command works. Closing it frees the memory
 * that the command has held. Not thread-safe.
 */
final class ScriptView implements KeyView, AutoCloseable {

    /** The clock is read after so many steps. */
    private static final int CLOCK_STEPS = 100;

    /** Copying or comparing so many bytes takes about as long as a step. */
    private static final int STEP_BYTES = 256;

    private final KeyView view;
    private final RunLimits limits;
    private long steps;
    private long heldBytes;

    ScriptView(KeyView view, RunLimits limits) {
        this.view = view;
        this.limits = limits;
    }

    private void read(int bytes) {
        worked(1 + bytes / STEP_BYTES);
    }

    private void worked(int more) {
        steps += more;
        if (steps >= CLOCK_STEPS) {
            steps = 0;
            limits.checkTime();
        }
    }

    @Override
    public void close() {
        view.hold(-heldBytes);
    }

    @Override
    public void spend(int more) {
        view.spend(more);
        worked(more);
    }

    @Override
    public void hold(long bytes) {
        view.hold(bytes);
        heldBytes += bytes;
    }

    @Override
    public @Nullable StoredValue get(byte[] key, int lengthMax) {
        StoredValue value = view.get(key, lengthMax);
        read(value == null || !value.isString() ? 0 : Math.clamp(lengthMax, 0, value.length()));
        return value;
    }

    @Override
    public @Nullable StoredValue borrow(byte[] key, int lengthMax) {
        StoredValue value = view.borrow(key, lengthMax);
        worked(1);
        return value;
    }

    @Override
    public byte[] part(byte[] key, int from, int to) {
        byte[] part = view.part(key, from, to);
        read(part.length);
        return part;
    }

    @Override
    public void scanKeys(List<KeyRange> ranges, KeyVisitor visitor) {
        view.scanKeys(ranges, visitor.counting(_ -> worked(1)));
    }

    @Override
    public @Nullable Rows rows(byte[] key) {
        Rows rows = view.rows(key);
        return rows == null ? null : new CountedRows(rows, this::read);
    }

    @Override
    public @Nullable ChunkedString chunks(byte[] key) {
        ChunkedString string = view.chunks(key);
        return string == null ? null : new ChunkedString(new CountedRows(string.rows(), this::read));
    }

    // ---- The size of a write bounds the work of these methods ----

    @Override
    public long revision(byte[] key) {
        return view.revision(key);
    }

    @Override
    public void put(byte[] key, byte[] value, long deadlineMicros) {
        view.put(key, value, deadlineMicros);
    }

    @Override
    public void write(byte[] key, int offset, byte[] bytes) {
        view.write(key, offset, bytes);
    }

    @Override
    public void delete(byte[] key) {
        view.delete(key);
    }

    @Override
    public void setDeadline(byte[] key, long deadlineMicros) {
        view.setDeadline(key, deadlineMicros);
    }

    @Override
    public void copyKey(byte[] from, byte[] to) {
        view.copyKey(from, to);
    }

    @Override
    public void deleteKeys(KeyRange range) {
        view.deleteKeys(range);
    }

    @Override
    public Rows create(byte[] key, KeyType type) {
        return view.create(key, type);
    }

    @Override
    public int publish(byte[] channel, byte[] message, boolean sharded, int database) {
        return view.publish(channel, message, sharded, database);
    }

    @Override
    public boolean hasEvents() {
        return view.hasEvents();
    }

    @Override
    public void emit(KeyEvent event, byte[] key) {
        view.emit(event, key);
    }

    @Override
    public void requireQuota(byte[] key, long bytes) {
        view.requireQuota(key, bytes);
    }

    @Override
    public long heldBytes() {
        return heldBytes;
    }

    @Override
    public long diskNanos() {
        return view.diskNanos();
    }

    @Override
    public Tenant tenant() {
        return view.tenant();
    }

    @Override
    public <T> T shared(Class<T> type, Supplier<T> initial) {
        return view.shared(type, initial);
    }

    @Override
    public RandomGenerator random() {
        return view.random();
    }

    @Override
    public byte[] copy(byte[] value, int length) {
        return view.copy(value, length);
    }

    @Override
    public Times times() {
        return view.times();
    }

    @Override
    public boolean hasPassed(byte[] key, long deadlineMicros) {
        return view.hasPassed(key, deadlineMicros);
    }

    @Override
    public ValueLimits limits() {
        return view.limits();
    }
}
