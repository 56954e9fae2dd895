package dev.varve.redisserver.resp;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.redisserver.resp.RedisSocket.Reply;
import dev.varve.server.ShardedCluster;
import dev.varve.server.VarveServer;
import dev.varve.testkit.MissingTool;
import dev.varve.testkit.Seeds;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.net.ConnectException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Random commands get the same replies and keyspace events from Varve and from {@code redis-server} 7.4, 7.2 or 7.0.
 * Skipped if that program is missing.
 *
 * <p>{@code -Dvarve.redis.commands} sets the number of commands on strings and keys, and
 * {@code -Dvarve.redis.family.commands} that for each other family; the long form has 1000000.
 * {@code -Dvarve.redis.families=streams,bits} chooses families, and {@code -Dvarve.redis.modes=plain,multi,lua} how
 * they are sent. {@code -Dvarve.redis.seed} sets the seed, and {@code -Dvarve.redis.program} names another Redis.
 * {@code -Dvarve.redis.shards=b,c,n2,s2} uses a cluster with shards that begin at these keys, through a node without a
 * replica.
 */
@Tag("proof")
class RedisComparisonTest {

    private static final int COMMANDS = Integer.getInteger("varve.redis.commands", 20_000);
    private static final long SEED = Long.getLong("varve.redis.seed", Seeds.first());
    private static final String PROGRAM = System.getProperty("varve.redis.program", "redis-server");
    private static final int FAMILY_COMMANDS = Integer.getInteger("varve.redis.family.commands", 2_000);
    private static final String FAMILIES = System.getProperty("varve.redis.families", "");
    private static final String MODES = System.getProperty("varve.redis.modes", "plain,multi,lua");
    private static final String SHARDS = System.getProperty("varve.redis.shards", "");
    private static final int PIPELINE_MAX = 60;

    /** Further differences follow from the first ones. */
    private static final int DIFFERENCES_MAX = 10;

    @TempDir
    private Path directory;

    private final List<String> history = new ArrayList<>();
    private final List<String> differences = new ArrayList<>();

    /** The commands of an open transaction. */
    private final List<List<String>> queued = new ArrayList<>();

    /** How far the times of both servers may be apart, in milliseconds. */
    private long apartMillis = 1;

    private static Map<String, Function<RandomFamily.Round, RandomFamily>> families() {
        Map<String, Function<RandomFamily.Round, RandomFamily>> families = new LinkedHashMap<>();
        families.put("streams", RandomStreams::new);
        families.put("bits", RandomBits::new);
        families.put("hyperloglogs", RandomHyperLogLogs::new);
        families.put("hashes", RandomHashes::new);
        families.put("sets", RandomSets::new);
        families.put("lists", RandomLists::new);
        families.put("sortedsets", RandomSortedSets::new);
        families.put("sorts", RandomSorts::new);
        families.put("places", RandomPlaces::new);
        families.put("fields", RandomFields::new);
        families.put("keys", RandomKeys::new);
        return families;
    }

    /** These run only if they are chosen, since they need another program: Redis 8.8, or for locks Valkey 9.1. */
    private static Map<String, Function<RandomFamily.Round, RandomFamily>> laterFamilies() {
        return Map.of(
                "aggregates",
                RandomAggregates::new,
                "conditions",
                RandomConditions::new,
                "references",
                RandomReferences::new,
                "locks",
                RandomLocks::new);
    }

    @Test
    void eachFamilyRepliesAsRedisDoesAlsoInTransactionsAndScripts() throws Exception {
        compareFamilies(false);
    }

    @Test
    void eachFamilyHasTheKeyspaceEventsOfRedis() throws Exception {
        compareFamilies(true);
    }

    private void compareFamilies(boolean withEvents) throws Exception {
        List<FamilyComparison.Mode> modes = Stream.of(
                        MODES.toUpperCase(Locale.ROOT).split(",", -1))
                .map(FamilyComparison.Mode::valueOf)
                .toList();
        Collection<String> names = FAMILIES.isEmpty() ? families().keySet() : List.of(FAMILIES.split(",", -1));
        int redisPort = FreePort.find();
        Process redis = redis(redisPort, directory);
        try (Varve varve = varve();
                RedisSocket expected = connect(redisPort);
                RedisSocket actual = connect(varve.port);
                EventComparison events = withEvents
                        ? new EventComparison(expected, redisPort, actual, varve.port, !SHARDS.isEmpty())
                        : null) {
            FamilyComparison comparison = new FamilyComparison(expected, actual, modes, events);
            for (String name : names) {
                if (name.equals("fields") && !expected.call("HTTL").contains("number of arguments")) {
                    continue; // Redis has them since 7.4.
                }
                var family = Objects.requireNonNull(
                        families().getOrDefault(name, laterFamilies().get(name)), "there is no family " + name);
                differences.addAll(comparison.differences(family, SEED, FAMILY_COMMANDS / (withEvents ? 2 : 1)));
            }
        } finally {
            redis.destroy();
            redis.waitFor();
        }
        assertThat(differences).as("seed " + SEED).isEmpty();
    }

