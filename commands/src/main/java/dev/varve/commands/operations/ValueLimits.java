package dev.varve.commands.operations;

import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;

/**
 * Limits the values that one write uses. A short command can name many large values, so its own size says little.
 *
 * @param valueBytesMax the maximum size of one value
 * @param writeBytesMax the maximum size of all values that a write reads. The same limit holds for the values that it
 *     stores, and for those that it returns
 * @param stringBytesMax the maximum length of a string. Only a string in chunks can be longer than one value
 */
public record ValueLimits(int valueBytesMax, int writeBytesMax, int stringBytesMax) {

    /** The default and the highest limit of a server for strings. */
    public static final int STRING_BYTES_DEFAULT = 512 << 20;

    public static final int STRING_BYTES_BOUND = 2047 << 20;

    /** Creates limits under which a string is one value. */
    public ValueLimits(int valueBytesMax, int writeBytesMax) {
        this(valueBytesMax, writeBytesMax, valueBytesMax);
    }

    /** Returns the limits of a store with these options. */
    public static ValueLimits of(StoreOptions options) {
        return new ValueLimits(options.maxValueBytes(), Math.max(options.maxValueBytes(), options.maxBatchBytes()));
    }

    /**
     * Refuses a write that uses too many bytes.
     *
     * @param verb what the write would do with them
     */
    public void check(String verb, long bytes) {
        if (bytes > writeBytesMax) {
            throw new StoreException(
                    StoreException.Kind.TOO_LARGE,
                    "the write would " + verb + " at least " + bytes + " bytes of values, the limit is " + writeBytesMax
                            + " (--max-batch-bytes); raise that limit");
        }
    }
}
