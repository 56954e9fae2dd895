package dev.varve.cli.transfer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.client.CollectionPart;
import dev.varve.client.Entry;
import dev.varve.client.VarveClient;
import dev.varve.client.WriteBatch;
import dev.varve.server.VarveServer;
import dev.varve.testkit.network.FreePort;
import dev.varve.transfer.redis.Omissions;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisCollections;
import dev.varve.transfer.redis.RedisConnection;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Imports from {@code redis-server} and from Varve itself. */
class RedisImportTest extends RedisFixture {

    @Test
    void stringsComeWithTheirExpiry() throws Exception {
        RedisAddress address = startRedis();
        try (RedisConnection filling = connect(address)) {
            for (int i = 0; i < 3000; i++) {
                filling.send("SET".getBytes(UTF_8), ("k" + i).getBytes(UTF_8), new byte[i % 700]);
            }
            filling.flush();
            for (int i = 0; i < 3000; i++) {
                filling.receive();
            }
            filling.call("SET", "session", "ann", "EX", "500");
            filling.call("SET", "century", "x", "EX", "3000000000");
            filling.call("HSET", "user:1", "name", "Ann");
            filling.call("RPUSH", "jobs", "1", "2");
            filling.call("SELECT", "5");
            filling.call("SET", "elsewhere", "1");
        }
        String place = "127.0.0.1:" + address.port();

        assertThat(importFrom("redis://" + place)).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("NOAUTH", "REDISCLI_AUTH");
        assertThat(importFrom("redis://:wr0ng@" + place)).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("WRONGPASS").doesNotContain("wr0ng");
        assertThat(importFrom("redis://default:s3cret@" + place + "/0", "--prefix", "r/"))
                .as(shell.err())
                .isEqualTo(ExitCode.OK);
        assertThat(shell.err())
                .contains("Importing redis://" + place + "/0 into ")
                .contains("Another database has 1 key: redis://" + place + "/5")
                .contains("Imported 3004 entries")
                .doesNotContain("s3cret");
        Map<String, Entry> stored = stored();
        assertThat(stored).hasSize(3002);
        for (int i = 0; i < 3000; i++) {
            Entry entry = Objects.requireNonNull(stored.get("r/k" + i));
            assertThat(entry.value()).hasSize(i % 700);
            assertThat(entry.ttl()).isNull();
        }
        assertThat(Objects.requireNonNull(stored.get("r/session")).ttl())
                .isBetween(Duration.ofSeconds(400), Duration.ofSeconds(500));
        assertThat(Objects.requireNonNull(stored.get("r/century")).ttl())
                .isBetween(Duration.ofSeconds(2_999_999_000L), Duration.ofSeconds(3_000_000_000L));

        shell.environment.put("REDISCLI_AUTH", "s3cret");
        assertThat(importFrom("redis://" + place + "/5")).as(shell.err()).isEqualTo(ExitCode.OK);
        assertThat(stored()).containsKey("elsewhere");
    }

    @Test
    @Tag("proof")
    void everyTypeOfEveryDatabaseComesInPieces() throws Exception {
        RedisAddress address = startRedis("databases 20", "user reader on >s3cret ~* +@read +select");
        try (RedisConnection redis = connect(address)) {
            redis.call("EVAL", """
                    for i = 1, 700 do
                        redis.call('HSET', 'hash', 'f' .. i, string.char(i % 256) .. i)
                        redis.call('SADD', 'set', 'm' .. i)
                        redis.call('RPUSH', 'list', i % 7)
                        redis.call('ZADD', 'zset', i / 4, 'm' .. i)
                        redis.call('XADD', 'stream', i .. '-0', 'n', i)
                        redis.call('RPUSH', 'small:' .. i % 250, i)
                    end""", "0");
            for (String command : List.of(
                    "XGROUP CREATE stream idle $",
                    "XGROUP CREATE stream workers 0",
                    "XREADGROUP GROUP workers ann COUNT 300 STREAMS stream >",
                    "XREADGROUP GROUP workers bob COUNT 2 STREAMS stream >",
                    "XDEL stream 5-0 700-0",
                    "XGROUP CREATE empty g $ MKSTREAM",
                    "EXPIRE list 500",
                    "EXPIRE small:1 500",
                    "SELECT 3",
                    "SADD tags a",
                    "SELECT 17",
                    "SET far 1")) {
                redis.call(command.split(" ", -1));
            }
        }
        assertThat(importFrom(as("default", address) + "/3", "--all-databases")).isEqualTo(ExitCode.USAGE);
        assertThat(importFrom(as("reader", address), "--all-databases", "--leave-out", "functions,writes"))
                .as(shell.err())
                .isEqualTo(ExitCode.OK);
        assertThat(shell.err()).contains("Imported 258 entries");
        assertThat(importFrom(as("default", address), "--all-databases"))
                .as(shell.err())
                .isEqualTo(ExitCode.OK);
        assertThat(shell.err())
                .contains("Imported 258 entries", "no database 17")
                .doesNotContain("Another");
        assertThat(stored()).containsOnlyKeys("@redis-db/17/far");

        RedisAddress varve = RedisAddress.parse(
                "redis://127.0.0.1:"
                        + Objects.requireNonNull(server.respAddress()).getPort(),
                null);
        try (RedisConnection source = connect(address);
                RedisConnection target = connect(varve)) {
            for (String command : List.of(
                    "HGETALL hash",
                    "SMEMBERS set",
                    "LRANGE list 0 -1",
                    "LRANGE small:7 0 -1",
                    "ZRANGE zset 0 -1 WITHSCORES",
                    "XRANGE stream - +",
                    "XPENDING stream workers",
                    "XINFO GROUPS stream",
                    "XINFO GROUPS empty",
                    "XADD stream 700-* n 1",
                    "SELECT 3",
                    "SMEMBERS tags",
                    "SELECT 0")) {
                assertThat(reply(target, command)).as(command).isEqualTo(reply(source, command));
            }
            assertThat((Long) target.call("TTL", "list")).isBetween(300L, 500L);
            assertThat((Long) target.call("TTL", "small:1")).isBetween(300L, 500L);
        }
    }

