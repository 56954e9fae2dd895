package dev.varve.storage.compaction;

import java.util.Set;

/**
 * What a quiet store knows about the log that only its tables need, and about its disk.
 *
 * @param ids the ids of the log segments that may be collected
 * @param storedPart the expected size of a moved frame as a part of its size in the log
 * @param scattered true if scans would be faster with the values in key order
 * @param spareBytes disk space that a pass may use for new files
 */
public record ColdLog(Set<Long> ids, double storedPart, boolean scattered, long spareBytes) {}
