package dev.varve.backup.restore;

import dev.varve.backup.format.BackupName;
import java.time.Instant;

/**
 * The state that a restore has reached.
 *
 * @param backup the backup from which it started
 * @param time the wall-clock time of the last replayed entry, or that of the backup
 * @param index index of the last entry, which may have been replayed in part
 * @param revision the last restored revision
 */
public record RestoredMoment(BackupName backup, Instant time, long index, long revision) {

    /** Returns the revision as the old cluster showed it. */
    public String revisionText() {
        return BackupName.revisionText(backup.incarnation(), revision);
    }
}
