package dev.varve.testkit;

import dev.varve.storage.format.RecordHeader;
import java.util.random.RandomGenerator;

/** Chooses bits to flip. */
final class Flips {

    private Flips() {}

    /** A bit of the bytes that are {@link #used}. */
    static long usedBit(byte[] bytes, RandomGenerator random) {
        return random.nextLong(8L * Math.max(1, used(bytes)));
    }

    /**
     * The bytes up to the last one that is not zero. Behind many zeroes stands only the mark that closing leaves at the
     * end of the log.
     */
    static int used(byte[] bytes) {
        int used = end(bytes, bytes.length);
        int before = end(bytes, Math.max(0, used - RecordHeader.BYTES));
        return used - before > 1_000 ? before : used;
    }

    private static int end(byte[] bytes, int from) {
        int end = from;
        while (end > 0 && bytes[end - 1] == 0) {
            end--;
        }
        return end;
    }
}
