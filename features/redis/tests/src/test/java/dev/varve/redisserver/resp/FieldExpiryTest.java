package dev.varve.redisserver.resp;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.StoppedTime;
import dev.varve.server.VarveServer;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The fields of a hash with deadlines, on a server whose time moves only when a test advances it. */
@SuppressWarnings("NullAway.Init") // Each test starts its server.
class FieldExpiryTest {

    private final StoppedTime time = new StoppedTime();

    @TempDir
    private Path directory;

    private VarveServer server;
    private RedisSocket redis;

    private void start() throws IOException {
        server = time.start(ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .build());
        redis = new RedisSocket(Objects.requireNonNull(server.respAddress()).getPort());
    }

    @AfterEach
    void stop() throws IOException {
        redis.close();
        server.close();
    }

    private String call(String command) throws IOException {
        return redis.call(command.split(" ", -1));
    }

    /** Sends commands, each of which has its reply behind an equals sign. */
    private void expect(String lines) throws IOException {
        for (String step : lines.strip().split(" \\| |\n", -1)) {
            String[] sides = step.split(" = ", 2);
            assertThat(call(sides[0])).as(sides[0]).isEqualTo(sides[1]);
        }
    }

    private void await(String command, String reply) throws Exception {
        for (long end = System.nanoTime() + Duration.ofMinutes(1).toNanos();
                !call(command).equals(reply);
                Thread.sleep(5)) {
            assertThat(end - System.nanoTime()).as(command).isPositive();
            time.advance(Duration.ofMillis(1)); // The next fields of a large hash are due a moment later.
        }
    }

    private String http(String target) throws Exception {
        URI uri = URI.create("http://127.0.0.1:" + server.httpAddress().getPort() + target);
        try (HttpClient client = HttpClient.newHttpClient()) {
            return client.send(HttpRequest.newBuilder(uri).build(), HttpResponse.BodyHandlers.ofString())
                    .body()
                    .replace('"', '\'');
        }
    }

    @Test
    void theCommandsAnswerAsInRedis() throws IOException {
        start();
        expect("""
                HSETEX h EX 100 FIELDS 2 a 1 b 2 = :1 | HSET h c 3 = :1 | HTTL h FIELDS 3 a c x = *3 :100 :-1 :-2
                HEXPIRE h 50 GT FIELDS 2 a c = *2 :0 :0 | HPEXPIRE h 1500 LT FIELDS 2 a c = *2 :1 :1
                HTTL h FIELDS 1 a = *1 :2 | HINCRBY h a 1 = :2 | HSET h c 4 = :0 | HPTTL h FIELDS 2 a c = *2 :1500 :-1
                HPERSIST h FIELDS 3 a c x = *3 :1 :-1 :-2 | HPEXPIREAT h 4000000000001 NX FIELDS 2 a b = *2 :1 :0
                HEXPIRETIME h FIELDS 1 a = *1 :4000000001 | HPEXPIRETIME h FIELDS 1 a = *1 :4000000000001
                HSETEX h FNX FIELDS 2 x 1 a 1 = :0 | HSETEX h FXX KEEPTTL FIELDS 1 b 5 = :1
                HTTL h FIELDS 1 b = *1 :100 | HGETEX h PERSIST FIELDS 2 b x = *2 $1 5 $-1 | HTTL h FIELDS 1 b = *1 :-1
                HGETEX h PX 70 FIELDS 1 b = *1 $1 5 | HGETEX h FIELDS 1 b = *1 $1 5 | HPTTL h FIELDS 1 b = *1 :70
                HGETDEL h FIELDS 2 b b = *2 $1 5 $-1 | HEXPIRE h 0 FIELDS 1 a = *1 :2 | HLEN h = :1
                HGETEX h EXAT 1 FIELDS 1 c = *1 $1 4 | EXISTS h = :0 | HSETEX h FXX FIELDS 1 a 1 = :0 | EXISTS h = :0
                HEXPIRE h -1 FIELDS 1 a = -ERR invalid expire time, must be >= 0
                HPEXPIREAT h 70368744177664 FIELDS 1 a = -ERR invalid expire time in 'hpexpireat' command
                HTTL h FIELDS 2 a = -ERR The `numfields` parameter must match the number of arguments
                HGETEX h EX 1 PERSIST FIELDS 1 a = -ERR Only one of EX, PX, EXAT, PXAT or PERSIST arguments can be specified
                """);
    }

