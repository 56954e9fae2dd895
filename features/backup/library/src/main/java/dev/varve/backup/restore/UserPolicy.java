package dev.varve.backup.restore;

/** What a restore does with the users of the moment. */
public enum UserPolicy {
    /** Applies the later removals that the repository has. */
    APPLY_REMOVALS,

    /** Restores the users as they were, so that secrets which were removed since then work again. */
    OLD,

    /** Deletes all users, so that the store is open like a new one. */
    DROP
}
