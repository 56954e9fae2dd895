package dev.varve.redisserver.resp;

import dev.varve.http.metrics.ProcessUsage;
import dev.varve.http.metrics.Tally;
import dev.varve.http.net.NetworkContext;
import dev.varve.protocol.RespStatus;
import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.redis.GeneralCommands;
import dev.varve.redis.Plan;
import dev.varve.redisserver.waits.Channels;
import dev.varve.redisserver.waits.SubscriptionKind;
import dev.varve.redisserver.waits.Tracking;
import dev.varve.sequencer.functions.Libraries;
import dev.varve.service.Permission;
import dev.varve.service.admin.ClusterAdmin;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/** The command {@code INFO}. A field that Varve cannot measure is absent. */
final class ServerInfo {

    private enum Section {
        SERVER("Server"),
        CLIENTS("Clients"),
        MEMORY("Memory"),
        PERSISTENCE("Persistence"),
        STATS("Stats"),
        REPLICATION("Replication"),
        CPU("CPU"),
        COMMANDSTATS("Commandstats"),
        ERRORSTATS("Errorstats"),
        CLUSTER("Cluster"),
        KEYSPACE("Keyspace");

        private final String title;

        Section(String title) {
            this.title = title;
        }
    }

    private static final List<Section> ALL = List.of(Section.values());
    private static final Set<Section> DEFAULT = EnumSet.complementOf(EnumSet.of(Section.COMMANDSTATS));

    private ServerInfo() {}

    static void info(RespConnection connection, Request request, Arguments arguments) {
        Set<Section> asked = asked(arguments);
        if (isLoading(connection)) {
            connection.plans().run(request, whileLoading(connection.server(), asked));
        } else if (countsKeys(connection, asked)) {
            KeyspaceInfo.answer(connection, request, asked.size() == 1, keyspace -> {
                Plan plan = info(connection, asked, keyspace);
                return out -> plan.reply().write(List.of(), connection.server()::now, out);
            });
        } else {
            connection.plans().run(request, info(connection, asked, ""));
        }
    }

    /**
     * Counts the keys and then queues the command, since {@code EXEC} cannot wait for a count. Returns false, with
     * nothing done, unless the command is an {@code INFO} that shows them.
     */
    static boolean countsAndQueues(
            RespConnection connection, Request request, RespCommand command, Arguments arguments) {
        if (!command.name().equals("info") || isLoading(connection) || !countsKeys(connection, asked(arguments))) {
            return false;
        }
        KeyspaceInfo.answer(connection, request, false, _ -> {
            try {
                connection.queue().add(command, arguments);
                return out -> out.simple("QUEUED");
            } catch (CommandException e) {
                return out -> out.error(e.reply());
            }
        });
        return true;
    }

    static Plan infoInTransaction(RespConnection connection, Arguments arguments) {
        Set<Section> asked = asked(arguments);
        return isLoading(connection)
                ? whileLoading(connection.server(), asked)
                : info(connection, asked, countsKeys(connection, asked) ? KeyspaceInfo.last(connection) : "");
    }

    /** Clients such as ioredis hold their commands back while this is true. Stale reads need no catching up. */
    private static boolean isLoading(RespConnection connection) {
        RespServer server = connection.server();
        return server.awaited() != null
                || (server.awaitsUsers() && connection.login().isStranger()) // The admin secret needs no users.
                || (!connection.session().readsOwnCopy() && server.admin().isCatchingUp());
    }

    /** Uses no store, and shows only what {@code HELLO} shows: the client may have no rights. */
    private static Plan whileLoading(RespServer server, Set<Section> asked) {
        return sections(asked, section -> switch (section) {
            case SERVER -> lines("redis_version:" + GeneralCommands.REDIS_VERSION, "redis_mode:" + server.mode());
            case PERSISTENCE -> lines("loading:1", "async_loading:0", "aof_enabled:1");
            case REPLICATION -> lines("role:master");
            default -> facts(section, server);
        });
    }

    private static boolean countsKeys(RespConnection connection, Set<Section> asked) {
        return asked.contains(Section.KEYSPACE) && KeyspaceInfo.isShown(connection);
    }

