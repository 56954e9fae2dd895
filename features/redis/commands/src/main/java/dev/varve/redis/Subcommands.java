package dev.varve.redis;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** The subcommands of a command such as {@code XGROUP}, with Redis's errors and {@code HELP}. */
final class Subcommands {

    private record Subcommand(String name, int arity, RedisCommand.Function function, String usage, String purpose) {}

    private final String command;
    private final List<Subcommand> all = new ArrayList<>();

    /** @param command in small letters */
    Subcommands(String command) {
        this.command = command;
        add("help", 2, (_, out) -> help(out), "", "Show this list.");
    }

    /** @param arity as for a command; it counts both names */
    Subcommands add(String name, int arity, RedisCommand.Function function, String usage, String purpose) {
        all.add(new Subcommand(name.toUpperCase(Locale.ROOT), arity, function, usage, purpose));
        return this;
    }

    void run(Call call, ReplyWriter out) {
        for (Subcommand subcommand : all) {
            if (call.is(1, subcommand.name())) {
                if (subcommand.arity() > 0 ? call.size() != subcommand.arity() : call.size() < -subcommand.arity()) {
                    throw CommandException.arity(
                            command + "|" + subcommand.name().toLowerCase(Locale.ROOT));
                }
                subcommand.function().run(call, out);
                return;
            }
        }
        throw CommandException.unknownSubcommand(call, command);
    }

    private void help(ReplyWriter out) {
        out.array(1 + 2 * all.size());
        out.simple(command.toUpperCase(Locale.ROOT) + " <subcommand> [<argument> ...]. Subcommands are:");
        for (Subcommand subcommand : all) {
            out.simple((subcommand.name() + " " + subcommand.usage()).strip());
            out.simple("    " + subcommand.purpose());
        }
    }
}
