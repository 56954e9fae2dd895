package dev.varve.testkit;

/**
 * How much unsynced data survives a power cut. A device writes data back at any time and in any order. These modes are
 * the extremes and the middle of what is possible.
 */
public enum CrashMode {
    /** Nothing survives: names, sizes and bytes are those of the last syncs. */
    FORGET_UNSYNCED(0, 0, 0),
    /** Some names and sizes survive, as from the journal of a file system, but hardly any bytes. */
    MOSTLY_LOST(0.5, 0.5, 0.1),
    /** Each change of a name and each sector survives with a probability of one half. */
    HALF_LOST(0.5, 0.5, 0.5),
    /** Nearly everything survives, with holes in the newest data. */
    MOSTLY_KEPT(0.9, 0.9, 0.9),
    /** Names and sizes survive, but no bytes: a renamed file is full of zeroes. */
    NAMES_WITHOUT_BYTES(1, 1, 0),
    /** All bytes survive, but no unsynced name. */
    BYTES_WITHOUT_NAMES(0, 1, 1);

    private final double names;
    private final double sizes;
    private final double sectors;

    CrashMode(double names, double sizes, double sectors) {
        this.names = names;
        this.sizes = sizes;
        this.sectors = sectors;
    }

    /** Returns the probability that an unsynced change of a directory survives. */
    double names() {
        return names;
    }

    /** Returns the probability that the newest size of a file survives. */
    double sizes() {
        return sizes;
    }

    /** Returns the probability that an unsynced sector survives. */
    double sectors() {
        return sectors;
    }
}
