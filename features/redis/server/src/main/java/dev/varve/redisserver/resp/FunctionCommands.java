package dev.varve.redisserver.resp;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.redis.Glob;
import dev.varve.redis.Plan;
import dev.varve.redis.ReplyWriter;
import dev.varve.redis.script.FunctionDump;
import dev.varve.redis.script.Functions;
import dev.varve.sequencer.functions.Libraries;
import dev.varve.sequencer.functions.Library;
import dev.varve.sequencer.functions.LibraryChange;
import dev.varve.service.Permission;
import java.util.List;
import java.util.Locale;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** {@code FCALL}, and the subcommands of {@code FUNCTION} that only read. {@link FunctionRequest} has the others. */
final class FunctionCommands {

    /** The event loop compares the pattern with each of all names. */
    private static final int PATTERN_BYTES_MAX = 256;

    private FunctionCommands() {}

    /** @param readOnly whether the command is {@code FCALL_RO} */
    static RespCommand.Planner fcall(boolean readOnly) {
        return (connection, arguments) -> {
            Functions functions = connection.server().scripts().functions();
            return TrackingClient.script(
                    connection,
                    functions.call(arguments, readOnly, connection.session().version3()));
        };
    }

    static void function(RespConnection connection, Request request, Arguments arguments) {
        if (arguments.is(1, "KILL")) {
            new ScriptKill(connection, request).start();
        } else {
            requireRight(connection, arguments);
            new FunctionRequest(connection, request, arguments).start();
        }
    }

    static Plan inTransaction(RespConnection connection, Arguments arguments) {
        if (arguments.is(1, "KILL")) {
            throw new CommandException("NOTBUSY FUNCTION KILL has no effect in a transaction. Send it alone");
        }
        requireRight(connection, arguments);
        Consumer<ReplyWriter> reply = withoutChange(connection, arguments);
        if (reply == null) {
            throw new CommandException("ERR FUNCTION " + arguments.text(1).toUpperCase(Locale.ROOT)
                    + " cannot be part of a transaction. Send it alone");
        }
        return LongReply.inTransaction(reply);
    }

    /** Code may have secrets, so only an administrator sees it. {@code FLUSH} is checked once it has work to do. */
    private static void requireRight(RespConnection connection, Arguments arguments) {
        boolean isOpen = arguments.is(1, "LIST")
                ? IntStream.range(2, arguments.size()).noneMatch(i -> arguments.is(i, "WITHCODE"))
                : arguments.is(1, "STATS") || arguments.is(1, "FLUSH");
        if (!isOpen) {
            connection.login().caller().require(Permission.ADMIN);
        }
    }

    /** Returns the reply from the libraries that this node knows, or null if the command changes them. */
    static @Nullable Consumer<ReplyWriter> withoutChange(RespConnection connection, Arguments arguments) {
        Libraries libraries = connection.server().redis().libraries().known();
        String trouble = libraries.trouble();
        if (arguments.is(1, "FLUSH")) {
            if (arguments.size() > 3) {
                throw CommandException.subcommandSyntax(arguments);
            } else if (arguments.size() == 3 && !arguments.is(2, "SYNC") && !arguments.is(2, "ASYNC")) {
                throw new CommandException("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
            } else if (trouble == null && libraries.all().isEmpty()) { // Test suites begin with it, as any user.
                return ReplyWriter::ok;
            }
            connection.login().caller().require(Permission.ADMIN);
            return null;
        } else if (arguments.is(1, "LOAD") || arguments.is(1, "RESTORE")) {
            return null;
        } else if (trouble != null) {
            throw new CommandException("LOADING " + trouble);
        }
        return switch (arguments.text(1).toUpperCase(Locale.ROOT)) {
            case "LIST" -> list(libraries, arguments);
            case "STATS" -> out -> stats(out, libraries);
            case "DUMP" -> {
                List<byte[]> codes = libraries.all().stream().map(Library::code).toList();
                yield out -> out.bulk(FunctionDump.encode(codes));
            }
            default -> {
                if (!libraries.has(arguments.text(2))) {
                    throw new CommandException("ERR " + LibraryChange.NOT_FOUND);
                }
                yield null;
            }
        };
    }

    /** {@code FUNCTION LIST [LIBRARYNAME pattern] [WITHCODE]}. */
    private static Consumer<ReplyWriter> list(Libraries libraries, Arguments arguments) {
        boolean asksCode = false;
        Glob pattern = null;
        for (int i = 2; i < arguments.size(); i++) {
            if (!asksCode && arguments.is(i, "WITHCODE")) {
                asksCode = true;
            } else if (pattern != null || !arguments.is(i, "LIBRARYNAME")) {
                throw new CommandException("ERR Unknown argument " + arguments.shown(i));
            } else if (++i == arguments.size()) {
                throw new CommandException("ERR library name argument was not given");
            } else if (arguments.bytes(i).length > PATTERN_BYTES_MAX) {
                throw new CommandException(
                        "ERR the pattern is too long, the limit is " + PATTERN_BYTES_MAX + " bytes. Use FUNCTION LIST");
            } else {
                pattern = new Glob(folded(arguments.text(i)));
            }
        }
        Glob wanted = pattern;
        boolean withCode = asksCode;
        List<Library> listed = libraries.all().stream()
                .filter(library -> wanted == null || wanted.matches(folded(library.name())))
                .toList();
        return out -> {
            out.array(listed.size());
            listed.forEach(library -> describe(out, library, withCode));
        };
    }

    private static byte[] folded(String name) {
        return name.toLowerCase(Locale.ROOT).getBytes(ISO_8859_1);
    }

    private static void describe(ReplyWriter out, Library library, boolean withCode) {
        out.map(withCode ? 4 : 3);
        Stream.of("library_name", library.name(), "engine", "LUA", "functions").forEach(out::bulk);
        out.array(library.functions().size());
        for (Library.Function function : library.functions()) {
            String description = function.description();
            List<String> flags = Functions.flags(function);
            out.map(3);
            Stream.of("name", function.name(), "description").forEach(out::bulk);
            out.bulkOrNil(description == null ? null : description.getBytes(ISO_8859_1));
            out.bulk("flags");
            out.set(flags.size());
            flags.forEach(out::simple);
        }
        if (withCode) {
            out.bulk("library_code");
            out.bulk(library.code());
        }
    }

    private static void stats(ReplyWriter out, Libraries libraries) {
        out.map(2);
        out.bulk("running_script");
        out.nil();
        out.bulk("engines");
        out.map(1);
        out.bulk("LUA");
        out.map(2);
        out.bulk("libraries_count");
        out.integer(libraries.all().size());
        out.bulk("functions_count");
        out.integer(libraries.functionCount());
    }
}
