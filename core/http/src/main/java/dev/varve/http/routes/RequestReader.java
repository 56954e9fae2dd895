package dev.varve.http.routes;

import dev.varve.http.net.Intake;
import dev.varve.http.net.MemoryShare;
import dev.varve.http.net.Refusals;
import dev.varve.http.net.RequestMemory;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.Problem;
import dev.varve.protocol.ProblemException;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.ServiceException;
import dev.varve.storage.memory.Allocator;
import io.netty.buffer.Unpooled;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.LastHttpContent;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Reads the requests of one connection from its {@link RequestDecoder}. */
final class RequestReader extends Intake implements RequestDecoder.Intake {

    /** How many bytes are read ahead while no request can begin. After that, the socket is not read. */
    private static final int READ_AHEAD_BYTES = 16 << 10;

    /** A shorter body costs less than a test of its condition. */
    private static final int CHECKED_BYTES_MIN = 1 << 20;

    /** A body without a length that has to wait for memory asks for at least this much. */
    private static final int AWAITED_BYTES_MIN = 256 << 10;

    /** A longer request head counts against the memory while it arrives. */
    private static final int FREE_HEAD_BYTES = 16 << 10;

    /** The keys of a longer request line count against the memory until the request ends. */
    private static final int SHORT_LINE_BYTES_MAX = 1 << 10;

    /** A longer request line is the last of its connection, since Netty keeps a buffer as large as the longest line. */
    private static final int KEPT_LINE_BYTES_MAX = 40 << 10;

    /** Such a line is in Netty's buffer, which has up to twice its size, in a string, and in the decoded keys. */
    private static final int LINE_COPIES = 4;

    private static final byte[] NO_BYTES = new byte[0];

    /** A longer {@code Host} is not remembered, since an idle connection would keep it. */
    private static final int HOST_CHARACTERS_MAX = 64;

    private final HttpConnection connection;
    private final ServerContext server;
    private final RequestDecoder decoder;
    private final MemoryShare headMemory;

    /** The memory of a request line beyond {@link #KEPT_LINE_BYTES_MAX}, or 0. */
    private long lineBytes;

    // The request that is being read.
    private @Nullable Request request;
    private @Nullable RequestBody body;
    private @Nullable PutUpload upload;
    private @Nullable Problem problemBehindBody;
    private @Nullable PausedBody paused;

    /** The last {@code Host} that has passed the check. A client mostly repeats it. */
    private @Nullable String acceptedHost;

    /** A body without a length that waits for memory: its next piece, and the small lease of its beginning. */
    private record PausedBody(HttpContent piece, Tenant tenant, long leaseBytes) {}

    RequestReader(HttpConnection connection) {
        super(connection);
        this.connection = connection;
        this.server = connection.server();
        this.headMemory = new MemoryShare(connection);
        this.decoder = new RequestDecoder(this, server.requestLineBytesMax(), server.headerBytesMax());
    }

    RequestDecoder decoder() {
        return decoder;
    }

    @Override
    protected @Nullable Request request() {
        return request;
    }

    @Override
    protected long bodyBytes() {
        return upload != null ? upload.receivedBytes() : body == null ? 0 : body.receivedBytes();
    }

    @Override
    protected boolean hasInput() {
        return decoder.heldBytes() > 0;
    }

    @Override
    protected long unleasedBytes() {
        long keyBytes = request != null && decoder.lineBytes() > SHORT_LINE_BYTES_MAX ? 2L * decoder.lineBytes() : 0;
        return Math.max(0, decoder.memoryBytes() + keyBytes - headMemory.heldBytes());
    }

    @Override
    protected int missingBytes() {
        return body == null ? Integer.MAX_VALUE : body.missingBytes();
    }

    @Override
    protected boolean isRevoked() {
        return connection.authentication().isRevoked();
    }

    @Override
    protected void decode() {
        decoder.resume();
    }

    // ---- Called by the decoder ----

    @Override
    public void arrived(int bytes) {
        connection.received(bytes);
    }

    @Override
    public boolean wantsInput() {
        return state() == State.BODY || (state() == State.HEAD && connection.canBegin());
    }

    @Override
    public boolean dropsInput() {
        return state() == State.LINGER || state() == State.CLOSED;
    }

