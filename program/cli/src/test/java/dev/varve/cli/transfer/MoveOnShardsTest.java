package dev.varve.cli.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.http.options.ClusterSettings;
import dev.varve.protocol.ShardStatus;
import dev.varve.redis.StringItem;
import dev.varve.server.VarveServer;
import dev.varve.storage.StoreOptions;
import dev.varve.testkit.network.FreePort;
import dev.varve.transfer.redis.RedisAddress;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * A move into three nodes with shards, and back. The position and the databases from 1 on lie in the first shard, and
 * the keys of database 0 in the others.
 */
@Tag("proof")
@Timeout(900)
class MoveOnShardsTest extends FollowFixture {

    /** With this limit, a few thousand members are too many for a sort across shards. */
    private static final int BATCH_BYTES = 128 << 10;

    private static final StoreOptions SMALL =
            StoreOptions.defaults().withMaxValueBytes(BATCH_BYTES / 2).withMaxBatchBytes(BATCH_BYTES);

    private static final String SORT = "SORT big ALPHA STORE renamed";
    private static final String TICKET = "\0varve-move";

    private final Map<String, VarveServer> nodes = new ConcurrentHashMap<>();

    @Override
    VarveServer serve(String name) {
        return startNodes("small", SMALL);
    }

    private VarveServer startNodes(String name, StoreOptions store) {
        Map<String, ClusterSettings.Address> peers = new LinkedHashMap<>();
        try {
            for (String node : List.of("n1", "n2", "n3")) {
                peers.put(node, new ClusterSettings.Address("127.0.0.1", FreePort.find()));
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        peers.keySet().stream()
                .map(node -> CompletableFuture.runAsync(
                        () -> startNode(node, peers, name, store), Thread::startVirtualThread))
                .toList()
                .forEach(CompletableFuture::join);
        return node("n1");
    }

    private void startNode(String node, Map<String, ClusterSettings.Address> peers, String name, StoreOptions store) {
        int port = Objects.requireNonNull(peers.get(node)).port();
        ClusterSettings cluster = new ClusterSettings(
                "127.0.0.1", port, peers, true, null, ClusterSettings.Credentials.NONE, 0, 32 << 20, false, false);
        nodes.put(
                node,
                VarveServer.start(options(node + "-" + name)
                        .nodeId(node)
                        .cluster(cluster)
                        .store(store)
                        .maxStringBytes(2 * StringItem.WHOLE_BYTES_MAX)
                        .build()));
    }

    private VarveServer node(String name) {
        return Objects.requireNonNull(nodes.get(name));
    }

    private Stream<VarveServer> others(VarveServer one) {
        return nodes.values().stream().filter(each -> !each.equals(one));
    }

    @AfterEach
    void stopNodes() {
        nodes.values().parallelStream().forEach(VarveServer::close);
    }

    private void use(Stream<VarveServer> servers) {
        shell.environment.put("VARVE_URL", servers.map(RedisFixture::url).collect(Collectors.joining(",")));
    }

    /** Repeats a command. A change is refused while a node joins, or a replica catches up. */
    private void change(String line) throws InterruptedException {
        for (long end = System.nanoTime() + 4 * TIMEOUT.toNanos(); shell.run(line.split(" ", -1)) != ExitCode.OK; ) {
            assertThat(System.nanoTime()).as(shell::err).isLessThan(end);
            TimeUnit.MILLISECONDS.sleep(200);
        }
    }

    private void enableShards() throws InterruptedException {
        use(nodes.values().stream());
        change("shards enable --yes");
        change("shards pause");
        change("shards split a");
        change("shards split m");
    }

    private String leaderOfThePosition() throws InterruptedException {
        change("shards list -o json");
        return Objects.requireNonNull(
                ShardStatus.parse(shell.out()).shards().getFirst().leader());
    }

    private void verify(RedisAddress redis) {
        succeed("import " + as("", redis) + " --all-databases --verify --tolerance 1m");
        assertThat(shell.out()).contains("no difference").doesNotContain("not compared");
    }

    @Test
    void anImportKeepsOtherValuesInEachShardAndNoNodeIsItsOwnTarget() throws Exception {
        enableShards();
        String entries = IntStream.range(0, 600)
                .mapToObj(i -> "{\"key\":\"%s%d\",\"value\":\"1\"}\n".formatted("0bx".charAt(i % 3), i))
                .collect(Collectors.joining());
        String part = "{\"key\":\"queue\",\"type\":\"list\",\"part\":%d,\"items\":[\"job%<d\"]}\n";
        Path file = Files.writeString(directory.resolve("in.ndjson"), entries + part.formatted(0) + part.formatted(1));
        String line = "import " + file + " --resume " + directory.resolve("journal");
        try (Tripwire wire = new Tripwire(server.httpAddress().getPort(), "job1", () -> {
                    throw new Tripwire.Cut();
                })
                .repeating()) {
            assertThat(shell.run((line + " --wait 1ms --url " + wire.url()).split(" ", -1)))
                    .isEqualTo(ExitCode.FAILED);
        }
        succeed(line + " --restart");
        send(varve(), "INCR b1", "INCR x2", "DEL 00");
        assertThat(shell.run(line.split(" ", -1))).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("2 keys, and keeps them: 'b1', 'x2'.");
        assertThat(call(varve(), "GET x2") + call(varve(), "GET 00") + call(varve(), "LLEN queue"))
                .isEqualTo("212");

        String other = "redis://127.0.0.1:"
                + Objects.requireNonNull(node("n2").respAddress()).getPort();
        use(Stream.of(node("n3")));
        for (String command : List.of("export", "import")) {
            assertThat(shell.run(command, other, "--overwrite")).isEqualTo(ExitCode.FAILED);
            assertThat(shell.err()).contains("copy that store onto itself");
        }
    }

    @Test
    void movesInThroughAFollowerAndBack() throws Exception {
        enableShards();
        VarveServer leader = node(leaderOfThePosition());
        server = others(leader).findFirst().orElseThrow();
        use(Stream.of(server));
        change("put stale 1");

        RedisAddress redis = startRedis(NO_DELAY, "repl-backlog-size 64mb");
        fill(redis);
        Import moving = new Import(as("", redis), "--all-databases", "--mirror", "--yes").following();
        writeAcrossShards(redis);
        moving = stopAtACommandThatCannotSpanShards(redis, moving, leader);
        countThroughASplitAndAnElection(redis, leader);
        assertThat(moving.finish()).contains("The move is finished").doesNotContain("Copied");
        verify(redis);

        RedisAddress back = startRedis();
        succeed("export " + as("", back));
        verify(back);

        send(redis, "SAVE");
        Path dump = directory.resolve("redis-" + redis.port()).resolve("dump.rdb");
        change("put stale 1");
        succeed("import " + dump + " --mirror --yes --replace-live-data");
        verify(redis);
        String log = "*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n".repeat(2);
        succeed("import " + Files.writeString(directory.resolve("log.aof"), log) + " --prefix log/");
        assertThat(call(varve(), "GET log/n")).isEqualTo("2");
    }

    @Test
    @Follows({
        "If Varve has shards, such a command stops --follow",
        "before you run 'varve shards enable'. ... and add --restart."
    })
    void theCheckNamesCommandsThatMayBeTooLargeAcrossShards() throws Exception {
        use(nodes.values().stream());
        change("range --prefix a");
        RedisAddress redis = startRedis(NO_DELAY);
        fill(redis);
        String check = "import " + as("", redis) + " --all-databases --check";
        succeed(check);
        assertThat(shell.out()).doesNotContain("shards");
        Import moving = new Import(as("", redis), "--all-databases").following();
        send(redis, SORT);
        moving.finish();
        succeed(check);
        assertThat(shell.out()).contains("Programs send SORT.");
        enableShards();
        verify(redis);

        moving = new Import(as("", redis), "--all-databases", "--mirror", "--yes", "--replace-live-data").following();
        send(redis, SORT);
        assertThat(moving.ends(ExitCode.FAILED)).contains("cannot apply SORT", "twice --max-batch-bytes");
        new Import(as("", redis), "--all-databases", "--restart").following().finish();
        verify(redis);
    }

    @Test
    void theCheckNamesTheLimitOfASortAcrossShards() throws Exception {
        enableShards();
        RedisAddress redis = startRedis(NO_DELAY);
        fill(redis);
        Import moving = new Import(as("", redis), "--all-databases").following();
        send(redis, "SORT big ALPHA STORE sorted");
        moving.stop();
        assertThat(moving.ends(ExitCode.FAILED)).contains("cannot apply SORT", "twice --max-batch-bytes");
        succeed("import " + as("", redis) + " --all-databases --check");
        assertThat(shell.out()).containsIgnoringWhitespaces("A sort across shards may take 16 MiB");
    }

    @Test
    void aMoveKeepsTheWritesOfProgramsInEachShard() throws Exception {
        enableShards();
        RedisAddress redis = startRedis(NO_DELAY);
        send(redis, "MSET b 1 x 1", "HSET y f 1");
        Import moving = new Import(as("", redis)).following();
        catchUp(redis, "");
        send(varve(), "MULTI", "SET b mine", "HSET y f mine", "EXEC");
        send(redis, "SET b theirs", "DEL y");
        moving.stop();
        assertThat(moving.ends(ExitCode.FAILED)).contains("such as 'b', 'y'.");
        assertThat(new Import(as("", redis)).ends(ExitCode.FAILED)).contains("such as 'b', 'y'.");
        assertThat(call(varve(), "GET b") + call(varve(), "HGET y f")).isEqualTo("minemine");
    }

    @Test
    void largeCollectionsCrossShards() throws Exception {
        enableShards();
        RedisAddress redis = startRedis(NO_DELAY);
        fill(redis);
        Import moving = new Import(as("", redis), "--all-databases").following();
        send(
                redis,
                "RENAME big renamed",
                "COPY ranks copy",
                "SUNIONSTORE all renamed",
                "ZUNIONSTORE copy 2 copy ranks");
        send(redis, "ZRANGESTORE best ranks 0 4999", "MOVE all 3", "ZREMRANGEBYRANK ranks 0 3999");
        moving.finish();
        verify(redis);
    }

    @Test
    void longStringsGoThroughEveryToolOnShards() throws Exception {
        stopNodes();
        server = startNodes("large", StoreOptions.defaults());
        enableShards();
        RedisAddress redis = startRedis(NO_DELAY);
        send(redis, "SETRANGE long " + StringItem.WHOLE_BYTES_MAX + " end", "SETRANGE medium 9000000 end");
        Import moving = new Import(as("", redis), "--all-databases").following();
        send(redis, "SETBIT long 9 1", "APPEND medium more", "RENAME long renamed", "COPY medium copy");
        moving.finish();
        verify(redis);

        Path file = directory.resolve("all.ndjson");
        succeed("export " + file);
        send(varve(), "FLUSHALL");
        succeed("import " + file + " --resume " + directory.resolve("journal"));
        verify(redis);

        RedisAddress back = startRedis();
        succeed("export " + as("", back));
        verify(back);
    }

    private static void fill(RedisAddress redis) throws Exception {
        eval(redis, """
                for i = 1, 6000 do
                    redis.call('ZADD', 'ranks', i, 'member-' .. i)
                    redis.call('SADD', 'big', 'the-member-of-a-large-set-' .. i)
                end
                for i = 1, 500 do redis.call('SET', string.char(97 + i % 26) .. i, i, 'EX', 9000) end""");
        send(redis, "RPUSH jobs c a b", "SET w_a 3", "XADD s 1-1 a 1", "XGROUP CREATE s g 0", "SELECT 3", "SET gone 1");
        loadLibrary(redis, LIBRARY);
    }

    private static void writeAcrossShards(RedisAddress redis) throws Exception {
        send(redis, "SORT jobs BY w_* STORE sorted", "LMOVE jobs taken LEFT RIGHT", "RENAME b1 y1", "COPY z25 c DB 2");
        send(redis, "XREADGROUP GROUP g c STREAMS s >", "HSET h a 1 b 2", "SELECT 3", "FLUSHDB", "SET new 1 EX 9000");
        if (has(redis, "hexpire")) {
            send(redis, "HEXPIRE h 9000 FIELDS 1 a");
        }
        // This removal is too large to share a write with the position, and would remove further members again.
        send(redis, "MULTI", "INCR a", "ZREMRANGEBYRANK ranks 0 3999", "INCR z", "EXEC", "INCR a");
        eval(redis, "for i = 1, 3000 do redis.call('INCR', string.char(97 + i % 26) .. 'n' .. i % 1000) end");
    }

    /** Returns an import that continues behind that command. It uses the leader first. */
    private Import stopAtACommandThatCannotSpanShards(RedisAddress redis, Import moving, VarveServer leader)
            throws Exception {
        String value = "v".repeat(BATCH_BYTES * 3 / 8);
        send(redis, "MSET first %1$s other %1$s third %1$s".formatted(value), "DEL first other third");
        assertThat(moving.ends(ExitCode.FAILED)).contains("cannot apply MSET of 'first'", "several shards");
        assertThat(new Import(as("", redis), "--all-databases").ends(ExitCode.FAILED))
                .contains("cannot apply MSET of 'first'");

        // As if the step had been applied, and the import had been killed before it could advance the position.
        await(varve(), "SET first" + TICKET + " used XX GET", "used");
        use(Stream.concat(Stream.of(leader), others(leader)));
        return new Import(as("", redis), "--all-databases").following();
    }

    private void countThroughASplitAndAnElection(RedisAddress redis, VarveServer leader) throws Exception {
        AtomicBoolean counts = new AtomicBoolean(true);
        FutureTask<Boolean> counting = new FutureTask<>(() -> {
            while (counts.get()) {
                send(redis, "MULTI", "INCR a", "RPUSH more x", "INCR z", "EXEC");
                TimeUnit.MILLISECONDS.sleep(20);
            }
            return true;
        });
        Thread.ofPlatform().daemon().start(counting);
        try {
            change("shards split t");
            catchUp(redis, "");
            leader.close();
            catchUp(redis, "");
        } finally {
            counts.set(false);
        }
        counting.get();
    }
}