    /** A running server or cluster, and its port for Redis clients. */
    private record Varve(int port, Runnable stop) implements AutoCloseable {
        @Override
        public void close() {
            stop.run();
        }
    }

    private Varve varve() throws IOException {
        Path data = directory.resolve("varve");
        if (!SHARDS.isEmpty()) {
            ShardedCluster cluster = ShardedCluster.start(data, 4, SHARDS.split(",", -1));
            return new Varve(cluster.resp(cluster.without(1)), cluster::close);
        }
        VarveServer server = VarveServer.start(ServerOptions.builder(data)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .build());
        return new Varve(Objects.requireNonNull(server.respAddress()).getPort(), server::close);
    }

    @Test
    void repliesAreThoseOfRedis() throws Exception {
        int redisPort = FreePort.find();
        Process redis = redis(redisPort, directory);
        try (Varve varve = varve()) {
            Random random = new Random(SEED);
            RandomCommands commands = new RandomCommands(random);
            while (history.size() < COMMANDS && differences.size() < DIFFERENCES_MAX) {
                try (RedisSocket expected = connect(redisPort);
                        RedisSocket actual = connect(varve.port)) {
                    queued.clear();
                    compareUntilQuit(commands, random, expected, actual);
                }
            }
        } finally {
            redis.destroy();
            redis.waitFor();
        }
        assertThat(differences).as("seed " + SEED).isEmpty();
    }

    private void compareUntilQuit(RandomCommands commands, Random random, RedisSocket expected, RedisSocket actual)
            throws Exception {
        boolean quit = false;
        while (!quit && history.size() < COMMANDS && differences.size() < DIFFERENCES_MAX) {
            List<List<String>> pipeline = new ArrayList<>();
            for (int left = 1 + random.nextInt(PIPELINE_MAX); left > 0 && !quit; left--) {
                List<String> command = commands.next();
                pipeline.add(command);
                quit = command.getFirst().equalsIgnoreCase("QUIT");
            }
            long begin = System.nanoTime();
            List<Reply> wanted = expected.callAll(pipeline);
            List<Reply> found = actual.callAll(pipeline);
            apartMillis = Math.max(apartMillis, 1 + TimeUnit.NANOSECONDS.toMillis(2 * (System.nanoTime() - begin)));
            for (int i = 0; i < pipeline.size(); i++) {
                compare(pipeline.get(i), wanted.get(i), found.get(i));
            }
        }
    }

    private void compare(List<String> command, Reply wanted, Reply found) {
        history.add(shown(String.join(" ", command)));
        boolean same;
        if (command.getFirst().equalsIgnoreCase("EXEC")
                && wanted.elements().size() == queued.size()
                && found.elements().size() == queued.size()
                && found.text().equals(wanted.text())) {
            same = true;
            for (int i = 0; i < queued.size(); i++) {
                same &= isSame(
                        queued.get(i),
                        wanted.elements().get(i),
                        found.elements().get(i));
            }
        } else {
            same = isSame(command, wanted, found);
        }
        if (!same) {
            List<String> before = history.subList(Math.max(0, history.size() - 60), history.size());
            differences.add("Command " + history.size() + ": " + history.getLast() + "\nRedis: "
                    + shown(wanted.toString()) + "\nVarve: " + shown(found.toString())
                    + (differences.isEmpty() ? "\nAfter:\n" + String.join("\n", before) : ""));
        }
        if (wanted.text().equals("+QUEUED")) {
            queued.add(command);
        } else if (!wanted.text().startsWith("-ERR")
                && List.of("EXEC", "DISCARD", "RESET")
                        .contains(command.getFirst().toUpperCase(Locale.ROOT))) {
            queued.clear();
        }
    }

