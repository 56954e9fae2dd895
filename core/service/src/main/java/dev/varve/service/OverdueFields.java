package dev.varve.service;

import dev.varve.storage.Snapshot;

/**
 * Judges the deadlines of the fields of hashes for one snapshot of a read. A field is absent once the logged time has
 * reached its deadline, so all nodes agree. Not thread-safe.
 */
final class OverdueFields {

    private final Reading reading;
    private final Snapshot snapshot;

    /** The clock when the read began. All parts of an answer must have the same fields. */
    private final long latestMicros;

    private long passedMicros = -1;

    OverdueFields(Reading reading, Snapshot snapshot) {
        this.reading = reading;
        this.snapshot = snapshot;
        this.latestMicros = reading.latestMicros();
    }

    /**
     * Returns whether a deadline has passed. May read the disk.
     *
     * @throws ReadStop if only the clock says so. The read must then begin again, when the log has the time
     */
    boolean hasPassed(long deadlineMicros) {
        if (deadlineMicros > latestMicros) {
            return false;
        } else if (passedMicros < 0) {
            passedMicros =
                    reading.isStale() ? latestMicros : reading.replica.overdue().passedMicros(snapshot.revision());
        }
        if (deadlineMicros > passedMicros && !reading.hasPresentTime()) {
            throw new ReadStop(ReadStop.Need.PRESENT_TIME);
        }
        return deadlineMicros <= passedMicros;
    }

    /** Returns whether any deadline may have counted as passed. */
    boolean mayHaveHidden() {
        return passedMicros >= 0;
    }
}
