package dev.varve.service;

import dev.varve.commands.Command;
import dev.varve.storage.StoreOptions;

/**
 * The largest keys, values and writes that the store takes.
 *
 * @param keyBytesMax longest key
 * @param valueBytesMax longest value
 * @param writeBytesMax largest write: keys, values, and {@link #CHANGE_BYTES} for each change
 */
public record SizeLimits(int keyBytesMax, int valueBytesMax, int writeBytesMax) {

    /** What each change counts besides its key and its value. */
    public static final int CHANGE_BYTES = StoreOptions.CHANGE_BYTES;

    /** Nodes send the number of conditions, and the length of a key, in 16 bits. */
    public static final int CONDITIONS_MAX = 65_535;

    private static final int KEY_BYTES_BOUND = 65_535;

    /** The limits of a store with these options. */
    public static SizeLimits of(StoreOptions options) {
        return new SizeLimits(options.maxKeyBytes(), options.maxValueBytes(), options.maxBatchBytes());
    }

    /**
     * Refuses a command that no node could send to the leader. The leader checks what the command stores.
     *
     * @throws ServiceException if the command is too large
     */
    void check(Command command) {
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
                        "the key has " + key.length + " bytes, the limit is " + keyBytesMax + " (--max-key-bytes)");
            }
        }
    }
}