    @Override
    public void decoded() {
        // If the next request may begin, the decoder holds only the incomplete beginning of its head.
        int held = decoder.heldBytes();
        boolean readsHead = state() == State.HEAD && connection.canBegin();
        if (readsHead && !tryHoldLine()) {
            refuse(noMemoryForHead());
        } else if (held <= FREE_HEAD_BYTES || !readsHead) {
            headMemory.reduce(lineBytes);
        } else if (!headMemory.tryHold(held > KEPT_LINE_BYTES_MAX ? (long) LINE_COPIES * held : held, true)) {
            refuse(noMemoryForHead()); // Netty has not copied the line yet. It would keep the copies until the close.
        }
        if (connection.inputEnded()) {
            endWithInput();
        }
        connection.setReading(
                switch (state()) {
                    case BODY, LINGER -> true;
                    case MEMORY, CLOSED -> false;
                    case HEAD -> connection.canBegin() || decoder.heldBytes() < READ_AHEAD_BYTES;
                    case TURN, WORK -> decoder.heldBytes() < READ_AHEAD_BYTES;
                });
    }

    /** Reserves the memory of a long request line that Netty has decoded. Returns false if there is too little. */
    private boolean tryHoldLine() {
        if (decoder.lineBytes() <= KEPT_LINE_BYTES_MAX) {
            return true;
        }
        lineBytes = (long) LINE_COPIES * decoder.lineBytes();
        return headMemory.tryHold(lineBytes, false);
    }

    private static Problem noMemoryForHead() {
        return Refusals.overloaded("There is not enough memory for the long request line.");
    }

    /** Handles the end of the client's side of the connection: no more input will arrive. */
    private void endWithInput() {
        if (state() == State.BODY) {
            refuse(new Problem(
                    ErrorCode.BODY_UNREADABLE,
                    "The connection was closed before the whole body arrived.",
                    "Send the request again; nothing was stored."));
        } else if (state() == State.HEAD && connection.allAnswered() && (connection.canBegin() || !hasInput())) {
            connection.closeWhenSent();
        }
    }

    @Override
    public void closed() {
        close();
        lineBytes = 0;
        headMemory.reduce(0);
    }

    // ---- Requests ----

    /** Handles a decoded piece of a request. The caller releases it. */
    void take(HttpObject piece) {
        if (piece instanceof HttpRequest head) {
            begin(head);
        } else if (piece instanceof HttpContent content && (state() == State.BODY || upload != null)) {
            takeBody(content);
        } // Otherwise the piece belongs to a refused request.
    }

    private void begin(HttpRequest decoded) {
        long now = connection.loop().now();
        RequestHead head;
        try {
            head = RequestHead.of(decoded, server.requestLineBytesMax(), server.headerBytesMax());
        } catch (ProblemException e) {
            refuse(e.problem());
            return;
        }
        if (decoder.lineBytes() > KEPT_LINE_BYTES_MAX) {
            connection.takeNoMore();
            if (!tryHoldLine()) {
                refuse(noMemoryForHead());
                return;
            }
        }
        if (!connection.encrypted() && !server.security().takesPlain()) {
            refuse(Problems.tlsRequired());
            return;
        }
        Request understood;
        try {
            checkHost(decoded.headers().get(HttpHeaderNames.HOST));
            understood = Request.of(
                    server.routes(),
                    head,
                    now,
                    connection.requestNanos(),
                    server.limits(),
                    connection.loop().network().reads(),
                    connection.authentication(),
                    server.origins());
        } catch (ProblemException e) {
            refuseBeforeBody(head, refused(head, now), e.problem());
            return;
        } catch (ServiceException e) { // The sender is unknown, or may not do this.
            refuseBeforeBody(head, refused(head, now), Problems.of(e));
            return;
        }
        request = understood;
        if (!understood.keepAlive()) {
            connection.takeNoMore();
        }
        if (head.hasBody()) {
            beginBody(head, understood);
        } else {
            awaitBody(); // The decoder reports the end immediately.
        }
    }

    private Request refused(RequestHead head, long now) {
        return Request.refused(
                connection.server().routes(),
                head,
                now,
                head.keepAlive(),
                connection.authentication().last());
    }

