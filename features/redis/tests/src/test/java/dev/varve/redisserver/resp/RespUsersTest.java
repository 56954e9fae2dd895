package dev.varve.redisserver.resp;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Map.entry;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.http.options.Timeouts;
import dev.varve.server.StoppedTime;
import dev.varve.server.VarveServer;
import dev.varve.storage.Durability;
import dev.varve.storage.WriteBatch;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Users, their secrets and their rights on the port for Redis clients. {@code anonymous} has no rights. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(120)
class RespUsersTest {

    private static final String SET_SCRIPT = "return redis.call('set', KEYS[1], ARGV[1])";

    private final HttpClient http = HttpClient.newHttpClient();
    private final StoppedTime time = new StoppedTime();
    private VarveServer server;
    private String admin;

    @BeforeAll
    void start(@TempDir Path directory) throws Exception {
        server = time.start(ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .build());
        admin = add(null, "root", "{\"admin\":true}");
        assertThat(http("PUT", "/v1/users/anonymous", null, "{\"rights\":[]}").statusCode())
                .isEqualTo(200);
    }

    @AfterAll
    void stop() {
        server.close();
        http.close();
    }

    private HttpResponse<String> http(String method, String target, @Nullable String secret, String body)
            throws Exception {
        HttpRequest.Builder request = HttpRequest.newBuilder(
                        URI.create("http://127.0.0.1:" + server.httpAddress().getPort() + target))
                .method(method, BodyPublishers.ofString(body));
        if (secret != null) {
            request.header("Authorization", "Bearer " + secret);
        }
        return http.send(request.build(), BodyHandlers.ofString());
    }

    private String add(@Nullable String by, String name, String rights) throws Exception {
        http("PUT", "/v1/users/" + name, by, "{\"rights\":[" + rights + "]}");
        return secret(by, name, "");
    }

    private String secret(@Nullable String by, String name, String query) throws Exception {
        String answer =
                http("POST", "/v1/users/" + name + "/secrets" + query, by, "").body();
        Matcher secret = Pattern.compile("vrv_[a-z0-9]{8}_[A-Za-z0-9_-]{43}").matcher(answer);
        assertThat(secret.find()).as(answer).isTrue();
        return secret.group();
    }

    /** @param secret null for a client that does not log in */
    private RedisSocket connect(@Nullable String secret) throws IOException {
        RedisSocket client =
                new RedisSocket(Objects.requireNonNull(server.respAddress()).getPort());
        if (secret != null) {
            assertThat(client.call("AUTH", secret)).isEqualTo("+OK");
        }
        return client;
    }

    @Test
    void aUserWhoHasAllConnectionsLocksNobodyElseOut(@TempDir Path directory) throws Exception {
        VarveServer usual = server;
        List<RedisSocket> open = new ArrayList<>();
        try (VarveServer small = new StoppedTime()
                .start(ServerOptions.builder(directory)
                        .http("127.0.0.1", 0)
                        .resp(new ClusterSettings.Address("127.0.0.1", 0))
                        .maxConnections(64)
                        .build())) {
            server = small;
            String greedy = add(null, "greedy", "{\"write\":\"a/\"}");
            String modest = add(null, "modest", "{\"write\":\"b/\"}");
            String reply = "+OK";
            while (reply.equals("+OK")) {
                open.add(connect(null));
                reply = open.getLast().call("AUTH", greedy);
            }
            assertThat(reply).contains("limit of 64 connections", "--max-connections");
            assertThat(open).as("beside that of HTTP, and with the refused one").hasSize(64);
            try (RedisSocket other = connect(modest)) {
                assertThat(other.call("SET", "b/key", "1")).isEqualTo("+OK");
            }
        } finally {
            server = usual;
            for (RedisSocket client : open) {
                client.close();
            }
        }
    }

