package dev.varve.http.routes;

import dev.varve.protocol.Problem;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * How a route answers its writes.
 *
 * @param success encodes the answer to a write that was made
 * @param unmet the error if a condition of the write does not hold; null if no write of the route has one
 * @param tagged true if that error has the revision of the key as {@code ETag}
 * @param inBatch true if that error has the index of the condition
 */
record WriteAnswer(Success success, @Nullable Problem unmet, boolean tagged, boolean inBatch) {

    WriteAnswer(Success success, @Nullable Problem unmet, boolean tagged) {
        this(success, unmet, tagged, false);
    }

    /** The error if a condition does not hold; a batch has several, and tells which one it was. */
    Problem unmet(int condition) {
        Problem problem = Objects.requireNonNull(unmet, "the write has a condition");
        return inBatch ? new Problem(problem.code(), problem.detail(), problem.remedy(), condition) : problem;
    }

    /** Encodes the answer to a write that was made. */
    @FunctionalInterface
    interface Success {
        ByteBuf encode(AnswerWriter answers, ByteBufAllocator allocator, boolean close, Exchange exchange);
    }

    /** 200 without a body, which also answers an empty batch. */
    static final WriteAnswer OK = new WriteAnswer(AnswerWriter::written, null, false);

    /** 200 without a body, or the given error. */
    static WriteAnswer okUnless(Problem unmet) {
        return new WriteAnswer(AnswerWriter::written, unmet, false);
    }
}
