package dev.varve.http.routes;

import dev.varve.http.metrics.CommandCounter;
import dev.varve.http.metrics.Protocol;
import dev.varve.http.metrics.ProtocolMetrics;
import dev.varve.http.net.Connection;
import dev.varve.http.net.EventLoopContext;
import dev.varve.http.net.Intake;
import dev.varve.http.net.PendingAnswer;
import dev.varve.http.net.Refusals;
import dev.varve.http.net.RemoteClient;
import dev.varve.http.net.TimedRequest;
import dev.varve.http.traffic.RequestFacts;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.Problem;
import dev.varve.protocol.ProblemException;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.ServiceException;
import dev.varve.service.WriteTerms;
import dev.varve.storage.Durability;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.http.HttpObject;
import io.netty.util.ReferenceCountUtil;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** One HTTP connection. It passes the requests from its {@link RequestReader} to their handlers. */
public final class HttpConnection extends Connection {

    private final ServerContext server;
    private final AnswerWriter answers;
    private final RequestReader reader;
    private final KeyHandler keys;
    private final BatchHandler batches;
    private final Authentication authentication;
    private @Nullable Tenant lastWriter;
    private boolean lastWriteMaySpan;

    /** Null if the current request is none. */
    private @Nullable WatchHandler watching;

    /** The size of the body of the current request. */
    private int bodyBytes;

    /** The keys that the body of the current read names. */
    private List<byte[]> bodyKeys = List.of();

    /**
     * Creates the handler of an accepted connection.
     *
     * @param answers the encoder of the event loop
     * @param refusal the only answer that the client gets if there are too many connections; otherwise null
     */
    HttpConnection(
            ServerContext server,
            AnswerWriter answers,
            EventLoopContext loop,
            Channel channel,
            @Nullable Problem refusal) {
        super(Protocol.HTTP, loop, channel, refusal);
        this.server = server;
        this.answers = answers;
        this.reader = new RequestReader(this);
        this.keys = new KeyHandler(this);
        this.batches = new BatchHandler(this);
        this.authentication = new Authentication(server, new RemoteClient(loop, channel));
    }

    public ServerContext server() {
        return server;
    }

    RequestReader reader() {
        return reader;
    }

    AnswerWriter answers() {
        return answers;
    }

    /** Finds out who sends the requests. */
    Authentication authentication() {
        return authentication;
    }