    @Test
    void aPipelinedWriteHasTheRightsOfTheUserWhoSentIt() throws Exception {
        String nobody = add(admin, "nobody-else", "");
        String large = "x".repeat(100_000);
        try (RedisSocket client = connect(admin)) {
            client.sendAll(List.of(List.of("SET", "sent", "1"), List.of("AUTH", nobody), List.of("SET", "sent", "2")));
            assertThat(client.reply()).isEqualTo("+OK");
            assertThat(client.reply()).isEqualTo("+OK");
            assertThat(client.reply()).startsWith("-NOPERM");
        }
        try (RedisSocket client = connect(admin)) {
            assertThat(client.call("GETSET", "sent", large)).isEqualTo("$1 1");
            client.sendAll(List.of(List.of("GETDEL", "sent"), List.of("RESET")));
            assertThat(client.reply()).isEqualTo("$100000 " + large);
            assertThat(client.reply()).isEqualTo("+RESET");
        }
    }

    /** What a command needs, and a line that needs it. */
    private record Needed(Need need, String line) {}

    private enum Need {
        NOTHING,
        LOGIN,
        MONITOR,
        READ,
        WRITE
    }

    private static Map.Entry<String, Needed> nothing(String line) {
        return entry(line.split(" ", -1)[0], new Needed(Need.NOTHING, line));
    }

    private static Map.Entry<String, Needed> login(String line) {
        return entry(line.split(" ", -1)[0], new Needed(Need.LOGIN, line));
    }

    private static Map.Entry<String, Needed> read(String line) {
        return entry(line.split(" ", -1)[0], new Needed(Need.READ, line));
    }

    private static Map.Entry<String, Needed> write(String line) {
        return entry(line.split(" ", -1)[0], new Needed(Need.WRITE, line));
    }

    /** The rights of the commands for strings, keys and connections. {@code RightsTest} covers every command. */
    private static final Map<String, Needed> RIGHTS = Map.ofEntries(
            nothing("auth wrong"),
            nothing("quit"),
            nothing("reset"),
            login("hello 3"),
            login("ping"),
            login("echo a"),
            login("select 0"),
            login("readonly"),
            login("readwrite"),
            login("client id"),
            login("command count"),
            login("config get save"),
            login("info"),
            login("time"),
            login("role"),
            login("wait 0 0"),
            entry("lastsave", new Needed(Need.MONITOR, "lastsave")),
            entry("slowlog", new Needed(Need.MONITOR, "slowlog get")),
            login("acl whoami"),
            login("module list"),
            login("script exists 0"),
            login("multi"),
            login("exec"),
            login("discard"),
            login("unwatch"),
            login("keys *"), // These four show only keys that the user may read.
            login("scan 0"),
            login("randomkey"),
            login("dbsize"),
            read("memory usage k"),
            read("object encoding k"),
            read("watch k"),
            read("exists k"),
            read("touch k"),
            read("type k"),
            read("ttl k"),
            read("pttl k"),
            read("expiretime k"),
            read("pexpiretime k"),
            read("get k"),
            read("mget k l"),
            read("strlen k"),
            read("substr k 0 1"),
            read("getrange k 0 1"),
            write("del k"),
            write("unlink k"),
            write("rename k l"),
            write("renamenx k l"),
            write("copy k l"),
            write("move k 1"),
            write("flushdb"),
            write("flushall"),
            write("expire k 100"),
            write("pexpire k 100000"),
            write("expireat k 9999999999"),
            write("pexpireat k 9999999999999"),
            write("persist k"),
            write("set k 1"),
            write("setnx k 1"),
            write("setex k 100 1"),
            write("psetex k 100000 1"),
            write("getset k 1"),
            write("getdel k"),
            write("getex k ex 100"),
            write("mset k 1 l 2"),
            write("msetnx k 1 l 2"),
            write("append k 1"),
            write("setrange k 0 1"),
            write("incr k"),
            write("decr k"),
            write("incrby k 1"),
            write("decrby k 1"),
            write("incrbyfloat k 1"),
            write("eval SCRIPT 1 k 1"),
            write("evalsha SHA 1 k 1"));

