package dev.varve.redisserver.resp;

import dev.varve.http.metrics.OperationKind;
import dev.varve.http.net.Refusals;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.Problem;
import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.ServiceException;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Finds and checks the commands of one connection. Each command goes to its handler or into the open transaction, or is
 * refused. Used only on the connection's event loop.
 */
final class CommandDispatcher {

    /** A command that has changed nothing, and its error. */
    private record Failed(
            Request request,
            RespCommand command,
            Arguments arguments,
            @Nullable Problem problem,
            String error) {}

    /** Work on other nodes, and the step of the current command that follows it. */
    private record Pause(Supplier<CompletionStage<?>> work, Runnable next) {}

    private final RespConnection connection;

    /** Set by the current command while it is being handled. */
    private @Nullable Pause pause;

    /** The last command, if it has paused. Its reply can start the next command, so only that ends its dispatch. */
    private @Nullable RespCommand paused;

    /** The previous command and its name, which the decoder repeats if the client does. */
    private byte @Nullable [] lastName;

    private @Nullable RespCommand lastCommand;

    /** The command that {@linkplain WhileLoading waits for the store}, or null. No later command is read meanwhile. */
    private @Nullable Failed waiting;

    private long waitEndsNanos;

    CommandDispatcher(RespConnection connection) {
        this.connection = connection;
    }

    /**
     * Handles a command that has been read completely.
     *
     * @param upload its value, if the decoder has only a placeholder; or null
     */
    void dispatch(CommandDecoder decoder, @Nullable SetUpload upload) {
        if (paused != null) {
            dispatched(paused);
            paused = null;
        }
        Session session = connection.session();
        byte[][] all = decoder.take();
        Arguments arguments = new Arguments(all, session.database());
        RespCommand command = decoder.isDropped() ? null : find(all[0]);
        Request request = connection.newRequest(
                command == null ? OperationKind.OTHER : command.kind(),
                command == null ? "" : command.name(),
                command == null ? null : command.onlyKey(arguments),
                arguments.sizeBytes() + (upload == null ? 0 : upload.length()),
                session.replies() != Session.Replies.ALL && !ConnectionCommands.wantsReplies(arguments));
        connection.reader().handles(request);
        session.begins(request);
        if (session.replies() == Session.Replies.SKIP_NEXT) {
            session.setReplies(Session.Replies.ALL);
        }
        if (command != null && command.isForeign()) { // A web page sends HTTP; see RespCommand#isForeign.
            connection.abort();
            return;
        }
        try {
            if (decoder.isDropped()) {
                String tooLarge = connection.server().tooLarge(decoder);
                throw new CommandException(tooLarge != null ? tooLarge : RespServer.noMemory("the command"));
            }
            if (command == null) {
                throw UnknownCommands.refusal(arguments);
            }
            command.check(arguments);
        } catch (CommandException e) {
            discard(false, e.reply());
            connection.answer(request, out -> out.error(e.reply()));
            dispatched(command);
            return;
        }
        run(request, command, arguments, upload);
    }

    private void run(Request request, RespCommand command, Arguments arguments, @Nullable SetUpload upload) {
        boolean accepted = false;
        try {
            if (!command.isOpen()) {
                requireUser(request, command, arguments);
            }
            accepted = true;
            connection.server().monitors().show(connection, arguments);
            List<String> scripts = ScriptSharing.missing(connection, command, arguments);
            if (upload != null) {
                upload.run(request, command, arguments);
            } else if (scripts.isEmpty()) {
                handle(request, command, arguments);
            } else {
                ScriptSharing.fetch(connection, scripts, () -> handle(request, command, arguments));
            }
        } catch (CommandException | ServiceException e) {
            fail(request, command, arguments, e, accepted);
        }
        if (pause != null) {
            paused = command;
            beginPause(request, command, arguments);
        } else if (waiting == null) {
            dispatched(command);
        }
    }

    private void handle(Request request, RespCommand command, Arguments arguments) {
        CommandQueue queue = connection.queue();
        if (queue.isOpen() && !command.endsQueue()) {
            if (!ServerInfo.countsAndQueues(connection, request, command, arguments)) {
                queue.add(command, arguments);
                connection.answer(request, out -> out.simple("QUEUED"));
            }
        } else if (!ChannelCommands.answersSubscriber(connection, request, command, arguments)) {
            command.handler().handle(connection, request, arguments);
        }
    }

    /**
     * Lets the current command go on after some work, which starts when all earlier commands are answered. No later
     * command begins meanwhile.
     */
    void pause(Supplier<CompletionStage<?>> work, Runnable next) {
        pause = new Pause(work, next);
    }

