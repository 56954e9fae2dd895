package dev.varve.server;

import static dev.varve.server.ShardedCluster.until;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.rpc.Tasks;
import dev.varve.replication.transport.CallHandler;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.shards.Intake;
import dev.varve.sequencer.shards.PinRow;
import dev.varve.sharding.admin.ShardAdmin;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.jobs.BalancerChange;
import dev.varve.sharding.protocol.ShardCodec;
import dev.varve.sharding.protocol.ShardRequest;
import dev.varve.sharding.replicas.ShardParts;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The four readers of the log on four nodes, while the two shards at "k/m" merge. Each test begins with both. */
@Tag("proof")
@Timeout(180)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@SuppressWarnings("NullAway.Init")
class ShardedMergeFeedsTest {

    private static final List<String> HALVES = List.of("k/a", "k/z");
    private static final Pattern KEY = Pattern.compile("\"key\":\"([^\"]*)\"");
    private static final String WRITE = "redis.call('SET', KEYS[1], 'v') return redis.call('PUBLISH', KEYS[1], 'm')";

    private final List<AutoCloseable> opened = new CopyOnWriteArrayList<>();
    private final List<String> written = new CopyOnWriteArrayList<>();
    private ShardedCluster cluster;
    private int names;

    @BeforeAll
    void start(@TempDir Path directory) throws IOException {
        cluster = ShardedCluster.start(directory, 4);
        assertThat(redis("a").call("CONFIG", "SET", "notify-keyspace-events", "KA"))
                .isEqualTo("+OK");
    }

    @BeforeEach
    void split() throws IOException {
        if (cluster.shardOf("k/a") == cluster.shardOf("k/z")) {
            cluster.split("k/m");
        }
        assertThat(redis("a").call("MSET", "k/a-copied", "old", "k/z-copied", "old"))
                .isEqualTo("+OK");
        written.clear();
    }

    @AfterEach
    void closeClients() throws Exception {
        for (AutoCloseable each : opened) {
            each.close();
        }
        opened.clear();
    }

    @AfterAll
    void stop() {
        cluster.close();
    }

    private RedisSocket redis(String node) throws IOException {
        RedisSocket client = cluster.redis(node);
        opened.add(client);
        return client;
    }

    private WatchClient watch(String node, String query) throws IOException {
        WatchClient watch = new WatchClient(cluster.http(node), "?heartbeat=1s&prefix=k/" + query);
        opened.add(watch);
        return watch;
    }

    private static String token(String line) {
        return line.replaceFirst("^\\{\"revision\":\"([^\"]*)\".*", "$1");
    }

    private static long revision(String token) {
        return Long.parseLong(token.replaceFirst(".*-", ""));
    }

    /** Sets and publishes a new name in each half. */
    private void writeBoth(RedisSocket client) throws IOException {
        for (String half : HALVES) {
            String name = half + names++;
            assertThat(client.call("EVAL", WRITE, "1", name)).startsWith(":");
            written.add(name);
        }
    }

    /** Checks that a reader has got the written names once, and those of each half in order. */
    private static void assertGot(List<String> got, List<String> wanted) {
        assertThat(got).containsExactlyInAnyOrderElementsOf(wanted);
        for (String half : HALVES) {
            assertThat(got)
                    .containsSubsequence(wanted.stream()
                            .filter(name -> name.startsWith(half))
                            .toList());
        }
    }

    /** Checks that a watch reports just these names, and returns its lines. */
    private static List<String> assertWatched(WatchClient watch, List<String> wanted) throws IOException {
        assertThat(watch.status()).isEqualTo(200);
        List<String> got = new ArrayList<>();
        List<String> lines = new ArrayList<>();
        while (got.size() < wanted.size()) {
            lines.add(watch.write());
            KEY.matcher(lines.getLast()).results().forEach(key -> got.add(key.group(1)));
        }
        assertThat(lines).noneMatch(line -> line.contains("delete"));
        assertThat(lines.stream().map(line -> revision(token(line)))).isSorted().doesNotHaveDuplicates();
        assertGot(got, wanted);
        return lines;
    }

