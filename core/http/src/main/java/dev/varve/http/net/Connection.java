package dev.varve.http.net;

import dev.varve.http.metrics.Protocol;
import dev.varve.http.metrics.ProtocolMetrics;
import dev.varve.http.metrics.Tally;
import dev.varve.http.traffic.ClientWaits;
import dev.varve.http.traffic.RequestFacts;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.Problem;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.ReadRequest;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.handler.codec.DecoderException;
import io.netty.handler.ssl.SslCloseCompletionEvent;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One connection. It sends the answers in the order of the requests, and closes only after the last answer is sent.
 *
 * <p>Writes are pipelined: up to {@value #PIPELINE_DEPTH} may be unanswered, and those of one key take effect in order.
 * A read waits until all earlier writes of the connection are answered, so that it sees them.
 *
 * <p>A subclass for each protocol encodes answers and can cancel its work. All methods run on the connection's event
 * loop, except {@link #later} and the executor that {@link #suspend} returns.
 */
public abstract class Connection extends ChannelInboundHandlerAdapter {

    /** The maximum number of unanswered writes of one connection. */
    static final int PIPELINE_DEPTH = 128;

    /** No request begins while the unanswered ones have so many bytes. Its time would pass while it waits for them. */
    private static final long PIPELINE_BYTES_MAX = 4 << 20;

    private static final long LINGER_NANOS = TimeUnit.SECONDS.toNanos(5);
    private static final long LINGER_NANOS_SHORT = TimeUnit.MILLISECONDS.toNanos(500);
    private static final Logger logger = LoggerFactory.getLogger(Connection.class);

    private final EventLoopContext loop;
    private final Channel channel;
    private final Protocol protocol;
    private final ConnectionTimeouts timeouts;
    private final ClientWaits waits;
    private final RequestRecorder recorder;
    private final Turn turn = new Turn();
    private final OutputMeter output;
    private final InputMeter input;

    /** Requests that are not answered yet, oldest first. */
    private final Deque<PendingAnswer> unanswered = new ArrayDeque<>(2);

    private final @Nullable Problem refusal;

    /** Null on a port without TLS. */
    private final @Nullable TlsDetection tls;

    /** The answer to the suspended request if its deadline passes. Null if no request is suspended. */
    private @Nullable Problem late;

    /** The last task for which a read has waited. */
    private @Nullable Future<?> task;

    /** Null until the first large answer. */
    private @Nullable SlicedOutput slices;

    private long unansweredBytes;
    private long suspensions;

    /** How much of the current answer has been encoded. */
    private long answerBytes;

    private boolean inReadBurst;
    private boolean unflushed;
    private boolean awaitsRoom;
    private boolean answeredMark;
    private boolean served;
    private boolean noMoreRequests;
    private volatile boolean inputEnded;
    private boolean encrypted;

    /**
     * Creates the handler of an accepted connection.
     *
     * @param refusal the only answer that the client gets if there are too many connections; otherwise null
     */
    @SuppressWarnings("this-escape") // The recorder and the meters only keep the reference.
    protected Connection(Protocol protocol, EventLoopContext loop, Channel channel, @Nullable Problem refusal) {
        this.protocol = protocol;
        this.loop = loop;
        this.channel = channel;
        this.refusal = refusal;
        this.timeouts = new ConnectionTimeouts(loop.network().timeouts(), loop.now());
        this.waits = new ClientWaits(loop.network().ticker(), loop.now(), loop.eventLoop());
        this.recorder = new RequestRecorder(this, loop.traffic(), waits);
        this.output = new OutputMeter(this, loop.network().unsent());
        this.input = new InputMeter(this, loop.network().input());
        this.tls = channel.pipeline().get(TlsDetection.class);
        channel.pipeline().addFirst(output, input);
    }

    // ---- Implemented by each protocol ----

    /** Returns whose share of memory and threads the connection uses now. It changes with the user. */
    public abstract Tenant tenant();

    /** Returns the reader of this connection's requests. */
    protected abstract Intake intake();

    /**
     * Encodes the next answer in order, and writes it.
     *
     * @param last true if the connection closes after this answer
     */
    protected abstract void encode(PendingAnswer answer, boolean last);

    /** Counts an answered request for its command or route, in the {@link #metrics}. */
    protected abstract void countCommand(TimedRequest request, @Nullable ErrorCode error, long latencyNanos);

    /**
     * Describes a request that is slow or was sampled.
     *
     * @param answer null if its answer was not queued
     */
    protected abstract RequestFacts describe(
            TimedRequest request, @Nullable PendingAnswer answer, @Nullable ErrorCode error, long answerBytes);

    /** Returns false for a request that is never logged as slow. */
    protected boolean mayBeSlow(TimedRequest request) {
        return true;
    }

    /** Called when the socket is writable again, to continue a streamed answer. */
    protected abstract void writable();

    /** Returns whether an answer is partly sent. */
    protected abstract boolean isAnswering();

    /** Cancels the work for the current request. Returns false if there is none, or if its answer is partly sent. */
    protected abstract boolean abandonAnswer();

    /** Returns whether the current answer has no end by itself, so that the client may take any time for it. */
    protected boolean isEndless() {
        return false;
    }

    /** Returns whether the client has chosen to wait for an event, which may take any time. */
    protected boolean waitsByChoice() {
        return isEndless();
    }

    /** Writes the answers that the protocol has gathered, if it does so. Called before the output is flushed. */
    protected void writeGathered() {}

    /** Like {@link #writeGathered}, but the connection closes, so nothing may be held back. */
    protected void writeRest() {
        writeGathered();
    }

    /** Called some times a second. */
    protected void tick(long now) {}

    /** Called when the server is closing and a request is in progress. */
    protected void finish() {}

    /** Returns whether the connection is closed when its client sends nothing for some time. */
    protected boolean closesWhenIdle() {
        return true;
    }

    /** Returns how many requests may be unanswered. */
    protected int unansweredMax() {
        return PIPELINE_DEPTH;
    }

    /** Returns whether further answers may be made, although the client has not read all earlier ones. */
    protected boolean hasRoomForAnswers() {
        return channel.isWritable();
    }

    // ---- Requests ----

    /** The event loop of this connection. */
    public final EventLoopContext loop() {
        return loop;
    }

    /** The channel of this connection. */
    public final Channel channel() {
        return channel;
    }

    /** The default time from the start of a request to its deadline. */
    public final long requestNanos() {
        return timeouts.requestNanos();
    }

    /** Lets the time of later requests count from this moment, at which a long request has advanced. */
    public final void advanced(long nanos) {
        timeouts.advanced(nanos);
    }

    /** Returns the deadline of the current request, which may have waited for one that {@link #advanced}. */
    public final long deadlineNanos(TimedRequest request) {
        return timeouts.deadlineNanos(request);
    }

    /** The time that a client has to say what it wants. */
    protected final long headerNanos() {
        return timeouts.headerNanos();
    }

    /** The metrics of this protocol and event loop. */
    protected final ProtocolMetrics metrics() {
        return loop.metrics().of(protocol);
    }

    /** What the requests of this connection have waited for. */
    public final ClientWaits waits() {
        return waits;
    }

    /** See {@link ReadRequest#waitsFor}. */
    public final void waitsFor(ReadRequest.Wait wait) {
        waits.mark(
                switch (wait) {
                    case DISK -> ClientWaits.Mark.COLD_READ;
                    case LOCK -> ClientWaits.Mark.LOCKED_READ;
                    case REVISION -> ClientWaits.Mark.REVISION;
                });
    }

    /** Returns the size of a request. */
    protected static long requestBytes(TimedRequest request, @Nullable PendingAnswer answer) {
        return answer == null ? request.sizeBytes() : answer.requestBytes();
    }

    /** Returns whether an error means that the sender may not make the request. */
    protected static boolean refusesSender(@Nullable ErrorCode error) {
        return error == ErrorCode.UNAUTHENTICATED || error == ErrorCode.NOT_ALLOWED;
    }

    final ConnectionTimeouts timeouts() {
        return timeouts;
    }

    /** Records that bytes arrived from the socket. */
    public final void received(int bytes) {
        timeouts.received(loop.now(), bytes);
        loop.metrics().add(Tally.RECEIVED_BYTES, bytes);
        loop.metrics().add(Tally.SOCKET_READS, bytes > 0 ? 1 : 0);
    }

    /** Returns whether every earlier request is answered. */
    public final boolean allAnswered() {
        return unanswered.isEmpty();
    }

    /** The number of requests whose answers are still to be encoded. */
    protected final int unansweredCount() {
        return unanswered.size();
    }

    final Iterable<PendingAnswer> unanswered() {
        return unanswered;
    }

    /** The size of the answers that the socket has not taken yet. */
    public final long unsentBytes() {
        return Sockets.unsentBytes(channel) + slicedBytes();
    }

    /** See {@link SlicedOutput#heldBytes}. */
    final long slicedBytes() {
        return slices == null ? 0 : slices.heldBytes();
    }

    /** See {@link SlicedOutput#passedBytes}. */
    final long passedSliceBytes() {
        return slices == null ? 0 : slices.passedBytes();
    }

    /** For how long the client has taken none of these bytes. */
    public final long stalledNanos(long now) {
        return timeouts.stalledNanos(now);
    }

    @Override
    public void channelActive(ChannelHandlerContext context) {
        loop.opened(this);
        if (loop.network().draining()) {
            intake().refuse(Refusals.shuttingDown());
        } else if (refusal != null) {
            loop.metrics().add(Tally.REJECTED_CONNECTIONS, 1);
            intake().refuse(refusal);
        }
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
        inReadBurst = true;
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext context) {
        endReadBurst();
    }

    /** Handles input that was read earlier, after other connections have had their turn. It is flushed once. */
    public final void readLater(Runnable task) {
        Runnable burst = () -> {
            inReadBurst = true;
            task.run();
            endReadBurst();
        };
        var _ = channel.eventLoop().schedule(() -> guard(burst), 0, TimeUnit.NANOSECONDS);
    }

    private void endReadBurst() {
        inReadBurst = false;
        if (unflushed) {
            unflushed = false;
            writeGathered();
            channel.flush();
        }
    }

    /** Returns whether another request may begin. */
    public final boolean canBegin() {
        return !noMoreRequests
                && !turn.isOver()
                && unanswered.size() < unansweredMax()
                && unansweredBytes < PIPELINE_BYTES_MAX
                && hasRoomForAnswers()
                && hasRoomForOutput()
                && !loop.network().draining();
    }

    private boolean hasRoomForOutput() {
        SocketMemory unsent = loop.network().unsent();
        boolean room = !unsent.isFull() || unsent.hasRoom(tenant());
        awaitsRoom |= !room;
        return room;
    }

    /** Counts messages that the protocol has not written yet as unsent, in place of an earlier amount. */
    public final void holdOutput(long bytes) {
        output.hold(bytes);
    }

    /** Counts what an unread message holds in the allocator, and with a negative size its end. */
    public final void countMessages(long bytes) {
        output.countMessages(bytes);
    }

    /** Returns whether input waits for memory, so that the client is not to blame for the time. */
    final boolean isPaused() {
        return input.isPaused();
    }

    /** Returns whether the next bytes may be those of a handshake. */
    final boolean mayBeginTls() {
        return tls != null && !encrypted && !served;
    }

    /** See {@link TlsDetection#heldBytes}. */
    final long tlsBytes() {
        return tls == null ? 0 : tls.heldBytes();
    }

    /** Frees the memory of what has been sent or decoded, and continues if a request has waited for such memory. */
    final void checkMemory() {
        input.measure();
        output.measure();
        if (awaitsRoom) {
            awaitsRoom = false;
            if (hasRoomForOutput()) {
                intake().advance();
            }
        }
    }

    /** True if the client uses TLS. */
    public final boolean encrypted() {
        return encrypted;
    }

    /** Returns whether the client has closed its side of the connection. */
    public final boolean inputEnded() {
        return inputEnded;
    }

    /** Returns whether the client has closed the connection, or its side of it. May be called from any thread. */
    public final boolean clientLeft() {
        return inputEnded || !channel.isActive();
    }

    /** Accepts no request after the current one. */
    public final void takeNoMore() {
        noMoreRequests = true;
    }

    /** Returns whether the connection is closed, or takes no further request, so that its client no longer reads. */
    public final boolean isEnding() {
        return noMoreRequests || !channel.isActive();
    }

    /** Starts or stops reading from the socket. Must be called whenever input has been decoded. */
    public final void setReading(boolean wanted) {
        input.setWanted(wanted);
    }

    /** Returns whether input may wait in the socket, because reading was stopped when the loop last looked. */
    public final boolean hasSkippedInput() {
        return !inputEnded && input.hasSkipped();
    }

    /**
     * Suspends the current request while another thread works on it.
     *
     * @param ifLate the answer if the deadline passes in the meantime
     * @return an executor for the next step of the request. It accepts one step, from any thread, and runs it on the
     *     event loop. It drops the step if the request was cancelled in the meantime
     */
    public final Executor suspend(Problem ifLate) {
        long suspension = ++suspensions;
        late = ifLate;
        return step -> later(() -> {
            if (late != null && suspensions == suspension) {
                late = null;
                step.run();
            }
        });
    }

    /** See {@link ReadRequest#cancelIfClientLeaves}. */
    public final void cancelIfClientLeaves(Future<?> awaited) {
        task = awaited;
        if (!channel().isActive()) {
            awaited.cancel(true);
        }
    }

    // ---- Answers ----

    /** Adds an answer to the queue, and allows the next request to be read. */
    public final void enqueue(PendingAnswer answer) {
        unanswered.add(answer);
        unansweredBytes += answer.leaseBytes();
        intake().next();
    }

    /** Marks this connection as having an answer to send. Returns false if it was marked already. */
    final boolean markAnswered() {
        boolean first = !answeredMark;
        answeredMark = true;
        return first;
    }

    /** Sends the answers that are ready, in the order of the requests, and continues with the next request. */
    public final void sendAnswers() {
        answeredMark = false;
        PendingAnswer first = unanswered.peek();
        if (first == null || !first.answerable()) {
            return;
        }
        long now = loop.now();
        for (PendingAnswer next = unanswered.peek(); next != null && next.answerable(); next = unanswered.peek()) {
            unanswered.remove();
            unansweredBytes -= next.leaseBytes();
            boolean last = intake().state() == Intake.State.HEAD
                    && closesAfterThis(); // Otherwise another request is in progress.
            encode(next, last);
            count(next.request(), next, next.error(), now);
            if (last) {
                end();
                return;
            }
        }
        flush();
        intake().advance();
    }

    /** Adds to the size of the answer that is being encoded. */
    protected final void encoded(int bytes) {
        answerBytes += bytes;
    }

    /** Returns whether the answer that is about to be sent is the last one of this connection. */
    public final boolean closesAfterThis() {
        Intake.State state = intake().state();
        return unanswered.isEmpty()
                && (noMoreRequests || loop.network().draining() || (inputEnded && !intake().hasInput()))
                && (state == Intake.State.HEAD || state == Intake.State.WORK);
    }

    /** Completes the current request, whose answer has been written. */
    public final void answered(TimedRequest request) {
        count(request, null, loop.now());
        completed();
    }

    /** Like {@link #answered}, for a request that is in the metrics already. */
    public final void completed() {
        answerBytes = 0;
        intake().releaseLease();
        boolean last = closesAfterThis();
        intake().next();
        if (last) {
            end();
        } else {
            flush();
            intake().advance();
        }
    }

    /** Adds a request to the metrics. */
    public final void count(TimedRequest request, @Nullable ErrorCode error, long now) {
        count(request, null, error, now);
    }

    private void count(TimedRequest request, @Nullable PendingAnswer answer, @Nullable ErrorCode error, long now) {
        long latencyNanos = now - request.startNanos();
        loop.metrics().answered(protocol, request.kind(), error, latencyNanos, encrypted);
        countCommand(request, error, latencyNanos);
        recorder.answered(request, answer, error, answerBytes, now);
        answerBytes = 0;
        timeouts.answered(now);
        served = true;
        if (turn.endsWith(loop.round(), now)) {
            readLater(this::resumeTurn);
        }
    }

    private void resumeTurn() {
        turn.resume();
        if (channel.isActive()) {
            intake().advance();
        }
    }

    /** Writes without flushing. */
    public void write(ByteBuf bytes) {
        beforeWrite(bytes);
        Sockets.write(channel, bytes);
    }

    /**
     * Writes, flushes, and runs a task when the socket has taken all bytes. It does not run if the connection fails.
     */
    public final void send(ByteBuf bytes, Runnable whenSent) {
        beforeWrite(bytes);
        Sockets.send(channel, bytes, () -> guard(whenSent));
    }

    private void beforeWrite(ByteBuf bytes) {
        loop.metrics().add(Tally.SENT_BYTES, bytes.readableBytes());
        if (slices == null && SlicedOutput.isLarge(bytes) && channel.isActive()) {
            slices = new SlicedOutput();
            channel.pipeline().addBefore(channel.pipeline().context(this).name(), null, slices);
        }
    }

    /** Flushes now, or at the end of the bytes that are being read. */
    public final void flush() {
        if (inReadBurst) {
            unflushed = true;
        } else {
            writeGathered();
            channel.flush();
        }
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext context) {
        recorder.writabilityChanged(channel.isWritable());
        if (channel.isWritable()) {
            output.measure();
            writable();
            intake().advance();
        }
    }

    // ---- The end ----

    /**
     * Sends the pending output and closes the output side, but continues to read for a while. Closing a socket with
     * unread input resets the connection, and the client may then lose the last answer (RFC 9112, 9.6).
     */
    private void end() {
        writeRest();
        noMoreRequests = true;
        unflushed = false;
        boolean shortLinger = loop.network().draining() || refusal != null;
        timeouts.lingering(loop.now(), shortLinger ? LINGER_NANOS_SHORT : LINGER_NANOS);
        intake().linger();
        if (inputEnded) {
            closeWhenSent();
        } else {
            Sockets.endOutputWhenSent(channel);
        }
    }

    /** Closes the connection when all written bytes have been sent. */
    public final void closeWhenSent() {
        writeRest();
        Sockets.closeWhenSent(channel);
    }

    /**
     * Closes the connection if no request is in progress. Otherwise it closes after the last answer. A connection
     * without any request so far gets a refusal, because its first request may be in transit: clients expect a close
     * without an answer only between two requests.
     */
    final void drain() {
        if (intake().state() == Intake.State.HEAD && unanswered.isEmpty()) {
            if (served && !intake().hasInput()) {
                closeWhenSent();
            } else {
                intake().refuse(Refusals.shuttingDown());
            }
        } else if (intake().state() == Intake.State.LINGER) {
            timeouts.lingering(loop.now(), LINGER_NANOS_SHORT);
        } else {
            finish();
        }
    }

    /** Resets the connection, so that the client cannot mistake a partial answer for a complete one. */
    public final void abort() {
        Sockets.reset(channel);
    }

    /**
     * Runs a task on the event loop, unless the server has closed the loop. A failure closes only this connection. May
     * be called from any thread.
     */
    public final void later(Runnable task) {
        loop.later(() -> guard(task));
    }

    /** Runs a task that is not called by the channel. A failure closes only this connection. */
    public final void guard(Runnable task) {
        try {
            task.run();
        } catch (RuntimeException | Error e) { // For example, too little memory for an answer.
            failed(e);
        }
    }

    /**
     * Cancels the work for the current request. Returns the refusal to answer with, or null if an answer is partly
     * sent.
     */
    final @Nullable Problem abandonWork() {
        Problem answer = late;
        late = null;
        if (answer != null) {
            return answer;
        }
        return abandonAnswer() ? Refusals.deadlineExceeded() : null;
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext context, Object event) {
        if (event instanceof SslHandshakeCompletionEvent handshake) {
            encrypted = handshake.isSuccess();
        }
        boolean ended = event instanceof SslCloseCompletionEvent end && end.isSuccess();
        if (!ended && !(event instanceof ChannelInputShutdownEvent)) {
            return;
        }
        inputEnded = true;
        if (intake().state() == Intake.State.LINGER) {
            closeWhenSent();
        } else {
            intake().advance();
        }
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
        loop.closed(this);
        if (task != null) {
            task.cancel(true);
        }
        output.measure();
        input.measure();
        guard(() -> recorder.closed(answerBytes));
        abandonWork();
        unanswered.clear();
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        if (cause instanceof SSLException
                || (cause instanceof DecoderException && cause.getCause() instanceof SSLException)) {
            // For example, the client does not know the authority. A reset could discard the TLS alert that says so.
            logger.debug("A TLS connection from {} failed", channel.remoteAddress(), cause);
            Sockets.close(channel);
        } else {
            failed(cause);
        }
    }

    private void failed(Throwable cause) {
        if (!(cause instanceof IOException)) {
            logger.error("Closing a connection after an unexpected error", cause);
        }
        abort();
    }
}
