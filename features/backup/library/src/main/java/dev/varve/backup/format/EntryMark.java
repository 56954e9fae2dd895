package dev.varve.backup.format;

import dev.varve.storage.format.Epochs;
import dev.varve.storage.log.LogEntry;
import dev.varve.storage.manifest.ReplayStart;

/**
 * Identifies an entry of the log, and so the whole history up to it. Index and term are not enough: a single server
 * that was reset to an old copy of its disk uses both again.
 *
 * @param index index of the entry; 0 before the first entry
 * @param term its term
 * @param timeMicros its cluster time
 */
public record EntryMark(long index, long term, long timeMicros) {

    public static EntryMark of(LogEntry entry) {
        return new EntryMark(entry.index(), entry.term(), entry.timeMicros());
    }

    /** Returns the mark of the last entry in a checkpoint. */
    public static EntryMark of(ReplayStart checkpoint) {
        return new EntryMark(checkpoint.appliedIndex(), checkpoint.appliedTerm(), checkpoint.timeMicros());
    }

    /** The number of recoveries of the group before this entry. */
    public int epoch() {
        return Epochs.of(term);
    }

    /** True if both marks end the same history. All empty histories are the same. */
    public boolean matches(EntryMark other) {
        return equals(other) || (index == 0 && other.index == 0);
    }
}