    // ---- Bodies ----

    private void beginBody(RequestHead head, Request understood) {
        try {
            upload = PutUpload.of(connection, understood, head.contentLength(), true);
        } catch (ProblemException e) {
            refuseBeforeBody(head, understood, e.problem());
            return;
        }
        BodyRule rule = understood.body();
        if (upload == null && head.contentLength() > rule.bytesMax(server.limits())) {
            refuseBeforeBody(
                    head,
                    understood,
                    rule.tooLarge(head.contentLength(), server.limits()).problem());
        } else if (awaitsInvitation(head)
                && (head.contentLength() < 0 || head.contentLength() >= CHECKED_BYTES_MIN || upload != null)
                && understood.handler() instanceof PutHandler put
                && put.condition() != null
                && put.mayBeRefusedEarly()) {
            whenFirst(() -> {
                work();
                put.checkCondition(connection, understood, () -> {
                    admitBody(head, rule);
                    advance();
                });
            });
        } else {
            admitBody(head, rule);
        }
    }

    private void admitBody(RequestHead head, BodyRule rule) {
        PutUpload put = upload;
        if (put != null) {
            whenFirst(() ->
                    put.start(awaitsInvitation(head) ? (int) head.contentLength() : 0, () -> invite(head, () -> {})));
        } else { // Memory for a chunked body is reserved as it arrives.
            long memory = head.contentLength() < 0 ? 0 : memoryBytes(rule, head.contentLength());
            withMemory(memory, () -> expectBody(head, rule));
        }
    }

    private boolean awaitsInvitation(RequestHead head) {
        return head.expectsContinue() && !hasInput();
    }

    /** What a batch makes of its text is limited by the size of a write, so a long text needs only the whole budget. */
    private long memoryBytes(BodyRule rule, long bodyBytes) {
        long budgetBytes = connection.loop().network().memory().large().capacity();
        return Math.min(rule.memoryBytes(bodyBytes), Math.max(budgetBytes, bodyBytes));
    }

    private void expectBody(RequestHead head, BodyRule rule) {
        body = new RequestBody(
                head.contentLength(),
                rule.keeps(),
                rule.bytesMax(server.limits()),
                actual -> rule.tooLarge(actual, server.limits()));
        if (head.expectsContinue()) {
            invite(head, this::awaitBody);
        } else {
            awaitBody();
        }
    }

    /** Sends {@code 100 Continue} if the client waits for that, and then runs a task. */
    private void invite(RequestHead head, Runnable then) {
        if (awaitsInvitation(head)) {
            whenFirst(() -> {
                connection.write(Unpooled.wrappedBuffer(AnswerWriter.CONTINUE));
                connection.flush();
                then.run();
            });
        } else {
            then.run();
        }
    }

    private void takeBody(HttpContent piece) {
        boolean wasUpload = upload != null;
        try {
            if (piece.decoderResult().isFailure()) {
                throw RequestHead.bodyNotDecoded();
            }
            if (body != null && body.grows() && !makeRoom(body, piece)) {
                return;
            }
            if (upload != null) {
                upload.add(piece.content().retain(), piece instanceof LastHttpContent);
            } else if (body != null) {
                body.take(piece.content());
            }
            if (piece instanceof LastHttpContent last) {
                checkTrailer(last);
            }
        } catch (ProblemException e) {
            refuse(e.problem());
            return;
        }
        if (upload != null && wasUpload) {
            upload.proceed();
        } else if (upload != null) {
            PutUpload begun = upload;
            whenFirst(() -> begun.start(0, () -> {}));
        } else if (piece instanceof LastHttpContent) {
            endBody();
        }
    }

