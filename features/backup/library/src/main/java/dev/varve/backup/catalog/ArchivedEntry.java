package dev.varve.backup.catalog;

import dev.varve.storage.log.LogEntry;
import java.time.Instant;

/**
 * An entry of the log archive.
 *
 * @param entry the entry, with plain checksums
 * @param time when it was logged, by the leader's wall clock
 * @param offsetMicros the leader's wall clock less its cluster time
 */
public record ArchivedEntry(LogEntry entry, Instant time, long offsetMicros) {}
