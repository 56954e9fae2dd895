package dev.varve.http.routes;

import dev.varve.service.ReadPool;
import dev.varve.service.ServiceException;
import dev.varve.service.keys.Download;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.Unpooled;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * An answer that is produced while the client receives it. The next piece is produced only when the socket is writable
 * and there is memory for it. So a slow client occupies one or two pieces, and no thread.
 *
 * <p>Pieces that may need the disk are produced on the read pool, others on the event loop. If the first piece is the
 * whole body, the answer has a {@code Content-Length}; otherwise it is chunked. A failure before the first piece is
 * sent becomes an error answer. A later failure resets the connection, so that the client cannot mistake a partial
 * answer for a complete one.
 *
 * <p>Thread safety: all methods run on the event loop, except {@link #produce}, which may run on the read pool. The
 * event loop does not use the source in the meantime.
 */
final class AnswerStream {

    /** The size of a piece. A stalled client occupies this much memory besides its socket buffers. */
    static final int PIECE_BYTES = 60 << 10;

    /** Space before a piece for its chunk size: four digits, CR, LF. */
    private static final int CHUNK_PREFIX_BYTES = 6;

    /** Space after a piece for CR, LF, and the last chunk. */
    private static final int CHUNK_SUFFIX_BYTES = 7;

    /** Shorter delays add up first, since each costs a timer. */
    private static final long DELAY_NANOS_MIN = TimeUnit.MILLISECONDS.toNanos(5);

    private static final byte[] LINE_END = {'\r', '\n'};
    static final byte[] LAST_CHUNK = "0\r\n\r\n".getBytes(StandardCharsets.US_ASCII);

    private final HttpConnection connection;
    private final Request request;
    private final BodySource source;
    private final String mediaType;
    private final long lag;
    private final long rawBytes;
    private final boolean onPool;

    /** The memory that the request held before the source needed more. */
    private final long leaseBytes;

    private boolean started;
    private boolean chunked;
    private boolean producing;
    private boolean awaitingMemory;
    private boolean cancelled;

    /**
     * Creates the stream of one answer.
     *
     * @param mediaType the type of a body that is JSON
     * @param lag see {@link AnswerWriter#value}
     * @param rawBytes the length of the body if it consists of the stored bytes; -1 if it is JSON
     * @param onPool true if producing a piece may need the disk
     */
    AnswerStream(
            HttpConnection connection,
            Request request,
            BodySource source,
            String mediaType,
            long lag,
            long rawBytes,
            boolean onPool) {
        this.connection = connection;
        this.request = request;
        this.source = source;
        this.mediaType = mediaType;
        this.lag = lag;
        this.rawBytes = rawBytes;
        this.onPool = onPool;
        this.leaseBytes = connection.reader().leaseBytes();
    }

    /** Starts the stream. Returns false if the queue of the read pool is full. */
    boolean start() {
        producing = true;
        if (!onPool) {
            produce();
            return true;
        }
        if (pool().begin(connection.tenant(), this::produce)) {
            return true;
        }
        producing = false;
        source.close();
        return false;
    }

    private ReadPool pool() {
        ReadPool own = source.pool();
        return own == null ? connection.server().readPool() : own;
    }

    Request request() {
        return request;
    }

    /** Returns whether the first bytes of the answer have been written. */
    boolean started() {
        return started;
    }

    /** Frees the memory of a large value that was written, and produces the next piece if the socket is writable. */
    void goOn() {
        if (producing || awaitingMemory || cancelled) {
            return;
        }
        RequestReader reader = connection.reader();
        long heldBytes = source.awaitsMemory() ? 0 : source.memoryBytes();
        reader.reduceLease(leaseBytes + heldBytes);
        reader.setRevocable(heldBytes > Download.MEMORY_BYTES); // The download of a long string may last for hours.
        if (!connection.channel().isWritable()) {
            return;
        } else if (source.awaitsMemory()) {
            awaitMemory(reader);
        } else {
            produceNext();
        }
    }

    private void awaitMemory(RequestReader reader) {
        awaitingMemory = true;
        Runnable granted = () -> {
            awaitingMemory = false;
            produceNext();
        };
        long wantedBytes = leaseBytes + source.memoryBytes();
        long keptBytes = request.body() == BodyRule.READ ? ReadHandler.keptBytes(leaseBytes) : 0;
        if (keptBytes == 0) {
            reader.releaseLease(); // A request that holds memory must not wait for more.
            reader.withMemory(wantedBytes, granted);
        } else if (!reader.withMoreMemory(wantedBytes, keptBytes, granted)) {
            cancel();
            ServiceException failure = new ServiceException(
                    ServiceException.Kind.OVERLOADED, "there is not enough memory for a long value of the read");
            connection.keys().streamFailed(this, failure);
        }
    }

    private void produceNext() {
        producing = true;
        long delayNanos = source.delayNanos();
        if (delayNanos >= DELAY_NANOS_MIN) {
            Runnable later = () -> connection.guard(this::produceNow);
            var _ = connection.loop().eventLoop().schedule(later, delayNanos, TimeUnit.NANOSECONDS);
        } else {
            produceNow();
        }
    }

    private void produceNow() {
        if (!onPool) {
            // Not immediately, so that other connections of this loop can run between two pieces.
            connection.later(this::produce);
        } else if (!pool().goOn(connection.tenant(), this::produce)) {
            producing = false;
            connection.abort();
        }
    }

    /** Cancels the answer. Nothing more is written. */
    void cancel() {
        if (!cancelled) {
            cancelled = true;
            if (!producing) {
                source.close();
            }
        }
    }

    private void produce() {
        ByteBuf piece = Unpooled.EMPTY_BUFFER;
        boolean ended = false;
        Throwable failure = null;
        try {
            piece = buffer(PIECE_BYTES);
            ByteBuffer room = piece.nioBuffer(CHUNK_PREFIX_BYTES, PIECE_BYTES);
            ended = source.fill(room);
            piece.writerIndex(CHUNK_PREFIX_BYTES + room.position());
            piece = trimmed(piece);
        } catch (RuntimeException | Error e) { // For example, too little memory. The answer must end anyway.
            failure = e;
        }
        if (onPool) {
            deliverOnLoop(piece, ended, failure);
        } else {
            deliver(piece, ended, failure);
        }
    }

    private ByteBuf buffer(int bytes) {
        return buffer(connection.channel().alloc(), bytes);
    }

    /** Allocates a buffer for a piece, with space for the framing of a chunk before and after it. */
    static ByteBuf buffer(ByteBufAllocator allocator, int bytes) {
        return allocator
                .directBuffer(CHUNK_PREFIX_BYTES + bytes + CHUNK_SUFFIX_BYTES)
                .setIndex(CHUNK_PREFIX_BYTES, CHUNK_PREFIX_BYTES);
    }

    /** Copies a short piece into a buffer of its size, because many pieces may wait for slow clients. */
    private ByteBuf trimmed(ByteBuf piece) {
        if (piece.readableBytes() > PIECE_BYTES / 2) {
            return piece;
        }
        ByteBuf small = buffer(piece.readableBytes()).writeBytes(piece);
        piece.release();
        return small;
    }

    private void deliverOnLoop(ByteBuf piece, boolean ended, @Nullable Throwable failure) {
        try {
            connection.loop().eventLoop().execute(() -> connection.guard(() -> deliver(piece, ended, failure)));
        } catch (RejectedExecutionException e) {
            // The server has closed its event loops and connections, so nothing else releases these.
            piece.release();
            source.close();
        }
    }

    private void deliver(ByteBuf piece, boolean ended, @Nullable Throwable failure) {
        producing = false;
        if (cancelled || failure != null) {
            piece.release();
            source.close();
            if (failure != null && !cancelled) {
                connection.keys().streamFailed(this, failure);
            }
            return;
        }
        if (ended || piece.isReadable()) {
            write(piece, ended);
        } else { // The source waits for memory.
            piece.release();
        }
        if (ended) {
            source.close();
            connection.keys().streamEnded(this);
        } else {
            connection.channel().flush();
            goOn();
        }
    }

    private void write(ByteBuf piece, boolean ended) {
        try {
            if (!started) {
                writeHead(ended ? piece.readableBytes() : -1);
                started = true;
            }
        } catch (RuntimeException | Error e) {
            piece.release();
            throw e;
        }
        if (chunked) {
            frame(piece, ended);
        }
        connection.write(piece);
    }

    private void writeHead(long wholeBytes) {
        AnswerWriter answers = connection.answers();
        boolean close = connection.closesAfterThis() || (request.http10() && wholeBytes < 0 && rawBytes < 0);
        long revision = source.revision();
        if (rawBytes >= 0) {
            connection.write(answers.valueStart(
                    connection.channel().alloc(),
                    request,
                    close,
                    connection.keys().tags(),
                    revision,
                    lag,
                    rawBytes));
        } else {
            chunked = wholeBytes < 0 && !request.http10();
            connection.write(answers.jsonStart(
                    connection.channel().alloc(), request, close, mediaType, revision, lag, wholeBytes));
        }
        if (close) {
            connection.takeNoMore();
        }
    }

    /**
     * Adds the chunk size before the piece, and the line end after it. The buffer has space for both.
     *
     * @param ended true to add the last chunk
     */
    static void frame(ByteBuf piece, boolean ended) {
        int size = piece.readableBytes();
        if (size > 0) {
            for (int i = 0; i < 4; i++) {
                piece.setByte(i, Character.forDigit(size >> (12 - 4 * i) & 0xf, 16));
            }
            piece.setBytes(4, LINE_END);
            piece.readerIndex(0);
            piece.writeBytes(LINE_END);
        }
        if (ended) {
            piece.writeBytes(LAST_CHUNK);
        }
    }
}
