package dev.varve.server.resp;

import dev.varve.commands.Consistency;
import dev.varve.commands.operations.Operation;
import dev.varve.commands.operations.Result;
import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.service.ServiceException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** The commands that carry out several others as one write. */
final class TransactionCommands {

    private static final int REPLY_BYTES = 16;

    private TransactionCommands() {}

    static void multi(RespConnection connection, Request request, Arguments arguments) {
        if (connection.queue().isOpen()) {
            throw new CommandException("ERR MULTI calls can not be nested");
        }
        connection.queue().begin();
        connection.answer(request, RespWriter::ok);
    }

    static void discard(RespConnection connection, Request request, Arguments arguments) {
        if (!connection.queue().isOpen()) {
            throw new CommandException("ERR DISCARD without MULTI");
        }
        connection.queue().end();
        connection.answer(request, RespWriter::ok);
    }

    static Plan unwatch(RespConnection connection, Arguments arguments) {
        connection.queue().end(); // In a transaction it runs at EXEC, which has done the same.
        return Plan.reply(RespWriter::ok);
    }

    /** Remembers the revisions of keys. {@code EXEC} does nothing if one of them has changed since. */
    static void watch(RespConnection connection, Request request, Arguments arguments) {
        CommandQueue queue = connection.queue();
        if (queue.isOpen()) {
            throw new CommandException("ERR WATCH inside MULTI is not allowed");
        }
        List<byte[]> keys = arguments.keysFrom(1);
        new PlanRunner.ResultsReply(
                connection,
                request,
                keys.stream().<Operation>map(Operation.Revision::new).toList()) {
            @Override
            public void results(List<Result> revisions) {
                try {
                    for (int i = 0; i < keys.size(); i++) {

                        queue.watch(keys.get(i), revisions.get(i).number());
                    }
                } catch (CommandException e) {
                    reply(REPLY_BYTES, out -> out.error(e.reply()));
                    return;
                }
                reply(REPLY_BYTES, RespWriter::ok);
            }
        }.start(Consistency.LINEARIZABLE);
    }

    static void exec(RespConnection connection, Request request, Arguments arguments) {
        CommandQueue queue = connection.queue();
        if (!queue.isOpen()) {
            throw new CommandException("ERR EXEC without MULTI");
        }
        CommandQueue.Contents contents = queue.take();
        Map<byte[], Long> watched = contents.watched();
        if (watched == null) {
            connection.answer(request, RespWriter::nilArray);
            return;
        }
        List<Plan> plans = new ArrayList<>();
        contents.commands().forEach(queued -> plans.add(plan(connection, queued)));
        // Without an operation, nobody would check the watched keys.
        List<Operation> checks = watched.keySet().stream()
                .limit(1)
                .<Operation>map(Operation.Get::withoutValue)
                .toList();
        Plan all = Plan.all(plans);
        connection.plans().run(request, all.operations().isEmpty() ? new Plan(checks, all.reply()) : all, watched);
    }

    /** Translates a command. One that is refused gets its error in the reply, and the others take effect. */
    private static Plan plan(RespConnection connection, CommandQueue.Queued queued) {
        try {
            RespCommand.Planner planner = queued.command().planner();
            return planner != null
                    ? planner.plan(connection, queued.arguments())
                    : Plan.reply(out -> out.error("ERR "
                            + queued.command().name().toUpperCase(Locale.ROOT) + " is not supported in a transaction"));
        } catch (CommandException e) {
            return Plan.reply(out -> out.error(e.reply()));
        } catch (ServiceException e) {
            return Plan.reply(out -> out.error(Errors.text(e)));
        }
    }
}
