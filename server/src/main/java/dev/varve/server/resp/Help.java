package dev.varve.server.resp;

import dev.varve.redis.Plan;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;

/** The subcommand {@code HELP} of commands on the connection and the server. Errors advise clients to send it. */
final class Help {

    private static final Map<String, String> TEXTS =
            Map.of("acl", """
            WHOAMI
                Show the user of this connection. 'varve user' shows and changes users.
            """, "client", """
            GETNAME
                Show the name of this connection.
            ID
                Show the id of this connection.
            INFO
                Describe this connection.
            KILL <address> | KILL [ID|TYPE|USER|ADDR|LADDR|SKIPME <value>] ...
                Close the matching connections on all nodes. Those of other users need the right admin.
            LIST [TYPE <type> | ID <id> ...]
                Describe the connections of all nodes. Those of other users need the right admin.
            NO-EVICT ON|OFF
                Has no effect.
            NO-TOUCH ON|OFF
                Has no effect.
            REPLY ON|OFF|SKIP
                Send all replies, no replies, or all but the next one.
            SETINFO LIB-NAME|LIB-VER <value>
                Record the client's library for LIST.
            SETNAME <name>
                Name this connection.
            UNBLOCK <id> [TIMEOUT|ERROR]
                End the blocking command of a connection.
            """, "command", """
            (no subcommand)
                Describe all commands.
            COUNT
                Count the commands.
            DOCS [<name> ...]
                Always empty.
            GETKEYS <command> [<argument> ...]
                List the keys that a command would use.
            INFO [<name> ...]
                Describe these commands, or all.
            """, "config", """
            GET <pattern> [<pattern> ...]
                Show the matching settings of this node.
            RESETSTAT
                Reset the counts of INFO. Needs the right admin.
            SET <name> <value> [<name> <value> ...]
                Change settings until this node restarts. Needs the right admin.
            """, "module", """
            LIST
                Always empty, since Varve has no modules.
            """);

    private Help() {}

    /** Returns the reply to {@code HELP} of a command, which is named in small letters. */
    static Plan of(String command) {
        String subcommands = Objects.requireNonNull(TEXTS.get(command), command);
        List<String> lines = (command.toUpperCase(Locale.ROOT) + " <subcommand> [<argument> ...]. Subcommands are:\n"
                        + subcommands + "HELP\n    Show this list.")
                .lines()
                .toList();
        return Plan.reply(out -> {
            out.array(lines.size());
            lines.forEach(out::simple);
        });
    }
}
