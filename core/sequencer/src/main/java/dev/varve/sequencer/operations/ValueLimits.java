package dev.varve.sequencer.operations;

import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;

/**
 * Limits the values that one write uses. A short command can name many large values, so its own size says little.
 *
 * @param valueBytesMax the maximum size of one value
 * @param writeBytesMax the maximum size of all values that a write reads. The same limit holds for the values that it
 *     stores, and for those that it returns. Budgets follow this size, and only {@linkplain #hasLargeValues large
 *     values} exceed it
 * @param stringBytesMax the maximum length of a string. Only a string in chunks can be longer than one value
 */
public record ValueLimits(int valueBytesMax, int writeBytesMax, int stringBytesMax) {

    /** The default and the highest limit of a server for strings. */
    public static final int STRING_BYTES_DEFAULT = 512 << 20;

    public static final int STRING_BYTES_BOUND = 2047 << 20;

    /** Tells how to raise the limit for one value. */
    public static final String VALUE_OPTIONS = "--max-value-bytes, whose default grows with --memory";

    /** The default for one value is at least this, or else that of an embedded store. */
    static final int LARGE_BYTES_MIN = 24 << 20;

    /** Creates limits under which a string is one value. */
    public ValueLimits(int valueBytesMax, int writeBytesMax) {
        this(valueBytesMax, writeBytesMax, valueBytesMax);
    }

    /** Returns the limits of a store with these options. */
    public static ValueLimits of(StoreOptions options) {
        return new ValueLimits(options.maxValueBytes(), Math.max(options.maxValueBytes(), options.maxBatchBytes()));
    }

    /** Returns the default of {@code --max-value-bytes}: an eighth of the heap, unless that is small. */
    public static int defaultValueBytes(long heapBytes) {
        int usual = StoreOptions.defaults().maxValueBytes();
        long bytes = heapBytes / 8 / usual * usual; // Machines of about the same size get the same limit.
        return bytes < LARGE_BYTES_MIN ? usual : (int) Math.min(bytes, StoreOptions.VALUE_BYTES_BOUND);
    }

    /** Returns whether one value may exceed {@link #writeBytesMax}. */
    public boolean hasLargeValues() {
        return valueBytesMax > writeBytesMax;
    }

    /** Returns the most that a write may read, store or return. A large value needs room for its key and head. */
    public int usedBytesMax() {
        return hasLargeValues() ? valueBytesMax + writeBytesMax / 4 : writeBytesMax;
    }

    /** Returns the options that raise {@link #usedBytesMax}. */
    public String options() {
        return hasLargeValues() ? VALUE_OPTIONS : "--max-batch-bytes";
    }

    /**
     * Refuses a write that uses too many bytes.
     *
     * @param verb what the write would do with them
     */
    public void check(String verb, long bytes) {
        check(verb, bytes, usedBytesMax(), options());
    }

    /** Like {@link #check}, for bytes that are no stored values. */
    public void checkBatch(String verb, long bytes) {
        check(verb, bytes, writeBytesMax, "--max-batch-bytes");
    }

    private static void check(String verb, long bytes, int bytesMax, String options) {
        if (bytes > bytesMax) {
            throw new StoreException(
                    StoreException.Kind.TOO_LARGE,
                    "the write would " + verb + " at least " + bytes + " bytes of values, the limit is " + bytesMax
                            + " (" + options + "); raise that limit");
        }
    }
}