    @Test
    @Follows("Rename it in Redis, or import with a --prefix.")
    void theEmptyKeyOfAnotherDatabaseIsReported() throws Exception {
        RedisAddress address = startRedis();
        try (RedisConnection redis = connect(address)) {
            redis.call("SELECT", "1");
            redis.call("SET", "", "a");
            redis.call("SELECT", "2");
            redis.call("SADD", "", "a");
            redis.call("SET", "city", "Turku");
        }
        assertThat(importFrom(as("default", address), "--all-databases", "--keep-going"))
                .isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("Redis has an empty key", "2 refused");
        assertThat(stored()).containsOnlyKeys("@redis-db/2/city");

        assertThat(importFrom(as("default", address), "--all-databases", "--prefix", "old/"))
                .isEqualTo(ExitCode.OK);
        assertThat(stored()).containsKeys("@redis-db/1/old/", "@redis-db/2/old/city");
    }

    @Test
    void aKeyThatCouldReplaceOneOfAnotherDatabaseIsReported() throws Exception {
        RedisAddress address = startRedis();
        try (RedisConnection redis = connect(address)) {
            redis.call("SET", "@redis-db/3/city", "Uppsala");
            redis.call("SELECT", "3");
            redis.call("SET", "city", "Turku");
        }
        assertThat(importFrom(as("default", address), "--all-databases", "--keep-going"))
                .isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("Database 0 has a key that begins with @redis-db/", "1 refused");
    }

    @Test
    void collectionsThatChangeBetweenTwoPiecesAreNamedOrDropped() throws Exception {
        RedisAddress address = startRedis();
        Omissions omissions = new Omissions();
        List<CollectionPart> parts = new ArrayList<>();
        RedisCollections collections = new RedisCollections(omissions, parts::add);
        try (RedisConnection redis = connect(address)) {
            for (String change : List.of("LPOP queue", "DEL queue")) {
                call(address, "RPUSH queue" + " x".repeat(100));
                parts.clear();
                collections.add("queue".getBytes(UTF_8), "list");
                for (int reads = 0; reads < 10 && !collections.isEmpty(); reads++) {
                    collections.read(redis, true, false);
                    if (reads == 1) {
                        call(address, change);
                    }
                }
            }
        }
        assertThat(omissions.findings()).singleElement().asString().contains("changed while", "1 key,", "'queue'");
        assertThat(parts)
                .extracting(part -> part.part() + ": " + part.items().size())
                .containsExactly("0: 64", "0: 0");
    }

