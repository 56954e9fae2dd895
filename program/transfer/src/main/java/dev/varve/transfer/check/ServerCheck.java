package dev.varve.transfer.check;

import static dev.varve.protocol.Finding.Severity.ERROR;
import static dev.varve.protocol.Finding.Severity.NOTE;
import static dev.varve.protocol.Finding.Severity.WARNING;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.protocol.Finding;
import dev.varve.protocol.Finding.Severity;
import dev.varve.sequencer.operations.Database;
import dev.varve.storage.io.ByteSizes;
import dev.varve.transfer.Wording;
import dev.varve.transfer.check.CommandSupport.Gap;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisCluster;
import dev.varve.transfer.redis.RedisConnection;
import dev.varve.transfer.redis.RedisConnection.Refusal;
import dev.varve.transfer.redis.RedisInfo;
import dev.varve.transfer.redis.RedisSource;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Checks the used commands, the settings and the modules of a running Redis, or of all masters of a cluster. */
public final class ServerCheck {

    static final String ALL_DATABASES = "Add --all-databases, and let the address name no database.";

    private static final Pattern CALLS =
            Pattern.compile("(?m)^cmdstat_([^:]+):calls=([0-9]{1,18})(?:.*,failed_calls=([0-9]{1,18}))?");

    /** The default of {@code --max-connections}. */
    private static final int CONNECTIONS = 10_000;

    /** Redis 8 and Valkey 9 list these, whether or not they are used. */
    private static final Set<String> BUILT_IN_MODULES = Set.of("vectorset", "lua");

    /** The masters of a cluster usually have the same findings. */
    private final Set<Finding> findings = new LinkedHashSet<>();

    private final Map<String, Long> calls = new TreeMap<>();

    private ServerCheck() {}

    /**
     * Only reads.
     *
     * @param allDatabases whether the import reads every database
     * @param leavesOutDatabases whether the user allows it to leave out the others
     */
    public static List<Finding> run(
            RedisAddress address, RedisSource.Connector connector, boolean allDatabases, boolean leavesOutDatabases)
            throws IOException {
        ServerCheck check = new ServerCheck();
        for (RedisAddress node : check.servers(address, connector)) {
            try (RedisConnection redis = RedisSource.connect(connector, node)) {
                RedisInfo info = RedisInfo.of(redis, node);
                Map<String, Long> calls = check.readCalls(redis, info);
                calls.forEach((command, count) -> check.calls.merge(command, count, Long::sum));
                check.figures(info);
                check.databases(info, allDatabases, leavesOutDatabases ? NOTE : WARNING);
                check.events(redis);
                check.modules(redis);
                check.users(redis);
                check.findings.addAll(FollowCheck.run(redis, info, calls, allDatabases));
            }
        }
        check.commands();
        return List.copyOf(check.findings);
    }

    private List<RedisAddress> servers(RedisAddress address, RedisSource.Connector connector) throws IOException {
        try (RedisConnection redis = RedisSource.connect(connector, address)) {
            if (!RedisInfo.of(redis, address).isInCluster()) {
                return List.of(address);
            }
            add(
                    "cluster",
                    NOTE,
                    "This is a Redis Cluster, so its programs use clients in cluster mode.",
                    "Start every node of Varve with --resp-cluster.");
            return List.copyOf(RedisCluster.of(redis, address).masters().keySet());
        }
    }

    private void add(String id, Severity severity, String message, String remedy) {
        findings.add(new Finding(id, severity, null, message, remedy));
    }

    /** Returns the reply, or notes that the command is refused. */
    private @Nullable Object ask(RedisConnection redis, Severity ifRefused, String subject, String... command)
            throws IOException {
        Object reply = redis.ask(command);
        if (reply instanceof Refusal) {
            add(
                    "unchecked",
                    ifRefused,
                    "Redis refuses " + String.join(" ", command) + ", so " + subject + " were not checked.",
                    "Run the check as a user who may send that command, or look them up at your provider.");
        }
        return reply;
    }

    /** Counts only the calls that have succeeded. That leaves out probes, such as those of an earlier check. */
    private Map<String, Long> readCalls(RedisConnection redis, RedisInfo info) throws IOException {
        Map<String, Long> ofNode = new TreeMap<>();
        if (ask(redis, WARNING, "the used commands and the memory settings", "INFO", "commandstats")
                instanceof byte[] text) {
            CALLS.matcher(new String(text, UTF_8))
                    .results()
                    .forEach(line -> ofNode.put(
                            line.group(1).toLowerCase(Locale.ROOT),
                            Long.parseLong(line.group(2))
                                    - (line.group(3) == null ? 0 : Long.parseLong(line.group(3)))));
            if (info.isReplica()) {
                add(
                        "replica",
                        WARNING,
                        "This is a replica, so it does not show the commands that programs send to its master.",
                        "Check the master too.");
            } else if (info.number("uptime_in_seconds") < Duration.ofDays(1).toSeconds()) {
                add(
                        "uptime",
                        NOTE,
                        "Redis started less than a day ago, so it may not have seen all commands of your programs.",
                        "Repeat the check when your rare jobs have run.");
            }
        }
        return ofNode;
    }

