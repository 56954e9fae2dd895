package dev.varve.commands.operations;

import dev.varve.storage.StoreException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Carries out operations in order. Holds the state of their keys, as changed so far. Not thread-safe.
 *
 * <p>The changes contain each key once, with its last state, because a batch has one revision for all of its changes.
 */
public final class Evaluation {

    /** The operations of one write may copy so many times the limit of its values, as repeated appends do. */
    private static final int COPIES_MAX = 32;

    /** What a result takes in a message besides its value. */
    private static final int RESULT_BYTES = 14;

    /** Lets the largest value be the result of one of several operations. */
    private static final int RESULTS_MARGIN_BYTES = 1 << 20;

    private final Map<byte[], Key> keys = new TreeMap<>(Arrays::compareUnsigned);
    private final Times times;
    private final ValueLimits limits;
    private boolean deletesAll;

    /** The size of the values that the operations have set, and not replaced or deleted since. */
    private long writtenBytes;

    private long copiedBytes;

    /** Keeps the work of many deletions of all keys linear. */
    private final List<Key> setSinceDeleteAll = new ArrayList<>();

    /**
     * A changed key.
     *
     * @param before the state before all operations, or null if the key did not exist
     * @param now the new state, or null if the key is deleted
     */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    public record Change(
            byte[] key,
            @Nullable StoredValue before,
            @Nullable StoredValue now) {}

    /**
     * What the operations lead to.
     *
     * @param results one for each operation
     * @param deletesAll whether all keys are deleted before the changes are made
     * @param changes the changed keys, each once
     */
    public record Outcome(List<Result> results, boolean deletesAll, List<Change> changes) {

        /** Returns the size of the values in the results. */
        public long resultBytes() {
            long bytes = 0;
            for (Result result : results) {
                byte[] value = result.value();
                bytes += value == null ? 0 : value.length;
            }
            return bytes;
        }

        /** Returns the size of the new values. */
        public long writtenBytes() {
            long bytes = 0;
            for (Change change : changes) {
                StoredValue now = change.now();
                bytes += now == null ? 0 : now.bytes().length;
            }
            return bytes;
        }
    }

    private static final class Key {
        final @Nullable StoredValue before;

        @Nullable
        StoredValue now;

        Key(@Nullable StoredValue before) {
            this.before = before;
            this.now = before;
        }
    }

    private Evaluation(Times times, ValueLimits limits) {
        this.times = times;
        this.limits = limits;
    }

    /**
     * Carries out operations.
     *
     * @param present returns the state of a key, or null if it does not exist. Called once for each key
     * @throws StoreException if the operations write, copy or return too many bytes
     */
    public static Outcome run(
            List<Operation> operations,
            Function<byte[], @Nullable StoredValue> present,
            Times times,
            ValueLimits limits) {
        Evaluation state = new Evaluation(times, limits);
        for (Operation operation : operations) {
            for (byte[] key : operation.keys()) {
                if (!state.keys.containsKey(key)) {
                    state.keys.put(key, new Key(present.apply(key)));
                }
            }
        }
        List<Result> results = new ArrayList<>(operations.size());
        for (Operation operation : operations) {
            results.add(operation.apply(state));
        }
        Outcome outcome = new Outcome(results, state.deletesAll, state.changes());
        long overhead = Math.max(0, (long) RESULT_BYTES * results.size() - RESULTS_MARGIN_BYTES);
        limits.check("return", outcome.resultBytes() + overhead);
        return outcome;
    }

    /** Carries out operations that name no key. Returns their results. */
    public static List<Result> run(List<Operation> operations) {
        return run(operations, key -> null, new Times(0, 0), new ValueLimits(0, Integer.MAX_VALUE))
                .results();
    }

    @SuppressWarnings("ReferenceEquality") // The same value, written again, is a change.
    private List<Change> changes() {
        List<Change> changes = new ArrayList<>();
        keys.forEach((name, key) -> {
            StoredValue before = deletesAll ? null : key.before;
            if (key.now != before) {
                changes.add(new Change(name, key.before, key.now));
            }
        });
        return changes;
    }

    // ---- Used by operations ----

    Times times() {
        return times;
    }

    int valueBytesMax() {
        return limits.valueBytesMax();
    }

    /** Copies a value into an array of another length. */
    byte[] copy(byte[] value, int length) {
        copiedBytes += length;
        if (copiedBytes > (long) COPIES_MAX * limits.writeBytesMax()) {
            throw new StoreException(
                    StoreException.Kind.TOO_LARGE,
                    "the write changes large values too often: it would copy more than " + COPIES_MAX
                            + " times the limit of " + limits.writeBytesMax()
                            + " bytes (--max-batch-bytes); send it in parts");
        }
        return Arrays.copyOf(value, length);
    }

    @Nullable
    StoredValue get(byte[] key) {
        return known(key).now;
    }

    /**
     * Sets a key. Deletes it instead if it gets another deadline, and that has passed. A key that keeps its deadline
     * exists until the leader ends it, for writes as for reads.
     *
     * @param deadlineMicros 0 for none
     */
    void put(byte[] key, byte[] value, long deadlineMicros) {
        Key changed = known(key);
        StoredValue present = changed.now;
        boolean keeps = present != null && present.deadlineMicros() == deadlineMicros;
        boolean passed = deadlineMicros != 0 && deadlineMicros <= times.clusterMicros();
        set(changed, passed && !keeps ? null : new StoredValue(value, deadlineMicros));
        if (deletesAll) {
            setSinceDeleteAll.add(changed);
        }
    }

    void delete(byte[] key) {
        set(known(key), null);
    }

    void deleteAll() {
        (deletesAll ? setSinceDeleteAll : keys.values()).forEach(key -> set(key, null));
        setSinceDeleteAll.clear();
        deletesAll = true;
    }

    @SuppressWarnings("ReferenceEquality") // As in changes().
    private void set(Key key, @Nullable StoredValue now) {
        writtenBytes -= key.now == null || key.now == key.before ? 0 : key.now.bytes().length;
        writtenBytes += now == null ? 0 : now.bytes().length;
        key.now = now;
        limits.check("store", writtenBytes);
    }

    private Key known(byte[] key) {
        Key found = keys.get(key);
        if (found == null) {
            throw new IllegalStateException("an operation uses a key that it does not name");
        }
        return found;
    }
}
