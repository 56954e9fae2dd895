package dev.varve.systemtests.chaos;

import java.util.Locale;

/** A property of a run that gets its own verdict. */
enum Check {
    /** Calls are linearizable, commands are serializable, and the accounts keep their sum in each read. */
    HISTORIES,
    /** In the end all nodes and replicas hold the same, and each acknowledged write. */
    LOST_WRITES,
    /** Scans and counts are strictly serializable, also within scripts and transactions. */
    SCANS,
    /** A transaction fails if its watched key was created, also if that key is missing again. */
    WATCHED_KEYS,
    /** A write has a higher revision than each write that was acknowledged before it began. */
    REVISIONS,
    /**
     * A watch reports each command once, in the order of real time. The accounts keep their sum after each line, and
     * agree with the answers. No message is missed.
     */
    WATCHES,
    /** Each restored moment agrees with real time, and keeps the sum of the accounts. The latest has all keys. */
    RESTORED_MOMENTS,
    /** The cluster recovers from each fault, and no node ends by itself. */
    LIVENESS,
    /** Each error that a client gets is documented for its request. */
    ANSWERS,
    /** The test's own parts work, and the run has done enough. */
    HARNESS;

    /** Returns whether a violation ends the faults, since further ones could destroy its traces in the nodes' data. */
    boolean endsFaults() {
        return this == HISTORIES || this == LOST_WRITES;
    }

    boolean needsShards() {
        return this == RESTORED_MOMENTS;
    }

    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT).replace('_', ' ');
    }
}
