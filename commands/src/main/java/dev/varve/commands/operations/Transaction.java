package dev.varve.commands.operations;

import dev.varve.storage.StoreException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Operations that take effect together, and their results. The sequencer sets the results before it answers, and the
 * answer publishes them to its receiver.
 */
public final class Transaction {

    private static final int OPERATION_BYTES = 64;

    private final List<Operation> operations;
    private final int resultBytesMax;
    private @Nullable List<Result> results;

    /** Creates a transaction whose sender has memory for any results. */
    public Transaction(List<Operation> operations) {
        this(operations, Integer.MAX_VALUE);
    }

    /** Creates a transaction whose sender has memory for so many bytes of results. */
    public Transaction(List<Operation> operations, int resultBytesMax) {
        this.operations = List.copyOf(operations);
        this.resultBytesMax = resultBytesMax;
    }

    /** The maximum size of the values in the results; see {@link Result.Failure#RESULTS_TOO_LARGE}. */
    public int resultBytesMax() {
        return resultBytesMax;
    }

    /** The operations, in their order. */
    public List<Operation> operations() {
        return operations;
    }

    /** Returns all keys that the operations name, each once. */
    public Collection<byte[]> keys() {
        TreeMap<byte[], byte[]> keys = new TreeMap<>(Arrays::compareUnsigned);
        operations.forEach(operation -> operation.keys().forEach(key -> keys.put(key, key)));
        return keys.values();
    }

    /** Returns the keys that the operations can change, which needs the right to write them. */
    public Collection<byte[]> changedKeys() {
        List<byte[]> keys = new ArrayList<>();
        operations.forEach(operation -> keys.addAll(operation.changedKeys()));
        return keys;
    }

    /** Returns the keys whose values the operations need. */
    public Collection<byte[]> keysWithValue() {
        List<byte[]> keys = new ArrayList<>();
        operations.forEach(operation -> keys.addAll(operation.keysWithValue()));
        return keys;
    }

    /** Returns the size of what the operations carry, besides their keys. */
    public long sizeBytes() {
        long bytes = 0;
        for (Operation operation : operations) {
            bytes += OPERATION_BYTES + operation.sizeBytes();
        }
        return bytes;
    }

    /** Returns whether all keys are deleted. */
    public boolean deletesAll() {
        return operations.stream().anyMatch(Operation.DeleteAll.class::isInstance);
    }

    /**
     * Returns one result for each operation. Null before the answer, and if the answer repeats an earlier one: results
     * are not remembered.
     */
    public @Nullable List<Result> results() {
        return results;
    }

    /** Returns the failure for an answer that repeats an earlier one. */
    public static StoreException notRemembered() {
        return new StoreException(
                StoreException.Kind.OUTCOME_UNKNOWN, "the write was made, but its results are not remembered");
    }

    /** Sets the results. Called before the answer. */
    public void setResults(@Nullable List<Result> found) {
        results = found;
    }
}
