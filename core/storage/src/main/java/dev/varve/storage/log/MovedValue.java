package dev.varve.storage.log;

/**
 * The new place of a value that was moved.
 *
 * @param position the {@link LogPosition} of its frame
 * @param codec its compression there: see {@link dev.varve.storage.format.Frames}
 * @param storedLength its length there
 */
public record MovedValue(long position, int codec, int storedLength) {}
