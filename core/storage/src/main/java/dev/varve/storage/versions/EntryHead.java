package dev.varve.storage.versions;

import dev.varve.storage.format.RecordType;

/**
 * A log entry to be applied, without its payload.
 *
 * @param type client writes, a configuration, or an entry without changes
 * @param index its index
 * @param term its term
 * @param timeMicros its cluster time
 * @param firstRevision revision of its first client write; if it has none, the revision that the next write will get
 */
public record EntryHead(RecordType type, long index, long term, long timeMicros, long firstRevision) {}
