package dev.varve.replication.raft;

import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.closure.ReadIndexClosure;
import com.alipay.sofa.jraft.option.ReadOnlyOption;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Determines when this node's data is new enough for a read (ReadIndex, Raft section 6.4). Thread-safe. */
final class ReadIndex {

    private static final Logger logger = LoggerFactory.getLogger(ReadIndex.class);
    private static final byte[] NO_CONTEXT = new byte[0];

    /** JRaft's own timeout would wake a thread a thousand times a second from the first read on. */
    private static final long NO_TIMEOUT = -1;

    private final RaftNode node;
    private final Shortcuts shortcuts;
    private final Executor pool;

    /** @param pool runs the callbacks that would otherwise run within {@link #await} */
    ReadIndex(RaftNode node, Shortcuts shortcuts, Executor pool) {
        this.node = node;
        this.shortcuts = shortcuts;
        this.pool = pool;
    }

    /**
     * Waits until the node's store has everything that any node had acknowledged at the time of the call.
     *
     * @param byLease true to skip the round if the leader's {@link ReadLease} holds
     * @param callback receives null when the data is new enough, or the reason why that cannot be determined; called
     *     when the leader has answered, which may be never
     */
    void await(boolean byLease, Consumer<@Nullable String> callback) {
        ReadOnlyOption option = byLease ? ReadOnlyOption.ReadOnlyLeaseBased : ReadOnlyOption.ReadOnlySafe;
        Read read = new Read(callback);
        try {
            if (!shortcuts.tryRead(option, read)) {
                node.readIndex(option, NO_CONTEXT, read);
            }
        } catch (IllegalStateException e) {
            logger.debug("a read arrived while the node was stopping", e); // JRaft calls the closure itself.
        } finally {
            read.caller = null;
        }
    }

    private final class Read extends ReadIndexClosure {
        private final Consumer<@Nullable String> callback;

        /** The thread in {@link #await}. It may hold locks that the callback needs. */
        private volatile @Nullable Thread caller = Thread.currentThread();

        Read(Consumer<@Nullable String> callback) {
            super(NO_TIMEOUT);
            this.callback = callback;
        }

        @Override
        public void run(Status status, long index, byte[] context) {
            String trouble = status.isOk() ? null : String.valueOf(status.getErrorMsg());
            if (Thread.currentThread().equals(caller)) {
                pool.execute(() -> callback.accept(trouble));
            } else {
                callback.accept(trouble);
            }
        }
    }
}