    @Test
    void commandsNeedTheirRights() throws Exception {
        Map<String, @Nullable String> secrets = new LinkedHashMap<>();
        secrets.put("stranger", null);
        secrets.put("nobody", add(admin, "nobody", ""));
        secrets.put("monitor", add(admin, "monitor", "{\"monitor\":true}"));
        secrets.put("reader", add(admin, "reader", "{\"read\":\"\"}"));
        secrets.put("writer", add(admin, "writer", "{\"write\":\"\"}"));
        secrets.put("admin", admin);
        String sha;
        try (RedisSocket client = connect(admin)) {
            sha = client.call("SCRIPT", "LOAD", SET_SCRIPT).replaceFirst("\\$40 ", "");
        }
        for (Needed needed : RIGHTS.values()) {
            List<String> arguments = new ArrayList<>(List.of(needed.line().split(" ", -1)));
            arguments.replaceAll(word -> word.equals("SCRIPT") ? SET_SCRIPT : word.equals("SHA") ? sha : word);
            for (Map.Entry<String, @Nullable String> user : secrets.entrySet()) {
                try (RedisSocket client = connect(user.getValue())) {
                    String reply = client.call(arguments.toArray(String[]::new));
                    String refusal = refusal(needed.need(), user.getKey());
                    if (refusal.isEmpty()) {
                        assertThat(reply)
                                .as("%s: %s", user.getKey(), needed.line())
                                .doesNotStartWith("-NO");
                    } else {
                        assertThat(reply)
                                .as("%s: %s", user.getKey(), needed.line())
                                .startsWith(refusal);
                    }
                }
            }
        }
    }

    private static String refusal(Need need, String user) {
        if (need != Need.NOTHING && user.equals("stranger")) {
            return "-NOAUTH ";
        }
        boolean allowed = switch (need) {
            case NOTHING, LOGIN -> true;
            case MONITOR -> List.of("monitor", "admin").contains(user);
            case READ -> List.of("reader", "writer", "admin").contains(user);
            case WRITE -> List.of("writer", "admin").contains(user);
        };
        return allowed ? "" : "-NOPERM ";
    }

    @Test
    void aUserSeesTheNumberOfItsOwnKeysOnly() throws Exception {
        String app = add(admin, "counter", "{\"read\":\"count/\"}");
        try (RedisSocket root = connect(admin);
                RedisSocket client = connect(app)) {
            WriteBatch keys = new WriteBatch().put("uncounted".getBytes(UTF_8), new byte[1]);
            for (int i = 0; i < 101_000; i++) { // A sample skips nothing of so few keys.
                keys.put(("count/" + i).getBytes(UTF_8), new byte[1]);
            }
            server.store().write(keys, Durability.LEADER);
            assertThat(client.call("DBSIZE")).isEqualTo(":101000");
            assertThat(client.call("INFO")).contains("redis_version:").doesNotContain("keys=");
            assertThat(root.call("INFO", "keyspace")).contains("db0:keys=");
            try (RedisSocket monitor = connect(add(admin, "few", "{\"monitor\":true},{\"read\":\"count/9999\"}"))) {
                assertThat(monitor.call("INFO", "keyspace")).doesNotContain("keys=");
                assertThat(monitor.call("DBSIZE")).isEqualTo(":11");
            }
            assertThat(client.call("SCAN", "0", "MATCH", "un*")).isEqualTo("*2 $1 0 *0");
            assertThat(client.call("EVAL", SET_SCRIPT, "1", "uncounted", "1")).startsWith("-NOPERM ");
            assertThat(client.call("COPY", "count/1", "uncounted")).startsWith("-NOPERM ");
            assertThat(client.call("EVAL", "return redis.call('keys','un*')", "0"))
                    .isEqualTo("*0");
            root.call("FLUSHALL");
        }
    }

