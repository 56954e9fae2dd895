package dev.varve.storage.files;

/** The owner of the log. */
public enum LogOwner {
    /** This node alone. All entries in the log are committed, and are applied when the store is opened. */
    STORE,
    /**
     * A Raft group, which decides what is committed. Entries stay readable for other nodes until they are truncated.
     */
    GROUP
}
