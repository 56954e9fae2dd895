package dev.varve.backup.restore;

/**
 * What to restore.
 *
 * @param dropUsers true to delete all users, so that the store is open like a new one
 */
public record RestoreOptions(Moment moment, DeadlinePolicy deadlines, boolean dropUsers) {

    /** Keeps deadlines and users. */
    public static RestoreOptions to(Moment moment) {
        return new RestoreOptions(moment, DeadlinePolicy.KEEP, false);
    }
}