    @Test
    void optionsMayFollowTheFields() throws IOException {
        start();
        expect("""
                HSETEX h FIELDS 2 ex 1 fields 2 FNX EX 100 = :1 | HSETEX h FIELDS 1 ex 3 KEEPTTL = :1 | HSET h nx 4 = :1
                HTTL h FIELDS 3 ex fields nx = *3 :100 :100 :-1 | HEXPIRE h 90 XX LT FIELDS 2 ex nx = *2 :1 :0
                HEXPIRE h 50 FIELDS 2 ex nx NX = *2 :0 :1 | HGETEX h FIELDS 1 ex PERSIST = *1 $1 3
                HGETEX h FIELDS 1 fields PX 7000 = *1 $1 2 | HTTL h FIELDS 3 ex fields nx = *3 :-1 :7 :50
                HEXPIRE h 5 NX FIELDS 1 ex XX = -ERR Multiple condition flags specified
                HEXPIRE h 5 FIELDS 1 ex NX EX = -ERR unknown argument: EX
                HEXPIRE h 5 FIELDS 1 ex other = -ERR The `numfields` parameter must match the number of arguments
                HPERSIST h FIELDS 1 ex NX = -ERR The `numfields` parameter must match the number of arguments
                HSETEX h FIELDS 1 ex 9 EX = -ERR missing expire time
                HSETEX h EX 1 FIELDS 1 ex 9 PX 3 = -ERR Only one of EX, PX, EXAT, PXAT or KEEPTTL arguments can be specified
                HGET h ex = $1 3 | HTTL h FIELDS 1 ex = *1 :-1
                """);
    }

    @Test
    void nobodySeesAnOverdueField() throws Exception {
        start();
        expect("""
                HSETEX h EX 10 FIELDS 3 a 1 b 2 c 3 = :1 | HSETEX h PXAT 4000000000000 FIELDS 1 z 9 = :1
                HSETEX all EX 10 FIELDS 1 a 1 = :1 | EXPIRE all 1000 = :1 | RPUSH l h = :1
                """);
        assertThat(http("/v1/keys?start=h&end=i&types=true")).contains("'size':4");
        time.advance(Duration.ofSeconds(10));

        expect("""
                HGET h a = $-1 | HLEN h = :1 | HGETALL h = *2 $1 z $1 9 | HEXISTS h a = :0 | HSTRLEN h a = :0
                HRANDFIELD h -2 = *2 $1 z $1 z | HSCAN h 0 = *2 $1 0 *2 $1 z $1 9 | HTTL h FIELDS 1 a = *1 :-2
                SORT_RO l BY nosort GET *->a = *1 $-1 | HRANDFIELD all = $-1 | DUMP all = $-1
                """);
        assertThat(http("/v1/items?key=h")).contains("'size':1", "'items':[['z','9','4000000000000']]");
        expect("""
                HPERSIST h FIELDS 1 a = *1 :-2 | HDEL h a = :0 | HINCRBY h b 5 = :5 | HSETNX h c 1 = :1
                HTTL h FIELDS 2 b c = *2 :-1 :-1 | HSET all b 1 = :1 | TTL all = :-1
                """);
    }

    @Test
    void aDumpWhoseFieldsAreAllOverdueDeletesTheKeyThatItReplaces() throws Exception {
        start();
        expect("CONFIG SET notify-keyspace-events Kg = +OK"); // It holds before the first write, too.
        expect("HSETEX h PX 1 FIELDS 1 a 1 = :1 | SET k 1 = +OK");
        String dump = Dumps.bytes(Dumps.ask(redis, "DUMP", "h"));
        Thread.sleep(5); // A dump has the deadlines by the wall clock.
        try (RedisSocket listener =
                new RedisSocket(Objects.requireNonNull(server.respAddress()).getPort())) {
            assertThat(listener.call("SUBSCRIBE", "__keyspace@0__:k")).endsWith(":1");

            assertThat(redis.call("RESTORE", "k", "0", dump, "REPLACE")).isEqualTo("+OK");

            assertThat(listener.reply()).endsWith(" del");
        }
    }

    @Test
    @Tag("proof")
    void theLeaderDeletesOverdueFieldsWhateverHappenedToTheirHash() throws Exception {
        start();
        String fields = IntStream.range(0, 5000).mapToObj(i -> " f" + i + " 1").collect(Collectors.joining());
        expect("HSETEX large EX 100 FIELDS 5000" + fields + " = :1\n" + """
                HSETEX old EX 100 FIELDS 1 a 1 = :1 | RENAME old renamed = +OK | COPY renamed copied = :1
                HSETEX shared EX 100 FIELDS 1 a 1 = :1 | EXPIRE shared 100 = :1 | PERSIST shared = :1
                HSETEX renewed EX 20 FIELDS 1 a 1 = :1 | HEXPIRE renewed 100 FIELDS 1 a = *1 :1
                HSETEX steps EX 100 FIELDS 1 a 1 = :1 | HSETEX steps EX 20 FIELDS 1 b 1 = :1
                HSETEX first EX 20 FIELDS 1 a 1 = :1
                HSETEX stays EX 100 FIELDS 1 a 1 = :1 | HSET stays b 1 = :1 | HSET plain b 1 = :1
                """);
        time.advance(Duration.ofSeconds(20)); // The sweep of stale rows begins too.
        await("EXISTS first", ":0");
        expect("EXISTS renewed steps = :2");
        stop();
        start();

        time.advance(Duration.ofSeconds(100));

        await("EXISTS large renamed copied shared renewed steps", ":0");
        await("MEMORY USAGE stays", call("MEMORY USAGE plain"));
    }
}
