package dev.varve.storage.format;

/**
 * The epoch of a Raft group counts its recoveries after a lost majority. It is the upper half of each term. So all
 * terms of an epoch lie above those of the earlier ones, wherever terms are compared.
 */
public final class Epochs {

    private Epochs() {}

    /** Returns the epoch of a term; 0 in a group that was never recovered. */
    public static int of(long term) {
        return (int) (term >>> Integer.SIZE);
    }

    /** Returns the lowest term of an epoch. */
    public static long firstTerm(int epoch) {
        return (long) epoch << Integer.SIZE;
    }
}
