package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.transport.CallHandler;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.server.RawClient.Answer;
import dev.varve.service.feeds.ExcerptCache;
import dev.varve.storage.StoreOptions;
import java.io.EOFException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.SocketException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.UnaryOperator;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Watches, subscribers and blocked commands on four nodes. The first test enables shards and splits them at "k/m", so
 * each shard has a node without a replica.
 */
@Tag("proof")
@Timeout(90)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@SuppressWarnings("NullAway.Init")
class ShardedFeedsTest {

    private static final int LOW = 1;
    private static final int HIGH = 2;

    private static final Pattern PUT = Pattern.compile("\"key\":\"([^\"]*)\",\"value\":\"([^\"]*)\"");

    private final ShardDisks disks = new ShardDisks();
    private final List<AutoCloseable> clients = new CopyOnWriteArrayList<>();
    private ShardedCluster cluster;

    /** A position from before the shards. */
    private String unsharded;

    @BeforeAll
    void start(@TempDir Path directory) throws IOException {
        StoreOptions small =
                StoreOptions.defaults().withMaxValueBytes(512 << 10).withMaxBatchBytes(512 << 10);
        cluster = new ShardedCluster(directory, 4, options -> options.store(small));
        cluster.setEnvironments(_ -> disks.environment());
        cluster.startAll();
    }

    @AfterEach
    void closeClients() throws Exception {
        disks.release();
        for (AutoCloseable client : clients) {
            client.close();
        }
        clients.clear();
    }

    @AfterAll
    void stop() {
        cluster.close();
    }

    private void requireShards() {
        if (!cluster.shards("a").isSharded()) {
            cluster.enable();
            cluster.split("k/m");
        }
    }

    private RedisSocket redis(String node) throws IOException {
        RedisSocket client = cluster.redis(node);
        clients.add(client);
        return client;
    }

    private static String call(RedisSocket client, String line) throws IOException {
        return client.call(line.split(" ", -1));
    }

    private RedisSocket subscriber(String node, String line) throws IOException {
        RedisSocket client = redis(node);
        assertThat(call(client, line)).endsWith(":1");
        return client;
    }

