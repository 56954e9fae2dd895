package dev.varve.transfer.redis;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.redis.RedisCommand;
import dev.varve.redis.RedisCommands;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * What a Redis server has counted of its clients' writes. Two such samples tell whether a client wrote between them.
 * The offset for replicas cannot tell that, since pings, messages and expired keys advance it too.
 *
 * @param calls the number of calls of each command that can write
 */
public record WriteCounts(RedisInfo info, Map<String, Long> calls) {

    private static final Pattern CALLS = Pattern.compile("(?m)^cmdstat_([!-9;-~]+):calls=([0-9]{1,18})");

    /** The commands that write, and that the module {@code redis} does not have. Those of modules have a dot. */
    private static final Pattern OTHER_WRITES =
            Pattern.compile(".*\\..*|function\\|(load|delete|flush|restore)|swapdb|migrate|restore-asking");

    /** A master sends its replicas these for keys and fields that expire. */
    private static final Set<String> EXPIRY = Set.of("del", "unlink", "hdel");

    private static final String CHANGES = "rdb_changes_since_last_save";
    private static final int COMMANDS_NAMED_MAX = 5;

    /** Takes a sample. A user who may not send {@code INFO} gets one that shows no writes. */
    public static WriteCounts of(RedisConnection redis, RedisAddress address) throws IOException {
        RedisInfo info = RedisInfo.of(redis, address);
        Map<String, Long> calls = new TreeMap<>();
        if (info.fields().containsKey(CHANGES) && redis.ask("INFO", "commandstats") instanceof byte[] text) {
            CALLS.matcher(new String(text, ISO_8859_1))
                    .results()
                    .filter(line -> canWrite(line.group(1)) && !(info.isReplica() && EXPIRY.contains(line.group(1))))
                    .forEach(line -> calls.put(line.group(1), Long.valueOf(line.group(2))));
        }
        return new WriteCounts(info, calls);
    }

    /** @param name as in {@code INFO commandstats} and {@code CLIENT LIST}, such as {@code xgroup|create} */
    static boolean canWrite(String name) {
        RedisCommand command = RedisCommands.find(name.replaceFirst("\\|.*", "").getBytes(ISO_8859_1));
        return (command != null && command.has(RedisCommand.Flag.WRITE) && !name.endsWith("publish"))
                || OTHER_WRITES.matcher(name).matches();
    }

    /** Whether the server shows its counts to this user. */
    public boolean isKnown() {
        return info.fields().containsKey(CHANGES);
    }

    /**
     * Whether data may have changed since an earlier sample. The count of changes is exact, as it leaves out a command
     * that changes nothing. But a snapshot resets it, and on a replica it includes expired keys.
     */
    public boolean hasWritesSince(WriteCounts earlier) {
        if (!field("run_id").equals(earlier.field("run_id"))) {
            return true;
        }
        boolean isExact = !info.isReplica()
                && Stream.of("rdb_last_save_time", "rdb_saves")
                        .allMatch(name -> field(name).equals(earlier.field(name)));
        return isExact ? !field(CHANGES).equals(earlier.field(CHANGES)) : !calls.equals(earlier.calls);
    }

    private String field(String name) {
        return info.fields().getOrDefault(name, "");
    }

    /** Returns a sentence about the writes since an earlier sample, and one about the clients. */
    public String describeSince(WriteCounts earlier, String when, RedisClients clients) {
        String server = info.address().host() + ":" + info.address().port();
        if (!field("run_id").equals(earlier.field("run_id"))) {
            return "Redis at " + server + " was restarted or replaced " + when + ".";
        }
        List<String> commands = calls.keySet().stream()
                .filter(name -> !calls.getOrDefault(name, 0L).equals(earlier.calls.get(name)))
                .limit(COMMANDS_NAMED_MAX)
                .toList();
        long seconds = info.number("uptime_in_seconds") - earlier.info.number("uptime_in_seconds");
        return "Redis at " + server + " has taken writes " + when
                + (commands.isEmpty() ? "" : commands.stream().collect(Collectors.joining(", ", " (", ")"))) + ". "
                + (info.isReplica()
                        ? "It is a replica, so CLIENT LIST on its master shows the clients."
                        : clients.activeWithin(seconds + 1));
    }

    /** Returns a text that changes with each write, and with a restart. A command without effect changes it too. */
    public String fingerprint() {
        return field("run_id") + calls;
    }
}
