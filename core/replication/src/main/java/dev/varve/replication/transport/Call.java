package dev.varve.replication.transport;

import com.alipay.sofa.jraft.rpc.InvokeCallback;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A call to another node that waits to be sent or answered.
 *
 * @param number the number of the call
 * @param frame the request, unpooled
 * @param release frees the memory of a large request, once; null for a small one, and when it has been sent
 * @param deadlineNanos the time when the call fails, on the transport's ticker
 * @param callback receives the answer or the failure, once
 * @param fallback runs the callback if it has no executor, or if its executor rejects it
 */
record Call(
        long number,
        ByteBuf frame,
        @Nullable Runnable release,
        long deadlineNanos,
        InvokeCallback callback,
        Executor fallback) {

    private static final Logger logger = LoggerFactory.getLogger(Call.class);

    /** A callback that can prolong its call. */
    interface Patient extends InvokeCallback {

        /** See {@link CallCallback#isStillAwaited}. */
        boolean isStillAwaited();
    }

    /** A callback that may take a {@link Shortcut}. */
    interface Quick extends InvokeCallback {
        /** Called first, also after a failure. If it returns false, {@link #complete} follows on another thread. */
        boolean tryComplete(@Nullable Object answer);
    }

    /** Returns whether the call has timed out. */
    boolean isLate(long nowNanos) {
        return nowNanos - deadlineNanos >= 0 && !(callback instanceof Patient patient && patient.isStillAwaited());
    }

    /** Returns this call without its request, which can be large, and is sent only once. */
    Call sent() {
        return new Call(number, Unpooled.EMPTY_BUFFER, null, deadlineNanos, callback, fallback);
    }

    /** Ends the call. Must be called exactly once. */
    void complete(@Nullable Object answer, @Nullable Throwable failure) {
        if (release != null) {
            release.run();
        }
        if (callback instanceof Quick quick && quick.tryComplete(answer)) {
            return;
        }
        Executor own = callback.executor();
        if (own != null) {
            try {
                own.execute(() -> callback.complete(answer, failure));
                return;
            } catch (RejectedExecutionException e) {
                logger.debug("an executor of JRaft is full or stopped; a worker runs the callback instead", e);
            }
        }
        try {
            fallback.execute(() -> callback.complete(answer, failure));
        } catch (RejectedExecutionException e) {
            // No other thread is left to run the callback. A waiting caller must not wait forever.
            callback.complete(answer, failure);
        }
    }
}
