package dev.varve.commands.collections;

/**
 * The sizes at which collections change their layout. They are no part of the format, and tests use tiny ones.
 *
 * @param smallRowsMax the rows that a head may list
 * @param smallHeadBytesMax the size of a head that lists its rows
 * @param listedValueBytesMax a longer value stays outside the head
 * @param singleDeletesMax more adjacent rows are deleted by a range tombstone
 */
public record Thresholds(int smallRowsMax, int smallHeadBytesMax, int listedValueBytesMax, int singleDeletesMax) {

    public static final Thresholds DEFAULTS = new Thresholds(64, 1 << 10, 128, 1000);
}
