package dev.varve.backupserver;

import java.nio.ByteBuffer;

/** Bytes that are read from the disk while the client receives them. Used by one thread at a time. */
public interface BackupBody {

    /**
     * Writes the next piece. May wait for the disk.
     *
     * @return true if the body is complete
     * @throws dev.varve.service.ServiceException if the rest cannot be read
     */
    boolean fill(ByteBuffer out);

    /** The length of the body; -1 if it is unknown. */
    default long sizeBytes() {
        return -1;
    }

    /** The revision of the store that the body shows. */
    long revision();

    /** How long the next piece must wait, to keep a rate. */
    default long delayNanos() {
        return 0;
    }

    /** The memory for a large entry that is being written or comes next. */
    default long memoryBytes() {
        return 0;
    }

    /** True if a large entry comes next. {@link #fill} may then be called only when there is memory for it. */
    default boolean awaitsMemory() {
        return false;
    }
}
