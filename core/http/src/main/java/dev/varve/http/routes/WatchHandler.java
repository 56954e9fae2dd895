package dev.varve.http.routes;

import dev.varve.http.metrics.OperationKind;
import dev.varve.http.net.Intake;
import dev.varve.http.net.Refusals;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.ParameterText;
import dev.varve.protocol.Problem;
import dev.varve.protocol.QueryParameters;
import dev.varve.protocol.Routes;
import dev.varve.protocol.WatchJson;
import dev.varve.service.Permission;
import dev.varve.service.RevisionToken;
import dev.varve.service.ServiceException;
import dev.varve.service.watch.LargeStrings;
import dev.varve.service.watch.Watch;
import dev.varve.service.watch.WatchedWrite;
import dev.varve.service.watch.Watcher;
import dev.varve.storage.KeyRange;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Answers a watch with a line or a server-sent event for each write.
 *
 * <p>While the client keeps up, it is given each line as soon as there is one, and the watch holds no memory between
 * them. At most {@value WatchPiece#BYTES_MAX} bytes wait for the socket. If there would be more, the watch is behind:
 * the read pool then produces a piece whenever the socket has taken the one before. The memory for a large write is
 * reserved before the write is read, and is {@linkplain Intake#setRevocable revocable} while the client receives it.
 *
 * <p>Thread safety: all methods run on the event loop, except {@link #produce}.
 */
final class WatchHandler implements Watcher {

    static final List<Endpoint> ENDPOINTS =
            List.of(Endpoint.read(Routes.WATCH, Permission.READ, OperationKind.OTHER, WatchHandler::parse)
                    .only(
                            QueryParameters.KEY,
                            QueryParameters.KEY64,
                            QueryParameters.PREFIX,
                            QueryParameters.PREFIX64,
                            QueryParameters.AFTER,
                            QueryParameters.TYPES,
                            QueryParameters.LARGE,
                            QueryParameters.HEARTBEAT,
                            QueryParameters.TIMEOUT));

    private static final Duration HEARTBEAT = Duration.ofSeconds(10);
    private static final long CHECK_NANOS = TimeUnit.MILLISECONDS.toNanos(250);
    private static final byte[] NOTHING = new byte[0];
    private static final byte[] HEARTBEAT_LINE = {'\n'};
    private static final byte[] HEARTBEAT_COMMENT = {':', '\n', '\n'};
    private static final Logger logger = LoggerFactory.getLogger(WatchHandler.class);

    private final HttpConnection connection;
    private final Request request;
    private final boolean fromNow;
    private final boolean withTypes;
    private final boolean asEvents;
    private final LargeStrings largeStrings;
    private final long heartbeatNanos;

    /** Null until the watch begins, and after its end. */
    private @Nullable Watch watch;

    /** Encodes lines while the watch is behind. */
    private @Nullable WatchLines lines;

    /** Bytes that the socket has not taken yet. */
    private int pendingBytes;

    /** See {@link WatchPiece#neededBytes} of the last piece. */
    private long neededBytes;

    /** See {@link WatchPiece#heldBytes} of the last piece. */
    private long heldBytes;

    /** True while the read pool produces a piece, or while that waits for memory. */
    private boolean reading;

    /** True while the read pool uses the watch. */
    private boolean onPool;

    /** True if the last sent byte is not the end of a line. */
    private boolean inLine;

    /** The last line, if the watch ends when the read pool has returned. */
    private byte @Nullable [] lastLine;

    private long reportedRevision;
    private long sentNanos;
    private long checkedNanos;

    private WatchHandler(
            HttpConnection connection,
            Request request,
            boolean fromNow,
            boolean withTypes,
            LargeStrings largeStrings,
            long heartbeatNanos) {
        this.connection = connection;
        this.request = request;
        this.fromNow = fromNow;
        this.withTypes = withTypes;
        this.asEvents = request.wantsEvents();
        this.largeStrings = largeStrings;
        this.heartbeatNanos = heartbeatNanos;
    }

    private static Endpoint.Handler parse(Parameters parameters) {
        KeyRange keys = parameters.keysToWatch();
        RevisionToken after = parameters.after();
        String text = parameters.query().optionalText(QueryParameters.HEARTBEAT);
        Duration heartbeat = text == null ? HEARTBEAT : ParameterText.heartbeat(QueryParameters.HEARTBEAT, text);
        boolean withTypes = !parameters.isOff(QueryParameters.TYPES);
        LargeStrings largeStrings = largeStrings(parameters.query().optionalText(QueryParameters.LARGE));
        long deadline = parameters.deadlineNanos();
        return (connection, request, body) -> {
            WatchHandler handler =
                    new WatchHandler(connection, request, after == null, withTypes, largeStrings, heartbeat.toNanos());
            if (!connection.reader().growLease(WatchPiece.BYTES_MAX)) {
                connection.fail(
                        request,
                        new Problem(
                                ErrorCode.TOO_MANY_WATCHES,
                                "There is no memory for another watch.",
                                "Watch another node, or start the server with more --memory."));
                return;
            }
            connection.server().watches().open(request.caller(), keys, after, deadline, handler);
        };
    }

    private static LargeStrings largeStrings(@Nullable String text) {
        if ("auto".equals(text)) {
            return LargeStrings.VALUE_OR_SIZE;
        }
        return text != null && ParameterText.isSize(QueryParameters.LARGE, text)
                ? LargeStrings.SIZE
                : LargeStrings.VALUE;
    }

    // ---- Called by the service ----

    @Override
    public Executor thread() {
        return connection.loop().eventLoop();
    }

    @Override
    public Executor suspend() {
        return connection.suspend(Refusals.deadlineExceeded());
    }

    @Override
    public long nowNanos() {
        return connection.loop().now();
    }

    @Override
    public LargeStrings largeStrings() {
        return largeStrings;
    }

    @Override
    public void refused(ServiceException failure) {
        Problem problem = Problems.of(failure);
        if (failure.kind() != ServiceException.Kind.COMPACTED) {
            connection.fail(request, problem);
            return;
        }
        connection.write(connection
                .answers()
                .compacted(
                        connection.channel().alloc(),
                        request,
                        connection.closesAfterThis(),
                        problem,
                        failure.oldest()));
        connection.count(request, problem.code(), connection.loop().now());
        connection.completed();
    }

    @Override
    public void opened(Watch begun) {
        boolean close = request.http10() || connection.closesAfterThis();
        if (close) {
            connection.takeNoMore();
        }
        connection.write(
                connection.answers().watchStart(connection.channel().alloc(), request, close, begun.position()));
        connection.count(request, null, connection.loop().now());
        if (request.headOnly()) {
            begun.close();
            connection.completed();
            return;
        }
        watch = begun;
        connection.setWatching(this);
        reportedRevision = begun.position();
        checkedNanos = connection.loop().now();
        send(fromNow ? progressLine(reportedRevision) : NOTHING);
    }

    @Override
    public boolean changed(WatchedWrite write) {
        byte[] shared = write.encoded(
                withTypes, each -> WatchLines.whole(incarnation(), withTypes, each, WatchPiece.BYTES_MAX));
        byte[] line = asEvents && shared.length > 0 ? WatchJson.event(token(write.revision()), shared) : shared;
        if (pendingBytes + line.length > WatchPiece.BYTES_MAX) {
            flush(); // The socket usually takes everything at once.
        }
        boolean fits = line.length > 0 && pendingBytes + line.length <= WatchPiece.BYTES_MAX;
        if (!fits || (pendingBytes == 0 && !connection.reader().growLease(WatchPiece.BYTES_MAX))) {
            return false;
        }
        reportedRevision = write.revision();
        pendingBytes += line.length;
        connection.write(chunk(line));
        return true;
    }

    @Override
    public void flush() {
        if (pendingBytes > 0) {
            send(Unpooled.EMPTY_BUFFER, 0);
        }
    }

    @Override
    public void behind() {
        connection.later(this::goOn);
    }

    @Override
    public void progress() {
        Watch open = watch;
        if (open != null && pendingBytes == 0) {
            sendProgress(open.position());
        }
    }

    private void sendProgress(long revision) {
        boolean moved = revision > reportedRevision;
        reportedRevision = Math.max(revision, reportedRevision);
        send(moved ? progressLine(revision) : asEvents ? HEARTBEAT_COMMENT : HEARTBEAT_LINE);
    }

    private byte[] progressLine(long revision) {
        byte[] line = WatchJson.progress(token(revision));
        return asEvents ? WatchJson.event(token(revision), line) : line;
    }

    private long incarnation() {
        return connection.server().keys().incarnation();
    }

    private String token(long revision) {
        return Long.toHexString(incarnation()) + "-" + revision;
    }

    // ---- Sending ----

    private void send(byte[] line) {
        send(line.length == 0 ? Unpooled.EMPTY_BUFFER : chunk(line), line.length);
    }

    /** Sends bytes, and then goes on. */
    private void send(ByteBuf bytes, int length) {
        pendingBytes += length;
        sentNanos = connection.loop().now();
        int all = pendingBytes;
        connection.send(bytes, () -> sent(all));
    }

    private void sent(int bytes) {
        if (watch == null || bytes < pendingBytes) {
            return; // More was written meanwhile.
        }
        pendingBytes = 0;
        if (!reading) {
            goOn();
        }
    }

    private ByteBuf chunk(byte[] line) {
        return framed(
                AnswerStream.buffer(connection.channel().alloc(), line.length).writeBytes(line));
    }

    private ByteBuf framed(ByteBuf chunk) {
        if (!request.http10()) {
            AnswerStream.frame(chunk, false);
        }
        return chunk;
    }

    // ---- Behind ----

    /** Keeps up if everything was read, and reads on otherwise. Called when nothing is pending. */
    private void goOn() {
        Watch open = watch;
        if (open == null || reading || pendingBytes > 0) {
            return;
        }
        try {
            open.checkRights();
        } catch (ServiceException e) {
            failed(e);
            return;
        }
        if (!inLine && open.join()) {
            lines = null;
            if (pendingBytes == 0) {
                connection.reader().releaseLease();
            } else {
                flush(); // The writes that came while it was joining.
            }
        } else if (pendingBytes > 0) {
            flush(); // As above. The client was too slow for the next one.
        } else if (!open.waits()) {
            read(open);
        }
    }

    /** Produces the next piece when there is memory for it. */
    private void read(Watch open) {
        reading = true;
        WatchLines encoder = lines == null ? new WatchLines(incarnation(), withTypes, asEvents) : lines;
        lines = encoder;
        if (neededBytes > 0 || heldBytes == 0) {
            connection.reader().releaseLease(); // A request that holds memory must not wait for more.
            connection.reader().withMemory(WatchPiece.BYTES_MAX + neededBytes, () -> produceOnPool(open, encoder));
        } else {
            produceOnPool(open, encoder);
        }
    }

    private void produceOnPool(Watch open, WatchLines encoder) {
        long granted = connection.reader().leaseBytes() - WatchPiece.BYTES_MAX;
        onPool = connection.server().readPool().goOn(connection.tenant(), () -> produce(open, encoder, granted));
        if (!onPool) {
            connection.abort();
        }
    }

    private void produce(Watch open, WatchLines encoder, long granted) {
        WatchPiece piece =
                WatchPiece.next(open, encoder, granted, connection.channel().alloc());
        try {
            thread().execute(() -> connection.guard(() -> produced(open, piece)));
        } catch (RejectedExecutionException e) { // The server has closed the connections.
            piece.bytes().release();
            open.close();
        }
    }

    private void produced(Watch open, WatchPiece piece) {
        reading = false;
        onPool = false;
        byte[] last = lastLine;
        if (watch == null || last != null) {
            piece.bytes().release();
            if (watch == null || last == null) {
                open.close();
            } else {
                finish(last);
            }
            return;
        }
        neededBytes = piece.neededBytes();
        heldBytes = piece.heldBytes();
        reduceLease();
        int length = piece.bytes().readableBytes();
        if (length == 0) {
            piece.bytes().release();
        } else {
            inLine = piece.inLine();
        }
        Throwable failure = piece.failure();
        if (failure != null) {
            if (length > 0) {
                connection.write(framed(piece.bytes()));
            }
            failed(failure);
        } else if (length > 0) {
            reportedRevision = Math.max(reportedRevision, open.position());
            send(framed(piece.bytes()), length);
        } else if (neededBytes > 0) {
            read(open);
        } else if (!inLine && connection.loop().now() - sentNanos > heartbeatNanos) {
            sendProgress(open.position());
        } else {
            goOn();
        }
    }

    /** Keeps only the memory that stays in use while the client takes a piece. */
    private void reduceLease() {
        Intake reader = connection.reader();
        if (heldBytes > WatchPiece.BYTES_MAX) {
            reader.reduceLease(WatchPiece.BYTES_MAX + heldBytes);
        } else if (reader.leaseBytes() > WatchPiece.BYTES_MAX) {
            var _ = reader.growLease(WatchPiece.BYTES_MAX); // Changes to the budget of small requests, if it has room.
        }
        reader.setRevocable(reader.leaseBytes() > WatchPiece.BYTES_MAX);
    }

    // ---- The end ----

    private void failed(Throwable failure) {
        if (!(failure instanceof ServiceException known)) {
            logger.error("A watch failed with an unexpected error", failure);
            connection.abort();
            return;
        }
        if (known.kind() == ServiceException.Kind.UNAUTHENTICATED) {
            connection.takeNoMore();
        }
        switch (known.kind()) {
            case COMPACTED ->
                end(
                        watch != null && watch.hasMissedValue()
                                ? WatchJson.endAtLargeString(token(known.oldest()))
                                : WatchJson.end("compacted", token(known.oldest())));
            case NOT_ALLOWED, UNAUTHENTICATED -> end("not-allowed");
            case NO_LEADER -> end("no-leader");
            default -> end("shutting-down"); // Another node may go on.
        }
    }

    /** The server is closing. */
    void finish() {
        if (watch != null) {
            end("shutting-down");
        }
    }

    private void end(String code) {
        end(WatchJson.end(code, null));
    }

    private void end(byte[] line) {
        if (onPool) {
            lastLine = line;
        } else {
            finish(line);
        }
    }

    /** Sends the last line. If another one is incomplete, the client must not take it for whole. */
    private void finish(byte[] line) {
        close();
        if (inLine) {
            connection.abort();
            return;
        }
        connection.write(chunk(asEvents ? WatchJson.event(null, line) : line));
        if (!request.http10()) {
            connection.write(Unpooled.wrappedBuffer(AnswerStream.LAST_CHUNK));
        }
        connection.completed();
    }

    private void close() {
        Watch open = watch;
        watch = null;
        connection.setWatching(null);
        if (open != null && !onPool) {
            open.close();
        }
    }

    /** Returns whether the watch has begun and not ended. */
    boolean isOpen() {
        return watch != null;
    }

    /** Ends the watch if its connection is closed. Otherwise it has no deadline. */
    boolean abandon() {
        if (connection.reader().state() == Intake.State.CLOSED) {
            close();
            return true;
        }
        return false;
    }

    // ---- Time ----

    void tick(long now) {
        Watch open = watch;
        if (open == null || lastLine != null) {
            return;
        }
        if (now - checkedNanos > CHECK_NANOS) {
            checkedNanos = now;
            try {
                open.checkRights();
                open.checkLeader(now);
                open.holdValues(now);
            } catch (ServiceException e) {
                failed(e);
                return;
            }
        }
        if (now - sentNanos > heartbeatNanos && pendingBytes == 0 && !reading) {
            sentNanos = now;
            open.askProgress();
        }
    }
}