    private static Set<Section> asked(Arguments arguments) {
        Set<Section> asked = EnumSet.noneOf(Section.class);
        for (int i = 1; i < arguments.size(); i++) {
            if (arguments.is(i, "ALL") || arguments.is(i, "EVERYTHING")) {
                return EnumSet.allOf(Section.class);
            } else if (arguments.is(i, "DEFAULT")) {
                asked.addAll(DEFAULT);
            }
            for (Section section : ALL) {
                if (arguments.is(i, section.name())) {
                    asked.add(section);
                }
            }
        }
        return arguments.size() == 1 ? DEFAULT : asked;
    }

    private static Plan info(RespConnection connection, Set<Section> asked, String keyspace) {
        boolean monitors = connection.login().caller().has(Permission.MONITOR);
        return sections(
                asked,
                section -> (section == Section.KEYSPACE ? keyspace : facts(section, connection.server()))
                        + (monitors ? figures(section, connection) : ""));
    }

    private static Plan sections(Set<Section> asked, Function<Section, String> lines) {
        StringBuilder text = new StringBuilder();
        for (Section section : asked) {
            text.append(text.isEmpty() ? "# " : "\r\n# ").append(section.title).append("\r\n");
            text.append(lines.apply(section));
        }
        return Plan.reply(out -> out.verbatim(text.toString()));
    }

    /** Returns the lines that clients need to connect. They say nothing about other users. */
    private static String facts(Section section, RespServer server) {
        return switch (section) {
            case SERVER ->
                lines(
                        "redis_version:" + GeneralCommands.REDIS_VERSION,
                        "redis_mode:" + server.mode(),
                        "arch_bits:" + System.getProperty("sun.arch.data.model", "64"),
                        "run_id:" + server.runId(),
                        "tcp_port:" + server.port(),
                        RespStatus.INFO_FIELD + ":"
                                + Long.toHexString(server.keys().incarnation()));
            case MEMORY -> lines("maxmemory:0", "maxmemory_human:0B", "maxmemory_policy:noeviction");
            case PERSISTENCE -> lines("loading:0", "async_loading:0", "aof_enabled:1");
            // Redisson waits for as many replicas as it finds here.
            case REPLICATION -> lines("role:master", "connected_slaves:" + server.majorityOthers());
            case CLUSTER -> lines("cluster_enabled:" + (server.options().cluster() ? 1 : 0));
            case CLIENTS, STATS, CPU, COMMANDSTATS, ERRORSTATS, KEYSPACE -> "";
        };
    }

    /** Returns the lines that need the right to monitor. */
    private static String figures(Section section, RespConnection connection) {
        RespServer server = connection.server();
        NetworkContext network = connection.loop().network();
        return switch (section) {
            case SERVER -> process(server);
            case CLIENTS -> clients(server, network);
            case MEMORY -> memory(server, network);
            case PERSISTENCE -> persistence(server);
            case STATS -> stats(server);
            case CPU -> processor();
            case COMMANDSTATS -> server.commandCounts().commandLines();
            case ERRORSTATS -> server.commandCounts().errorLines();
            case REPLICATION, CLUSTER, KEYSPACE -> "";
        };
    }

    private static String process(RespServer server) {
        return lines(
                "varve_version:" + server.version(),
                "os:" + System.getProperty("os.name"),
                "process_id:" + ProcessHandle.current().pid(),
                "server_time_usec:" + server.now().wallMicros(),
                "uptime_in_seconds:" + server.uptimeSeconds(),
                "uptime_in_days:" + TimeUnit.SECONDS.toDays(server.uptimeSeconds()));
    }

    private static String clients(RespServer server, NetworkContext network) {
        return lines(
                "connected_clients:" + network.connections(),
                "maxclients:" + server.connectionsMax(),
                "blocked_clients:" + server.redis().waits().waiters().count(),
                "pubsub_clients:" + server.redis().waits().channels().subscribers(),
                "tracking_clients:" + server.redis().waits().tracking().count(),
                "total_blocking_keys:" + server.blockingKeys().count(),
                "total_blocking_keys_on_nokey:" + server.keysOfBlockedGroups().count());
    }

