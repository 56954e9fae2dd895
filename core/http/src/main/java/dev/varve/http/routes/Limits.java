package dev.varve.http.routes;

import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.ProblemException;
import dev.varve.service.RangeQuery;
import dev.varve.service.SizeLimits;
import org.jspecify.annotations.Nullable;

/**
 * The errors for requests that are too large. Each names the limit, the actual size, and the option that raises the
 * limit.
 */
final class Limits {

    private Limits() {}

    static void checkKey(byte[] key, SizeLimits limits) {
        if (key.length > limits.keyBytesMax()) {
            throw keyTooLarge(key.length, limits);
        }
    }

    /** A bound may be one byte longer than a key: the first key after the longest one is a bound. */
    static void checkBound(byte @Nullable [] bound, SizeLimits limits) {
        if (bound != null && bound.length > limits.keyBytesMax() + 1) {
            throw keyTooLarge(bound.length, limits);
        }
    }

    /** Returns the range that a body names by a prefix or by bounds, if these are not too long. */
    static RangeQuery range(
            byte @Nullable [] prefix, byte @Nullable [] start, byte @Nullable [] end, SizeLimits limits) {
        checkBound(prefix, limits);
        checkBound(start, limits);
        checkBound(end, limits);
        return prefix == null ? RangeQuery.between(start, end) : RangeQuery.prefix(prefix);
    }

    static ProblemException keyTooLarge(long actualBytes, SizeLimits limits) {
        return tooLarge(ErrorCode.KEY_TOO_LARGE, "The key has ", actualBytes, limits.keyBytesMax(), "--max-key-bytes");
    }

    static ProblemException valueTooLarge(long actualBytes, SizeLimits limits) {
        return tooLarge(
                ErrorCode.VALUE_TOO_LARGE,
                "The value has ",
                actualBytes,
                limits.valueBytesMax(),
                "--max-value-bytes, whose default grows with --memory");
    }

    static ProblemException stringTooLarge(long actualBytes, SizeLimits limits) {
        return tooLarge(
                ErrorCode.VALUE_TOO_LARGE,
                "The value has ",
                actualBytes,
                limits.stringBytesMax(),
                "--max-string-bytes");
    }

    static ProblemException batchTooLarge(long actualBytes, SizeLimits limits) {
        return tooLarge(
                ErrorCode.BATCH_TOO_LARGE,
                "The changes of the batch, counted as key, value and " + SizeLimits.CHANGE_BYTES + " bytes, have ",
                actualBytes,
                limits.writeBytesMax(),
                "--max-batch-bytes");
    }

    /** The size of a body for which there must be memory. A larger one, of a batch, needs all that there is. */
    static long bodyBytesMax(SizeLimits limits) {
        return Math.max(limits.valueBytesMax(), batchBodyBytesMax(limits));
    }

    /**
     * The maximum size of a batch as JSON. It is twice the limit for keys and values, to leave room for quotation marks
     * and escapes.
     */
    static long batchBodyBytesMax(SizeLimits limits) {
        return 2L * limits.writeBytesMax();
    }

    /** The maximum size of a batch that names its operations. It may have one value of the largest size as base64. */
    static long operationsBodyBytesMax(SizeLimits limits) {
        return Math.max(2 * batchBodyBytesMax(limits), limits.valueBytesMax() / 3 * 4L + limits.writeBytesMax() / 8);
    }

    /** @param times how many times as large as the batch its JSON may be */
    static ProblemException batchBodyTooLarge(long actualBytes, long limitBytes, int times) {
        return tooLarge(
                ErrorCode.BATCH_TOO_LARGE,
                "The JSON of the batch has ",
                actualBytes,
                limitBytes,
                "--max-batch-bytes, which allows " + (times == 2 ? "twice" : times + " times")
                        + " its value for the JSON"
                        + (times == 2 ? "" : ". For one large value, raise --max-value-bytes or --memory"));
    }

    /** @param otherRemedy continues the advice to send less; may be empty */
    static ProblemException tooManyEntries(String detail, String otherRemedy) {
        return new ProblemException(ErrorCode.BATCH_TOO_LARGE, detail, "Send the batch in parts" + otherRemedy + ".");
    }

    /** The error for a large body on a route that needs none. */
    static ProblemException uselessBody(long limitBytes) {
        return new ProblemException(
                ErrorCode.TOO_LARGE,
                "This route needs no body, and ignores one of at most " + limitBytes + " bytes.",
                "Send the request without a body.");
    }

    /**
     * Creates the refusal of a body whose limit no option raises.
     *
     * @param actualBytes its size, or -1 if it is unknown
     */
    static ProblemException bodyTooLarge(long actualBytes, long limitBytes, String remedy) {
        return new ProblemException(
                ErrorCode.TOO_LARGE,
                "The body " + (actualBytes < 0 ? "is too large" : "has " + actualBytes + " bytes")
                        + ", and the limit of this route is " + limitBytes + " bytes.",
                remedy + "; nothing was changed.");
    }

    private static ProblemException tooLarge(
            ErrorCode code, String what, long actualBytes, long limitBytes, String option) {
        return new ProblemException(
                code,
                what + (actualBytes < 0 ? "more than " + limitBytes : actualBytes) + " bytes; the limit is "
                        + limitBytes + " bytes.",
                "Send less, or start the server with a larger " + option + ".");
    }
}
