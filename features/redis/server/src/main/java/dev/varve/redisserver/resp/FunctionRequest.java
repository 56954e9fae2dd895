package dev.varve.redisserver.resp;

import dev.varve.http.net.Refusals;
import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.redis.ReplyWriter;
import dev.varve.redis.script.FunctionDump;
import dev.varve.redis.script.Functions;
import dev.varve.redisserver.cluster.LibraryAdmin;
import dev.varve.sequencer.functions.Libraries;
import dev.varve.sequencer.functions.Library;
import dev.varve.sequencer.functions.LibraryChange;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.service.ReadTerms;
import dev.varve.service.ResultsReader;
import dev.varve.service.ServiceException;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * {@code FUNCTION} outside a transaction. It waits until this node knows the present libraries. A change then runs the
 * new code as a read, to check it and to learn its functions, and goes to the leader.
 */
final class FunctionRequest extends PendingRead implements ResultsReader {

    private final Arguments arguments;
    private final LibraryAdmin admin;
    private LibraryChange.Mode mode = LibraryChange.Mode.APPEND;

    /** That of the libraries to be added. */
    private List<byte[]> codes = List.of();

    FunctionRequest(RespConnection connection, Request request, Arguments arguments) {
        super(connection, request);
        this.arguments = arguments;
        this.admin = connection.server().redis().libraries();
    }

    void start() {
        start(connection().reads());
    }

    @Override
    void begin(ReadTerms terms) {
        admin.awaitCurrent(terms, then(suspend(), () -> {
            Consumer<ReplyWriter> reply = FunctionCommands.withoutChange(connection(), arguments);
            if (reply != null) {
                LongReply.send(connection(), request(), reply);
                return;
            }
            parse();
            Functions functions = connection().server().scripts().functions();
            List<Operation> inspections =
                    codes.stream().map(functions::inspection).toList();
            if (inspections.isEmpty()) {
                results(List.of());
            } else {
                connection().server().keys().read(connection().login().caller(), inspections, terms, this);
            }
        }));
    }

    private void parse() {
        int last = arguments.size() - 1;
        if (arguments.is(1, "LOAD")) {
            for (int i = 2; i < last; i++) {
                if (!arguments.is(i, "REPLACE")) {
                    throw new CommandException("ERR Unknown option given: " + arguments.shown(i));
                }
                mode = LibraryChange.Mode.REPLACE;
            }
            codes = List.of(arguments.bytes(last));
        } else if (arguments.is(1, "RESTORE")) {
            if (last > 3) {
                throw CommandException.subcommandSyntax(arguments);
            } else if (last == 3) {
                mode = Stream.of(LibraryChange.Mode.FLUSH, LibraryChange.Mode.APPEND, LibraryChange.Mode.REPLACE)
                        .filter(policy -> arguments.is(3, policy.name()))
                        .findFirst()
                        .orElseThrow(() -> new CommandException(
                                "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE."));
            }
            codes = FunctionDump.decode(arguments.bytes(2));
        } else {
            mode = arguments.is(1, "FLUSH") ? LibraryChange.Mode.FLUSH : LibraryChange.Mode.DELETE;
        }
    }

    @Override
    public void results(List<Result> inspections) {
        step(() -> {
            List<Library> added = IntStream.range(0, codes.size())
                    .mapToObj(i -> Functions.inspected(codes.get(i), inspections.get(i)))
                    .toList();
            requireSize(added.stream().mapToLong(Library::sizeBytes).sum());
            if (added.isEmpty() && (mode == LibraryChange.Mode.APPEND || mode == LibraryChange.Mode.REPLACE)) {
                reply(0, ReplyWriter::ok); // The dump was empty.
                return;
            }
            String deleted = mode == LibraryChange.Mode.DELETE ? arguments.text(2) : "";
            Consumer<RespWriter> done =
                    arguments.is(1, "LOAD") ? out -> out.bulk(added.getFirst().name()) : ReplyWriter::ok;
            admin.change(
                    connection().login().caller(),
                    new LibraryChange(mode, added, deleted),
                    connection().deadlineNanos(request()),
                    then(connection().suspend(Refusals.outcomeUnknown()), () -> {
                        connection().burst().wrote();
                        reply(0, done);
                    }));
        });
    }

    private void requireSize(long bytes) {
        long batchBytesMax = connection().server().limits().writeBytesMax();
        if (bytes > Libraries.BYTES_MAX) {
            throw new CommandException("ERR " + LibraryChange.tooLarge(bytes));
        } else if (bytes > batchBytesMax) {
            throw new CommandException("ERR the libraries have " + bytes + " bytes, the limit is " + batchBytesMax
                    + " (--max-batch-bytes)");
        }
    }

    /** Returns the callback that takes the next step on the event loop, unless it gets a failure. */
    private Consumer<@Nullable ServiceException> then(Executor suspended, Runnable next) {
        return failure -> suspended.execute(() -> {
            if (failure == null) {
                step(next);
            } else {
                failed(failure);
            }
        });
    }

    private void step(Runnable step) {
        try {
            step.run();
        } catch (CommandException e) {
            reply(0, out -> out.error(e.reply()));
        } catch (ServiceException e) {
            failed(e);
        }
    }
}