    // ---- Requests ----

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
        super.channelRead(context, message);
        try {
            reader.take((HttpObject) message);
        } finally {
            ReferenceCountUtil.release(message);
        }
    }

    /** Handles a request that has been read completely. */
    void dispatch(Request request, byte[] body) {
        bodyBytes = body.length;
        Endpoint endpoint = request.endpoint();
        String awaited = server().awaited();
        if (awaited != null && endpoint != null && endpoint.needsStore()) {
            fail(request, Problems.notReady(awaited));
            return;
        }
        if (request.sender() == null && endpoint != null && endpoint.needsStore()) {
            fail(request, Problems.notReady("the store was just opened")); // While the request was being read.
            return;
        }
        Endpoint.Handler handler = Objects.requireNonNull(request.handler(), "a refused request is not dispatched");
        if (endpoint != null && endpoint.order() == Endpoint.Order.PIPELINED) {
            handler.handle(this, request, body);
            return;
        }
        boolean confirms = endpoint != null
                && endpoint.permission() == Permission.ADMIN
                && (endpoint.needsLeader() || server().leader() != null);
        Endpoint.Handler next = confirms ? confirmed(handler) : handler;
        if (allAnswered()) {
            handle(next, request, body);
        } else {
            reader.whenFirst(() -> handle(next, request, body));
        }
    }

    /** Returns a handler that goes on if the sender is still an administrator. */
    private static Endpoint.Handler confirmed(Endpoint.Handler handler) {
        return (connection, request, body) -> {
            Executor suspended = connection.suspend(Refusals.deadlineExceeded());
            Consumer<@Nullable ServiceException> then = failure -> suspended.execute(() -> {
                if (failure == null) {
                    connection.handle(handler, request, body);
                } else {
                    connection.fail(request, Problems.of(failure));
                }
            });
            connection.server().confirmAdministrator(request.caller(), request.deadlineNanos(), then);
        };
    }

    /** Calls a handler whose turn has come. */
    void handle(Endpoint.Handler handler, Request request, byte[] body) {
        try {
            handler.handle(this, request, body);
        } catch (ServiceException e) {
            fail(request, Problems.of(e));
        } catch (ProblemException e) { // Such as a body of the wrong form.
            fail(request, e.problem());
        }
    }

    // ---- Used by handlers ----

    /** The handler of reads. */
    public KeyHandler keys() {
        return keys;
    }

    /** Begins a watch, or ends it if it is null. */
    void setWatching(@Nullable WatchHandler handler) {
        watching = handler;
    }

    /** Notes the keys that the current read names in its body, for the samples of the load. */
    void setBodyKeys(List<byte[]> named) {
        bodyKeys = named;
    }

    /** The handler of batches. */
    BatchHandler batches() {
        return batches;
    }

    /**
     * Submits a write, and continues with the next request.
     *
     * @param form how the route answers
     */
    void submit(Request request, Write write, WriteTerms terms, WriteAnswer form) {
        long now = loop().now();
        if (now - request.deadlineNanos() > 0) {
            fail(request, Refusals.deadlineExceeded());
            return;
        }
        boolean maySpan = server.keys().homes().maySpan(write);
        if (!allAnswered()
                && (maySpan || lastWriteMaySpan || !request.caller().tenant().equals(lastWriter))) {
            // Only the writes of one tenant keep their order on their way to the leader, and only within a shard.
            reader.whenFirst(() -> submit(request, write, terms, form));
            return;
        }
        lastWriteMaySpan = maySpan;
        Exchange exchange = new Exchange(this, request, reader.takeLease(), terms.durability(), form);
        exchange.submitted(write, bodyBytes, now);
        submit(exchange, write, terms);
    }

    /** Submits a write whose turn has come, and continues with the next request. */
    void submit(Exchange exchange, Write write, WriteTerms terms) {
        Caller caller = exchange.request().caller();
        lastWriter = caller.tenant();
        enqueue(exchange);
        server().keys().write(caller, write.observedBy(waits()), terms, exchange);
    }

    /** Answers with an error. */
    public void fail(Request request, Problem problem) {
        reader.releaseLease();
        answer(request, problem);
    }

    /** Answers with JSON. */
    public void json(Request request, byte[] body) {
        page(request, AnswerWriter.JSON, body);
    }

    /** Answers with JSON that a change is saved, but not complete. */
    void accepted(Request request, byte[] body) {
        send(request, answers.page(channel().alloc(), request, closesAfterThis(), 202, AnswerWriter.JSON, body));
    }

    /** Answers with JSON that has a revision, as {@code ETag}. */
    void document(Request request, long revision, byte[] body) {
        send(request, answers.document(channel().alloc(), request, closesAfterThis(), revision, body));
    }

    /** Answers that something was done. */
    public void noContent(Request request) {
        send(request, answers.noContent(channel().alloc(), request, closesAfterThis()));
    }

    /** Answers with a page. */
    public void page(Request request, String mediaType, byte[] body) {
        send(request, answers.page(channel().alloc(), request, closesAfterThis(), 200, mediaType, body));
    }

    /**
     * Sends an answer that a cache may keep, but must revalidate.
     *
     * @param headers further header lines, each with its end
     */
    public void revalidated(Request request, int status, String headers, byte[] body) {
        send(request, answers.revalidated(channel().alloc(), request, closesAfterThis(), status, headers, body));
    }

    /** Sends a redirect. A relative location also works under a path that a proxy adds. */
    public void redirect(Request request, String location) {
        revalidated(request, 302, "Location: " + location + "\r\n", new byte[0]);
    }

    /** Answers with the methods of the path. */
    static void options(HttpConnection connection, Request request, byte[] body) {
        connection.send(
                request,
                connection.answers.options(connection.channel().alloc(), request, connection.closesAfterThis()));
    }

    /** Sends a whole answer. */
    void send(Request request, ByteBuf answer) {
        write(answer);
        answered(request);
    }

    // ---- Answers ----

    /** Queues an error, or an empty answer if the problem is null, and continues with the next request. */
    void answer(Request request, @Nullable Problem problem) {
        answer(request, null, problem);
    }

    /** @param asked the durability that the client asked for, or null */
    void answer(Request request, @Nullable Durability asked, @Nullable Problem problem) {
        Exchange exchange = new Exchange(this, request, 0, asked, WriteAnswer.OK);
        exchange.settle(problem);
        enqueue(exchange);
        sendAnswers();
    }

    // ---- What every protocol implements ----

    @Override
    public Tenant tenant() {
        return authentication.tenant();
    }

    @Override
    protected Intake intake() {
        return reader;
    }

    @Override
    protected void encode(PendingAnswer answer, boolean last) {
        Exchange exchange = (Exchange) answer;
        Problem problem = exchange.problem();
        if (problem != null) {
            server.refused(exchange.request(), authentication.client().address(), problem.code());
        }
        write(exchange.encode(answers, channel().alloc(), last));
    }

    @Override
    public void write(ByteBuf bytes) {
        encoded(bytes.readableBytes());
        super.write(bytes);
    }

    @Override
    protected void countCommand(TimedRequest request, @Nullable ErrorCode error, long latencyNanos) {
        counter(((Request) request).endpoint()).answered(error != null, latencyNanos);
    }

    private CommandCounter counter(@Nullable Endpoint endpoint) {
        return endpoint == null
                ? metrics().command(ProtocolMetrics.UNKNOWN, name -> name)
                : metrics().command(endpoint, HttpConnection::name);
    }

    private static String name(Endpoint endpoint) {
        return endpoint.methods().getFirst() + " " + endpoint.path();
    }

    @Override
    protected RequestFacts describe(
            TimedRequest timed, @Nullable PendingAnswer answer, @Nullable ErrorCode error, long answerBytes) {
        Request request = (Request) timed;
        Endpoint endpoint = request.endpoint();
        Caller sender = error == ErrorCode.UNAUTHENTICATED ? null : request.sender();
        byte[] key = request.key();
        List<byte[]> keys = key != null ? List.of(key) : answer instanceof Exchange write ? write.keys() : bodyKeys;
        RemoteClient client = authentication.client();
        return new RequestFacts(
                Protocol.HTTP,
                counter(endpoint).name(),
                switch (request.kind()) {
                    case OTHER -> RequestFacts.Access.UNCOUNTED;
                    case READ, RANGE -> RequestFacts.Access.READS;
                    case PUT, INCREMENT, BATCH_PUT, BATCH, DELETE, DELETE_RANGE -> RequestFacts.Access.WRITES;
                },
                keys,
                new RequestFacts.Client(sender == null ? null : sender.name(), client.address(), client.port(), ""),
                requestBytes(request, answer),
                answerBytes,
                error == null ? "ok" : error.code(),
                sender != null && !refusesSender(error) && sender.mayUseAll(keys));
    }

    /**
     * A backup is as slow as its client asks. Monitoring must not fill the log while it waits for a silent node, and
     * health checks must not fill it during a start.
     */
    @Override
    protected boolean mayBeSlow(TimedRequest request) {
        Endpoint endpoint = ((Request) request).endpoint();
        return endpoint == null
                || (endpoint.permission() != Permission.BACKUP
                        && endpoint.permission() != Permission.MONITOR
                        && !ServerEndpoints.isHealthCheck(endpoint)
                        && !((Request) request).looksForMoves());
    }

    @Override
    protected void writable() {
        keys.writable();
    }

    @Override
    protected boolean isAnswering() {
        return keys.isAnswering() || isEndless();
    }

    @Override
    protected boolean isEndless() {
        return watching != null && watching.isOpen();
    }

    @Override
    protected void tick(long now) {
        if (watching != null) {
            watching.tick(now);
        }
    }

    @Override
    protected void finish() {
        if (watching != null) {
            watching.finish();
        }
    }

    @Override
    protected boolean abandonAnswer() {
        if (watching != null) {
            return watching.abandon();
        }
        return keys.abandon() || batches.abandon();
    }
}
