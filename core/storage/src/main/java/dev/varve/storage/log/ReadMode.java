package dev.varve.storage.log;

/** How far a read of a value may go. */
public enum ReadMode {
    /** Only bytes that the operating system has in memory. Never waits. For threads that must not block. */
    MEMORY,
    /** Only mapped bytes. A page that is not in memory waits for the device. */
    MAPPING,
    /** Any bytes, also from the device. */
    DEVICE
}
