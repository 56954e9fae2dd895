package dev.varve.backup.source;

import dev.varve.backup.format.EntryMark;
import dev.varve.storage.log.LogEntry;
import java.util.List;

/**
 * Entries that a leader has applied and fsynced.
 *
 * @param incarnation incarnation of the store
 * @param previous the node's entry at the requested index; its last entry if its log ends before that index. It has
 *     the term 0 if a shard has only the entries after it
 * @param entries the entries after the requested index, with plain checksums; may be empty
 * @param complete true if no further write was acknowledged before {@code wallMicros}
 * @param wallMicros the node's wall clock
 * @param clusterMicros its cluster time at the same moment
 */
public record LogAnswer(
        long incarnation,
        EntryMark previous,
        List<LogEntry> entries,
        boolean complete,
        long wallMicros,
        long clusterMicros) {}