    @Test
    void aCopyNeedsTheRightToReadItsSource() throws Exception {
        String app = add(admin, "copier", "{\"write\":\"own/\"},{\"read\":\"public/\"}");
        try (RedisSocket client = connect(app)) {
            assertThat(client.call("COPY", "public/k", "own/k")).isEqualTo(":0");
            assertThat(client.call("RENAME", "public/k", "own/k"))
                    .isEqualTo("-NOPERM user 'copier' may not write \"public/k\"; nothing was written");
            assertThat(client.call("COPY", "foreign", "own/k"))
                    .isEqualTo("-NOPERM user 'copier' may not read \"foreign\"; nothing was written");
            assertThat(client.call("COPY", "own/k", "foreign"))
                    .isEqualTo("-NOPERM user 'copier' may not write \"foreign\"; nothing was written");
        }
    }

    @Test
    void aConnectionIsClosedWhenItsSecretIsNotValidAnyMore() throws Exception {
        add(admin, "brief", "{\"read\":\"\"}");
        String expiring = secret(admin, "brief", "?expires=5s");
        String removed = secret(admin, "brief", "");
        try (RedisSocket client = connect(expiring);
                RedisSocket other = connect(removed)) {
            time.advance(Duration.ofMillis(4999));
            assertThat(client.call("GET", "none")).isEqualTo("$-1");
            time.advance(Duration.ofMillis(2));
            assertThat(client.call("GET", "none")).isEqualTo("-NOAUTH Authentication required.");
            assertThatThrownBy(() -> client.call("PING")).isInstanceOf(IOException.class);

            assertThat(other.call("GET", "none")).isEqualTo("$-1");
            http("DELETE", "/v1/users/brief/secrets/" + removed.substring(4, 12), admin, "");
            assertThat(other.call("GET", "none")).startsWith("-NOAUTH ");
            assertThatThrownBy(() -> other.call("PING")).isInstanceOf(IOException.class);
        }
    }

    @Test
    void aClientThatDoesNotLogInIsDisconnectedAlthoughItSendsCommands(@TempDir Path directory) throws Exception {
        try (VarveServer quick = VarveServer.start(ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .timeouts(Timeouts.defaults().withHeader(Duration.ofMillis(500)))
                .build())) {
            URI anonymous =
                    URI.create("http://127.0.0.1:" + quick.httpAddress().getPort() + "/v1/users/anonymous?force=true");
            http.send(
                    HttpRequest.newBuilder(anonymous)
                            .PUT(BodyPublishers.ofString("{\"rights\":[]}"))
                            .build(),
                    BodyHandlers.discarding());
            try (RedisSocket client =
                    new RedisSocket(Objects.requireNonNull(quick.respAddress()).getPort())) {
                long begun = System.nanoTime();
                assertThatThrownBy(() -> {
                            while (System.nanoTime() - begun < 20_000_000_000L) {
                                assertThat(client.call("PING")).startsWith("-NOAUTH ");
                            }
                        })
                        .isInstanceOf(IOException.class);
            }
        }
    }

    @Test
    void aClientWithoutASecretCannotKillOneThatIsAboutToLogIn() throws Exception {
        http("PUT", "/v1/users/anonymous", admin, "{\"rights\":[{\"read\":\"public/\"}]}");
        try (RedisSocket stranger = connect(null);
                RedisSocket arriving = connect(null)) {
            assertThat(arriving.call("PING")).isEqualTo("+PONG");
            assertThat(stranger.call("CLIENT", "KILL", "TYPE", "normal")).isEqualTo(":0");
            assertThat(arriving.call("AUTH", admin)).isEqualTo("+OK");
        } finally {
            http("PUT", "/v1/users/anonymous", admin, "{\"rights\":[]}");
        }
    }

