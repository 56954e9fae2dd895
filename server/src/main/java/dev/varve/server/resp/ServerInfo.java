package dev.varve.server.resp;

import dev.varve.redis.Arguments;
import dev.varve.redis.GeneralCommands;
import dev.varve.redis.Plan;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.waits.Channels;
import dev.varve.service.waits.SubscriptionKind;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** The command {@code INFO}. */
final class ServerInfo {

    private ServerInfo() {}

    static void info(RespConnection connection, Request request, Arguments arguments) {
        if (isAsked("Keyspace", arguments)) {
            KeyspaceInfo.answer(connection, request, keyspace -> info(connection, arguments, keyspace));
        } else {
            connection.plans().run(request, info(connection, arguments, ""));
        }
    }

    static Plan infoInTransaction(RespConnection connection, Arguments arguments) {
        return info(connection, arguments, KeyspaceInfo.ofStore(connection));
    }

    private static Plan info(RespConnection connection, Arguments arguments, String keyspace) {
        Map<String, String> sections = sections(connection, arguments);
        sections.put("Keyspace", keyspace);
        StringBuilder text = new StringBuilder();
        sections.forEach((name, lines) -> {
            if (isAsked(name, arguments)) {
                text.append(text.isEmpty() ? "# " : "\r\n# ")
                        .append(name)
                        .append("\r\n")
                        .append(lines);
            }
        });
        return Plan.reply(out -> out.verbatim(text.toString()));
    }

    private static boolean isAsked(String section, Arguments arguments) {
        boolean isDefault = !section.equals("Commandstats");
        boolean asked = isDefault && arguments.size() == 1;
        for (int i = 1; i < arguments.size(); i++) {
            asked |= arguments.is(i, section.toUpperCase(Locale.ROOT))
                    || arguments.is(i, "ALL")
                    || (isDefault && arguments.is(i, "DEFAULT"))
                    || arguments.is(i, "EVERYTHING");
        }
        return asked;
    }

    private static Map<String, String> sections(RespConnection connection, Arguments arguments) {
        RespServer server = connection.server();
        Caller caller = connection.login().caller();
        Map<String, String> sections = new LinkedHashMap<>();
        // What clients need to connect.
        sections.put(
                "Server",
                lines(
                        "redis_version:" + GeneralCommands.REDIS_VERSION,
                        "redis_mode:standalone",
                        "tcp_port:" + server.port()));
        sections.put("Clients", "");
        sections.put("Memory", lines("maxmemory:0", "maxmemory_policy:noeviction"));
        sections.put("Persistence", lines("loading:0", "aof_enabled:1"));
        sections.put("Stats", "");
        // Redisson waits for as many replicas as it finds here.
        sections.put("Replication", lines("role:master", "connected_slaves:" + server.majorityOthers()));
        sections.put("Commandstats", "");
        sections.put("Errorstats", "");
        sections.put("Cluster", lines("cluster_enabled:0"));
        if (caller.has(Permission.MONITOR)) {
            figures(connection).forEach((name, lines) -> sections.merge(name, lines, String::concat));
            if (isAsked("Commandstats", arguments)) {
                sections.put("Commandstats", server.commandCounts().commandLines());
            }
        }
        return sections;
    }

    /** Returns the lines that need the right to monitor, by their sections. */
    private static Map<String, String> figures(RespConnection connection) {
        RespServer server = connection.server();
        return Map.of(
                "Server", process(server),
                "Clients", clients(connection),
                "Memory", memory(server),
                "Persistence", lines("rdb_bgsave_in_progress:0", "aof_rewrite_in_progress:0"),
                "Stats", stats(server),
                "Errorstats", server.commandCounts().errorLines());
    }

    private static String process(RespServer server) {
        return lines(
                "varve_version:" + server.version(),
                "os:" + System.getProperty("os.name"),
                "process_id:" + ProcessHandle.current().pid(),
                "uptime_in_seconds:" + server.uptimeSeconds(),
                "uptime_in_days:" + TimeUnit.SECONDS.toDays(server.uptimeSeconds()));
    }

    private static String clients(RespConnection connection) {
        RespServer server = connection.server();
        return lines(
                "connected_clients:" + connection.loop().network().connections(),
                "blocked_clients:" + server.services().waits().waiters().count(),
                "total_blocking_keys:" + server.blockingKeys().count(),
                "total_blocking_keys_on_nokey:" + server.keysOfBlockedGroups().count());
    }

    private static String memory(RespServer server) {
        long used = Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
        long peak = server.peakBytes(used);
        return lines(
                "used_memory:" + used,
                "used_memory_human:" + rounded(used),
                "used_memory_peak:" + peak,
                "used_memory_peak_human:" + rounded(peak),
                "used_memory_scripts:" + server.scripts().cachedBytes(),
                "number_of_cached_scripts:" + server.scripts().cachedScripts());
    }

    private static String rounded(long bytes) {
        return bytes < 1 << 30
                ? String.format(Locale.ROOT, "%.2fM", bytes / 0x1p20)
                : String.format(Locale.ROOT, "%.2fG", bytes / 0x1p30);
    }

    private static String stats(RespServer server) {
        RespServer.Counts counts = server.counts();
        Channels channels = server.services().waits().channels();
        return lines(
                "total_connections_received:" + counts.connections(),
                "total_commands_processed:" + counts.requests(),
                "expired_keys:" + counts.expiredKeys(),
                "evicted_keys:0",
                "pubsub_channels:" + channels.count(SubscriptionKind.CHANNEL),
                "pubsub_patterns:" + channels.count(SubscriptionKind.PATTERN),
                "pubsubshard_channels:" + channels.count(SubscriptionKind.SHARD_CHANNEL),
                "total_error_replies:" + server.commandCounts().errorReplies());
    }

    private static String lines(String... lines) {
        return String.join("\r\n", lines) + "\r\n";
    }
}
