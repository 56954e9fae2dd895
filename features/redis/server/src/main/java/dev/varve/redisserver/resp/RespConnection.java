package dev.varve.redisserver.resp;

import dev.varve.http.metrics.OperationKind;
import dev.varve.http.metrics.Protocol;
import dev.varve.http.net.Connection;
import dev.varve.http.net.EventLoopContext;
import dev.varve.http.net.Intake;
import dev.varve.http.net.PendingAnswer;
import dev.varve.http.net.RemoteClient;
import dev.varve.http.net.RequestMemory;
import dev.varve.http.net.TimedRequest;
import dev.varve.http.traffic.RequestFacts;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.Problem;
import dev.varve.redis.Arguments;
import dev.varve.redis.RedisCall;
import dev.varve.redis.RedisCommand;
import dev.varve.redisserver.waits.SubscriptionKind;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.operations.Database;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.ServiceException;
import dev.varve.storage.memory.Allocator;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.CompositeByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One connection of a Redis client. It holds the client's state and sends the replies. Its {@link CommandReader} passes
 * the commands to a {@link CommandDispatcher}.
 */
final class RespConnection extends Connection {

    /** Replies are gathered up to this size, and then written. */
    private static final int GATHERED_BYTES_MAX = 16 << 10;

    private static final int REPLY_BYTES = 64;

    /** At most this many bytes of pushes wait behind a streamed reply. */
    private static final int HELD_PUSH_BYTES_MAX = 32 << 20;

    private final RespServer server;
    private final CommandReader reader;
    private final Login login;
    private final Session session;
    private final CommandQueue queue;
    private final Backlog backlog;

    private final PlanRunner plans;
    private final Burst burst;

    private @Nullable PendingRead reading;
    private boolean awaitsAnswers;

    /** Null unless a reply is partly sent. */
    private @Nullable StreamedRead streamed;

    /** Null unless a blocking command waits. */
    private @Nullable BlockedClient blocked;

    /** Null until the client subscribes or unsubscribes. */
    private @Nullable SubscribedClient subscriber;

    /** Null unless the client has turned tracking on. */
    private @Nullable TrackingClient tracking;

    // The memory of output that waits for a reply.
    private long heldMessageBytes;
    private long heldInvalidationBytes;
    private long heldReplyBytes;

    /** Replies that are not written yet, so that many small ones need one buffer; or null. */
    private @Nullable ByteBuf gathered;

    private final RespWriter.Output output = this::inParts;

    /** The beginning of the reply that is about to be counted, if that is an error. */
    private @Nullable String replyError;

    /** When it was last checked that the client has logged in. */
    private long checkedNanos;

    /**
     * Creates the handler of an accepted connection.
     *
     * @param refusal the only answer that the client gets if there are too many connections; otherwise null
     */
    RespConnection(RespServer server, EventLoopContext loop, Channel channel, @Nullable Problem refusal) {
        super(Protocol.REDIS, loop, channel, refusal);
        this.server = server;
        this.backlog = new Backlog(this);
        this.reader = new CommandReader(this, backlog);
        this.queue = new CommandQueue(this);
        this.login = new Login(server, new RemoteClient(loop, channel));
        this.session = new Session(
                server.nextConnectionId(), Database.of(0, server.options().databases()), loop.now());
        this.plans = new PlanRunner(this);
        this.burst = new Burst(this);
        this.checkedNanos = loop.now();
    }

    RespServer server() {
        return server;
    }

    CommandReader reader() {
        return reader;
    }

    Login login() {
        return login;
    }

    Session session() {
        return session;
    }

    /** Returns whether reads may be stale now, because the client has sent {@code READONLY}. */
    boolean readsOwnCopy() {
        return session.readsOwnCopy() && !server.isClusterMaster();
    }

    /** Returns the consistency of a read that must see all answered writes. */
    Consistency currentReads() {
        return loop().network().reads();
    }

    /** Returns the consistency of a read that {@code READONLY} concerns. */
    Consistency reads() {
        return readsOwnCopy() ? Consistency.STALE : currentReads();
    }

    /** The commands of an open transaction. */
    CommandQueue queue() {
        return queue;
    }

    /** What piles up while the client does not read. */
    Backlog backlog() {
        return backlog;
    }

    /** Carries out what commands ask of the store. */
    PlanRunner plans() {
        return plans;
    }

