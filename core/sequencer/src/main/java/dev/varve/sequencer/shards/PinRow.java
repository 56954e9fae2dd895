package dev.varve.sequencer.shards;

import java.nio.ByteBuffer;
import java.util.Arrays;

/** The key of the root's row that protects a boundary from the balancer's merges: {@code docs/formats/catalogue.md}. */
public final class PinRow {

    /** The first byte of the keys of these rows. */
    public static final byte KIND = 37;

    private PinRow() {}

    /** Returns the key of the row for the first key of a shard. */
    public static byte[] key(byte[] boundary) {
        return ByteBuffer.allocate(1 + boundary.length).put(KIND).put(boundary).array();
    }

    /** Returns the boundary in the key of a row. */
    public static byte[] boundary(byte[] key) {
        return Arrays.copyOfRange(key, 1, key.length);
    }
}
