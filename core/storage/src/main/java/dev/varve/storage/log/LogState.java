package dev.varve.storage.log;

/**
 * The state of the log after a record. The next record must follow it.
 *
 * @param lastIndex index of the last entry
 * @param lastTerm its term
 * @param nextRevision revision of the next client write
 * @param timeMicros cluster time of the last record
 */
public record LogState(long lastIndex, long lastTerm, long nextRevision, long timeMicros) {}
