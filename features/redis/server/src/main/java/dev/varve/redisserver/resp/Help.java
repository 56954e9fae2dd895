package dev.varve.redisserver.resp;

import dev.varve.redis.Plan;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;

/** The subcommand {@code HELP} of commands on the connection and the server. Errors advise clients to send it. */
final class Help {

    private static final Map<String, String> TEXTS = Map.of(
            "acl",
            """
            CAT [<category>]
                List the categories, or the commands of one.
            GETUSER <name>
                Describe a user. Needs the right admin.
            LIST
                Describe all users, one in each line. Needs the right admin.
            USERS
                List the names of the users. Needs the right admin.
            WHOAMI
                Show the user of this connection.
            DELUSER, DRYRUN, GENPASS, LOAD, LOG, SAVE, SETUSER
                Always an error. 'varve user' manages users.
            """,
            "client",
            """
            CACHING YES|NO
                Track the keys of the next command despite OPTIN, or leave them out despite OPTOUT.
            CAPA <capability> ...
                Has no effect.
            GETNAME
                Show the name of this connection.
            GETREDIR
                Show which connection gets the invalidations: 0 for this one, and -1 without tracking.
            ID
                Show the id of this connection.
            INFO
                Describe this connection.
            KILL <address> | KILL [ID|TYPE|USER|ADDR|LADDR|MAXAGE|SKIPME <value>] ...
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
            TRACKING ON [BCAST [PREFIX <prefix>] ... | OPTIN | OPTOUT] [NOLOOP] [REDIRECT <id>] | TRACKING OFF
                Send an invalidation when a key changes that this connection has read, or that has a prefix.
            TRACKINGINFO
                Show the options of TRACKING.
            UNBLOCK <id> [TIMEOUT|ERROR]
                End the blocking command of a connection.
            """,
            "cluster",
            """
            INFO
                Tell whether this node knows a leader. Like the others, it needs the server's option --resp-cluster.
            KEYSLOT <key>
                Compute the hash slot of a key.
            MYID, MYSHARDID
                Show the id of this node, or the id that all nodes have in common.
            NODES, SHARDS, SLOTS
                Describe the leader as the master of all slots, and the other members as its replicas.
            """,
            "command",
            """
            (no subcommand)
                Describe all commands.
            COUNT
                Count the commands.
            DOCS [<name> ...]
                Always empty.
            GETKEYS <command> [<argument> ...]
                List the keys that a command would use.
            GETKEYSANDFLAGS <command> [<argument> ...]
                The same, and tell for each key whether the command may change it.
            INFO [<name> ...]
                Describe these commands, or all.
            LIST [FILTERBY ACLCAT <category> | FILTERBY PATTERN <pattern>]
                List the names of commands.
            """,
            "config",
            """
            GET <pattern> [<pattern> ...]
                Show the matching settings of this node.
            RESETSTAT
                Reset the counts of INFO. Needs the right admin.
            SET <name> <value> [<name> <value> ...]
                Change settings until this node restarts. Needs the right admin.
            """,
            "function",
            """
            DELETE <library>
                Remove a library from all nodes. Like every change, it needs the right admin.
            DUMP
                Return all libraries as a payload for RESTORE. Needs the right admin.
            FLUSH [ASYNC|SYNC]
                Remove all libraries.
            KILL
                End running functions and scripts, as SCRIPT KILL does.
            LIST [LIBRARYNAME <pattern>] [WITHCODE]
                Describe the libraries and their functions. The code needs the right admin.
            LOAD [REPLACE] <code>
                Check a library, store it on all nodes, and return its name.
            RESTORE <payload> [APPEND|REPLACE|FLUSH]
                Add the libraries of a dump, replace those of the same names, or replace all.
            STATS
                Count the libraries and the functions.
            """,
            "latency",
            """
            DOCTOR, GRAPH <event>
                Refer to 'varve slow'.
            HISTOGRAM [<command> ...]
                Always empty. The metrics of the HTTP port have histograms.
            HISTORY command
                List the seconds that had slow requests, each with the milliseconds of its slowest.
            LATEST
                Show the last of these seconds, and the slowest request of all.
            RESET [command]
                Empty the log of slow requests. Needs the right admin.
            """,
            "memory",
            """
            DOCTOR, MALLOC-STATS
                Refer to 'varve doctor'.
            PURGE
                Has no effect.
            STATS
                Show how this node uses its heap. Needs the right monitor.
            USAGE <key> [SAMPLES <count>]
                Show the bytes of a key and its value. SAMPLES has no effect.
            """,
            "module",
            """
            LIST
                Always empty, since Varve has no modules.
            """);

    private Help() {}

    /** Returns the replies to {@code HELP}, by the names of their commands in small letters. */
    static Map<String, Plan> all() {
        return TEXTS.entrySet().stream()
                .collect(Collectors.toMap(Map.Entry::getKey, text -> reply(text.getKey(), text.getValue())));
    }

    private static Plan reply(String command, String subcommands) {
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