    /** Sends a command, and returns when it has found its keys empty. */
    private RedisSocket blocked(String node, String line) throws IOException {
        RedisSocket client = redis(node);
        client.sendAll(List.of(List.of(line.split(" ", -1))));
        RedisSocket observer = redis(node);
        ShardedCluster.until(line + " waits", () -> {
            try {
                return call(observer, "INFO clients").contains("blocked_clients:1");
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        });
        return client;
    }

    private WatchClient watch(String node, String query, String... headers) throws IOException {
        WatchClient watch = new WatchClient(cluster.http(node), "?heartbeat=1s&" + query, headers);
        clients.add(watch);
        return watch;
    }

    /** Returns the position of a watch from now. */
    private static String position(WatchClient watch) throws IOException {
        assertThat(watch.status()).isEqualTo(200);
        return token(Objects.requireNonNull(watch.line()));
    }

    private static String token(String line) {
        return line.replaceFirst("^\\{\"revision\":\"([^\"]*)\".*", "$1");
    }

    private static List<Long> revisions(List<String> lines) {
        return lines.stream()
                .map(line -> Long.parseLong(token(line).replaceFirst(".*-", "")))
                .toList();
    }

    /** Returns the writes up to the one that has a text. */
    private static List<String> writesUntil(WatchClient watch, String last) throws IOException {
        List<String> lines = new ArrayList<>();
        do {
            lines.add(watch.write());
        } while (!lines.getLast().contains(last));
        assertThat(revisions(lines)).isSorted().doesNotHaveDuplicates();
        return lines;
    }

    private static List<MatchResult> puts(String line) {
        return PUT.matcher(line).results().toList();
    }

    private static <T> Future<T> meanwhile(Callable<T> task) {
        FutureTask<T> future = new FutureTask<>(task);
        Thread.ofPlatform().daemon().start(future);
        return future;
    }

    /** Sets and publishes names in both halves of the keys, and notes those that were acknowledged. */
    private int write(List<String> acknowledged, AtomicBoolean stopped) throws IOException {
        RedisSocket client = redis("a");
        int number = 0;
        while (!stopped.get()) {
            String name = (number % 2 == 0 ? "k/a" : "k/z") + number++;
            String script = "redis.call('SET', KEYS[1], 'v') return redis.call('PUBLISH', KEYS[1], 'm')";
            if (client.call("EVAL", script, "1", name).startsWith(":")) {
                acknowledged.add(name);
            }
        }
        return number;
    }

    private static void assertComplete(List<String> names, List<String> acknowledged) {
        assertThat(names).doesNotHaveDuplicates();
        for (String half : List.of("k/a", "k/z")) {
            assertThat(names)
                    .containsSubsequence(acknowledged.stream()
                            .filter(name -> name.startsWith(half))
                            .toList());
        }
    }

    @Test
    @Order(1)
    void clientsOfAllNodesMissNothingThroughEnablingASplitAndAMove() throws Exception {
        Map<String, WatchClient> watches = new HashMap<>();
        List<RedisSocket> subscribers = new ArrayList<>();
        List<RedisSocket> workers = new ArrayList<>();
        for (String node : cluster.nodes()) {
            watches.put(node, watch(node, "prefix=k/"));
            unsharded = position(Objects.requireNonNull(watches.get(node)));
            subscribers.add(subscriber(node, "PSUBSCRIBE k/*"));
            workers.add(blocked(node, "BLPOP jobs zz-jobs 0"));
        }
        List<String> acknowledged = new CopyOnWriteArrayList<>();
        AtomicBoolean stopped = new AtomicBoolean();
        Future<Integer> writer = meanwhile(() -> write(acknowledged, stopped));
        List<Runnable> steps = List.of(
                () -> {},
                cluster::enable,
                () -> cluster.split("k/m"),
                () -> cluster.move(HIGH, cluster.leader(HIGH), cluster.without(HIGH)),
                () -> cluster.without(HIGH));
        try {
            for (Runnable step : steps) {
                step.run();
                int before = acknowledged.size();
                ShardedCluster.until("writes go on", () -> acknowledged.size() > before + 10);
            }
        } finally {
            stopped.set(true);
        }
        writer.get();
        RedisSocket client = redis("b");
        assertThat(call(client, "MSET k/b last k/y last")).isEqualTo("+OK");
        call(client, "PUBLISH k/b last");
        call(client, "PUBLISH k/y last");
        call(client, "RPUSH zz-jobs 1 2 3 4");

        List<String> lines = writesUntil(Objects.requireNonNull(watches.remove("a")), "last");
        assertThat(lines).as("a trim is no change").noneMatch(line -> line.contains("delete"));
        assertThat(puts(lines.getLast())).hasSize(2);
        assertComplete(
                lines.stream()
                        .flatMap(line -> puts(line).stream())
                        .map(put -> put.group(1))
                        .toList(),
                acknowledged);
        for (WatchClient watch : watches.values()) {
            assertThat(writesUntil(watch, "last")).isEqualTo(lines);
        }
        for (RedisSocket subscriber : subscribers) {
            List<String> channels = new ArrayList<>();
            while (!channels.contains("k/b") || !channels.contains("k/y")) {
                channels.add(subscriber.reply().split(" ", -1)[6]);
            }
            assertComplete(channels, acknowledged);
        }
        List<String> jobs = new ArrayList<>();
        for (RedisSocket worker : workers) {
            jobs.add(worker.reply().replaceFirst(".* ", ""));
        }
        assertThat(jobs).containsExactlyInAnyOrder("1", "2", "3", "4");

        int resumed = 0;
        for (String node : cluster.nodes()) {
            String after = resumed == 0 ? unsharded : token(lines.get(resumed - 1));
            assertThat(writesUntil(watch(node, "prefix=k/&after=" + after), "last"))
                    .as("%s after %s", node, after)
                    .isEqualTo(lines.subList(resumed, lines.size()));
            resumed += lines.size() / 4;
        }
        String added = cluster.without(LOW);
        assertThat(writesUntil(watch(added, "prefix=k/&after=" + unsharded), "last"))
                .as("the node whose log begins at the move")
                .isEqualTo(lines);
    }

    @Test
    @Order(2)
    void accountsKeepTheirSumInEveryLine() throws Exception {
        requireShards();
        List<String> accounts = List.of("k/c1", "k/c2", "k/c3", "k/w1", "k/w2", "k/w3");
        WatchClient live = watch(cluster.without(HIGH), "prefix=k/");
        String after = position(live);
        List<Future<String>> tellers = new ArrayList<>();
        for (String node : cluster.nodes()) {
            RedisSocket client = redis(node);
            int seed = tellers.size();
            tellers.add(meanwhile(() -> {
                String script = "redis.call('DECRBY', KEYS[1], 7) return redis.call('INCRBY', KEYS[2], 7)";
                String reply = "";
                for (int i = 0; i < 30; i++) {
                    String from = accounts.get((seed + i) % accounts.size());
                    String to = accounts.get((seed + i + 1 + i % 5) % accounts.size());
                    reply = client.call("EVAL", script, "2", from, to);
                }
                return reply;
            }));
        }
        for (Future<String> teller : tellers) {
            assertThat(teller.get()).startsWith(":");
        }
        call(redis("a"), "MSET k/b end k/y end");

        List<String> lines = writesUntil(live, "end");
        Map<String, Long> balances = new HashMap<>();
        for (String line : lines.subList(0, lines.size() - 1)) {
            puts(line).forEach(put -> balances.put(put.group(1), Long.parseLong(put.group(2))));
            assertThat(balances.values().stream().mapToLong(each -> each).sum())
                    .as(line)
                    .isZero();
        }
        assertThat(balances).containsOnlyKeys(accounts);
        assertThat(writesUntil(watch(cluster.without(LOW), "prefix=k/&after=" + after), "end"))
                .isEqualTo(lines);
    }

    @Test
    @Order(3)
    void largeWritesArriveWholeOnEveryNode() throws IOException {
        requireShards();
        List<WatchClient> watches = new ArrayList<>();
        List<RedisSocket> subscribers = new ArrayList<>();
        for (String node : List.of(cluster.without(HIGH), cluster.leader(HIGH))) {
            watches.add(watch(node, "prefix=k/"));
            position(watches.getLast());
            subscribers.add(subscriber(node, "SUBSCRIBE k/x"));
        }
        RedisSocket client = redis("a");
        String script = "for i = 1, 8 do local text = string.rep(i, 300000) redis.call('SET', KEYS[1] .. i, text)"
                + " redis.call('PUBLISH', KEYS[1], string.rep(i, 60000)) end return 1";

        assertThat(client.call("EVAL", script, "1", "k/x")).isEqualTo(":1");
        assertThat(client.call("MSET", "k/d", "d".repeat(100_000), "k/x", "small"))
                .isEqualTo("+OK");
        assertThat(cluster.call(
                                "a",
                                "POST /v1/batch",
                                null,
                                "{\"do\":[{\"deleteRange\":{\"start\":\"k/d\",\"end\":\"k/y\"}}]}")
                        .status())
                .isEqualTo(200);

        for (WatchClient watch : watches) {
            assertThat(puts(watch.write()).stream().map(put -> put.group(2).length()))
                    .hasSize(8)
                    .containsOnly(300_000);
            assertThat(puts(watch.write()).stream().map(put -> put.group(1))).containsExactly("k/d", "k/x");
            assertThat(watch.write())
                    .contains("{\"start\":\"k/d\",\"end\":\"k/m\"}", "{\"start\":\"k/m\",\"end\":\"k/y\"}");
        }
        for (RedisSocket subscriber : subscribers) {
            for (int i = 1; i <= 8; i++) {
                assertThat(subscriber.reply().endsWith(" " + ("" + i).repeat(60_000)))
                        .as("message %d", i)
                        .isTrue();
            }
        }
    }

    /** The events of one script exceed what a user's subscribers may have waiting, so they read the logs again. */
    @Test
    @Order(3)
    void subscribersThatFallBehindGetAFloodOfTwoShardsInOrder() throws IOException {
        requireShards();
        RedisSocket subscriber = subscriber(cluster.without(HIGH), "PSUBSCRIBE ?-flood");
        String script = "for i = 0, 9999 do redis.call('PUBLISH', KEYS[1], ARGV[1] * 10000 + i) end return 1";
        List<Future<String>> publishers = new ArrayList<>();
        for (String channel : List.of("b-flood", "z-flood")) {
            RedisSocket client = redis("a");
            publishers.add(meanwhile(() -> {
                client.sendAll(IntStream.range(0, 3)
                        .mapToObj(i -> List.of("EVAL", script, "1", channel, "" + i))
                        .toList());
                return client.reply() + client.reply() + client.reply();
            }));
        }

        Map<String, Integer> counts = new HashMap<>();
        for (int i = 0; i < 60_000; i++) {
            String[] message = subscriber.reply().split(" ", -1);
            assertThat(Integer.parseInt(message[8])).isEqualTo(counts.merge(message[6], 1, Integer::sum) - 1);
        }
        assertThat(publishers).allSatisfy(replies -> assertThat(replies.get()).isEqualTo(":1:1:1"));
        call(redis("a"), "PUBLISH z-flood last");
        assertThat(subscriber.reply()).endsWith("last");
    }

    @Test
    @Order(4)
    void blockingCommandsWaitForKeysOfSeveralShards() throws IOException {
        requireShards();
        RedisSocket client = redis("a");
        for (int shard : List.of(LOW, HIGH)) {
            String node = cluster.without(shard);
            RedisSocket worker = blocked(node, "BLMPOP 0 2 z-urgent b-slow LEFT");
            client.call(
                    "EVAL",
                    "redis.call('RPUSH', KEYS[1], 's') redis.call('RPUSH', KEYS[2], 'u')",
                    "2",
                    "b-slow",
                    "z-urgent");
            assertThat(worker.reply()).isEqualTo("*2 $8 z-urgent *1 $1 u");
            assertThat(call(worker, "BLPOP z-urgent b-slow 0")).isEqualTo("*2 $6 b-slow $1 s");
            assertThat(call(worker, "BLPOP z-urgent b-slow 0.05")).isEqualTo("*-1");

            worker = blocked(node, "BLMOVE z-in b-out LEFT RIGHT 0");
            call(client, "RPUSH z-in job");
            assertThat(worker.reply()).isEqualTo("$3 job");
            assertThat(call(worker, "BRPOP b-out 0")).endsWith("job");

            worker = blocked(node, "BZPOPMIN b-scores z-scores 0");
            call(client, "ZADD b-scores 1 first");
            assertThat(worker.reply()).contains("first");

            call(client, "SET z-text text");
            assertThat(call(worker, "BLPOP b-slow z-text 0")).startsWith("-WRONGTYPE");
        }
    }

    @Test
    @Order(5)
    void readersOfStreamsWaitForNewEntriesOfSeveralShards() throws IOException {
        requireShards();
        RedisSocket client = redis("a");
        for (String stream : List.of("b-log", "z-log")) {
            call(client, "XADD " + stream + " * old old");
            call(client, "XGROUP CREATE " + stream + " team $");
        }
        String node = cluster.without(HIGH);

        RedisSocket reader = blocked(node, "XREAD BLOCK 0 STREAMS z-log b-log $ $");
        call(client, "XADD z-log * new one");
        assertThat(reader.reply()).contains("z-log", "one").doesNotContain("old", "b-log");

        String read = "XREADGROUP GROUP team ann BLOCK 0 STREAMS b-log z-log > >";
        assertThat(call(reader, read)).contains("one");
        reader = blocked(node, read);
        call(client, "XADD z-log * new two");
        assertThat(reader.reply()).contains("two").doesNotContain("one");
        assertThat(call(reader, read.replace("BLOCK 0", "BLOCK 50"))).isEqualTo("*-1");
    }

    @Test
    @Order(6)
    void channelsCountSubscribersAndReportExpiredKeys() throws IOException {
        requireShards();
        String node = cluster.without(HIGH);
        RedisSocket events = subscriber(node, "SUBSCRIBE __keyevent@0__:expired");
        RedisSocket ofKey = subscriber(node, "SUBSCRIBE __keyspace@0__:z-session");
        RedisSocket remote = subscriber(node, "SUBSCRIBE z-news");
        subscriber(cluster.leader(HIGH), "SUBSCRIBE z-news");
        RedisSocket client = redis(node);

        assertThat(call(client, "PUBSUB NUMSUB z-news")).endsWith(":2");
        assertThat(call(client, "PUBLISH z-news hello")).isEqualTo(":2");
        assertThat(remote.reply()).endsWith("hello");
        call(client, "SET z-session 1 PX 20");
        call(client, "SET b-session 1 PX 20");
        assertThat(ofKey.reply()).endsWith("expired");
        assertThat(Stream.of(events.reply(), events.reply()).map(reply -> reply.replaceFirst(".* ", "")))
                .containsExactlyInAnyOrder("b-session", "z-session");
    }

    @Test
    @Order(100) // The last one, since the setting stays.
    void keyspaceEventsReachANodeWithoutAReplicaAlsoDuringElections() throws IOException {
        requireShards();
        String node = cluster.without(HIGH);
        RedisSocket client = redis(node);
        assertThat(call(client, "CONFIG SET notify-keyspace-events KA")).isEqualTo("+OK");
        assertThat(call(client, "CONFIG GET notify-keyspace-events")).endsWith(" AK");
        RedisSocket ofKeys = subscriber(node, "PSUBSCRIBE __keyspace@0__:z-event*");
        RedisSocket all = subscriber(node, "PSUBSCRIBE _*:z-event");

        for (String leader : cluster.nodesOf(HIGH)) {
            cluster.transfer(HIGH, leader);
            for (String line : List.of("MSET b-event 1 z-event 1", "INCR z-event", "RENAME z-event b-event")) {
                assertThat(call(client, line)).doesNotStartWith("-");
            }
        }
        call(client, "SET z-event 1 PX 20");

        for (RedisSocket subscriber : List.of(ofKeys, all)) {
            for (String event : ("set incrby rename_from ".repeat(3) + "set expire expired").split(" ", -1)) {
                assertThat(subscriber.reply()).endsWith(" " + event);
            }
        }
    }

    private long revision(int shard) {
        return Objects.requireNonNull(cluster.host(cluster.leader(shard)).replica(shard))
                .store()
                .revision();
    }

    @Test
    @Order(7)
    void watchesThatCatchUpShareTheirPassOfEachShard() throws IOException {
        requireShards();
        String node = cluster.nodesOf(LOW).stream()
                .filter(cluster.nodesOf(HIGH)::contains)
                .findFirst()
                .orElseThrow();
        WatchClient live = watch(node, "prefix=k/");
        String after = position(live);
        RedisSocket client = redis(node);
        int writes = 100;
        for (int i = 1; i < writes; i++) {
            call(client, i % 10 == 0 ? "MSET k/a" + i + " v k/z" + i + " v" : "SET k/" + "az".charAt(i % 2) + i + " v");
        }
        call(client, "MSET k/a last k/z last");
        List<String> expected = writesUntil(live, "last");
        ExcerptCache excerpts = cluster.server(node).core().node().logs().excerpts();
        long before = excerpts.recordsRead();

        for (int i = 0; i < 30; i++) {
            assertThat(writesUntil(watch(node, "prefix=k/&after=" + after), "last"))
                    .isEqualTo(expected);
        }

        // A write across shards has several records, and an idle shard is raised.
        assertThat(excerpts.recordsRead() - before).isBetween((long) writes, 10L * writes);
        for (String other : List.of(cluster.without(LOW), cluster.without(HIGH))) {
            assertThat(writesUntil(watch(other, "prefix=k/&after=" + after), "last"))
                    .isEqualTo(expected);
        }
    }

    @Test
    @Order(7)
    void aWatchNeedsAndRaisesOnlyItsOwnShards() throws IOException {
        requireShards();
        String node = cluster.without(LOW);
        WatchClient wide = watch(node, "prefix=k/");
        position(wide);
        List<WatchClient> narrow = new ArrayList<>();
        for (int i = 0; i < 100; i++) {
            narrow.add(watch(node, "prefix=b/" + i + "/"));
            position(narrow.getLast());
        }
        RedisSocket client = redis(node);
        long idle = revision(HIGH);

        for (int i : IntStream.range(0, 100).filter(i -> i % 9 == 0).toArray()) {
            call(client, "SET b/" + i + "/key value");
            assertThat(narrow.get(i).write()).contains("b/" + i + "/key");
        }
        assertThat(revision(HIGH)).as("nothing has waited for the other shard").isEqualTo(idle);

        disks.hold(HIGH);
        call(client, "SET k/b held");
        call(client, "SET b/1/key free");
        assertThat(narrow.get(1).write()).contains("free");
        disks.release();
        assertThat(wide.write()).contains("held");
    }

    @Test
    @Order(7)
    void aSubscriberIsClosedIfTheReplicasConfirmTheirLeaderAndSendNoPages() throws Exception {
        requireShards();
        RedisSocket subscriber = subscriber(cluster.without(HIGH), "SUBSCRIBE k/z");
        byte[] refusal = new byte[1 + Long.BYTES + Integer.BYTES];
        refusal[0] = 1;
        for (String node : cluster.nodesOf(HIGH)) {
            intercept(node, MessageIds.FEED_PAGE, _ -> (_, _, reply) -> reply.answer(refusal));
        }

        assertThatThrownBy(subscriber::reply).isInstanceOfAny(EOFException.class, SocketException.class);
    }

    /** Replaces a handler of a node's replica of the high shard, until the test ends. */
    private void intercept(String node, int message, UnaryOperator<CallHandler> change) {
        RaftTransport transport =
                Objects.requireNonNull(cluster.host(node).replica(HIGH)).transport();
        CallHandler usual = Objects.requireNonNull(transport.ownHandler(message));
        transport.handle(message, change.apply(usual));
        clients.add(() -> transport.handle(message, usual));
    }

    @Test
    @Order(7)
    void readersGoOnWithTheNextReplicaWhenTheirsIsFrozen() throws IOException {
        requireShards();
        String node = cluster.without(HIGH);
        WatchClient watch = watch(node, "prefix=z-frozen");
        position(watch);
        RedisSocket subscriber = subscriber(node, "SUBSCRIBE z-frozen");
        RedisSocket worker = blocked(node, "BLPOP z-thawed 0");
        // The first replica that is asked keeps its connections, and answers neither the readers nor a probe.
        AtomicReference<@Nullable String> frozen = new AtomicReference<>();
        for (String holder : cluster.nodesOf(HIGH)) {
            for (int message : List.of(
                    MessageIds.FEED_PAGE, MessageIds.FEED_REVISION, MessageIds.FEED_LOOK, MessageIds.SHARD_LEADER)) {
                intercept(holder, message, usual -> (from, body, reply) -> {
                    if (from.equals(node) && message == MessageIds.FEED_PAGE) {
                        frozen.compareAndSet(null, holder);
                    }
                    if (!from.equals(node) || !holder.equals(frozen.get())) {
                        usual.handle(from, body, reply);
                    }
                });
            }
        }
        ShardedCluster.until("a replica is frozen", () -> frozen.get() != null);

        RedisSocket client = redis(cluster.leader(HIGH));
        for (String value : List.of("one", "two")) {
            call(client, "SET z-frozen " + value);
            call(client, "PUBLISH z-frozen " + value);
            assertThat(watch.write()).contains(value);
            assertThat(subscriber.reply()).endsWith(value);
        }
        call(client, "RPUSH z-thawed job");
        assertThat(worker.reply()).endsWith("job");
    }

    @Test
    @Order(8)
    void aPositionThatNoReplicaHasIsCompactedAndOneInTheFutureRaisesNothing() throws IOException {
        requireShards();
        String after = position(watch("a", "prefix=k/"));
        String future = after.replaceFirst("-.*", "-" + (revision(LOW) + 3_600_000_000L));
        assertThat(watch("a", "prefix=k/&after=" + future).status()).isEqualTo(410);
        assertThat(revision(HIGH)).isLessThan(revision(LOW) + 1_800_000_000L);

        call(redis("a"), "SET k/y lost");
        long lost = revision(HIGH);
        for (String node : cluster.nodesOf(HIGH)) { // Each may become the leader, which sends its own checkpoint.
            var store = Objects.requireNonNull(cluster.host(node).replica(HIGH)).store();
            ShardedCluster.until(node + " has the write", () -> store.revision() >= lost);
            store.state().flush();
        }
        for (String node : List.copyOf(cluster.nodesOf(HIGH))) {
            cluster.move(HIGH, node, cluster.without(HIGH));
        }
        cluster.without(HIGH);
        call(redis("a"), "SET k/y kept");

        for (String node : List.of(cluster.without(HIGH), cluster.leader(HIGH))) {
            WatchClient refused = watch(node, "prefix=k/&after=" + after);
            assertThat(refused.status()).isEqualTo(410);
            WatchClient oldest = watch(node, "prefix=k/&after=" + refused.header("varve-oldest-revision"));
            assertThat(oldest.write()).contains("kept");
        }
    }

    @Test
    @Order(8)
    void aNodeWithoutAReplicaGoesOnWhileEachReplicaRestarts() throws IOException {
        requireShards();
        String node = cluster.without(HIGH);
        WatchClient watch = watch(node, "prefix=z-restart");
        position(watch);
        RedisSocket subscriber = subscriber(node, "SUBSCRIBE z-restart");
        RedisSocket client = redis(node);

        for (String holder : cluster.nodesOf(HIGH)) {
            RedisSocket worker = blocked(node, "BLPOP z-work 0");
            cluster.stop(holder);
            assertThat(call(client, "SET z-restart " + holder)).isEqualTo("+OK");
            call(client, "PUBLISH z-restart " + holder);
            call(client, "RPUSH z-work " + holder);
            assertThat(puts(watch.write()).getFirst().group(2)).isEqualTo(holder);
            assertThat(subscriber.reply()).endsWith(" " + holder);
            assertThat(worker.reply()).endsWith(" " + holder);
            cluster.start(holder);
            cluster.awaitReady(holder);
            ShardedCluster.until(
                    holder + " serves",
                    () -> cluster.host(holder).replicas().stream()
                            .anyMatch(replica -> replica.shard() == HIGH && replica.isServing()));
        }
    }

    private Answer change(String line, @Nullable String secret, String body) throws IOException {
        Answer answer = cluster.call("a", line, secret, body);
        assertThat(answer.status()).as(answer.text()).isLessThan(300);
        return answer;
    }

    private String addUser(@Nullable String by, String name, String rights) throws IOException {
        change("PUT /v1/users/" + name, by, "{\"rights\":[" + rights + "]}");
        return change("POST /v1/users/" + name + "/secrets", by, "")
                .text()
                .replaceAll("(?s).*\"secret\":\"([^\"]*)\".*", "$1");
    }

    @Test
    @Order(9)
    void aUserGetsOnlyReadableChangesAndNoneAfterTheRemoval() throws IOException {
        requireShards();
        String root = addUser(null, "root", "{\"admin\":true}");
        String secret = addUser(root, "half", "{\"write\":\"k/z\"}");
        String bearer = "Authorization: Bearer " + secret + "\r\n";
        String node = cluster.without(HIGH);
        assertThat(watch(node, "prefix=k/", bearer).status()).isEqualTo(403);
        WatchClient watch = watch(node, "prefix=k/z", bearer);
        position(watch);
        RedisSocket subscriber = redis(node);
        RedisSocket worker = redis(node);
        RedisSocket client = redis("a");
        call(subscriber, "AUTH half " + secret);
        call(worker, "AUTH half " + secret);
        call(client, "AUTH root " + root);
        call(subscriber, "PSUBSCRIBE *");
        assertThat(call(worker, "BLPOP k/z-jobs k/a-jobs 0")).startsWith("-NOPERM");
        worker.sendAll(List.of(List.of("BLPOP", "k/z-jobs", "0")));

        call(client, "MSET k/a secret k/y secret k/z open");
        for (String message : List.of("k/a secret", "k/y secret", "k/z open")) {
            call(client, "PUBLISH " + message);
        }
        assertThat(watch.write()).contains("open").doesNotContain("secret");
        assertThat(subscriber.reply()).endsWith("open");

        change("DELETE /v1/users/half", root, "");
        call(client, "SET k/z secret");
        call(client, "PUBLISH k/z secret");
        call(client, "RPUSH k/z-jobs secret");
        assertThatThrownBy(watch::write).hasMessageContaining("not-allowed");
        assertThatThrownBy(subscriber::reply).isInstanceOf(IOException.class);
        assertThat(worker.reply()).startsWith("-NOAUTH");
        assertThat(call(client, "LPOP k/z-jobs")).endsWith("secret");
    }
}
