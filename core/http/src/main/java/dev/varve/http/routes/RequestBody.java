package dev.varve.http.routes;

import dev.varve.protocol.ProblemException;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.util.Arrays;
import java.util.function.LongFunction;

/**
 * Receives the body of a request. A body with a {@code Content-Length} goes into the array that the store will keep.
 * This array is allocated only after the first {@value #FIRST_BYTES_MAX} bytes, so clients that stall cost little
 * memory, whatever length they announced. A chunked body goes into a growing array, for which the caller reserves
 * memory as it grows. A body that is not kept is counted and discarded. Used only on one event loop.
 */
final class RequestBody {

    private static final int GROWTH_BYTES_MIN = 4096;
    private static final int FIRST_BYTES_MAX = 16 << 10;

    private final long contentLength;
    private final boolean kept;
    private final long limitBytes;
    private final LongFunction<ProblemException> tooLarge;

    private long receivedBytes;
    private byte[] bytes = new byte[0];

    /**
     * Creates the receiver of one body.
     *
     * @param contentLength its size, for which memory is reserved already, or -1 if it is chunked
     * @param kept false to discard it
     * @param limitBytes the maximum size, at least the content length
     * @param tooLarge creates the error for a larger body from its size, or from -1 if that is unknown
     */
    RequestBody(long contentLength, boolean kept, long limitBytes, LongFunction<ProblemException> tooLarge) {
        this.contentLength = contentLength;
        this.kept = kept;
        this.limitBytes = limitBytes;
        this.tooLarge = tooLarge;
    }

    /**
     * Reads the next piece completely.
     *
     * @throws ProblemException if the body is too large
     */
    void take(ByteBuf piece) {
        int count = piece.readableBytes();
        if (receivedBytes + count > limitBytes) {
            throw tooLarge.apply(-1);
        }
        if (kept) {
            ensureRoom(count);
            piece.readBytes(bytes, (int) receivedBytes, count);
        }
        receivedBytes += count;
    }

    /** The number of bytes received. */
    long receivedBytes() {
        return receivedBytes;
    }

    /** The number of bytes that are still to come; the largest number if that is unknown. */
    int missingBytes() {
        return contentLength < 0 ? Integer.MAX_VALUE : Math.clamp(contentLength - receivedBytes, 0, Integer.MAX_VALUE);
    }

    /** Returns whether the body is kept, and its length is not known in advance. */
    boolean grows() {
        return kept && contentLength < 0;
    }

    /** Returns the bytes that have arrived, without a copy. */
    ByteBuf received() {
        return Unpooled.wrappedBuffer(bytes, 0, (int) receivedBytes);
    }

    /** The whole body. The caller owns the array. */
    byte[] bytes() {
        return bytes.length == receivedBytes ? bytes : Arrays.copyOf(bytes, (int) receivedBytes);
    }

    /** Returns the size of the new array that the next piece needs, or 0 if it needs none or is refused. */
    long grownBytes(int count) {
        long needed = receivedBytes + count;
        if (needed <= bytes.length || needed > limitBytes) {
            return 0;
        } else if (contentLength >= 0) {
            return needed <= FIRST_BYTES_MAX ? Math.min(contentLength, FIRST_BYTES_MAX) : contentLength;
        }
        return Math.min(limitBytes, Math.max(Math.max(needed, GROWTH_BYTES_MIN), 2L * bytes.length));
    }

    private void ensureRoom(int count) {
        long grown = grownBytes(count);
        if (grown > 0) {
            bytes = Arrays.copyOf(bytes, (int) grown);
        }
    }
}
