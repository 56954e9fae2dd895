package dev.varve.redisserver.resp;

import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.redis.Plan;
import dev.varve.redis.ReplyWriter;
import dev.varve.redis.Task;
import dev.varve.redis.script.Script;
import dev.varve.redis.script.Scripts;
import dev.varve.sequencer.Condition;
import dev.varve.sequencer.operations.Database;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.service.Caller;
import dev.varve.service.ReadTerms;
import dev.varve.service.ResultsReader;
import dev.varve.service.ServiceException;
import dev.varve.service.keys.KeyValueService;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.stream.IntStream;

/** The commands that carry out several others as one write. */
final class TransactionCommands {

    private static final int REPLY_BYTES = 16;

    private TransactionCommands() {}

    static void multi(RespConnection connection, Request request, Arguments arguments) {
        if (connection.queue().isOpen()) {
            throw new CommandException("ERR MULTI calls can not be nested");
        }
        connection.queue().begin();
        connection.answer(request, ReplyWriter::ok);
    }

    static void discard(RespConnection connection, Request request, Arguments arguments) {
        if (!connection.queue().isOpen()) {
            throw new CommandException("ERR DISCARD without MULTI");
        }
        connection.queue().end();
        connection.answer(request, ReplyWriter::ok);
    }

    static Plan unwatch(RespConnection connection, Arguments arguments) {
        connection.queue().end(); // In a transaction it runs at EXEC, which has done the same.
        return Plan.reply(ReplyWriter::ok);
    }

    /** Remembers a condition for each key. {@code EXEC} does nothing if one of them has changed since. */
    static void watch(RespConnection connection, Request request, Arguments arguments) {
        CommandQueue queue = connection.queue();
        if (queue.isOpen()) {
            throw new CommandException("ERR WATCH inside MULTI is not allowed");
        }
        new Watch(connection, request, arguments.keysFrom(1)).start(connection.currentReads());
    }

    private static final class Watch extends PendingRead implements ResultsReader {

        private final List<byte[]> keys;

        Watch(RespConnection connection, Request request, List<byte[]> keys) {
            super(connection, request);
            this.keys = keys;
        }

        @Override
        void begin(ReadTerms terms) {
            KeyValueService service = connection().server().keys();
            Caller caller = connection().login().caller();
            if (service.knowsUnchanged()) {
                service.unchangedFromNow(caller, keys, terms, this, this::remember);
            } else {
                service.read(
                        caller,
                        keys.stream().<Operation>map(Operation.Revision::new).toList(),
                        terms,
                        this);
            }
        }

        /** Below level 10, the conditions miss a key that is created and deleted again. */
        @Override
        public void results(List<Result> revisions) {
            remember(IntStream.range(0, keys.size())
                    .<Condition>mapToObj(i -> revisions.get(i).number() == 0
                            ? new Condition.Absent(keys.get(i))
                            : new Condition.RevisionIs(
                                    keys.get(i), revisions.get(i).number()))
                    .toList());
        }

        private void remember(List<? extends Condition> conditions) {
            try {
                conditions.forEach(connection().queue()::watch);
            } catch (CommandException e) {
                reply(REPLY_BYTES, out -> out.error(e.reply()));
                return;
            }
            reply(REPLY_BYTES, ReplyWriter::ok);
        }
    }

    static void exec(RespConnection connection, Request request, Arguments arguments) {
        CommandQueue queue = connection.queue();
        if (!queue.isOpen()) {
            throw new CommandException("ERR EXEC without MULTI");
        }
        CommandQueue.Contents contents = queue.take();
        List<Condition> watched = contents.watched();
        if (watched == null) {
            connection.answer(request, ReplyWriter::nilArray);
            return;
        }
        // Without an operation, nobody would check the watched keys.
        List<Operation> checks = watched.stream()
                .limit(1)
                .<Operation>map(condition -> Operation.Get.withoutValue(condition.key()))
                .toList();
        Task all = watched.isEmpty() ? Task.all(plans(connection, contents)) : conditional(connection, contents);
        Task checked = form -> {
            Plan plan = all.plan(form);
            return plan.operations().isEmpty() ? new Plan(checks, plan.reply()) : plan;
        };
        long bytes = 0;
        for (int i = 0; i < contents.commands().size(); i++) {
            bytes += contents.commands().get(i).arguments().sizeBytes();
        }
        Request sized = request.ofSize(bytes);
        ScriptSharing.afterSpreading(connection, () -> connection.plans().run(sized, checked, watched));
    }

    private static List<Task> plans(RespConnection connection, CommandQueue.Contents contents) {
        List<Task> plans = new ArrayList<>();
        boolean isWatched = !Objects.requireNonNull(contents.watched()).isEmpty();
        long textBytes = 0;
        for (CommandQueue.Queued queued : contents.commands()) {
            textBytes += ScriptCommands.textBytes(queued.command(), queued.arguments());
            boolean mayCompile = textBytes <= Scripts.AT_ONCE_BYTES_MAX;
            plans.add(
                    isWatched
                            ? DeferredCommands.plan(connection, queued, () -> plan(connection, queued, mayCompile))
                            : plan(connection, queued, mayCompile));
        }
        return plans;
    }

    /** Plans a transaction whose {@code SELECT} and new scripts take effect only if the watched keys are unchanged. */
    private static Task conditional(RespConnection connection, CommandQueue.Contents contents) {
        Database before = connection.database();
        List<Task> plans = new ArrayList<>();
        Set<Script> scripts = connection.session().scripts().deferring(() -> plans.addAll(plans(connection, contents)));
        Task task = Task.all(plans);
        Database after = connection.database();
        if (after.equals(before) && scripts.isEmpty()) {
            return task;
        }
        connection.session().select(before);
        connection.awaitAnswers();
        return form -> {
            Plan plan = task.plan(form);
            return new Plan(plan.operations(), (results, times, out) -> {
                connection.session().select(after);
                scripts.forEach(Script::markLoaded);
                plan.reply().write(results, times, out);
            });
        };
    }

    /** Translates a command. One that is refused gets its error in the reply, and the others take effect. */
    private static Task plan(RespConnection connection, CommandQueue.Queued queued, boolean mayCompile) {
        try {
            RespCommand.Planner planner =
                    mayCompile ? queued.command().planner() : ScriptCommands.withoutCompiling(queued.command());
            return planner != null
                    ? planner.plan(connection, queued.arguments().in(connection.database())) // After an earlier SELECT.
                    : Plan.reply(out -> out.error("ERR "
                            + queued.command().name().toUpperCase(Locale.ROOT) + " is not supported in a transaction"));
        } catch (CommandException e) {
            return Plan.reply(out -> out.error(Errors.inTransaction(e.reply())));
        } catch (ServiceException e) {
            return Plan.reply(out -> out.error(Errors.inTransaction(Errors.text(e))));
        }
    }
}
