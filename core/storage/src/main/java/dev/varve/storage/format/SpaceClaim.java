package dev.varve.storage.format;

/** How much of the log's reserve for deletes a write may use. */
public enum SpaceClaim {
    /** The write only deletes, or changes system data. It may use the whole reserve. */
    DELETES,
    /**
     * The write removes members of a collection, and must put its head for that. It may use half of the reserve. So a
     * queue drains on a full disk, and the other half stays for deletes of whole keys.
     */
    SHRINKING,
    /** The write adds data. It must leave the reserve free. */
    DATA;

    /**
     * Returns the claim of a write.
     *
     * @param puts whether it puts a key or a row, or has a message
     * @param shrinks whether it is marked as removing members and adding none
     */
    public static SpaceClaim of(boolean puts, boolean shrinks) {
        if (!puts) {
            return DELETES;
        }
        return shrinks ? SHRINKING : DATA;
    }

    /** Returns the part of a reserve that such a write must leave free. */
    public long keptOf(long reserveBytes) {
        return switch (this) {
            case DELETES -> 0;
            case SHRINKING -> reserveBytes / 2;
            case DATA -> reserveBytes;
        };
    }
}