    private void beginPause(Request request, RespCommand command, Arguments arguments) {
        Pause asked = pause;
        pause = null;
        if (asked != null) {
            connection.reader().whenFirst(() -> {
                Executor suspended = connection.suspend(Refusals.deadlineExceeded());
                var _ = asked.work
                        .get()
                        .whenComplete((_, failure) ->
                                suspended.execute(() -> resume(request, command, arguments, asked.next, failure)));
            });
        }
    }

    private void resume(
            Request request, RespCommand command, Arguments arguments, Runnable next, @Nullable Throwable failure) {
        try {
            if (failure != null) {
                connection.queue().broken();
                throw ServiceException.ofRead(
                        failure instanceof CompletionException && failure.getCause() != null
                                ? failure.getCause()
                                : failure);
            }
            next.run();
        } catch (CommandException | ServiceException e) {
            fail(request, command, arguments, e, true);
        }
        beginPause(request, command, arguments);
        connection.reader().advance();
    }

    private void fail(
            Request request, RespCommand command, Arguments arguments, RuntimeException failure, boolean accepted) {
        if (failure instanceof CommandException e) {
            Problem problem = e.needsLogin() ? new Problem(ErrorCode.UNAUTHENTICATED, e.reply(), "") : null;
            fail(new Failed(request, command, arguments, problem, e.reply()), accepted);
        } else if (failure instanceof ServiceException e) {
            fail(new Failed(request, command, arguments, Errors.problem(e), Errors.text(e)), accepted);
        }
    }

    private void dispatched(@Nullable RespCommand command) {
        TrackingClient tracking = connection.tracking();
        if (tracking != null && command != null) {
            tracking.dispatched(command);
        }
    }

    private void fail(Failed failed, boolean accepted) {
        // Before a command is accepted, and in a login, LOADING can only mean that the users are unknown.
        boolean lacksUsers = failed.error.startsWith(Errors.LOADING) && (!accepted || failed.command.isOpen());
        long nanos = lacksUsers
                ? WhileLoading.of(failed.command, failed.arguments)
                        .waitNanos(
                                connection.requestNanos(), connection.server().isInCluster())
                : 0;
        if (nanos > 0) {
            waiting = failed;
            waitEndsNanos = failed.request.startNanos() + nanos;
        } else {
            discard(accepted, failed.error);
            refuse(failed, Sentinel.hangsUp(failed.command.name(), failed.error));
        }
    }

    /** Runs or ends the command that waits for the store. Called some times a second. */
    void tick(long now) {
        Failed failed = waiting;
        if (failed == null) {
            return;
        }
        // A client that has left may send the command again on another connection.
        boolean isGivenUp =
                connection.clientLeft() || connection.loop().network().draining();
        if (!isGivenUp && !connection.server().awaitsUsers()) {
            waiting = null;
            Request old = failed.request;
            Request request =
                    connection.newRequest(old.kind(), old.command(), old.key(), old.sizeBytes(), old.silent());
            connection.reader().handles(request);
            run(request, failed.command, failed.arguments, null);
            connection.reader().advance();
        } else if (isGivenUp || now - waitEndsNanos > 0) {
            waiting = null;
            discard(false, failed.error);
            refuse(failed, true);
        }
    }

    private void refuse(Failed failed, boolean hangsUp) {
        if (hangsUp && !connection.burst().hasWrites()) {
            connection.takeNoMore();
            connection.answer(failed.request, failed.problem, _ -> {});
        } else {
            String error = failed.error;
            connection.answer(failed.request, failed.problem, out -> out.error(error));
        }
    }

    /** A transaction is not carried out if one of its commands could not be queued. */
    private void discard(boolean accepted, String error) {
        if (error.startsWith(CommandException.ABORTED)) {
            connection.queue().end();
        } else if (!accepted) {
            connection.queue().broken();
        }
    }

    private @Nullable RespCommand find(byte[] name) {
        if (!Arrays.equals(name, lastName)) {
            lastCommand = CommandTable.find(name);
            lastName = lastCommand == null ? null : name; // An unknown name can be long.
        }
        return lastCommand;
    }

    /** Refuses a command if the client has no rights. A connection whose user is gone is closed. */
    private void requireUser(Request request, RespCommand command, Arguments arguments) {
        String awaited = connection.server().awaited();
        if (awaited != null) {
            if (WhileLoading.of(command, arguments) == WhileLoading.ANSWERED) {
                return;
            }
            throw new CommandException(Errors.LOADING + awaited);
        }
        Caller caller;
        try {
            caller = connection.login().caller();
        } catch (ServiceException e) {
            if (e.kind() == ServiceException.Kind.UNAUTHENTICATED) {
                connection.takeNoMore();
            } else if (e.kind() == ServiceException.Kind.NOT_READY
                    && WhileLoading.of(command, arguments) == WhileLoading.ANSWERED) {
                return;
            }
            throw e;
        }
        if (caller.isAnonymous()) {
            connection.login().client().cameWithoutSecret(request.startNanos());
            caller.require(Permission.ANY_USER);
        }
    }
}