    /** The commands since the client last had all replies. */
    Burst burst() {
        return burst;
    }

    /** The database that the client has selected. */
    Database database() {
        return session.database();
    }

    /** Creates the call of a command, for the protocol that the client speaks now. */
    RedisCall call(RedisCommand command, Arguments arguments) {
        return new RedisCall(command, arguments, session.version3(), server.node());
    }

    // ---- Waiting ----

    /** The blocking command that waits, or null. */
    @Nullable
    BlockedClient blocked() {
        return blocked;
    }

    @Override
    protected boolean waitsByChoice() {
        return blocked != null;
    }

    void setBlocked(@Nullable BlockedClient client) {
        blocked = client;
    }

    /** The subscriptions of this connection. */
    SubscribedClient subscriber() {
        subscriber = subscriber == null ? new SubscribedClient(this) : subscriber;
        return subscriber;
    }

    boolean isSubscribed() {
        return subscriber != null && subscriber.hasSubscriptions();
    }

    /** The number of subscriptions of a kind. */
    int subscriptions(SubscriptionKind kind) {
        return subscriber == null ? 0 : subscriber.count(kind);
    }

    @Nullable
    TrackingClient tracking() {
        return tracking;
    }

    void setTracking(@Nullable TrackingClient client) {
        tracking = client;
    }

    /** Counts messages that are not written yet, in place of an earlier amount. */
    void holdMessages(long bytes) {
        heldMessageBytes = bytes;
        countHeldOutput();
    }

    /** The same for invalidations. */
    void holdInvalidations(long bytes) {
        heldInvalidationBytes = bytes;
        countHeldOutput();
    }

    private void countHeldOutput() {
        holdOutput(heldMessageBytes + heldInvalidationBytes + heldReplyBytes);
    }

    /** Ends all subscriptions, {@code MONITOR} and tracking, without a reply. */
    void unsubscribe() {
        if (tracking != null) {
            tracking.close();
        }
        server.monitors().remove(this);
        if (subscriber != null) {
            subscriber.close();
            subscriber = null;
        }
    }