    /** One client of each kind on a node. */
    private final class Readers {
        final WatchClient watch;
        final String start;
        final RedisSocket subscriber;
        final RedisSocket events;
        final RedisSocket cache;
        final List<RedisSocket> workers = new ArrayList<>();

        Readers(String node) throws IOException {
            watch = watch(node, "");
            start = token(requireNonNull(watch.line()));
            subscriber = redis(node);
            assertThat(subscriber.call("PSUBSCRIBE", "k/*")).endsWith(":1");
            events = redis(node);
            assertThat(events.call("PSUBSCRIBE", "__keyspace@0__:k/*")).endsWith(":1");
            cache = redis(node);
            cache.call("HELLO", "3");
            assertThat(cache.call("CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "k/"))
                    .isEqualTo("+OK");
            for (String list : List.of("b-jobs", "z-jobs")) {
                workers.add(redis(node));
                workers.getLast().sendAll(List.of(List.of("BLPOP", list, "0")));
            }
        }

        void assertGotAll() throws IOException {
            assertWatched(watch, written);
            for (RedisSocket client : List.of(subscriber, events, cache)) {
                List<String> got = new ArrayList<>();
                while (got.size() < written.size()) {
                    String reply = client.reply();
                    assertThat(reply).containsPattern("k/[az]\\d");
                    Pattern.compile("k/[az]\\S*").matcher(reply).results().forEach(name -> got.add(name.group()));
                }
                assertGot(got, written);
            }
            for (RedisSocket worker : workers) {
                assertThat(worker.reply()).endsWith(" job");
            }
        }
    }

    private List<Readers> readers() throws IOException {
        List<Readers> all = new ArrayList<>();
        for (String node : cluster.nodes()) {
            all.add(new Readers(node));
        }
        return all;
    }

    private void assertGotAll(List<Readers> all) throws IOException {
        RedisSocket client = redis("a");
        writeBoth(client);
        for (int i = 0; i < all.size(); i++) {
            client.call("RPUSH", "b-jobs", "job");
            client.call("RPUSH", "z-jobs", "job");
        }
        for (Readers readers : all) {
            readers.assertGotAll();
        }
    }

    // ---- Merges ----

    private ShardAdmin admin() {
        return cluster.shards("a").admin();
    }

    private static long deadline() {
        return System.nanoTime() + TimeUnit.SECONDS.toNanos(60);
    }

    /** Repeats the request while a replica lags. */
    private Job beginMerge() {
        List<Job> begun = new ArrayList<>();
        until(
                "the merge begins",
                () -> admin().merge(cluster.shardOf("k/a"), cluster.shardOf("k/z"), Sender.SYSTEM, deadline())
                        .handle((job, refusal) -> refusal == null && begun.add(job))
                        .join());
        return begun.getFirst();
    }

    private void await(Job job, Job.Step end) {
        for (String node : cluster.nodes()) {
            assertThat(cluster.shards(node)
                            .admin()
                            .await(job.number(), deadline())
                            .join()
                            .step())
                    .isEqualTo(end);
        }
    }

    private ShardReplica leader(int shard) {
        return requireNonNull(cluster.host(cluster.leader(shard)).replica(shard));
    }

    /** Loses some messages between the leaders of both halves, until the result is set. */
    private AtomicBoolean lose(Predicate<ShardRequest> which) {
        int low = cluster.shardOf("k/a");
        int high = cluster.shardOf("k/z");
        String taken = cluster.leader(low);
        cluster.transfer(
                high,
                cluster.nodesOf(high).stream()
                        .filter(node -> !node.equals(taken))
                        .findFirst()
                        .orElseThrow());
        AtomicBoolean healed = new AtomicBoolean();
        opened.add(() -> healed.set(true));
        for (int shard : List.of(low, high)) {
            RaftTransport transport = leader(shard).transport();
            CallHandler usual = requireNonNull(transport.ownHandler(MessageIds.SHARD_CALL));
            transport.handle(MessageIds.SHARD_CALL, (from, body, reply) -> {
                if (healed.get() || !which.test(ShardCodec.decodeRequest(body))) {
                    usual.handle(from, body, reply);
                } else {
                    reply.fail("lost");
                }
            });
        }
        return healed;
    }

    private static void loseAnswersToPrepares(RaftTransport transport, AtomicBoolean healed) {
        CallHandler usual = requireNonNull(transport.ownHandler(MessageIds.SHARD_CALL));
        transport.handle(MessageIds.SHARD_CALL, (from, body, reply) -> {
            CallHandler.Reply lost = new CallHandler.Reply() {
                @Override
                public void answer(byte[] answer) {
                    fail("lost");
                }

                @Override
                public void fail(String why) {
                    reply.fail(why);
                }
            };
            boolean isLost = !healed.get() && ShardCodec.decodeRequest(body) instanceof ShardRequest.Prepare;
            usual.handle(from, body, isLost ? lost : reply);
        });
    }

    @Test
    @Order(1)
    void readersMissAndRepeatNothingWhileOneBoundaryIsMergedTwice() throws Exception {
        List<Readers> all = readers();
        AtomicBoolean stopped = new AtomicBoolean();
        RedisSocket client = redis("b");
        FutureTask<Boolean> writer = new FutureTask<>(() -> {
            while (!stopped.get()) {
                writeBoth(client);
            }
            return true;
        });
        Thread.ofPlatform().daemon().start(writer);
        Runnable merge = () -> await(beginMerge(), Job.Step.DONE);
        try {
            for (Runnable step : List.of(merge, () -> cluster.split("k/m"), merge)) {
                step.run();
                int before = written.size();
                until("writes go on", () -> written.size() > before + 10 || writer.isDone());
            }
        } finally {
            stopped.set(true);
        }
        writer.get();

        assertGotAll(all);
        String after = all.getFirst().start;
        List<String> lines = assertWatched(watch("a", "&after=" + after), written);
        for (int i = 1; i < cluster.nodes().size(); i++) {
            int first = i * lines.size() / 4;
            WatchClient resumed = watch(cluster.nodes().get(i), "&after=" + token(lines.get(first - 1)));
            for (String line : lines.subList(first, lines.size())) {
                assertThat(resumed.write()).isEqualTo(line);
            }
        }
    }

    /** A feed that continued at the revision of the finish, or at one of the frozen source, would miss these writes. */
    @Test
    @Order(2)
    void writesOfTheMergedShardArriveAlthoughTheSourceFinishesAfterThem() throws IOException {
        List<Readers> all = readers();
        AtomicBoolean healed =
                lose(request -> request instanceof ShardRequest.Finish || request instanceof ShardRequest.Ask);
        Job job = beginMerge();
        ShardReplica target = leader(job.shard());
        until("the merge is decided", () -> ShardParts.view(target).descriptor().isRetired());
        writeBoth(redis(cluster.leader(job.child())));
        ShardReplica source = leader(job.partner());
        long merged = leader(job.child()).store().revision();
        byte[] unused = PinRow.key("unused".getBytes(UTF_8));
        while (source.store().revision() <= merged) {
            Tasks.await(done -> source.writeRows(
                    source.leadingTerm(),
                    frames -> frames.add(FrameKind.DELETE, frames.frames() == 0, Frames.SYSTEM, unused, new byte[0]),
                    done));
        }
        for (String node : cluster.nodesOf(job.partner())) {
            ShardReplica replica = requireNonNull(cluster.host(node).replica(job.partner()));
            until(node + " has passed the writes", () -> replica.store().revision() > merged);
        }
        assertThat(ShardParts.view(source).prepared().frozen()).isNotNull();

        healed.set(true);

        await(job, Job.Step.DONE);
        assertGotAll(all);
        assertWatched(watch(cluster.without(job.partner()), "&after=" + all.getFirst().start), written);
    }

    @Test
    @Order(3)
    void neitherTheCopyOfACancelledMergeNorItsDeleteIsAnEvent() throws IOException {
        List<Readers> all = readers();
        lose(request -> request instanceof ShardRequest.Lock);
        Job job = beginMerge();
        writeBoth(redis("a"));
        ShardReplica target = leader(job.shard());
        until("the source is copied", () -> {
            Intake intake = ShardParts.view(target).intake();
            return intake != null && intake.isOpen() && intake.position().isScanned();
        });
        writeBoth(redis("a"));

        var _ = admin().cancel(job.number(), Sender.SYSTEM, deadline()).join();

        await(job, Job.Step.CANCELLED);
        assertGotAll(all);
        assertWatched(watch("b", "&after=" + all.getFirst().start), written);
    }

    @Test
    @Order(4)
    void aWatchResumesOnAReplicaThatHasNotAppliedTheMerge() throws IOException {
        String after = token(requireNonNull(watch("a", "").line()));
        writeBoth(redis("a"));
        AtomicBoolean healed =
                lose(request -> request instanceof ShardRequest.Finish || request instanceof ShardRequest.Ask);
        Job job = beginMerge();
        ShardReplica target = leader(job.shard());
        until("the merge is decided", () -> ShardParts.view(target).descriptor().isRetired());
        List<String> leaders = List.of(cluster.leader(job.shard()), cluster.leader(job.partner()));
        String lagging = cluster.nodesOf(job.partner()).stream()
                .filter(node -> !leaders.contains(node))
                .findFirst()
                .orElseThrow();
        cluster.stop(lagging);
        healed.set(true);
        writeBoth(redis(leaders.getFirst()));

        cluster.start(lagging);
        cluster.awaitReady(lagging);

        assertWatched(watch(lagging, "&after=" + after), written);
        await(job, Job.Step.DONE);
    }

    /** It lasts for more heartbeats than a watch or a subscriber would wait for a leader. */
    @Test
    @Order(5)
    void aMergeThatFreezesItsSourceForLongEndsNoReader() throws IOException {
        List<Readers> all = readers();
        AtomicBoolean healed =
                lose(request -> request instanceof ShardRequest.Finish || request instanceof ShardRequest.Ask);
        for (String half : HALVES) {
            loseAnswersToPrepares(leader(cluster.shardOf(half)).transport(), healed);
        }
        Job job = beginMerge();
        ShardReplica frozen = leader(job.partner());
        until("the source is frozen", () -> ShardParts.view(frozen).prepared().frozen() != null);

        for (int heartbeats = 0; heartbeats < 14; heartbeats++) {
            assertThat(all.getFirst().watch.line()).doesNotContain("\"end\"");
        }
        assertThat(ShardParts.view(leader(job.shard())).descriptor().isRetired())
                .isFalse();
        healed.set(true);

        await(job, Job.Step.DONE);
        assertGotAll(all);
    }

    @Test
    @Order(6) // The last one, since the setting stays.
    void aPositionInAGoneParentIsCompacted() throws IOException {
        List<Readers> all = readers();
        writeBoth(redis("a"));
        int early = written.size();
        Job job = beginMerge();
        await(job, Job.Step.DONE);
        writeBoth(redis("a"));

        admin().setBalancer(new BalancerChange(true, null, null, Duration.ofSeconds(1)), Sender.SYSTEM, deadline())
                .join();
        for (String node : cluster.nodes()) {
            for (int parent : List.of(job.shard(), job.partner())) {
                until(
                        "shard " + parent + " has left " + node,
                        () -> cluster.shards(node).map().catalogue().isGone(parent)
                                && cluster.host(node).replica(parent) == null);
            }
        }

        assertGotAll(all);
        for (String node : List.of(cluster.leader(job.child()), cluster.without(job.child()))) {
            WatchClient refused = watch(node, "&after=" + all.getFirst().start);
            assertThat(refused.status()).isEqualTo(410);
            WatchClient oldest = watch(node, "&after=" + refused.header("varve-oldest-revision"));
            assertWatched(oldest, written.subList(early, written.size()));
        }
    }
}