    /** After NOAUTH, redis-py sends the whole pipeline again. */
    @Test
    void aMissingSecretIsAMissingRightBesideAWrite() throws Exception {
        http("PUT", "/v1/users/anonymous", admin, "{\"rights\":[{\"write\":\"public/\"}]}");
        try (RedisSocket client = connect(null)) {
            client.sendAll(List.of(List.of("SET", "private", "1"), List.of("INCR", "public/count")));
            assertThat(client.reply()).startsWith("-NOPERM ");
            assertThat(client.reply()).isEqualTo(":1");
            assertThat(client.call("SET", "private", "1")).startsWith("-NOAUTH ");
        } finally {
            http("PUT", "/v1/users/anonymous", admin, "{\"rights\":[]}");
        }
    }

    @Test
    void operatorsSeeClientsWithoutASecret() throws Exception {
        double before = metric("varve_anonymous_requests_total");
        double refused = metric("varve_requests_total{operation=\"read\",outcome=\"unauthenticated\"}");
        try (RedisSocket client = connect(null)) {
            assertThat(client.call("GET", "a")).startsWith("-NOAUTH ");
            assertThat(client.call("GET", "a")).startsWith("-NOAUTH ");
        }
        assertThat(metric("varve_anonymous_requests_total")).isEqualTo(before + 2);
        assertThat(metric("varve_requests_total{operation=\"read\",outcome=\"unauthenticated\"}"))
                .isEqualTo(refused + 2);
        assertThat(http("GET", "/v1/users/anonymous", admin, "").body())
                .contains("\"requests\":[{\"address\":\"127.0.0.1\"");
    }

    private double metric(String name) throws Exception {
        return http("GET", "/metrics", admin, "")
                .body()
                .lines()
                .filter(line -> line.startsWith(name + " "))
                .mapToDouble(line -> Double.parseDouble(line.substring(name.length() + 1)))
                .sum();
    }

    /** {@code bench/startup} measures how long this takes. */
    @Test
    @Tag("proof")
    void aThousandConnectionsLogInAtOnce() throws Exception {
        List<RedisSocket> clients = new ArrayList<>();
        for (int i = 0; i < 1000; i++) {
            clients.add(connect(admin));
        }
        for (RedisSocket client : clients) {
            client.send(List.of("AUTH", admin));
        }
        for (RedisSocket client : clients) {
            assertThat(client.reply()).isEqualTo("+OK");
        }
        for (RedisSocket client : clients) {
            client.close();
        }
    }

    @Test
    void theTransactionOfAUserWhoOnlyReadsNoticesEachChangeOfAWatchedKey() throws Exception {
        try (RedisSocket client = connect(add(admin, "onlooker", "{\"read\":\"seen/\"}"));
                RedisSocket other = connect(admin)) {
            assertThat(client.call("WATCH", "unseen")).startsWith("-NOPERM");
            for (String changes : List.of("SET DEL", "", "SET", "", "SET", "DEL")) {
                assertThat(client.call("WATCH", "seen/a")).isEqualTo("+OK");
                other.call("DEL", "seen/b");
                for (String change : changes.isEmpty() ? new String[0] : changes.split(" ", -1)) {
                    other.call(change, "seen/a", "seen/b");
                }
                client.call("MULTI");
                client.call("EXISTS", "seen/c");
                assertThat(client.call("EXEC")).as(changes).isEqualTo(changes.isEmpty() ? "*1 :0" : "*-1");
            }
        }
    }

    @Test
    void aKeyThatTheUserMayOnlyReadCanGuardATransaction() throws Exception {
        try (RedisSocket client = connect(add(admin, "guarded", "{\"read\":\"guard/\"},{\"write\":\"guarded/\"}"))) {
            assertThat(client.call("WATCH", "guard/a")).isEqualTo("+OK");
            client.call("MULTI");
            client.call("SET", "guarded/a", "1");
            assertThat(client.call("EXEC")).isEqualTo("*1 +OK");
        }
    }
}
