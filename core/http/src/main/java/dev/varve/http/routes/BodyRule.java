package dev.varve.http.routes;

import dev.varve.protocol.ProblemException;
import dev.varve.protocol.ReadJson;
import dev.varve.service.SizeLimits;
import dev.varve.service.admin.UserAdmin;
import dev.varve.storage.memory.Allocator;

/** Whether and how a request's body is read, its maximum size, and the memory that it needs. */
public enum BodyRule {
    /** The request needs no body. A short one is discarded, so that the connection can stay open. */
    NONE {
        @Override
        long bytesMax(SizeLimits limits) {
            return DISCARDED_BYTES_MAX;
        }

        @Override
        long memoryBytes(long bodyBytes) {
            return 0;
        }

        @Override
        ProblemException tooLarge(long actualBytes, SizeLimits limits) {
            return Limits.uselessBody(DISCARDED_BYTES_MAX);
        }
    },

    /** A change takes no body. A short one is read, so that {@link UnknownParameters} can refuse its content. */
    EMPTY {
        @Override
        long bytesMax(SizeLimits limits) {
            return DISCARDED_BYTES_MAX;
        }

        @Override
        long memoryBytes(long bodyBytes) {
            return bodyBytes;
        }

        @Override
        ProblemException tooLarge(long actualBytes, SizeLimits limits) {
            return Limits.bodyTooLarge(actualBytes, 0, "Send the request without a body");
        }
    },

    /** The body is a value. */
    VALUE {
        @Override
        long bytesMax(SizeLimits limits) {
            return limits.valueBytesMax();
        }

        @Override
        long memoryBytes(long bodyBytes) {
            return Allocator.sizeOf(bodyBytes);
        }

        @Override
        ProblemException tooLarge(long actualBytes, SizeLimits limits) {
            return Limits.valueTooLarge(actualBytes, limits);
        }
    },

    /** The body is a short JSON document. */
    DOCUMENT {
        @Override
        long bytesMax(SizeLimits limits) {
            return DISCARDED_BYTES_MAX;
        }

        @Override
        long memoryBytes(long bodyBytes) {
            return bodyBytes;
        }

        @Override
        ProblemException tooLarge(long actualBytes, SizeLimits limits) {
            return Limits.bodyTooLarge(actualBytes, DISCARDED_BYTES_MAX, "Send a shorter document");
        }
    },

    /** The body is a user as JSON. */
    USER {
        @Override
        long bytesMax(SizeLimits limits) {
            return DISCARDED_BYTES_MAX;
        }

        @Override
        long memoryBytes(long bodyBytes) {
            return bodyBytes;
        }

        @Override
        ProblemException tooLarge(long actualBytes, SizeLimits limits) {
            return Limits.bodyTooLarge(
                    actualBytes,
                    DISCARDED_BYTES_MAX,
                    "A user can have " + UserAdmin.RIGHTS_MAX
                            + " rights at most, within that size. Give one right to a prefix that several keys share");
        }
    },

    /** The body names keys and ranges to read. */
    READ {
        @Override
        long bytesMax(SizeLimits limits) {
            return ReadJson.BODY_BYTES_MAX;
        }

        @Override
        long memoryBytes(long bodyBytes) {
            return ReadHandler.memoryBytes(bodyBytes);
        }

        @Override
        ProblemException tooLarge(long actualBytes, SizeLimits limits) {
            return Limits.bodyTooLarge(actualBytes, ReadJson.BODY_BYTES_MAX, "Send several reads");
        }
    },

    /** The body is a batch as JSON. Memory holds its text, the strings, and the arrays of keys and values. */
    BATCH {
        @Override
        long bytesMax(SizeLimits limits) {
            return Limits.batchBodyBytesMax(limits);
        }

        @Override
        long memoryBytes(long bodyBytes) {
            return 3 * bodyBytes;
        }

        @Override
        ProblemException tooLarge(long actualBytes, SizeLimits limits) {
            return Limits.batchBodyTooLarge(actualBytes, bytesMax(limits), 2);
        }
    },

    /** The body is a batch whose JSON names each operation and its members, and may have base64. */
    OPERATIONS {
        @Override
        long bytesMax(SizeLimits limits) {
            return Limits.operationsBodyBytesMax(limits);
        }

        @Override
        long memoryBytes(long bodyBytes) {
            return 3 * bodyBytes;
        }

        @Override
        ProblemException tooLarge(long actualBytes, SizeLimits limits) {
            return Limits.batchBodyTooLarge(actualBytes, bytesMax(limits), 4);
        }
    };

    /** The maximum size of a body that is discarded. */
    static final int DISCARDED_BYTES_MAX = 64 << 10;

    /** The maximum size of a body. */
    abstract long bytesMax(SizeLimits limits);

    /** The memory that a body of this size needs. */
    abstract long memoryBytes(long bodyBytes);

    /**
     * Creates the refusal of a larger body.
     *
     * @param actualBytes its size, or -1 if it is unknown
     */
    abstract ProblemException tooLarge(long actualBytes, SizeLimits limits);

    /** Returns whether the handler receives the body. */
    boolean keeps() {
        return this != NONE;
    }
}
