package dev.varve.storage.log;

/** How far a read of a value may go. */
public enum ReadMode {
    /** Only bytes that the operating system has in memory. Never waits. For threads that must not block. */
    MEMORY,
    /** Only mapped bytes. A page that is not in memory waits for the device. */
    MAPPING,
    /** Mapped bytes, or else those in memory. It makes as many system calls as {@link #DEVICE}. */
    MAPPING_OR_MEMORY,
    /** Any bytes, also from the device. */
    DEVICE
}
