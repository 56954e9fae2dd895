package dev.varve.replication.rpc;

import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.transport.CallCallback;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * One message to another node. It may take long, but a frozen node must not keep a call that another replica could
 * answer. So a repeatable call to a shard goes on after a second only while its node answers probes. Thread-safe.
 */
final class RemoteCall<A> implements CallCallback {

    static final long PATIENCE_MILLIS = 1000;
    static final long PROBE_MILLIS = 2000;

    private final RaftTransport transport;
    private final String node;
    private final Rpc<?, A> rpc;
    private final Deadline deadline;
    private final Runnable free;
    private final Set<String> silent;
    private final CompletableFuture<A> result = new CompletableFuture<>();

    /** Null while a probe is under way. */
    private volatile @Nullable Deadline nextProbe;

    private volatile boolean isSilent;

    /**
     * @param free frees the places of the call
     * @param silent gets the node if it does not answer, and loses it if it does
     */
    RemoteCall(
            RaftTransport transport, String node, Rpc<?, A> rpc, Deadline deadline, Runnable free, Set<String> silent) {
        this.transport = transport;
        this.node = node;
        this.rpc = rpc;
        this.deadline = deadline;
        this.free = free;
        this.silent = silent;
        this.nextProbe = deadline.atMost(0);
    }

    CompletableFuture<A> send(byte[] body) {
        long millis = Math.clamp(deadline.leftMillis(), 1, isProbed() ? PATIENCE_MILLIS : Integer.MAX_VALUE);
        if (rpc.isUrgent()) {
            transport.callUrgently(node, rpc.number(), body, millis, this);
        } else {
            transport.call(node, rpc.number(), body, millis, this);
        }
        return result;
    }

    @Override
    public void answered(byte[] body) {
        free.run();
        silent.remove(node);
        try {
            result.complete(rpc.answer().decoder().apply(body));
        } catch (IllegalArgumentException | IndexOutOfBoundsException e) {
            fail(Kind.OUTCOME_UNKNOWN, "has sent a malformed answer: " + e.getMessage());
        } catch (RuntimeException | Error e) { // The handler has failed, or this node lacks memory.
            result.completeExceptionally(e);
        }
    }

    @Override
    public void failed(boolean unsent, String why) {
        free.run();
        if (!unsent) {
            silent.add(node);
        }
        fail(unsent ? Kind.NO_LEADER : Kind.OUTCOME_UNKNOWN, "does not answer: " + why);
    }

    private void fail(Kind kind, String words) {
        result.completeExceptionally(new StoreException(kind, "node '" + node + "' " + words));
    }

    private boolean isProbed() {
        return rpc.isRepeatable() && transport.shard() != 0;
    }

    @Override
    public boolean isStillAwaited() {
        if (!isProbed() || isSilent || deadline.hasPassed()) {
            return false;
        }
        Deadline due = nextProbe;
        if (due != null && due.hasPassed()) {
            nextProbe = null;
            transport.schedule(this::probe, 0);
        }
        return true;
    }

    /** Each replica answers this question at once. It takes the same connection as the call. */
    private void probe() {
        transport.call(node, MessageIds.SHARD_LEADER, new byte[0], PROBE_MILLIS, new CallCallback() {
            @Override
            public void answered(byte[] body) {
                nextProbe = deadline.atMost(PATIENCE_MILLIS);
            }

            @Override
            public void busy(String why) {
                answered(new byte[0]);
            }

            @Override
            public void failed(boolean unsent, String why) {
                isSilent = true;
            }
        });
    }
}
