package dev.varve.http.net;

import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.Problem;
import dev.varve.sequencer.sharing.Tenant;
import org.jspecify.annotations.Nullable;

/**
 * An answer in the queue of a connection, which sends answers in the order of the requests.
 *
 * <p>Thread safety: any one thread calls {@link #complete} once. This publishes everything that the thread wrote
 * before. All other methods are for the event loop.
 */
public abstract class PendingAnswer {

    private final Connection connection;

    /** The thread that completes the answer does not touch the connection, which is in another processor's cache. */
    private final EventLoopContext loop;

    private final long leaseBytes;
    private final Tenant leaseTenant;

    /** See {@link Intake#earlyNanos}. */
    private final long earlyNanos;

    /** The failure passed to {@link #complete}. */
    private @Nullable Problem result;

    /** The answer that was completed before this one; see {@link EventLoopContext}. */
    @Nullable
    PendingAnswer previouslyCompleted;

    // For the event loop only. The answer that is sent, which differs from the result if the deadline passed first.
    private boolean answerable;
    private @Nullable Problem problem;

    /** @param leaseBytes the memory that the request holds until {@link #complete} is called */
    protected PendingAnswer(Connection connection, long leaseBytes) {
        this.connection = connection;
        this.loop = connection.loop();
        this.leaseBytes = leaseBytes;
        this.leaseTenant = connection.intake().leaseTenant();
        this.earlyNanos = connection.intake().earlyNanos();
    }

    /** The request that this answer belongs to. */
    public abstract TimedRequest request();

    /** The size of the request. */
    protected long requestBytes() {
        return request().sizeBytes();
    }

    /** When the request was submitted, so that the connection could read the next one. Otherwise the given time. */
    protected long submittedNanos(long otherwise) {
        return otherwise;
    }

    /**
     * Records the result. Called once, from any thread.
     *
     * @param failure null if the request succeeded
     */
    protected final void complete(@Nullable Problem failure) {
        result = failure;
        loop.completed(this);
    }

    /** Called on the event loop after {@link #complete}, before the connection sends its answers. */
    protected void completed() {}

    /** Returns whether the deadline of a request that has no answer has passed. */
    protected boolean isLate(long now) {
        return now - request().deadlineNanos() > 0;
    }

    /** Sets the answer without waiting for {@link #complete}, for refusals and passed deadlines. */
    public final void settle(@Nullable Problem answer) {
        answerable = true;
        problem = answer;
    }

    /** Sets the answer from the result, unless the deadline passed first. */
    final void settleByResult() {
        if (!answerable) {
            settle(result);
        }
    }

    final Connection connection() {
        return connection;
    }

    final long earlyNanos() {
        return earlyNanos;
    }

    final long leaseBytes() {
        return leaseBytes;
    }

    /** Who is charged for the memory of the request. */
    public final Tenant leaseTenant() {
        return leaseTenant;
    }

    final boolean answerable() {
        return answerable;
    }

    /** The error to answer with; null if the request succeeded. */
    public final @Nullable Problem problem() {
        return problem;
    }

    final @Nullable ErrorCode error() {
        return problem == null ? null : problem.code();
    }
}
