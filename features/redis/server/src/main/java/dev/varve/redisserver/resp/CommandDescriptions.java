package dev.varve.redisserver.resp;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.redis.Glob;
import dev.varve.redis.Plan;
import dev.varve.redis.ReplyWriter;
import java.util.List;
import java.util.Locale;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** {@code COMMAND}: describes the entries of the {@link CommandTable}. */
final class CommandDescriptions {

    /** More than there are commands. The reply for a name is many times as long as the name. */
    private static final int NAMES_MAX = 500;

    /** The event loop compares the pattern with each of all names. */
    private static final int PATTERN_BYTES_MAX = 128;

    private CommandDescriptions() {}

    static Plan command(RespConnection connection, Arguments arguments) {
        if (arguments.size() == 1) {
            return Plan.reply(out -> infos(out, CommandTable.all()));
        }
        if (arguments.is(1, "COUNT")) {
            return Plan.reply(out -> out.integer(CommandTable.all().size()));
        }
        if (arguments.is(1, "GETKEYS") || arguments.is(1, "GETKEYSANDFLAGS")) {
            return keysOf(arguments.from(2), !arguments.is(1, "GETKEYS"));
        }
        if (arguments.is(1, "LIST")) {
            return Plan.reply(ServerCommands.texts(list(arguments)));
        }
        if (arguments.is(1, "DOCS")) {
            return Plan.reply(out -> out.map(0)); // redis-cli has its own descriptions.
        }
        if (arguments.size() - 2 > NAMES_MAX) {
            throw new CommandException("ERR the command has " + (arguments.size() - 2) + " names, the limit is "
                    + NAMES_MAX + ". Without names, it describes all commands");
        }
        List<@Nullable RespCommand> asked = arguments.size() == 2
                ? CommandTable.all()
                : IntStream.range(2, arguments.size())
                        .mapToObj(i -> CommandTable.find(arguments.bytes(i)))
                        .toList();
        return Plan.reply(out -> infos(out, asked));
    }

    /** {@code COMMAND LIST [FILTERBY MODULE name | ACLCAT category | PATTERN pattern]}. */
    private static List<String> list(Arguments arguments) {
        if (arguments.size() == 2) {
            return names().toList();
        } else if (arguments.size() != 5 || !arguments.is(2, "FILTERBY")) {
            throw CommandException.syntax();
        } else if (arguments.is(3, "MODULE")) {
            return List.of();
        } else if (arguments.is(3, "ACLCAT")) {
            return inCategory(arguments.shown(4));
        } else if (!arguments.is(3, "PATTERN")) {
            throw CommandException.syntax();
        } else if (arguments.bytes(4).length > PATTERN_BYTES_MAX) {
            throw new CommandException(
                    "ERR the pattern is too long, the limit is " + PATTERN_BYTES_MAX + " bytes. Use COMMAND LIST");
        }
        Glob pattern = new Glob(arguments.text(4).toLowerCase(Locale.ROOT).getBytes(ISO_8859_1));
        return names().filter(name -> pattern.matches(name.getBytes(ISO_8859_1)))
                .toList();
    }

    /** Returns the names of all commands, and those of subcommands in the form {@code config|get}. */
    private static Stream<String> names() {
        return CommandTable.all().stream()
                .flatMap(command -> Stream.concat(
                        Stream.of(command.name()),
                        command.subcommands().keySet().stream().sorted().map(name -> command.name() + "|" + name)));
    }

    /** Returns the names of the commands in a category, which is named in capitals or not. */
    static List<String> inCategory(String category) {
        return CommandTable.all().stream()
                .filter(command -> command.categories().contains(category.toLowerCase(Locale.ROOT)))
                .map(RespCommand::name)
                .toList();
    }

    private static Plan keysOf(Arguments arguments, boolean withFlags) {
        RespCommand command = CommandTable.find(arguments.bytes(0));
        if (command == null) {
            throw new CommandException("ERR Invalid command specified");
        } else if (command.keys().first() == 0 && command.keys().finder() == null) {
            throw new CommandException("ERR The command has no key arguments");
        } else if (command.arity() >= 0 ? arguments.size() != command.arity() : arguments.size() < -command.arity()) {
            throw new CommandException("ERR Invalid number of arguments specified for command");
        }
        int[] indexes = command.keys().indexes(arguments);
        return Plan.reply(out -> {
            out.array(indexes.length);
            for (int i = 0; i < indexes.length; i++) {
                if (withFlags) {
                    boolean changes = !command.flags().contains("readonly")
                            && i < command.keys().changedMax();
                    out.array(2);
                    out.bulk(arguments.bytes(indexes[i]));
                    words(out, changes ? List.of("RW", "access", "update") : List.of("RO", "access"), "");
                } else {
                    out.bulk(arguments.bytes(indexes[i]));
                }
            }
        });
    }

    private static void infos(ReplyWriter out, List<? extends @Nullable RespCommand> commands) {
        out.array(commands.size());
        for (RespCommand command : commands) {
            if (command == null) {
                out.nil();
                continue;
            }
            out.array(10);
            out.bulk(command.name());
            out.integer(command.arity());
            words(out, command.flags(), "");
            out.integer(command.keys().first());
            out.integer(command.keys().last());
            out.integer(command.keys().step());
            words(out, command.categories(), "@");
            out.array(0); // Tips.
            out.array(0); // Key specifications, beside the three numbers above.
            out.array(0); // Subcommands.
        }
    }

    private static void words(ReplyWriter out, List<String> words, String before) {
        out.set(words.size());
        words.forEach(word -> out.simple(before + word));
    }
}
