package dev.varve.redis;

import dev.varve.commands.operations.KeyType;
import dev.varve.commands.operations.KeyView;
import dev.varve.commands.operations.Numbers;
import dev.varve.commands.operations.Operation;
import dev.varve.commands.operations.Result;
import dev.varve.commands.operations.Rows;
import dev.varve.commands.operations.StoredValue;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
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
            "    Always an error, since Varve evicts no keys.",
            "IDLETIME <key>",
            "    Always 0, since Varve does not record when a key was read.",
            "REFCOUNT <key>",
            "    Always 1.");

    private ObjectCommands() {}

    static Family family() {
        return new Family("keyspace", 0)
                .read("object", -2, SECOND, function(ObjectCommands::object, SHORT_BYTES_MAX))
                .read("memory", -2, SECOND, function(ObjectCommands::memory, Integer.MAX_VALUE));
    }

    private interface Planner {

        /** @param read makes the operation that reads a key */
        Plan plan(Arguments arguments, Function<byte[], Operation> read);
    }

    private static PlanFunction function(Planner planner, int lengthMax) {
        return new PlanFunction(
                arguments -> planner.plan(arguments, key -> new Inspect(key, lengthMax)),
                arguments -> planner.plan(arguments, Operation.Get::new));
    }

    /**
     * Reads a string of at most {@code lengthMax} bytes; a longer one has a negative number and no bytes. For a
     * collection, the number is its size, and negative if it is large.
     */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    private record Inspect(byte[] key, int lengthMax) implements Operation.OnKey {

        @Override
        public List<byte[]> changedKeys() {
            return List.of();
        }

        @Override
        public List<byte[]> keysWithValue() {
            return List.of();
        }

        @Override
        public boolean onlyReads() {
            return true;
        }

        @Override
        public Result apply(KeyView view) {
            StoredValue found = view.get(key, lengthMax);
            if (found == null) {
                return Result.of(0);
            } else if (found.isString()) {
                return new Result(null, found.hasBytes() ? 0 : -1, found.bytes());
            }
            Rows rows = Objects.requireNonNull(view.rows(key));
            return new Result(null, rows.isSmall() ? rows.sizeBytes() : -rows.sizeBytes(), new byte[0], rows.type());
        }
    }

    private static Plan object(Arguments arguments, Function<byte[], Operation> read) {
        String subcommand = arguments.shown(1).toLowerCase(Locale.ROOT);
        if (subcommand.equals("help")) {
            requireSize(arguments.size() == 2, "object|help");
            return Plan.reply(out -> {
                out.array(HELP.size());
                HELP.forEach(out::simple);
            });
        }
        Plan.SingleReply reply = switch (subcommand) {
            case "encoding" -> (result, out) -> out.bulk(encoding(result));
            case "refcount" -> (result, out) -> out.integer(1);
            case "idletime" -> (result, out) -> out.integer(0);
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
        if (!arguments.is(1, "USAGE")) {
            throw CommandException.unknownSubcommand(arguments, "memory");
        }
        requireSize(arguments.size() >= 3, "memory|usage");
        if (arguments.size() > 3 && (arguments.size() != 5 || !arguments.is(3, "SAMPLES") || arguments.number(4) < 0)) {
            throw CommandException.syntax();
        }
        long keyBytes = ENTRY_BYTES + (long) arguments.bytes(2).length;
        return ofKey(read.apply(arguments.key(2)), (result, out) -> {
            byte[] value = result.type() == KeyType.STRING ? result.value() : null;
            out.integer(keyBytes + (value == null ? Math.abs(result.number()) : value.length));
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
