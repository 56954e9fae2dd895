package dev.varve.replication.node;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.SplitMark;
import dev.varve.storage.io.IoErrors;
import java.io.IOException;
import java.util.concurrent.RejectedExecutionException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Links the child of the split at which a replica is halted, and asks the {@link HostedGroups} to start it. The thread
 * that applies entries does that at a split, and again before any later entry. But a store that was opened at a split
 * may get no entry for a long time, while its child is needed for a majority. So it also links in the background.
 * Thread-safe.
 */
final class ChildLink {

    private static final Logger logger = LoggerFactory.getLogger(ChildLink.class);
    private static final long RETRY_MILLIS = 500;

    private final StateMachine state;
    private final NodeParts node;
    private final NodeHost host;
    private final RaftTransport transport;

    @GuardedBy("this")
    private boolean closed;

    @GuardedBy("this")
    private boolean warned;

    ChildLink(StateMachine state, NodeParts node, NodeHost host, RaftTransport transport) {
        this.state = state;
        this.node = node;
        this.host = host;
        this.transport = transport;
    }

    /**
     * Links the child, if a split is pending.
     *
     * @param leads whether this node leads the parent. Its child then stands for election at once
     * @throws IOException if the store stays halted; the call may be repeated
     */
    synchronized void link(boolean leads) throws IOException {
        SplitMark split = state.pendingSplit();
        if (split != null) {
            var _ = state.linkChild(node.directories());
            host.groups().split(split.child(), leads);
        }
    }

    /** Links in the background, if the store was opened at a split. Retries until that succeeds. */
    void start() {
        if (state.pendingSplit() == null) {
            return;
        }
        try {
            node.blocking().execute(this::attempt);
        } catch (RejectedExecutionException e) {
            logger.debug("no thread is free to link the child of a split; retrying soon", e);
            transport.schedule(this::start, RETRY_MILLIS);
        }
    }

    private synchronized void attempt() {
        try {
            if (!closed) {
                link(false);
            }
        } catch (IOException e) {
            if (!warned) {
                warned = true;
                logger.warn("cannot link the child of a split; retrying: {}", IoErrors.describe(e));
            }
            transport.schedule(this::start, RETRY_MILLIS);
        }
    }

    /** Ends the attempts in the background, and waits for one that is under way. */
    synchronized void close() {
        closed = true;
    }
}
