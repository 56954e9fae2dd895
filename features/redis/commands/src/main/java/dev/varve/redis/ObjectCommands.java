package dev.varve.redis;

import dev.varve.sequencer.operations.Numbers;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import java.util.List;
import java.util.Locale;
import java.util.function.Function;

/** The commands that tell how a key is stored. The answers depend only on its contents. */
final class ObjectCommands {

    private static final int ENTRY_BYTES = 56;
    private static final int SHORT_BYTES_MAX = 44;

    private static final Keys SECOND =
            Keys.NONE.foundBy(arguments -> arguments.size() > 2 ? new int[] {2} : new int[0]);

    private static final List<String> HELP = List.of(
            "OBJECT <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
            "ENCODING <key>",
            "    The name that Redis has for a value of this type and size.",
            "FREQ <key>",
            "    Always an error, since Varve does not count the reads of a key.",
            "IDLETIME <key>",
            "    Always an error, since Varve does not record when a key was read.",
            "REFCOUNT <key>",
            "    Always 1.");

    private static final List<String> MEMORY_HELP = List.of(
            "MEMORY <subcommand> [<argument> ...]. Subcommands are:",
            "USAGE <key> [SAMPLES <count>]",
            "    The bytes of a key and its value. SAMPLES has no effect.",
            "HELP",
            "    Show this list.");

    private ObjectCommands() {}

    static Family family() {
        return new Family("keyspace")
                .read("object", -2, SECOND, Inspect.function(ObjectCommands::object, SHORT_BYTES_MAX))
                .read("memory", -2, SECOND, Inspect.function(ObjectCommands::memory, Inspect.NO_BYTES));
    }

    private static Plan object(Arguments arguments, Function<byte[], Operation> read) {
        String subcommand = arguments.shown(1).toLowerCase(Locale.ROOT);
        if (subcommand.equals("help")) {
            return help(arguments, "object", HELP);
        }
        Plan.SingleReply reply = switch (subcommand) {
            case "encoding" -> (result, out) -> out.bulk(encoding(result));
            case "refcount" -> (result, out) -> out.integer(1);
            case "idletime" ->
                (result, out) -> out.error("ERR Varve does not record when a key was read, idle time not tracked.");
            case "freq" ->
                (result, out) ->
                        out.error("ERR An LFU maxmemory policy is not selected, access frequency not tracked.");
            default -> throw CommandException.unknownSubcommand(arguments, "object");
        };
        requireSize(arguments.size() == 3, "object|" + subcommand);
        return ofKey(read.apply(arguments.key(2)), reply);
    }

    private static String encoding(Result result) {
        boolean small = result.number() >= 0;
        return switch (result.type()) {
            case STRING -> {
                byte[] value = result.value();
                yield !small || value == null || value.length > SHORT_BYTES_MAX
                        ? "raw"
                        : Numbers.parse(value) == null ? "embstr" : "int";
            }
            case HASH, SET -> small ? "listpack" : "hashtable";
            case LIST -> small ? "listpack" : "quicklist";
            case ZSET -> small ? "listpack" : "skiplist";
            case STREAM -> "stream";
        };
    }

    /** {@code MEMORY USAGE key [SAMPLES count]}. */
    private static Plan memory(Arguments arguments, Function<byte[], Operation> read) {
        if (arguments.is(1, "HELP")) {
            return help(arguments, "memory", MEMORY_HELP);
        } else if (!arguments.is(1, "USAGE")) {
            throw CommandException.unknownSubcommand(arguments, "memory");
        }
        requireSize(arguments.size() >= 3, "memory|usage");
        if (arguments.size() > 3 && (arguments.size() != 5 || !arguments.is(3, "SAMPLES") || arguments.number(4) < 0)) {
            throw CommandException.syntax();
        }
        long keyBytes = ENTRY_BYTES + (long) arguments.bytes(2).length;
        return ofKey(read.apply(arguments.key(2)), (result, out) -> out.integer(keyBytes + Inspect.sizeOf(result)));
    }

    private static Plan help(Arguments arguments, String command, List<String> lines) {
        requireSize(arguments.size() == 2, command + "|help");
        return Plan.reply(out -> {
            out.array(lines.size());
            lines.forEach(out::simple);
        });
    }

    private static Plan ofKey(Operation read, Plan.SingleReply reply) {
        return Plan.of(read, (result, out) -> {
            if (result.value() == null) {
                out.nil();
            } else {
                reply.write(result, out);
            }
        });
    }

    private static void requireSize(boolean fits, String command) {
        if (!fits) {
            throw CommandException.arity(command);
        }
    }
}