    /** Returns how much of the heap is in use. */
    static long usedBytes() {
        return Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
    }

    private static String memory(RespServer server, NetworkContext network) {
        long used = usedBytes();
        Libraries libraries = server.redis().libraries().known();
        return size("used_memory", (double) used)
                + size("used_memory_rss", ProcessUsage.residentBytes())
                + size("used_memory_peak", (double) server.peakBytes(used))
                + size("total_system_memory", ProcessUsage.machineBytes())
                + lines(
                        "mem_clients_normal:" + network.memory().usedBytes(),
                        "used_memory_scripts:" + server.scripts().cachedBytes(),
                        "number_of_cached_scripts:" + server.scripts().cachedScripts(),
                        "number_of_functions:" + libraries.functionCount(),
                        "number_of_libraries:" + libraries.all().size());
    }

    /** Returns the exact line and the rounded one, or none if the size is unknown. */
    private static String size(String name, double bytes) {
        String rounded = bytes < 0x1p30 ? decimal(bytes / 0x1p20) + "M" : decimal(bytes / 0x1p30) + "G";
        return Double.isNaN(bytes) ? "" : lines(name + ":" + (long) bytes, name + "_human:" + rounded);
    }

    private static String decimal(double number) {
        return String.format(Locale.ROOT, "%.2f", number);
    }

    private static String persistence(RespServer server) {
        String constant = lines("rdb_bgsave_in_progress:0", "aof_rewrite_in_progress:0", "aof_rewrite_scheduled:0");
        ClusterAdmin.LogStatus log = server.admin().logStatus();
        return log == null
                ? constant
                : constant
                        + lines(
                                "rdb_changes_since_last_save:" + server.writesSinceSave(log),
                                "rdb_last_save_time:" + TimeUnit.MICROSECONDS.toSeconds(log.checkpointMicros()),
                                "aof_last_write_status:" + (log.takesWrites() ? "ok" : "err"),
                                "aof_current_size:" + log.bytes(),
                                "aof_buffer_length:" + log.pendingBytes());
    }

    private static String stats(RespServer server) {
        RespServer.Counts counts = server.counts();
        NodeCounts node = server.nodeCounts();
        NodeCounts.Rates rates = node.rates();
        Channels channels = server.redis().waits().channels();
        Tracking.Size tracked = server.redis().waits().tracking().size();
        return lines(
                "total_connections_received:" + counts.connections(),
                "total_commands_processed:" + node.requests(),
                "instantaneous_ops_per_sec:" + Math.round(rates.requests()),
                "total_net_input_bytes:" + node.of(Tally.RECEIVED_BYTES),
                "total_net_output_bytes:" + node.of(Tally.SENT_BYTES),
                "instantaneous_input_kbps:" + decimal(rates.receivedBytes() / 1024),
                "instantaneous_output_kbps:" + decimal(rates.sentBytes() / 1024),
                "rejected_connections:" + node.of(Tally.REJECTED_CONNECTIONS),
                "expired_keys:" + counts.expiredKeys(),
                "evicted_keys:" + counts.evictedKeys(),
                "keyspace_hits:" + node.of(Tally.HITS),
                "keyspace_misses:" + node.of(Tally.MISSES),
                "pubsub_channels:" + channels.count(SubscriptionKind.CHANNEL),
                "pubsub_patterns:" + channels.count(SubscriptionKind.PATTERN),
                "pubsubshard_channels:" + channels.count(SubscriptionKind.SHARD_CHANNEL),
                "tracking_total_keys:" + tracked.keys(),
                "tracking_total_items:" + tracked.items(),
                "tracking_total_prefixes:" + tracked.prefixes(),
                "total_error_replies:" + server.commandCounts().errorReplies(),
                "total_reads_processed:" + node.of(Tally.SOCKET_READS));
    }

    private static String processor() {
        ProcessUsage.ProcessorTime time = ProcessUsage.processorTime();
        return Double.isNaN(time.user())
                ? ""
                : lines("used_cpu_sys:" + decimal(time.system()), "used_cpu_user:" + decimal(time.user()));
    }

    private static String lines(String... lines) {
        return String.join("\r\n", lines) + "\r\n";
    }
}
