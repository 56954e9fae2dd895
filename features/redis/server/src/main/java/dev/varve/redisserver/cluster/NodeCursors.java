package dev.varve.redisserver.cluster;

import dev.varve.redis.Cursors;
import dev.varve.replication.node.ServedStore;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/** Gives transactions and scripts the cursors that plain scans use as well. Thread-safe. */
public final class NodeCursors implements Cursors {

    /** Another node answers sooner, or counts as dead. */
    private static final long WAIT_NANOS = TimeUnit.SECONDS.toNanos(3);

    private final ServedStore served;

    public NodeCursors(ServedStore served) {
        this.served = served;
    }

    @Override
    public byte @Nullable [] find(String user, long cursor) {
        CompletableFuture<byte @Nullable []> key = new CompletableFuture<>();
        served.cursors().find(user, cursor, served.nanos() + WAIT_NANOS, key::complete);
        try {
            return key.get(WAIT_NANOS, TimeUnit.NANOSECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return null;
        } catch (ExecutionException | TimeoutException e) {
            return null;
        }
    }

    @Override
    public long advance(String user, long former, boolean isOfSameRun, byte @Nullable [] key) {
        return served.cursors().advanceInRun(user, former, isOfSameRun, key);
    }
}
