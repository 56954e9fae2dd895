package dev.varve.storage.versions;

/**
 * The oldest revision whose versions are kept for snapshots or cursors.
 *
 * @param revision the revision, which later writes have passed
 * @param ageNanos the time since it was last registered
 * @param readers the number of its open snapshots and cursors
 * @param thread the name of the thread that registered it last; empty if that has none
 */
public record OldestReader(long revision, long ageNanos, int readers, String thread) {}