    private void commands() {
        Map<Gap, List<String>> missing = new LinkedHashMap<>();
        calls.forEach((command, count) -> {
            Gap gap = CommandSupport.gap(command);
            if (gap != null && count > 0) {
                String name = command.replace('|', ' ').toUpperCase(Locale.ROOT);
                missing.computeIfAbsent(gap, _ -> new ArrayList<>())
                        .add(name + " (" + Wording.count(count, "call") + ")");
            }
        });
        missing.forEach((gap, commands) -> add(
                "command",
                gap.severity(),
                "Redis has run commands that Varve does not have: " + String.join(", ", commands) + ".",
                gap.remedy()));
    }

    private void figures(RedisInfo info) {
        String policy = info.fields().getOrDefault("maxmemory_policy", "noeviction");
        if (info.number("maxmemory") > 0 && !policy.equals("noeviction")) {
            add(
                    "eviction",
                    WARNING,
                    "Redis evicts keys beyond " + ByteSizes.show(info.number("maxmemory")) + " (" + policy
                            + "). Varve evicts only under a prefix with a quota, so a cache could fill its disk.",
                    policy.startsWith("volatile-")
                            ? "After the switch, run 'varve quota set PREFIX --max SIZE --when-full evict-expiring'."
                                    + " Like this policy, it evicts only keys with a deadline."
                            : "After the switch, run 'varve quota set PREFIX --max SIZE --when-full evict' for the"
                                    + " cache. It evicts any key under that prefix.");
        }
        if (info.number("connected_clients") > CONNECTIONS) {
            add(
                    "connections",
                    WARNING,
                    "Redis has " + Wording.count(info.number("connected_clients"), "connection")
                            + ". By default, a node of Varve takes " + Wording.count(CONNECTIONS, "connection") + ".",
                    "Start Varve with a higher --max-connections.");
        }
    }

    private void databases(RedisInfo info, boolean allDatabases, Severity ifLeftOut) {
        for (int number : info.databases()) {
            if (!allDatabases && number != info.address().database()) {
                add(
                        "other-database",
                        ifLeftOut,
                        "Database " + number + " has keys, which this command neither checks nor imports.",
                        ALL_DATABASES);
            } else if (allDatabases && number >= Database.COUNT) {
                add(
                        "database",
                        ERROR,
                        "Database " + number + " has keys, but Varve has only the databases 0 to "
                                + (Database.COUNT - 1) + ".",
                        "Import it into a free database, such as with '--prefix @redis-db/15/' and the address "
                                + info.address().withDatabase(number) + ". Change its programs to select that one."
                                + " With --follow, each other database needs an import of its own too.");
            }
        }
    }

    private void events(RedisConnection redis) throws IOException {
        if (ask(redis, NOTE, "the keyspace events", "CONFIG", "GET", "notify-keyspace-events") instanceof List<?> pair
                && pair.size() == 2
                && pair.getLast() instanceof byte[] value) {
            String letters = new String(value, UTF_8);
            if (letters.matches(".*[KE].*") && !letters.matches("[KEx]*")) {
                add(
                        "events",
                        letters.contains("m") ? WARNING : NOTE,
                        "Redis sends the keyspace events " + letters + ". An import does not copy that setting"
                                + (letters.contains("m") ? ", and Varve never sends 'keymiss'." : "."),
                        "After the import, send Varve CONFIG SET notify-keyspace-events '" + letters.replace("m", "")
                                + "'.");
            }
        }
    }

    private void modules(RedisConnection redis) throws IOException {
        if (ask(redis, NOTE, "the modules", "MODULE", "LIST") instanceof List<?> modules) {
            for (Object module : modules) {
                if (module instanceof List<?> pairs
                        && pairs.size() > 1
                        && pairs.get(1) instanceof byte[] name
                        && !BUILT_IN_MODULES.contains(new String(name, UTF_8))) {
                    add(
                            "module",
                            WARNING,
                            "Redis has loaded the module " + new String(name, UTF_8) + ". Varve has no modules.",
                            "If no other finding names its commands or keys, it is probably unused.");
                }
            }
        }
    }

    /** A refusal is no finding, since Redis before 6.0 has no users. */
    private void users(RedisConnection redis) throws IOException {
        if (redis.ask("ACL", "USERS") instanceof List<?> users && users.size() > 1) {
            add(
                    "users",
                    NOTE,
                    "Redis has " + users.size() + " users. An import does not copy them.",
                    "Create them with 'varve user add', and give each program its new secret.");
        }
    }
}
