package dev.varve.redisserver.resp;

import dev.varve.protocol.Problem;
import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.redis.Demand;
import dev.varve.redis.EmptyKey;
import dev.varve.redis.RedisCommand;
import dev.varve.redisserver.waits.Waiter;
import dev.varve.redisserver.waits.Waiters;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.ServiceException;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A connection while it runs a blocking command. Later commands wait until this one is answered. A try is never given
 * up, because only its reply says whether it has taken an element. Used only on the connection's event loop.
 */
final class BlockedClient implements Waiter {

    private static final int REPLY_BYTES = 64;

    private final RespConnection connection;
    private final Request request;
    private final RedisCommand command;
    private final Demand demand;

    private Waiters.@Nullable Wait wait;
    private @Nullable Future<?> timer;

    /** The user whose rights were last compared with the keys. */
    private @Nullable Caller checked;

    private boolean trying;
    private boolean ended;

    /** When the last try began. */
    private long triedNanos;

    /** What to do if the try in progress finds nothing; null to go on waiting. */
    private @Nullable Runnable ifEmpty;

    private BlockedClient(RespConnection connection, Request request, RedisCommand command, Demand demand) {
        this.connection = connection;
        this.request = request;
        this.command = command;
        this.demand = demand;
    }

    /** Returns the handler of a blocking command outside transactions. */
    static RespCommand.Handler handler(RedisCommand command) {
        return (connection, request, arguments) -> {
            EmptyKey.check(command, arguments);
            Demand demand = Demand.of(command, arguments);
            if (demand == null) {
                connection.plans().run(request, connection.call(command, arguments));
            } else {
                connection.reader().whenFirst(new BlockedClient(connection, request, command, demand)::begin);
            }
        };
    }

    private void begin() {
        try {
            requireRights();
            if (connection.loop().network().draining()) {
                throw stopping();
            }
            wait = connection.server().redis().waits().waiters().add(connection.tenant(), demand, this);
        } catch (CommandException e) {
            reply(out -> out.error(e.reply()));
            return;
        } catch (ServiceException e) {
            fail(e);
            return;
        }
        connection.reader().releaseLease(); // The wait counts the arguments from now on.
        connection.setBlocked(this);
        countKeys(1);
        if (demand.timeoutMillis() > 0) {
            timer = connection
                    .loop()
                    .eventLoop()
                    .schedule(() -> connection.guard(this::expire), demand.timeoutMillis(), TimeUnit.MILLISECONDS);
        }
    }

    private void countKeys(int change) {
        connection.server().blockingKeys().add(demand.keys(), change);
        if (command.name().equals("xreadgroup")) {
            connection.server().keysOfBlockedGroups().add(demand.keys(), change);
        }
    }

    private void requireRights() {
        Caller caller = connection.login().caller();
        Permission permission = command.has(RedisCommand.Flag.READ_ONLY) ? Permission.READ : Permission.WRITE;
        Arguments arguments = demand.arguments();
        for (int index : command.keys().indexes(arguments)) {
            caller.require(permission, arguments.key(index));
        }
        checked = caller;
    }

    private void expire() {
        if (ifEmpty == null) {
            ifEmpty = this::timedOut;
        }
        Objects.requireNonNull(wait).expire();
    }

    // ---- Calls of the service ----

    @Override
    public Executor thread() {
        return connection.loop().eventLoop();
    }

    @Override
    public void attempt(Arguments arguments) {
        connection.guard(() -> {
            if (ended || hangsUp()) {
                return;
            }
            trying = true;
            triedNanos = connection.loop().now();
            try {
                connection
                        .plans()
                        .attempt(request, connection.call(command, arguments).untilKnown(), this::tried);
            } catch (ServiceException e) {
                fail(e);
            }
        });
    }

    private void tried(byte[] reply, @Nullable Problem problem) {
        trying = false;
        if (ended) {
            return;
        } else if (problem != null) {
            end();
            connection.answerProblem(answeredByTry(), problem);
        } else if (!isNil(reply)) {
            end();
            if (!command.has(RedisCommand.Flag.READ_ONLY)) {
                connection.burst().wrote();
            }
            connection.send(withKey(answeredByTry()), reply.length, out -> out.encoded(reply));
            invalidateReply();
        } else if (ifEmpty != null) {
            ifEmpty.run();
        } else if (!hangsUp()) {
            Objects.requireNonNull(wait).foundNothing();
        }
    }

