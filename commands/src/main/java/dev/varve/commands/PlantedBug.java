package dev.varve.commands;

/** Faults that a test can switch on in a {@code ShardLeader} or a sequencer, to show that its checks find them. */
public enum PlantedBug {
    LOCK_IGNORES_EXPIRY,
    LATE_PIECE,
    SPLIT_IGNORES_LOCKS,
    PUT_FOLLOWS_SPLIT,
    MERGE_HAS_NO_DRAIN,
    PAGE_KEEPS_GENERATIONS,
    SWEEP_IGNORES_INTAKE,
    TRIM_IGNORES_INTAKE,
    COMMAND_IGNORES_FREEZE,
    RAISE_IGNORES_FREEZE,
    DELETION_IGNORES_DECISIONS,
    FINISH_IGNORES_COUNT,
    FINISH_IGNORES_PENDING_RANGE,
    SWEEP_FREES_KEY_EARLY,
    SWEEP_IGNORES_LEASE
}
