package dev.varve.redisserver.resp;

import dev.varve.http.traffic.SlowLog;
import dev.varve.protocol.ShownKey;
import dev.varve.protocol.SlowRequests;
import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.redis.Plan;
import dev.varve.redis.ReplyWriter;
import dev.varve.sequencer.operations.Numbers;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;

/** {@code SLOWLOG}: the slow requests of this node, of both protocols. Only the first key stands for the arguments. */
final class SlowLogCommand {

    /** An entry has a key of 256 bytes, a client's name of 128, and short fields. */
    static final int REPLY_BYTES_MAX = SlowLog.CAPACITY * 640;

    private static final int COUNT_DEFAULT = 10;
    private static final byte[] HIDDEN = "(hidden)".getBytes(StandardCharsets.US_ASCII);

    private static final List<String> HELP = List.of(
            "SLOWLOG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
            "GET [<count>]",
            "    Lists the newest slow requests: 10 by default, all for -1. Each has its id,",
            "    Unix time, microseconds, command and first key, client address, and client name.",
            "LEN",
            "    Counts the requests in the log.",
            "RESET",
            "    Empties the log.",
            "HELP",
            "    Shows this text.");

    private SlowLogCommand() {}

    static Plan slowlog(RespConnection connection, Arguments arguments) {
        if (arguments.is(1, "HELP")) {
            return Plan.reply(out -> {
                out.array(HELP.size());
                HELP.forEach(out::simple);
            });
        }
        SlowLog log = connection.server().slowLog();
        Caller caller = connection.login().caller();
        if (arguments.is(1, "RESET")) {
            caller.require(Permission.ADMIN);
            log.clear();
            return Plan.reply(ReplyWriter::ok);
        }
        caller.require(Permission.MONITOR);
        if (arguments.is(1, "LEN")) {
            int size = log.size();
            return Plan.reply(out -> out.integer(size));
        }
        List<SlowLog.Logged> newest = log.newest(count(arguments));
        connection.awaitAnswers(); // Otherwise many long replies could queue up behind a slow write.
        return Plan.reply(out -> {
            out.array(newest.size());
            newest.forEach(
                    logged -> write(out, logged.entry().shownIf(caller::mayReadUnder), clientName(logged, caller)));
        });
    }

    /** As in {@code CLIENT LIST}, only an administrator sees the names that other users gave their connections. */
    private static String clientName(SlowLog.Logged logged, Caller caller) {
        boolean own =
                !caller.isAnonymous() && caller.name().equals(logged.entry().user());
        return own || caller.has(Permission.ADMIN) ? logged.clientName() : "";
    }

    private static long count(Arguments arguments) {
        if (arguments.size() == 2) {
            return COUNT_DEFAULT;
        } else if (arguments.size() > 3) {
            throw CommandException.subcommandSyntax(arguments);
        }
        Long count = Numbers.parse(arguments.bytes(2));
        if (count == null || count < -1) {
            throw new CommandException("ERR count should be greater than or equal to -1");
        }
        return count == -1 ? SlowLog.CAPACITY : count;
    }

    private static void write(ReplyWriter out, SlowRequests.Entry entry, String clientName) {
        out.array(6);
        out.integer(entry.id());
        out.integer(entry.time().getEpochSecond());
        out.integer(entry.micros());
        ShownKey key = entry.key();
        String[] words = entry.operation().split(" ", 2); // HTTP has method and route.
        words[0] = words[0].toUpperCase(Locale.ROOT);
        out.array(words.length + (key == null ? 0 : 1));
        for (String word : words) {
            out.bulk(word);
        }
        if (key != null) {
            out.bulk(key.isHidden() ? HIDDEN : withEllipsis(key));
        }
        out.bulk(entry.client());
        out.bulk(clientName);
    }

    private static byte[] withEllipsis(ShownKey key) {
        byte[] start = key.bytes();
        byte[] shown = Arrays.copyOf(start, start.length + (key.isCut() ? 3 : 0));
        Arrays.fill(shown, start.length, shown.length, (byte) '.');
        return shown;
    }
}
