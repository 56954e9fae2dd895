package dev.varve.backup.restore;

/**
 * What a restore has done.
 *
 * @param incarnation the incarnation of the new store
 * @param deletedKeys keys that had a deadline at the moment, and were deleted
 * @param expiringKeys keys that still have a deadline
 * @param users the users at the moment, without {@code anonymous}, even if they were dropped
 */
public record RestoreResult(RestoredMoment moment, long incarnation, long deletedKeys, long expiringKeys, int users) {}