    // ---- Commands ----

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
        super.channelRead(context, message);
        reader.take((ByteBuf) message);
    }

    /** Lets no further command begin before the current one is answered. */
    void awaitAnswers() {
        awaitsAnswers = true;
    }

    /** Creates the request of a command whose name is not known yet. */
    Request newRequest() {
        return newRequest(OperationKind.OTHER, "", null, 0, false);
    }

    /** Creates the request of the current command. */
    Request newRequest(OperationKind kind, String command, byte @Nullable [] key, long sizeBytes, boolean silent) {
        long now = reader.startNanos();
        return new Request(kind, command, key, sizeBytes, now, now + requestNanos(), session.version3(), silent);
    }

    // ---- Replies ----

    /** Replies to a command in its turn, and continues with the next one. */
    void answer(Request request, Consumer<RespWriter> reply) {
        answer(request, null, reply);
    }

    /** @param problem the error that the reply stands for; null if there is none */
    void answer(Request request, @Nullable Problem problem, Consumer<RespWriter> reply) {
        if (RequestMemory.isLarge(reader.leaseBytes()) && !allAnswered()) { // The reply may be as large as its command.
            reader.whenFirst(() -> answer(request, problem, reply));
            return;
        }
        backlog.keepLease();
        reader.releaseLease();
        ReadyReply answer = new ReadyReply(this, request, reply);
        answer.settle(problem);
        enqueue(answer);
        sendAnswers();
    }

    /** Replies that a command has failed. */
    void fail(Request request, ServiceException failure) {
        answer(request, Errors.problem(failure), out -> out.error(Errors.text(failure)));
    }

    /** Replies to bytes that are no command. */
    void answerError(String text) {
        answer(newRequest(), out -> out.error(text));
    }

    /** Replies to a command that the server did not wait for. */
    void answerProblem(Request request, Problem problem) {
        if (problem.code() == ErrorCode.OUTCOME_UNKNOWN) {
            burst.wrote();
        }
        answer(request, out -> out.error(Errors.text(problem)));
    }

    /** Sends the reply to a read, which is the only command that is not answered. */
    void send(Request request, int expectedBytes, Consumer<RespWriter> reply) {
        replyError = null;
        if (!request.silent()) {
            RespWriter writer = writer(request.version3(), expectedBytes);
            reply.accept(writer);
            written(writer, true);
        }
        backlog.keepLease();
        writeLarge();
        answered(request);
    }

    /** Writes a message that answers no command, ahead of the replies that are not ready yet. It does not flush. */
    void push(int expectedBytes, Consumer<RespWriter> message) {
        RespWriter writer = writer(session.version3(), expectedBytes);
        message.accept(writer);
        writer.finish();
        writeLarge();
    }

    /** Sends all earlier replies, and holds pushes back until {@link #endStream}. */
    void beginStream(StreamedRead read) {
        writeUnlessHeld(Integer.MAX_VALUE, false);
        streamed = read;
    }

    boolean isStreaming() {
        return streamed != null;
    }

    /** Writes a piece of the streamed reply, without flushing. */
    void stream(byte[] piece) {
        encoded(piece.length);
        write(channel().alloc().directBuffer(piece.length).writeBytes(piece));
    }

    void endStream() {
        streamed = null;
    }

    /** Creates a writer for one reply. */
    private RespWriter writer(boolean version3, int expectedBytes) {
        if (gathered != null && gathered.readableBytes() + expectedBytes > GATHERED_BYTES_MAX) {
            writeUnlessHeld(expectedBytes, false);
        }
        ByteBuf out = gathered;
        if (expectedBytes >= Allocator.LARGE_BYTES && !(out instanceof CompositeByteBuf)) {
            out = inParts();
        } else if (out == null) {
            out = channel().alloc().buffer(roomForMore(expectedBytes));
            gathered = out;
        }
        return new RespWriter(out, output, version3);
    }

    private CompositeByteBuf inParts() {
        CompositeByteBuf parts = Unpooled.compositeBuffer(Integer.MAX_VALUE);
        gathered = gathered == null ? parts : parts.addComponent(true, gathered);
        return parts;
    }

    /** The replies to a pipeline mostly have similar sizes, and a buffer that grows is copied. */
    private int roomForMore(int expectedBytes) {
        return (int) Math.max(expectedBytes, Math.min(GATHERED_BYTES_MAX, (1L + unansweredCount()) * expectedBytes));
    }

    /** Passes a large reply to the channel at once, which then counts it as unsent. */
    private void writeLarge() {
        if (gathered != null && gathered.readableBytes() > GATHERED_BYTES_MAX) {
            writeUnlessHeld(0, false);
        }
    }

    @Override
    protected void writeGathered() {
        writeUnlessHeld(0, false);
        burst.endIfAnswered();
    }

    @Override
    protected void writeRest() {
        writeUnlessHeld(0, true);
    }

    private void writeUnlessHeld(int moreBytes, boolean closes) {
        ByteBuf out = gathered;
        if (out == null) {
            return;
        }
        if (streamed != null && (closes || out.readableBytes() > HELD_PUSH_BYTES_MAX)) {
            gathered = null;
            out.release();
            heldReplyBytes = 0;
            countHeldOutput();
            if (channel().isActive()) {
                abort();
            }
            return;
        }
        boolean released = streamed == null && burst.release(out, moreBytes, closes);
        heldReplyBytes = released ? 0 : out.capacity();
        countHeldOutput();
        if (released) {
            gathered = null;
            write(out);
        }
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
        super.channelInactive(context);
        writeRest(); // The closed channel releases it.
        reader.close();
        plans.close();
        if (blocked != null) {
            blocked.end();
        }
        unsubscribe();
        queue.end();
        backlog.close();
        server().scripts().disown(login.client().tenant());
    }

    // ---- What every protocol implements ----

    @Override
    public Tenant tenant() {
        return login.tenant();
    }

    @Override
    protected Intake intake() {
        return reader;
    }

    @Override
    protected void encode(PendingAnswer answer, boolean last) {
        Reply reply = (Reply) answer;
        Problem problem = reply.problem();
        replyError = null;
        if (problem != null && refusesSender(problem.code())) {
            server.refused(
                    problem.code() == ErrorCode.UNAUTHENTICATED ? null : login.name(),
                    login.client().address(),
                    reply.request(),
                    problem.code());
        }
        boolean writes = reply instanceof PipedCommand command && !command.onlyReads;
        if (problem == null ? writes : problem.code() == ErrorCode.OUTCOME_UNKNOWN) {
            burst.wrote();
        }
        if (!reply.request().silent()) {
            write(reply, problem);
        } else if (problem == null && reply instanceof PipedCommand command) {
            command.dropReply();
        }
        if (writes) {
            burst.writeAnswered();
        }
        if (last) {
            unsubscribe();
        } else if (subscriber != null) {
            subscriber.replied();
        }
        if (tracking != null) {
            tracking.replied(answer);
        }
    }

    private void write(Reply reply, @Nullable Problem problem) {
        RespWriter writer = writer(reply.request().version3(), REPLY_BYTES + reply.valueBytes());
        if (problem == null || reply instanceof ReadyReply) {
            reply.write(writer);
        } else {
            writer.error(Errors.text(problem));
        }
        written(writer, problem != null || reply instanceof ReadyReply);
        writeLarge();
    }

    /** @param mayRefuse false if the command has run. Its error can then be the text of a script */
    private void written(RespWriter reply, boolean mayRefuse) {
        reply.finish();
        replyError = reply.writtenError();
        encoded(reply.writtenBytes());
        if (mayRefuse && replyError != null && resendsPipeline(replyError)) {
            burst.hold(reply.start());
        }
        burst.replied();
    }

    /** After {@code NOAUTH}, a client can only repeat the writes that need no secret. */
    private boolean resendsPipeline(String error) {
        return error.startsWith(Errors.LOADING) || (error.startsWith("NOAUTH ") && !isEnding() && !login.isStranger());
    }

    @Override
    protected void countCommand(TimedRequest request, @Nullable ErrorCode error, long latencyNanos) {
        server.commandCounts().answered(metrics(), ((Request) request).command(), replyError, latencyNanos);
    }

    @Override
    protected RequestFacts describe(
            TimedRequest timed, @Nullable PendingAnswer answer, @Nullable ErrorCode error, long answerBytes) {
        return CommandFacts.of(this, (Request) timed, answer, error, replyError, answerBytes);
    }

    @Override
    protected boolean hasRoomForAnswers() {
        return channel().isWritable() || backlog.takesReplies();
    }

    @Override
    protected int unansweredMax() {
        awaitsAnswers &= !allAnswered();
        return awaitsAnswers ? 1 : 2 * Pipeline.COMMANDS_MAX; // The next pipeline gathers while one is in flight.
    }

    @Override
    protected void writable() {
        if (streamed != null) {
            streamed.goOn();
        }
    }

    @Override
    protected boolean isAnswering() {
        return false;
    }

    /** Sets the read in progress, or null when it is answered. */
    void reading(@Nullable PendingRead read) {
        reading = read;
    }

    @Override
    protected boolean abandonAnswer() {
        boolean abandoned = reading != null;
        reading = null;
        return abandoned;
    }

    @Override
    protected void tick(long now) {
        reader.tick(now);
        queue.tick(now);
        plans.tick(now);
        if (blocked != null) {
            blocked.tick();
        }
        if (subscriber != null) {
            subscriber.tick(now);
        }
        if (tracking != null) {
            tracking.tick();
        }
        if (burst.holdsReplies()) {
            flush();
        }
        burst.endIfAnswered();
        backlog.trim();
        // A client that does not log in is closed, even if it sends commands.
        if (now - checkedNanos > headerNanos()) {
            checkedNanos = now;
            if (login.isStranger() && !server.awaitsUsers()) {
                closeWhenSent();
            }
        }
    }

    @Override
    protected void finish() {
        if (blocked != null) {
            blocked.stop();
        }
    }

    @Override
    protected boolean closesWhenIdle() {
        return login.isStranger(); // Clients keep their connections open for hours.
    }

    /** A reply in the queue of a connection. */
    abstract static class Reply extends PendingAnswer {

        private final Request request;

        Reply(RespConnection connection, Request request, long leaseBytes) {
            super(connection, leaseBytes);
            this.request = request;
        }

        @Override
        public final Request request() {
            return request;
        }

        /** The size of the stored values in the reply. */
        int valueBytes() {
            return 0;
        }

        /** Writes the reply of a command that has succeeded, or an error that was known at once. */
        abstract void write(RespWriter out);
    }

    /** A reply that is known at once. */
    private static final class ReadyReply extends Reply {

        private final Consumer<RespWriter> reply;

        ReadyReply(RespConnection connection, Request request, Consumer<RespWriter> reply) {
            super(connection, request, 0);
            this.reply = reply;
        }

        @Override
        void write(RespWriter out) {
            reply.accept(out);
        }
    }
}
