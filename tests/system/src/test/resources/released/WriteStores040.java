import static dev.varve.systemtests.RedisContents.call;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.systemtests.RedisConnection;
import dev.varve.systemtests.RedisContents;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;

/**
 * Writes stores of version 0.4.0: server.zip, cluster.zip, {@linkplain WriteEmbedded030 embedded.zip}, and
 * {@linkplain WriteShards040 shards.zip and repository.zip}. The servers get all that those of {@link WriteStores030}
 * get, {@linkplain RedisWrites040 fields that expire, functions and large writes}, quotas, keyspace events, and a move
 * from Redis whose import was killed. {@code ReleasedAdditions} and {@code ReleasedMove} check these.
 *
 * <p>The archives of servers have these further lists:
 *
 * <pre>
 * fields   key in hexadecimal, a field of that hash, and its deadline in milliseconds since 1970, or -1
 * move     key or KEY:FIELD, and the deadline in milliseconds that it had in Redis
 * </pre>
 */
class WriteStores040 extends WriteStores030 {

    /** Far below the default, so that the large writes fit into a small archive. */
    static final int BATCH_BYTES = 512 << 10;

    static final List<String> THREE = List.of("n1", "n2", "n3");

    private static final Pattern ENTRY = Pattern.compile("\\{\"key\":\"([^\"]+)\",\"value\":\"([^\"]*)\"");

    WriteStores040(String varve, int port, List<String> nodes) {
        super(varve, port, nodes);
    }

    public static void main(String[] arguments) throws Exception {
        String varve = arguments[0];
        int port = Integer.parseInt(arguments[2]);
        for (String name : names(arguments)) {
            Path archive = archive(arguments, name);
            switch (name) {
                case "server" -> new WriteStores040(varve, port, List.of("server")).write(archive);
                case "cluster" -> new WriteStores040(varve, port, THREE).write(archive);
                case "shards" -> new WriteShards040(varve, port).write(archive);
                case "repository" -> new WriteShards040(varve, port).writeRepository(archive);
                case "embedded" -> WriteEmbedded020.write(archive, WriteEmbedded030.class);
                default -> throw new IllegalArgumentException("there is no archive " + name);
            }
        }
    }

    /** Returns the archives that the arguments of {@code write-stores} ask for. */
    static List<String> names(String[] arguments) {
        return arguments.length > 3
                ? List.of(arguments).subList(3, arguments.length)
                : List.of("server", "cluster", "shards", "repository", "embedded");
    }

    static Path archive(String[] arguments, String name) throws IOException {
        return Files.createDirectories(Path.of(arguments[1])).resolve(name + ".zip");
    }

    @Override
    List<String> furtherOptions() {
        return List.of("--max-batch-bytes=" + BATCH_BYTES, "--max-value-bytes=" + BATCH_BYTES / 4 * 3);
    }

    @Override
    List<String[]> firstWrites(String prefix, boolean large) {
        List<String[]> commands = new ArrayList<>(super.firstWrites(prefix, large));
        commands.addAll(RedisWrites040.first(prefix, large));
        return commands;
    }

    /** The second phase replaces and removes libraries and quotas of the first, which are in tables by then. */
    @Override
    List<Callable<Void>> furtherWriters(String phase, boolean last) throws Exception {
        try (RedisConnection redis = connect(0)) {
            if (phase.equals("first")) {
                beginMove(redis);
                call(redis, "FUNCTION", "LOAD", RedisWrites040.library("replaced", "first"));
                call(redis, "FUNCTION", "LOAD", RedisWrites040.library("removed", "first"));
                for (int i = 0; i < 5; i++) {
                    fill("quota/full/" + i);
                }
                fill("quota/cache/key");
                expect(204, admin, "PUT", "/v1/quotas?prefix=quota/cache/&max_bytes=1000000000", "");
                expect(204, admin, "PUT", "/v1/quotas?prefix=quota/full/&max_bytes=1048576", "");
                expect(204, admin, "PUT", "/v1/quotas?prefix=quota/removed/&max_bytes=1048576", "");
            } else if (phase.equals("second")) {
                notePosition();
                call(redis, "FUNCTION", "LOAD", "REPLACE", RedisWrites040.library("replaced", "second"));
                call(redis, "FUNCTION", "DELETE", "removed");
                expect(204, admin, "PUT", "/v1/quotas?prefix=quota/cache/&max_bytes=2000000000&when_full=evict", "");
                expect(204, admin, "DELETE", "/v1/quotas?prefix=quota/removed/", "");
                call(redis, "CONFIG", "SET", "notify-keyspace-events", "Eh");
            }
            List<Callable<Void>> writers = super.furtherWriters(phase, last);
            noteFields(redis, phase);
            return writers;
        }
    }

    void fill(String key) throws Exception {
        String value = new String(StoreArchive.value(1, 300_000), ISO_8859_1);
        expect(204, admin, "PUT", "/v1/key?key=" + key, value);
        stored(key, value);
    }

