package dev.varve.sequencer.operations;

/**
 * The answer to some {@link UnchangedSince} questions.
 *
 * @param held how many have the answer yes, up to the first no
 * @param isTooOld whether that no only means that its revision is too old to tell
 */
public record UnchangedCount(int held, boolean isTooOld) {

    private static final long TOO_OLD = 1L << Integer.SIZE;

    /** Returns one number for messages. */
    public long encode() {
        return held | (isTooOld ? TOO_OLD : 0);
    }

    /** The inverse of {@link #encode}. */
    public static UnchangedCount decode(long number) {
        return new UnchangedCount((int) (number & Integer.MAX_VALUE), (number & TOO_OLD) != 0);
    }
}