    /** The Redis of the other tests has neither modules nor fields that expire. */
    @Test
    void typesOfModulesAreNamedAndFieldsKeepTheirDeadlines() throws Exception {
        Map<String, String> replies = Map.of(
                "INFO", "$24\r\ndb0:keys=2,subexpiry=1\r\n",
                "SCAN 0", "*2\r\n$1\r\n0\r\n*2\r\n$3\r\ndoc\r\n$1\r\nh",
                "TYPE doc", "+ReJSON-RL",
                "TYPE h", "+hash",
                "HSCAN h", "*2\r\n$1\r\n0\r\n*6" + "\r\n$1\r\nf\r\n$1\r\nv\r\n$1\r\ng\r\n$1\r\nv\r\n$1\r\nh\r\n$1\r\nv",
                "PTTL h", ":-1",
                "HPEXPIRETIME h", "*3\r\n:4000000000000\r\n:-1\r\n:-2");
        try (ServerSocket listener = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            Thread answering = Thread.ofVirtual().start(() -> answer(listener, replies));
            assertThat(importFrom("redis://127.0.0.1:" + listener.getLocalPort()))
                    .isEqualTo(ExitCode.FAILED);
            answering.join(TIMEOUT);
        }
        assertThat(shell.err()).contains("Imported 1 entry", "1 ReJSON-RL, such as 'doc'");
        assertThat(shell.run("export", "-", "--url", url(server))).isEqualTo(ExitCode.OK);
        assertThat(shell.out().replace('"', '\'')).contains("'items':[['f','v','4000000000000'],['g','v']]");
    }

    @Test
    void aReplicaIsReadOnlyWhileItHasTheDataOfItsMaster() throws Exception {
        RedisAddress master = startRedis("repl-diskless-sync-delay 1000");
        call(master, "MSET a 1 b 2");
        RedisAddress replica =
                startRedis("replicaof 127.0.0.1 " + master.port(), "user plain on >s3cret ~* +@all -@dangerous");
        await(replica, "INFO", "master_link_status:down");

        assertThat(importFrom(as("default", replica))).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("is a replica that is not synchronized");
        assertThat(importFrom(as("plain", replica))).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("is a replica", "INFO");

        call(master, "CONFIG SET repl-diskless-sync-delay 0");
        await(replica, "INFO", "master_link_status:up");
        assertThat(importFrom(as("default", replica))).as(shell.err()).isEqualTo(ExitCode.OK);
        assertThat(stored()).containsOnlyKeys("a", "b");
    }

    @Test
    @Tag("proof")
    void allMastersOfAClusterAreRead() throws Exception {
        int bus = FreePort.find();
        RedisAddress first = startRedis("cluster-enabled yes", "cluster-port " + bus);
        call(first, "CLUSTER ADDSLOTSRANGE 0 8000");
        assertThat(importFrom(as("default", first))).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("only 8001 of 16384 slots");

        RedisAddress second = startRedis(
                "cluster-enabled yes", "cluster-port " + FreePort.find(), "user plain on >s3cret ~* +@all -@dangerous");
        call(first, "ACL SETUSER plain on >s3cret ~* +@all -@dangerous");
        call(second, "CLUSTER ADDSLOTSRANGE 8001 16383");
        call(second, "CLUSTER MEET 127.0.0.1 " + first.port() + " " + bus);
        await(first, "CLUSTER INFO", "cluster_state:ok");
        await(second, "CLUSTER INFO", "cluster_state:ok");
        call(first, "SET b 1"); // Slot 3300.
        call(second, "SET a 2"); // Slot 15495.
        for (String user : List.of("plain", "default")) {
            assertThat(importFrom(as(user, first), "--leave-out", "writes"))
                    .as(shell.err())
                    .isEqualTo(ExitCode.OK);
            assertThat(shell.err()).contains("2 masters", "Imported 2 entries");
        }
        assertThat(stored()).containsOnlyKeys("a", "b");

        call(second, "CLUSTER SETSLOT 15495 MIGRATING " + call(first, "CLUSTER MYID"));
        assertThat(importFrom(as("default", first))).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("is moving slots");
    }

    @Test
    void aUserWhoMayReadSomeKeysGetsThese() throws Exception {
        RedisAddress address = startRedis(
                "user app on >s3cret ~app:* %W~log:* +@all", "user reader on >s3cret ~app:* %W~log:* +@read");
        call(address, "MSET app:1 a other b log:1 c");
        call(address, "SET app:2 d EX 500");
        for (String user : List.of("app", "reader")) {
            assertThat(importFrom(as(user, address))).isEqualTo(ExitCode.FAILED);
            assertThat(shell.err())
                    .contains("Imported 2 entries", "may not read them: 2", "'other'", "'log:1'", "--match");
            assertThat(importFrom(as(user, address), "--match", "app:*", "--leave-out", "functions,writes,databases"))
                    .as(shell.err())
                    .isEqualTo(ExitCode.OK);
            assertThat(stored()).containsOnlyKeys("app:1", "app:2");
            assertThat(Objects.requireNonNull(stored().get("app:2")).ttl()).isNotNull();
        }
        assertThat(importFrom("-", "--match", "app:*")).isEqualTo(ExitCode.USAGE);
    }

