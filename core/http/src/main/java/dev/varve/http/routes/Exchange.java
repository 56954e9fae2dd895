package dev.varve.http.routes;

import dev.varve.http.net.PendingAnswer;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.Problem;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.operations.Result;
import dev.varve.service.ServiceException;
import dev.varve.service.WriteOutcome;
import dev.varve.service.uploads.Upload;
import dev.varve.storage.Durability;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The answer to a write, or any other answer without content, such as an error. */
final class Exchange extends PendingAnswer implements WriteOutcome {

    private final Request request;
    private final @Nullable Durability asked;
    private final WriteAnswer form;
    private long revision;
    private List<Result> results = List.of();
    private long presentRevision;

    // Only for a write that was submitted.
    private @Nullable Write write;
    private int bodyBytes;
    private long submittedNanos;
    private @Nullable Upload upload;

    /**
     * Creates the answer to a request.
     *
     * @param leaseBytes the memory that the request holds until it is answered
     * @param asked the durability that the client asked for, or null
     * @param form how the route answers
     */
    Exchange(
            HttpConnection connection, Request request, long leaseBytes, @Nullable Durability asked, WriteAnswer form) {
        super(connection, leaseBytes);
        this.request = request;
        this.asked = asked;
        this.form = form;
    }

    /** Keeps what describes the request if it turns out slow, or is sampled. */
    void submitted(Write submitted, int bytes, long nowNanos) {
        write = submitted;
        bodyBytes = bytes;
        submittedNanos = nowNanos;
    }

    /** Closes an upload when the write has ended. */
    void finishes(Upload stored) {
        upload = stored;
    }

    @Override
    protected void completed() {
        if (upload != null) {
            if (revision > 0) {
                upload.finished();
            }
            upload.close(() -> {});
        }
    }

    /** The keys that the write names; none if it was not submitted. */
    List<byte[]> keys() {
        return write == null ? List.of() : write.keys();
    }

    @Override
    protected long requestBytes() {
        return request.sizeBytes() + bodyBytes;
    }

    @Override
    protected long submittedNanos(long otherwise) {
        return write == null ? otherwise : submittedNanos;
    }

    @Override
    public void committed(long committedRevision, List<Result> found) {
        revision = committedRevision;
        results = found;
        complete(null);
    }

    @Override
    public void conditionFailed(int condition, long keyRevision) {
        presentRevision = keyRevision;
        complete(keyRevision == Outcome.ConditionFailed.TOO_OLD ? Problems.tooOld(condition) : form.unmet(condition));
    }

    @Override
    public void failed(ServiceException failure) {
        complete(Problems.of(failure));
    }

    @Override
    public Request request() {
        return request;
    }

    @Nullable
    Durability asked() {
        return asked;
    }

    /** The revision of the write; 0 if there is none. */
    long revision() {
        return revision;
    }

    /** The results of the operations of the write. */
    List<Result> results() {
        return results;
    }

    /** Encodes the answer. */
    ByteBuf encode(AnswerWriter answers, ByteBufAllocator allocator, boolean close) {
        Problem problem = problem();
        if (problem == null) {
            return form.success().encode(answers, allocator, close, this);
        }
        boolean tagged = problem.code() == ErrorCode.PRECONDITION_FAILED && form.tagged();
        return answers.problem(allocator, request, close, problem, tagged ? presentRevision : 0);
    }
}
