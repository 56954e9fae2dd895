package dev.varve.service;

import dev.varve.sequencer.Command;
import dev.varve.sequencer.operations.NodeLimits;
import dev.varve.sequencer.operations.ValueLimits;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;

/**
 * The largest keys, values and writes that the store takes.
 *
 * @param keyBytesMax longest key
 * @param valueBytesMax longest value
 * @param writeBytesMax largest write: keys, values, and {@link #CHANGE_BYTES} for each change
 * @param stringBytesMax longest string. Only a string in chunks can be longer than one value
 */
public record SizeLimits(int keyBytesMax, int valueBytesMax, int writeBytesMax, int stringBytesMax) {

    /** What each change counts besides its key and its value. */
    public static final int CHANGE_BYTES = StoreOptions.CHANGE_BYTES;

    /** Nodes send the number of conditions, and the length of a key, in 16 bits. */
    public static final int CONDITIONS_MAX = 65_535;

    private static final int KEY_BYTES_BOUND = 65_535;

    /** The limits of the node that has a store. */
    public static SizeLimits of(Store store) {
        return of(store.options(), NodeLimits.of(store).own());
    }

    /** The limits of a node with these options. */
    public static SizeLimits of(StoreOptions options, ValueLimits values) {
        return new SizeLimits(
                options.maxKeyBytes(), values.valueBytesMax(), options.maxBatchBytes(), values.stringBytesMax());
    }

    /**
     * Refuses a command that no node could send to the leader. The leader checks what the command stores.
     *
     * @throws ServiceException if the command is too large
     */
    public void check(Command command) {
        if (command.conditions().size() > CONDITIONS_MAX) {
            throw new ServiceException(
                    ServiceException.Kind.TOO_LARGE,
                    "the write has " + command.conditions().size() + " conditions, the limit is " + CONDITIONS_MAX);
        }
        if (command.sizeBytes() <= KEY_BYTES_BOUND) {
            return;
        }
        for (byte[] key : command.keys()) {
            if (key.length > KEY_BYTES_BOUND) {
                throw new ServiceException(
                        ServiceException.Kind.TOO_LARGE,
                        "the key has more than " + KEY_BYTES_BOUND + " bytes, the limit is " + keyBytesMax
                                + " (--max-key-bytes)");
            }
        }
    }
}
