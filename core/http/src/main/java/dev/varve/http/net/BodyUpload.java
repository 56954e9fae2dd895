package dev.varve.http.net;

import dev.varve.protocol.Problem;
import dev.varve.service.Caller;
import dev.varve.service.WriteTerms;
import dev.varve.service.keys.KeyValueService;
import dev.varve.service.uploads.Upload;
import dev.varve.service.uploads.UploadSizes;
import io.netty.buffer.ByteBuf;
import java.nio.ByteBuffer;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Passes the body of a request to an {@link Upload}, and stops reading while the store is behind or memory is lacking.
 * The request has no deadline meanwhile. The client must keep the times for bodies, and the server has the request's
 * timeout for each pause. Used only on the connection's event loop.
 */
public final class BodyUpload implements Upload.Owner {

    private final Connection connection;
    private final Intake intake;
    private final long timeoutNanos;
    private final Runnable onProgress;
    private final Upload upload;
    private final TransferLease memory;

    /** Since when the body waits for the server; null while it waits for the client. */
    private @Nullable Long pausedNanos;

    private long longestPauseNanos;

    /**
     * The key of an upload, and the terms of its request.
     *
     * @param timeoutNanos the time for each write
     */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    public record Target(Caller caller, byte[] key, UploadSizes sizes, WriteTerms terms, long timeoutNanos) {}

    /**
     * Begins the upload of the current request.
     *
     * @param onProgress runs when memory has come, or a piece has ended. The body is read on, unless this pauses it
     * @throws dev.varve.service.ServiceException if the store is being replaced
     */
    public BodyUpload(Connection connection, KeyValueService keys, Target target, Runnable onProgress) {
        this.connection = connection;
        this.intake = connection.intake();
        this.timeoutNanos = target.timeoutNanos;
        this.onProgress = onProgress;
        this.upload = new Upload(keys, target.caller, target.key, target.sizes, target.terms, this);
        this.memory = new TransferLease(connection);
        intake.upload = this;
        if (!memory.tryHold(Upload.MEMORY_BYTES)) {
            memory.await(Upload.MEMORY_BYTES, this::resume);
        }
    }

    public Upload upload() {
        return upload;
    }

    /** Returns whether the upload has its memory, and no piece is in flight. Otherwise it pauses the body. */
    public boolean tryBegin() {
        boolean isReady = !memory.isWaiting() && upload.flush();
        if (!isReady) {
            pause();
        }
        return isReady;
    }

    /** Reads up to this many bytes, and returns their number. If that is less, the body pauses. */
    public int take(ByteBuf bytes, int count) {
        ByteBuffer offered = bytes.nioBuffer(bytes.readerIndex(), count);
        upload.take(offered);
        int taken = count - offered.remaining();
        bytes.skipBytes(taken);
        if (taken < count) {
            pause();
        }
        return taken;
    }

    /**
     * Ends the body, or pauses it and returns false while pieces are in flight. Afterwards the request holds no memory,
     * and the caller must close the {@link #upload}.
     */
    public boolean tryEnd() {
        if (!upload.flush()) {
            pause();
            return false;
        }
        intake.upload = null;
        memory.close();
        return true;
    }

    /** Stops reading until the next piece has ended. */
    private void pause() {
        pausedNanos = connection.loop().now();
        intake.work();
    }

    /** Returns whether the body has waited too long for the store. */
    boolean isLate(long now) {
        return pausedNanos != null && now - pausedNanos > timeoutNanos;
    }

    /** Returns the answer to a body that {@link #isLate}. */
    Problem ifLate() {
        return memory.isWaiting() ? TransferLease.noMemory() : Refusals.deadlineExceeded();
    }

    /** Returns the longest time for which the body has waited for a piece. */
    public long longestPauseNanos() {
        return longestPauseNanos;
    }

    /** Gives the upload up. Its pieces keep their memory until they have ended. */
    public void abandon() {
        intake.upload = null;
        if (memory.isWaiting()) {
            memory.close();
        }
        upload.close(memory::close);
    }

    @Override
    public boolean tryHold(long bytes) {
        return memory.tryHold(bytes);
    }

    @Override
    public long deadlineNanos() {
        return connection.loop().now() + timeoutNanos;
    }

    @Override
    public void later(Runnable task, long millis) {
        connection.later(
                millis == 0
                        ? task
                        : () -> {
                            var _ = connection
                                    .channel()
                                    .eventLoop()
                                    .schedule(() -> connection.guard(task), millis, TimeUnit.MILLISECONDS);
                        });
    }

    @Override
    public void pieceEnded() {
        memory.reduce(upload.memoryBytes());
        resume();
    }

    private void resume() {
        if (pausedNanos != null) {
            longestPauseNanos = Math.max(longestPauseNanos, connection.loop().now() - pausedNanos);
            intake.resumeBody(pausedNanos);
            pausedNanos = null;
        }
        onProgress.run();
        intake.advance();
    }
}
