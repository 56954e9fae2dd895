package dev.varve.server.resp;

import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.Problem;
import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.server.metrics.OperationKind;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.ServiceException;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Finds and checks the commands of one connection. Each command goes to its handler or into the open transaction, or is
 * refused. Used only on the connection's event loop.
 */
final class CommandDispatcher {

    private final RespConnection connection;

    /** The previous command and its name, which the decoder repeats if the client does. */
    private byte @Nullable [] lastName;

    private @Nullable RespCommand lastCommand;

    CommandDispatcher(RespConnection connection) {
        this.connection = connection;
    }

    /**
     * Handles a command that has been read completely.
     *
     * @param upload its value, if the decoder has only a placeholder; or null
     */
    void dispatch(CommandDecoder decoder, @Nullable SetUpload upload) {
        Session session = connection.session();
        CommandQueue queue = connection.queue();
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
        boolean accepted = false;
        try {
            if (decoder.isDropped()) {
                String tooLarge = connection
                        .server()
                        .tooLarge("the command", decoder.setsMany(), decoder.bytes(), decoder.memoryBytes());
                throw new CommandException(tooLarge != null ? tooLarge : RespServer.noMemory("the command"));
            }
            if (command == null) {
                throw UnknownCommands.refusal(arguments);
            }
            command.check(arguments);
            if (!command.isOpen()) {
                requireUser(request);
            }
            accepted = true;
            connection.server().monitors().show(connection, arguments);
            if (upload != null) {
                upload.run(request, command, arguments);
            } else if (queue.isOpen() && !command.endsQueue()) {
                if (!ServerInfo.countsAndQueues(connection, request, command, arguments)) {
                    queue.add(command, arguments);
                    connection.answer(request, out -> out.simple("QUEUED"));
                }
            } else if (!ChannelCommands.answersSubscriber(connection, request, command, arguments)) {
                command.handler().handle(connection, request, arguments);
            }
        } catch (CommandException e) {
            discard(accepted, e.reply());
            Problem problem = e.needsLogin() ? new Problem(ErrorCode.UNAUTHENTICATED, e.reply(), "") : null;
            refuse(request, arguments, problem, e.reply());
        } catch (ServiceException e) {
            discard(accepted, Errors.text(e));
            refuse(request, arguments, Errors.problem(e), Errors.text(e));
        }
        TrackingClient tracking = connection.tracking();
        if (tracking != null && command != null) {
            tracking.dispatched(command);
        }
    }

    private void refuse(Request request, Arguments arguments, @Nullable Problem problem, String error) {
        if (Sentinel.hangsUp(request.command(), arguments, error)
                && !connection.burst().hasWrites()) {
            connection.takeNoMore();
            connection.answer(request, problem, _ -> {});
        } else {
            connection.answer(request, problem, out -> out.error(error));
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
    private void requireUser(Request request) {
        if (connection.server().awaited() != null) {
            throw new CommandException("LOADING " + connection.server().awaited());
        }
        Caller caller;
        try {
            caller = connection.login().caller();
        } catch (ServiceException e) {
            if (e.kind() == ServiceException.Kind.UNAUTHENTICATED) {
                connection.takeNoMore();
            }
            throw e;
        }
        if (caller.isAnonymous()) {
            connection.login().client().cameWithoutSecret(request.startNanos());
            caller.require(Permission.ANY_USER);
        }
    }
}