    /**
     * Finds room for the next piece of a body without a length. Returns false if the piece waits for memory. A body
     * that holds much memory must not wait for more. It becomes an upload instead, as does one that is too long.
     */
    private boolean makeRoom(RequestBody begun, HttpContent piece) {
        Request current = Objects.requireNonNull(request);
        int nextBytes = piece.content().readableBytes();
        PutUpload put = PutUpload.of(connection, current, begun.receivedBytes() + nextBytes, false);
        if (put == null) {
            long needed = growingBytes(current.body(), begun.grownBytes(nextBytes));
            if (needed <= leaseBytes() || growLease(needed)) {
                return true;
            } else if (!RequestMemory.isLarge(leaseBytes())) {
                paused = new PausedBody(piece.retain(), leaseTenant(), takeLease());
                withMemory(Math.max(needed, AWAITED_BYTES_MIN), this::resumePaused);
                return false;
            }
            put = PutUpload.ofShort(connection, current);
        }
        if (put == null) {
            throw new ProblemException(Refusals.overloaded("There is not enough memory for the chunked body."));
        }
        upload = put;
        body = null;
        put.add(begun.received(), false);
        return true;
    }

    /** A large array exists twice while it grows, and while it is trimmed at the end. JSON has the memory for that. */
    private long growingBytes(BodyRule rule, long arrayBytes) {
        int copies = rule == BodyRule.VALUE && arrayBytes >= Allocator.LARGE_BYTES ? 2 : 1;
        return copies * memoryBytes(rule, arrayBytes);
    }

    private void resumePaused() {
        HttpContent piece = Objects.requireNonNull(paused).piece.retain();
        releasePaused();
        try {
            awaitBody();
            takeBody(piece);
        } finally {
            piece.release();
        }
    }

    private void releasePaused() {
        PausedBody ended = paused;
        paused = null;
        if (ended != null) {
            ended.piece.release();
            connection.loop().network().memory().release(ended.tenant, ended.leaseBytes);
        }
    }

    private void checkTrailer(LastHttpContent last) {
        String bodyChanger = last.trailingHeaders().isEmpty() ? null : RequestHead.bodyChanger(last.trailingHeaders());
        if (bodyChanger != null && request != null && request.body().keeps()) {
            throw RequestHead.changedBody(bodyChanger);
        }
    }

    private void endBody() {
        Request understood = Objects.requireNonNull(request, "a body belongs to a request");
        byte[] bytes = body == null ? NO_BYTES : body.bytes();
        Problem problem = problemBehindBody;
        body = null;
        problemBehindBody = null;
        bodyEnded(understood);
        if (problem == null && understood.body() == BodyRule.EMPTY) {
            problem = UnknownParameters.ofBody(Objects.requireNonNull(understood.endpoint()), bytes);
        }
        if (problem == null) {
            connection.dispatch(understood, bytes);
        } else {
            connection.answer(understood, problem);
        }
    }

    /** Records that a request has been read completely. */
    void bodyEnded(Request understood) {
        upload = null;
        readingEnded(understood.startNanos());
        work();
    }

    // ---- Ends of requests ----

    @Override
    protected void next() {
        request = null;
        body = null;
        connection.setBodyKeys(List.of());
        connection.keys().releaseDownload();
        super.next();
    }

    private void refuseBeforeBody(RequestHead head, Request refused, Problem problem) {
        request = refused;
        boolean shortBody = head.contentLength() >= 0 && head.contentLength() <= BodyRule.DISCARDED_BYTES_MAX;
        if (shortBody && !head.expectsContinue() && head.keepAlive()) {
            problemBehindBody = problem;
            expectBody(head, BodyRule.NONE);
            return;
        }
        connection.takeNoMore();
        connection.answer(refused, problem);
    }

    @Override
    protected void refuse(Problem problem) {
        Request refused = request != null
                ? request
                : Request.refused(
                        connection.server().routes(), null, connection.loop().now(), false, null);
        skipBody();
        connection.answer(refused, problem);
    }

    /** Gives the current request up. The connection closes after its answer. */
    void skipBody() {
        abandon();
        connection.takeNoMore();
    }

    @Override
    protected void abandon() {
        releasePaused();
        connection.keys().releaseDownload();
        problemBehindBody = null;
        if (upload != null) { // Some clients read no answer until they have sent the whole body.
            drainBody(server.limits().stringBytesMax());
            upload.release();
            upload = null;
        }
        super.abandon();
    }

    private void checkHost(@Nullable String host) {
        if (host != null && !host.equals(acceptedHost)) {
            server.hostCheck().check(host);
            acceptedHost = host.length() <= HOST_CHARACTERS_MAX ? host : null;
        }
    }
}
