package dev.varve.transfer;

import java.io.IOException;
import java.io.InputStream;
import java.util.Arrays;

/** Compares values of any length. */
public final class Streams {

    private static final int BLOCK_BYTES = 256 << 10;

    private Streams() {}

    /** Reads both streams up to their first difference, or to their end. */
    public static boolean haveSameBytes(InputStream one, InputStream other) throws IOException {
        byte[] block;
        do {
            block = one.readNBytes(BLOCK_BYTES);
            if (!Arrays.equals(block, other.readNBytes(BLOCK_BYTES))) {
                return false;
            }
        } while (block.length > 0);
        return true;
    }
}