    @ParameterizedTest
    @ValueSource(strings = {"TLSv1.2", "TLSv1.3"})
    void aClientCertificateIsAskedForAndPresented(String protocol) throws Exception {
        X509Bundle authority = new CertificateBuilder()
                .subject("CN=authority")
                .setIsCertificateAuthority(true)
                .buildSelfSigned();
        X509Bundle signed = new CertificateBuilder()
                .subject("CN=redis")
                .addSanIpAddress("127.0.0.1")
                .buildIssuedBy(authority);
        X509Bundle stranger = new CertificateBuilder()
                .subject("CN=stranger")
                .setIsCertificateAuthority(true)
                .buildSelfSigned();
        String ca = file("ca", authority.getCertificatePEM());
        String own = file("own", signed.getCertificatePEM() + signed.getPrivateKeyPEM());
        String other = file("other", stranger.getCertificatePEM() + stranger.getPrivateKeyPEM());
        int port = FreePort.find();
        call(
                startRedis(
                        "tls-port " + port,
                        "tls-protocols " + protocol,
                        "tls-cert-file " + own,
                        "tls-key-file " + own,
                        "tls-ca-cert-file " + ca),
                "SET a 1");
        String url = "rediss://:s3cret@127.0.0.1:" + port;

        assertThat(importFrom(url, "--tls-ca", ca)).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("client certificate", "--redis-tls-cert");
        assertThat(importFrom(url, "--tls-ca", ca, "--redis-tls-cert", other, "--redis-tls-key", other))
                .isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("client certificate", "tls-ca-cert-file");
        assertThat(importFrom(url, "--tls-ca", other, "--redis-tls-cert", own, "--redis-tls-key", own))
                .isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("--tls-ca does not name");
        assertThat(importFrom(url, "--tls-ca", ca, "--redis-tls-cert", own)).isEqualTo(ExitCode.USAGE);
        assertThat(importFrom(url, "--tls-ca", ca, "--redis-tls-cert", own, "--redis-tls-key", own))
                .as(shell.err())
                .isEqualTo(ExitCode.OK);
        assertThat(stored()).containsOnlyKeys("a");
    }

    @Test
    @Tag("proof")
    void aNodeOfAClusterMigratesKeysToVarve() throws Exception {
        RedisAddress node = startRedis("cluster-enabled yes", "cluster-port " + FreePort.find());
        call(node, "CLUSTER ADDSLOTSRANGE 0 16383");
        await(node, "CLUSTER INFO", "cluster_state:ok");
        send(node, "RPUSH jobs a b", "EXPIRE jobs 9000", "MIGRATE 127.0.0.1 " + varve().port() + " jobs 0 30000");
        assertThat(call(varve(), "LLEN jobs")).isEqualTo("2");
        assertThat(Long.parseLong(call(varve(), "TTL jobs"))).isBetween(1L, 9000L);
    }

    private String file(String name, String text) throws IOException {
        Path file = Files.writeString(directory.resolve(name), text);
        return Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"))
                .toString();
    }

    @Test
    @Tag("proof")
    void varveItselfCanBeTheSource() throws Exception {
        try (VarveServer source = serve("source");
                VarveClient client = VarveClient.connect(url(source))) {
            for (int i = 0; i < 1500; i++) {
                client.put(("k" + i).getBytes(UTF_8), ("v" + i).getBytes(UTF_8));
            }
            List<List<byte[]>> items = Collections.nCopies(100, List.of(new byte[1]));
            client.write(new WriteBatch().put(new CollectionPart("jobs".getBytes(UTF_8), "list", 0, items, null)));
            String address = "redis://127.0.0.1:"
                    + Objects.requireNonNull(source.respAddress()).getPort();
            assertThat(importFrom(address)).as(shell.err()).isEqualTo(ExitCode.OK);
            assertThat(shell.err()).contains("Imported 1501 entries");
        }
        assertThat(stored()).hasSize(1500).containsKey("k1499");
    }

    @Test
    void aServerThatIsAwayOrNotRedisIsNamed() throws IOException {
        String place = "127.0.0.1:" + FreePort.find() + "/0";
        assertThat(importFrom("redis://u:s3cret@" + place)).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err())
                .contains("Cannot connect to redis://" + place + ": ")
                .doesNotContain("s3cret");
        assertThat(importFrom(url(server).replace("http", "redis"))).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("not Redis");
    }
}
