package dev.varve.replication.raft;

import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.error.RaftError;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.files.HeldFiles;
import dev.varve.storage.log.Segment;
import dev.varve.storage.manifest.ReplayStart;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Truncates the start of the log, as far as tables hold its entries: when it has grown by what {@link LogRetention}
 * allows, and when the disk fills up. JRaft truncates the log at each of its checkpoints, up to the one before.
 * Thread-safe.
 */
public final class LogTruncation {

    private static final Logger logger = LoggerFactory.getLogger(LogTruncation.class);

    /** Pause after a failed checkpoint before the next attempt. */
    private static final int RETRY_MILLIS = 10_000;

    private final NodeImpl node;
    private final StateMachine state;
    private final VarveLogStorage storage;
    private final LogRetention retention;
    private final Executor pool;
    private final RaftTransport transport;

    /** True while another attempt is scheduled. */
    private final AtomicBoolean retryDue = new AtomicBoolean();

    /** The checkpoint that members fetch from this node, or have just fetched; null if there is none. */
    private volatile @Nullable ReplayStart sent;

    private volatile boolean closed;
    private volatile BooleanSupplier needed = () -> false;

    /** @param pool runs tasks that may block */
    LogTruncation(
            NodeImpl node,
            StateMachine state,
            VarveLogStorage storage,
            LogRetention retention,
            Executor pool,
            RaftTransport transport) {
        this.node = node;
        this.state = state;
        this.storage = storage;
        this.retention = retention;
        this.pool = pool;
        this.transport = transport;
    }

    /**
     * Links the files of the last checkpoint, for members that fetch it. From now on the whole log is kept, so that
     * they can continue from there. Call {@link #release} afterwards, also after a failure.
     */
    public HeldFiles sendCheckpoint() throws IOException {
        retention.hold(true);
        HeldFiles files = state.hold("transfer", false);
        sent = files.contents().state().madeCheckpoint();
        return files;
    }

    /** Sets whether the whole log is kept after {@link #sendCheckpoint}. It is never kept if the disk fills up. */
    public void keep(boolean keeps) {
        retention.hold(keeps);
    }

    /** Keeps no more log than usual, since no member needs it to continue from a fetched checkpoint. */
    public void release() {
        sent = null;
        retention.hold(false);
    }

    /**
     * Returns the checkpoint that JRaft offers to members whose next entry is no longer in the log. That is the one
     * that they fetch, as long as the log continues from it. JRaft repeats its offer to a member that has just fetched
     * a checkpoint. If the offer were a newer one, the member would fetch that too, although the log has all it needs.
     */
    ReplayStart checkpoint() {
        ReplayStart fetched = sent;
        return fetched != null && state.log().firstIndex() <= fetched.appliedIndex() ? fetched : state.lastCheckpoint();
    }

    /** Keeps the whole log while a condition holds, unless the disk fills up. The condition must not block. */
    public void keepWhile(BooleanSupplier condition) {
        needed = condition;
    }

    /** Called when entries of this size have been applied. */
    void applied(long bytes) {
        if (retention.exceededBy(bytes) && !needed.getAsBoolean()) {
            // On the pool: a checkpoint needs the thread that applies entries, on which this runs.
            pool.execute(this::truncate);
        }
    }

    /**
     * Truncates log that is kept for followers when the disk fills up. This takes two checkpoints, because each
     * truncates only behind the one before. Must be called regularly.
     */
    void look() {
        if (state.log().space().isFillingUp() && keepsSegments()) {
            if (!state.log().archives().delaysTruncation()) { // A further checkpoint would free nothing.
                pool.execute(this::truncate);
            }
            if (storage.waitsForSpace() && !node.isLeader(false)) {
                storage.release(state.lastCheckpoint().appliedIndex() + 1);
            }
        } else if (storage.isReleased() || isDueWithoutWrites()) {
            pool.execute(this::truncate);
        }
    }

    /** Returns whether the growth of the node's other logs, or the end of a hold, makes a checkpoint due. */
    private boolean isDueWithoutWrites() {
        return !state.isWithinWrite()
                && !needed.getAsBoolean()
                && (retention.exceededByOthers() || retention.exceededByHold());
    }

    /** Returns whether segments older than the last checkpoint are kept for followers. */
    private boolean keepsSegments() {
        Segment begin = state.log().segments().find(state.lastCheckpoint().segmentId());
        int oldest = state.log().oldestEntrySegment();
        return begin != null && oldest >= 0 && oldest < begin.number();
    }

    private void truncate() {
        node.snapshot(status -> {
            // EBUSY: a checkpoint is in progress. Another one would truncate the log up to that checkpoint.
            boolean failed = !status.isOk() && status.getRaftError() != RaftError.EBUSY && !closed;
            if (failed && retryDue.compareAndSet(false, true)) {
                logger.warn("{}cannot truncate the log, retrying in 10 s: {}", transport.logPrefix(), status);
                transport.schedule(this::retry, RETRY_MILLIS);
            } else if (status.isOk()) {
                retryDue.set(false); // A retry would truncate the log up to this checkpoint.
            }
        });
    }

    private void retry() {
        if (retryDue.compareAndSet(true, false)) {
            pool.execute(this::truncate);
        }
    }

    /** Flushes the store, and lets the log be truncated up to the previous flush. The future then completes. */
    CompletableFuture<Void> flush() {
        CompletableFuture<Void> done = new CompletableFuture<>();
        node.snapshot(status -> {
            if (status.isOk()) {
                retryDue.set(false);
                done.complete(null);
            } else {
                done.completeExceptionally(new IOException(status.toString()));
            }
        });
        return done;
    }

    /** Does not retry any more. */
    void close() {
        closed = true;
        retention.close();
    }
}
