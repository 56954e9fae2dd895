package dev.varve.backup.restore;

/** What to restore. */
public record RestoreOptions(Moment moment, DeadlinePolicy deadlines, UserPolicy users) {

    /** Keeps deadlines, and applies later removals of users. */
    public static RestoreOptions to(Moment moment) {
        return new RestoreOptions(moment, DeadlinePolicy.KEEP, UserPolicy.APPLY_REMOVALS);
    }
}
