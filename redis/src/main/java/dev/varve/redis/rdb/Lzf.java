package dev.varve.redis.rdb;

import static dev.varve.redis.rdb.RdbException.require;

/**
 * Expands data that LZF has compressed.
 *
 * <pre>
 * literal = 000LLLLL bytes{L + 1}
 * copy    = LLLDDDDD [more:u8 if L is 7] d:u8      repeats L + more + 2 bytes, from 256 D + d + 1 bytes back
 * </pre>
 */
final class Lzf {

    /** Three bytes stand for up to 264. */
    static final int RATIO_MAX = 88;

    static final String DAMAGED = "a compressed string is damaged";

    private Lzf() {}

    /** Fills an array exactly, and returns it. */
    static byte[] expand(byte[] packed, byte[] plain) {
        int to = 0;
        for (int from = 0; from < packed.length; ) {
            int control = packed[from++] & 0xff;
            int length = control >>> 5;
            if (length == 0) {
                length = control + 1;
                require(length <= packed.length - from && length <= plain.length - to, DAMAGED);
                System.arraycopy(packed, from, plain, to, length);
                from += length;
                to += length;
                continue;
            }
            require(packed.length - from >= (length == 7 ? 2 : 1), DAMAGED);
            length += 2 + (length == 7 ? packed[from++] & 0xff : 0);
            int distance = ((control & 0x1f) << Byte.SIZE | (packed[from++] & 0xff)) + 1;
            require(distance <= to && length <= plain.length - to, DAMAGED);
            for (int end = to + length; to < end; to++) { // A copy may overlap its source.
                plain[to] = plain[to - distance];
            }
        }
        require(to == plain.length, DAMAGED);
        return plain;
    }
}
