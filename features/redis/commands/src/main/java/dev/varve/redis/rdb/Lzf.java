package dev.varve.redis.rdb;

import static dev.varve.redis.rdb.RdbException.require;

import java.util.Arrays;

/**
 * Expands data that LZF has compressed, piece by piece.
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

    /** How far back a copy reaches. */
    private static final int WINDOW_BYTES = 8 << 10;

    private final RdbInput in;
    private long packedBytesLeft;
    private long plainBytesLeft;

    /** The end of the former pieces. */
    private byte[] window = {};

    // The present literal or copy. A literal has the distance 0.
    private int runLeft;
    private int distance;

    Lzf(RdbInput in, long packedBytes, long plainBytes) {
        this.in = in;
        this.packedBytesLeft = packedBytes;
        this.plainBytesLeft = plainBytes;
    }

    /** Fills an array with the next bytes. */
    void expand(byte[] plain) {
        for (int to = 0; to < plain.length; ) {
            if (runLeft == 0) {
                beginRun(to);
            }
            int count = Math.min(runLeft, plain.length - to);
            if (distance == 0) {
                in.fill(plain, to, count);
            } else {
                for (int from = to - distance; from < to - distance + count; from++) { // It may overlap its source.
                    plain[from + distance] = from < 0 ? window[window.length + from] : plain[from];
                }
            }
            runLeft -= count;
            to += count;
        }
        plainBytesLeft -= plain.length;
        if (plainBytesLeft > 0) {
            slideWindow(plain);
        } else {
            require(runLeft == 0 && packedBytesLeft == 0, DAMAGED);
        }
    }

    private void beginRun(int filledBytes) {
        int control = packedByte();
        int length = control >>> 5;
        if (length == 0) {
            runLeft = control + 1;
            distance = 0;
            packedBytesLeft -= runLeft;
            require(packedBytesLeft >= 0, DAMAGED);
        } else {
            runLeft = length + 2 + (length == 7 ? packedByte() : 0);
            distance = ((control & 0x1f) << Byte.SIZE | packedByte()) + 1;
            require(distance <= window.length + filledBytes, DAMAGED);
        }
    }

    private int packedByte() {
        require(packedBytesLeft-- > 0, DAMAGED);
        return in.unsignedByte();
    }

    private void slideWindow(byte[] piece) {
        int added = Math.min(piece.length, WINDOW_BYTES);
        int kept = Math.min(window.length, WINDOW_BYTES - added);
        window = Arrays.copyOfRange(window, window.length - kept, window.length + added);
        System.arraycopy(piece, piece.length - added, window, kept, added);
    }
}