    private static String shown(String text) {
        return text.substring(0, Math.min(text.length(), 300))
                .replace("\r", "\\r")
                .replace("\n", "\\n");
    }

    private boolean isSame(List<String> command, Reply wanted, Reply found) {
        if (wanted.text().startsWith("-")
                || found.text().startsWith("-")
                || wanted.text().equals("+QUEUED")
                || found.text().equals("+QUEUED")) {
            // Redis repeats any bytes of an unknown command. Varve's errors are printable text.
            String printable = wanted.text().replaceFirst("(?s)[^ -~].*", "");
            return printable.equals(wanted.text())
                    ? wanted.equals(found)
                    : found.text().startsWith(printable);
        }
        return switch (name(command)) {
            case "HELLO" -> withoutServer(wanted).equals(withoutServer(found));
            case "ROLE" -> wanted.elements().getFirst().equals(found.elements().getFirst()); // Not the offset.
            case "TIME" ->
                isClose(wanted.elements().getFirst(), found.elements().getFirst(), 1 + apartMillis / 1000);
            case "LASTSAVE", "RANDOMKEY", "MEMORY", "INFO", "CLIENT INFO", "CLIENT LIST", "CLIENT ID" ->
                wanted.text().charAt(0) == found.text().charAt(0)
                        && wanted.text().startsWith("$-") == found.text().startsWith("$-");
            case "WAIT" ->
                SHARDS.isEmpty() ? wanted.equals(found) : found.text().matches(":[12]"); // Redis is alone.
            case "COMMAND" ->
                wanted.equals(found)
                        || (command.get(1).equalsIgnoreCase("INFO")
                                && properties(wanted).equals(properties(found)));
            case "TTL", "EXPIRETIME" -> isClose(wanted, found, 1 + apartMillis / 1000);
            case "PTTL", "PEXPIRETIME" -> isClose(wanted, found, apartMillis);
            case "KEYS" -> sorted(wanted).equals(sorted(found));
            case "SCAN" ->
                wanted.elements().getFirst().equals(found.elements().getFirst())
                        && sorted(wanted.elements().getLast())
                                .equals(sorted(found.elements().getLast()));
            default -> wanted.equals(found);
        };
    }

    private static String name(List<String> command) {
        String name = command.getFirst().toUpperCase(Locale.ROOT);
        return name.equals("CLIENT") ? name + " " + command.get(1).toUpperCase(Locale.ROOT) : name;
    }

    /** Returns a reply to {@code HELLO} without the version and the id. */
    private static List<Reply> withoutServer(Reply reply) {
        List<Reply> fields = new ArrayList<>(reply.elements());
        fields.set(3, fields.getFirst());
        fields.set(7, fields.getFirst());
        return fields;
    }

    /** Returns the properties of commands that clients use. Those that follow are hints for tools. */
    private static List<String> properties(Reply commands) {
        return commands.elements().stream()
                .map(command -> command.elements().stream()
                        .limit(7)
                        .map(property -> property.text() + sorted(property))
                        .toList()
                        .toString())
                .toList();
    }

    private static boolean isClose(Reply wanted, Reply found, long apart) {
        long difference = number(wanted) - number(found);
        return wanted.text().startsWith(":-") ? difference == 0 : Math.abs(difference) <= apart;
    }

    private static long number(Reply reply) {
        return Long.parseLong(reply.text().replaceFirst("^(:|\\$\\d+ )", ""));
    }

    private static List<Reply> sorted(Reply reply) {
        return reply.elements().stream()
                .sorted(Comparator.comparing(Reply::text))
                .toList();
    }

    static Process redis(int port, Path directory) throws IOException {
        try {
            return new ProcessBuilder(
                            PROGRAM,
                            "--port",
                            "" + port,
                            "--bind",
                            "127.0.0.1",
                            "--save",
                            "",
                            "--dir",
                            directory.toString())
                    .redirectErrorStream(true)
                    .redirectOutput(directory.resolve("redis.log").toFile())
                    .start();
        } catch (IOException e) {
            Assumptions.abort(MissingTool.skip(PROGRAM + " is not installed: " + e.getMessage()));
            throw e;
        }
    }

    static RedisSocket connect(int port) throws Exception {
        for (long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(20); ; Thread.sleep(20)) {
            try {
                return new RedisSocket(port);
            } catch (ConnectException e) {
                if (System.nanoTime() > end) {
                    throw e;
                }
            }
        }
    }
}