    private static boolean isNil(byte[] reply) {
        return reply[0] == '_' || ((reply[0] == '*' || reply[0] == '$') && reply[1] == '-');
    }

    @Override
    public void timedOut() {
        connection.guard(() -> {
            try {
                requireRights(); // The reply says that the keys are empty.
                reply(RespWriter::nilArray);
            } catch (ServiceException e) {
                fail(e);
            }
        });
    }

    @Override
    public void failed(ServiceException failure) {
        connection.guard(() -> fail(failure));
    }

    // ---- Calls of the connection ----

    /** Called some times a second. */
    void tick() {
        if (hangsUp()) {
            return;
        }
        if (connection.backlog().isInTheWay()) {
            interrupt(() -> reply(out -> out.error(RespServer.noMemory("the commands behind this one"))));
        } else if (checked == null || !checked.isCurrent()) {
            checkRights();
        }
    }

    /** Ends the wait if the user has lost a right, and the connection too if the secret is not valid any more. */
    private void checkRights() {
        try {
            requireRights();
        } catch (ServiceException e) {
            if (e.kind() == ServiceException.Kind.UNAUTHENTICATED) {
                connection.takeNoMore();
            }
            if (e.kind() != ServiceException.Kind.NOT_READY) {
                interrupt(() -> fail(e));
            }
        }
    }

    /** Closes the connection if the client has closed its side, so that it takes no element. Returns whether it did. */
    private boolean hangsUp() {
        if (trying || !connection.inputEnded()) {
            return false;
        }
        end();
        connection.closeWhenSent();
        return true;
    }

    /** Ends the wait for {@code CLIENT UNBLOCK}, as a timeout does or with an error. */
    void unblock(boolean withError) {
        interrupt(
                withError
                        ? () -> reply(out -> out.error("UNBLOCKED client unblocked via CLIENT UNBLOCK"))
                        : () -> reply(RespWriter::nilArray));
    }

    /** Ends the wait, because the server is stopping. */
    void stop() {
        interrupt(() -> fail(stopping()));
    }

    private static ServiceException stopping() {
        return new ServiceException(ServiceException.Kind.STOPPING, "the server is stopping");
    }

    private void interrupt(Runnable answer) {
        if (trying) {
            ifEmpty = answer;
        } else {
            answer.run();
        }
    }

    /** Ends the wait without a reply. */
    void end() {
        if (!ended && wait != null) {
            connection.setBlocked(null);
            countKeys(-1);
            wait.end();
        }
        ended = true;
        if (timer != null) {
            timer.cancel(false);
        }
    }

    // ---- Replies ----

    private void reply(Consumer<RespWriter> reply) {
        if (!ended) {
            end();
            connection.send(withKey(answered()), REPLY_BYTES, reply);
            invalidateReply();
        }
    }

    private void invalidateReply() {
        TrackingClient tracking = connection.tracking();
        if (tracking != null && command.has(RedisCommand.Flag.READ_ONLY)) {
            tracking.readUntracked(demand.keys());
            connection.flush();
        }
    }

    private void fail(ServiceException failure) {
        if (!ended) {
            end();
            connection.fail(answered(), failure);
        }
    }

    /** Returns the request as if it began now. The wait is no latency, and would hide slow requests in the metrics. */
    private Request answered() {
        long now = connection.loop().now();
        Request answered = request.startedAt(now);
        connection.reader().countFrom(answered, now);
        return answered;
    }

    /** Names the first key, for the load and the log of slow requests. */
    private Request withKey(Request answered) {
        int[] keys = command.keys().indexes(demand.arguments());
        return keys.length == 0 ? answered : answered.ofKey(demand.arguments().bytes(keys[0]));
    }

    /** The try that gives the reply can be slow, like any other command. */
    private Request answeredByTry() {
        Request answered = answered();
        connection.reader().countFrom(answered, triedNanos);
        return answered;
    }
}
