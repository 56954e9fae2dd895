package dev.varve.commands;

/** Faults that a test can switch on in a {@link ShardLeader}, to show that its checks find them. */
enum PlantedBug {
    LOCK_IGNORES_EXPIRY,
    LATE_PIECE,
    SCAN_IGNORES_PREPARED,
    SPLIT_IGNORES_LOCKS,
    PUT_FOLLOWS_SPLIT
}