    private void noteFields(RedisConnection redis, String phase) throws IOException {
        for (String name : RedisContents.read(redis, "types/" + phase + "/*-dated-hash").keySet()) {
            byte[] key = RedisContents.storeKey(name);
            for (String field : List.of("field-1", "field-2", "field-3", "field-4", "field-6", "added")) {
                String deadline = deadline(redis, new String(key, ISO_8859_1), field);
                lists.add("fields", StoreArchive.hex(key) + " " + field + " " + deadline);
            }
        }
    }

    /** One hash loses a field soon after the kill, and another one all its fields. */
    @Override
    void overdue() throws Exception {
        try (RedisConnection redis = connect(0)) {
            String seconds = Integer.toString(OVERDUE_SECONDS);
            call(redis, "HSET", "fields/some", "stays", "value");
            call(redis, "HSETEX", "fields/some", "EX", seconds, "FIELDS", "1", "ends", "value");
            call(redis, "HSETEX", "fields/all", "EX", seconds, "FIELDS", "1", "ends", "value");
        }
        super.overdue();
    }

    /** Follows a Redis into the prefix {@code moved/}, and kills the import before its last step. */
    private void beginMove(RedisConnection target) throws Exception {
        int sourcePort = port + 12;
        Process source = new ProcessBuilder(
                        "redis-server",
                        "--bind", "127.0.0.1",
                        "--port", Integer.toString(sourcePort),
                        "--dir", Files.createTempDirectory("varve-redis").toString(),
                        "--repl-diskless-sync-delay", "0",
                        "--loglevel", "warning")
                .inheritIO()
                .start();
        Process follower = null;
        try {
            await("Redis listens", () -> listens(sourcePort));
            try (RedisConnection redis = new RedisConnection(sourcePort)) {
                call(redis, "SET", "counter", "1");
                call(redis, "SET", "session", "ann", "EX", RedisWrites040.HUNDRED_YEARS);
                call(redis, "HSET", "hash", "dated", "1", "plain", "2");
                call(redis, "HEXPIRE", "hash", "1577880000", "FIELDS", "1", "dated");
                ProcessBuilder follow = new ProcessBuilder(
                                varve,
                                "import",
                                "redis://127.0.0.1:" + sourcePort,
                                "--follow",
                                "--prefix=moved/",
                                "--url=http://127.0.0.1:" + port)
                        .inheritIO();
                follow.environment().put("VARVE_SECRET", admin);
                follower = follow.start();
                call(redis, "RPUSH", "list", "a");
                await("the copy", () -> call(target, "LLEN", "moved/list").equals(":1"));
                call(redis, "INCRBY", "counter", "41");
                await("the stream", () -> call(target, "GET", "moved/counter").equals("\"42\""));
                call(redis, "RPUSH", "list", "b");
                call(redis, "SET", "ended", "kept by the move", "EX", Integer.toString(OVERDUE_SECONDS));
                await("the last key", () -> call(target, "EXISTS", "moved/ended").equals(":1"));
                follower.destroyForcibly().waitFor();
                lists.add("move", "moved/session " + number(call(redis, "PEXPIRETIME", "session")));
                lists.add("move", "moved/hash:dated " + deadline(redis, "hash", "dated"));
                await("the key ends in Redis", () -> call(redis, "EXISTS", "ended").equals(":0"));
            }
        } finally {
            source.destroyForcibly().waitFor();
            if (follower != null) {
                follower.destroyForcibly();
            }
        }
        stored("moved/counter", "42");
        stored("moved/session", "ann");
        stored("moved/ended", "kept by the move");
        for (String key : List.of("moved/session", "moved/ended")) {
            lists.add("deadlines", hex(key) + " " + number(call(target, "PEXPIRETIME", key)));
        }
        lists.add("fields", hex("moved/hash") + " dated " + deadline(target, "moved/hash", "dated"));
    }

    /** Lists the keys in which the import has stored its position. */
    private void notePosition() throws Exception {
        String page = expect(200, admin, "GET", "/v1/keys?prefix=@redis-db/move/", "");
        require(ENTRY.matcher(page).find(), "the move has no position: " + page);
        ENTRY.matcher(page).results().forEach(entry -> stored(entry.group(1), entry.group(2)));
    }

    private static boolean listens(int port) {
        try (RedisConnection redis = new RedisConnection(port)) {
            return redis.call("PING").equals("+PONG");
        } catch (IOException notYet) {
            return false;
        }
    }

    static void await(String what, Callable<Boolean> condition) throws Exception {
        long deadline = System.nanoTime() + TimeUnit.MINUTES.toNanos(2);
        while (!condition.call()) {
            require(System.nanoTime() - deadline < 0, "waited in vain for: " + what);
            Thread.sleep(20);
        }
    }

    private static String deadline(RedisConnection redis, String key, String field) throws IOException {
        return number(call(redis, "HPEXPIRETIME", key, "FIELDS", "1", field));
    }

    private static String number(String reply) {
        return reply.replaceAll("[^-0-9]", "");
    }
}
