package dev.varve.sharding.replicas;

import static dev.varve.replication.node.InProcessCluster.NAMES;
import static dev.varve.replication.node.InProcessCluster.until;
import static dev.varve.sharding.replicas.HostedShards.bytes;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.node.InProcessCluster;
import dev.varve.replication.node.NodeHost;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.transfer.ByteRate;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.RequestId;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Intake;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sequencer.shards.MergePlan;
import dev.varve.sequencer.shards.WrongShard;
import dev.varve.sequencer.sharing.ThreadShare;
import dev.varve.sharding.leader.ShardLeader;
import dev.varve.sharding.protocol.MergeOrders;
import dev.varve.sharding.protocol.MergeStatus;
import dev.varve.sharding.protocol.MergeStatus.State;
import dev.varve.sharding.protocol.PageReply;
import dev.varve.sharding.protocol.PageRequest;
import dev.varve.sharding.protocol.ShardCalls;
import dev.varve.sharding.protocol.ShardCodec;
import dev.varve.sharding.protocol.ShardReply;
import dev.varve.sharding.protocol.ShardRequest;
import dev.varve.storage.Store;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Real replicas merge the shards 1 and 2, whose boundary is m. The test gives the orders of the job. */
@Timeout(180)
@Tag("proof")
class MergeTest {

    private static final int LOWER = 1;
    private static final int UPPER = 2;
    private static final int MERGED = 3;

    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final Map<Integer, Descriptor> known = new ConcurrentSkipListMap<>();
    private final Map<String, ShardHost> hosts = new ConcurrentHashMap<>();

    /** The revision of the last write of each key. */
    private final Map<String, Long> revisions = new ConcurrentHashMap<>();

    private InProcessCluster cluster;
    private HostedShards shards;
    private volatile boolean writes = true;

    /** Calls the leaders within this process. */
    private final class Calls implements ShardCalls, ShardPlaces {

        @Override
        public @Nullable Descriptor shardWith(byte[] key) {
            return known.values().stream()
                    .filter(shard -> shard.has(key))
                    .reduce((_, newer) -> newer)
                    .orElse(null);
        }

        @Override
        public void learn(Descriptor descriptor) {
            known.merge(descriptor.id(), descriptor, Descriptor::newer);
            descriptor.children().forEach(child -> known.putIfAbsent(child.id(), descriptor.first(child)));
        }

        @Override
        public void call(int shard, ShardRequest sent, Consumer<ShardReply> reply) {
            ShardRequest request = ShardCodec.decodeRequest(ShardCodec.encode(sent));
            ShardReplica replica = leader(shard);
            if (replica == null) {
                reply.accept(new ShardReply.Unavailable("no leader"));
            } else if (request instanceof ShardRequest.Prepare prepare) {
                replica.requireLevel(
                        prepare.level(), HostedShards.soon(), _ -> of(replica).handle(request, reply));
            } else {
                of(replica).handle(request, reply);
            }
        }

        @Override
        public void later(Runnable task, long millis) {
            CompletableFuture.delayedExecutor(millis, TimeUnit.MILLISECONDS).execute(task);
        }

        @Override
        public long nanos() {
            return System.nanoTime();
        }

        @Override
        public Executor waitingThreads() {
            return threads;
        }

        @Override
        public List<Integer> shards() {
            return List.of();
        }

        @Override
        public List<String> nodes(int shard) {
            return NAMES;
        }

        @Override
        public List<String> voters(int shard) {
            return List.of();
        }
    }

    @BeforeEach
    void split() throws Exception {
        cluster = InProcessCluster.with(node -> install(ShardHost.install(node)));
        shards = new HostedShards(cluster);
        shards.enable();
        List<String> members = shards.report("n1", LOWER).voters();
        until(
                "the shard is split",
                () -> isCommitted(LOWER, (it, done) -> it.split(1, bytes("m"), UPPER, members, done)));
        NAMES.forEach(node -> shards.awaitUpToDate(node, UPPER));
    }

    private void install(ShardHost host) {
        Calls calls = new Calls();
        hosts.put(host.node(), host);
        host.use(calls);
        host.nodeHost().listen(new NodeHost.Listener() {
            @Override
            public void started(ShardReplica replica) {
                if (replica.shard() != 0) {
                    ShardParts.serve(replica, calls, new ThreadShare(2), () -> {});
                }
            }

            @Override
            public void ended(ShardReplica replica) {}
        });
    }

    @AfterEach
    void close() {
        writes = false;
        cluster.close();
        threads.shutdownNow();
    }

    private @Nullable ShardReplica leader(int shard) {
        return hosts.values().stream()
                .map(host -> host.replica(shard))
                .filter(replica -> replica != null && replica.requests().decides())
                .findAny()
                .orElse(null);
    }

    private static ShardLeader of(ShardReplica replica) {
        return Objects.requireNonNull(ShardParts.leader(replica));
    }

    private interface Order {
        void give(ShardLeader leader, Consumer<Outcome> done);
    }

    private boolean isCommitted(int shard, Order order) {
        ShardReplica replica = leader(shard);
        return replica != null
                && HostedShards.<Outcome>result(done -> order.give(of(replica), done)) instanceof Outcome.Committed;
    }

    /** Repeats an order until its answer is the wanted one. */
    private <T> T orderUntil(
            int shard, Function<MergeOrders, CompletableFuture<T>> order, Function<T, Boolean> wanted) {
        AtomicReference<T> last = new AtomicReference<>();
        until("an order to shard " + shard + " has its answer", () -> {
            ShardReplica replica = leader(shard);
            T answer = replica == null
                    ? null
                    : order.apply(of(replica).merges()).exceptionally(_ -> null).join();
            last.set(answer);
            return answer != null && wanted.apply(answer);
        });
        return Objects.requireNonNull(last.get());
    }

    private MergeStatus orderUntil(
            int shard, State state, Function<MergeOrders, CompletableFuture<MergeStatus>> order) {
        return orderUntil(shard, order, status -> status.state() == state);
    }

    /** Sends a named command to the owner of its key until it is committed, as a router does. */
    private long submit(Command command) {
        long[] revision = {0};
        until("a command is committed", () -> {
            Descriptor owner = new Calls().shardWith(command.homeKey());
            ShardReplica replica = owner == null ? null : leader(owner.id());
            Outcome outcome = replica == null
                    ? null
                    : HostedShards.<Outcome>result(done -> replica.requests().decide(command, done));
            if (outcome instanceof Outcome.Committed done) {
                revision[0] = done.revision();
            }
            return revision[0] != 0;
        });
        return revision[0];
    }

    private static Command named(String name, Write write) {
        Command plain = write.command(Sender.ANONYMOUS);
        return plain.named(RequestId.ofClient(bytes(name), plain));
    }

    private static Command put(String key, String name, int length) {
        return named(name, new Write().put(bytes(key), new byte[length], Duration.ofHours(1)));
    }

    private void fill(String prefix, int keys, int length) {
        for (int i = 0; i < keys; i++) {
            revisions.put(prefix + i, submit(put(prefix + i, prefix + i, length)));
        }
    }

    private Future<?> writeAllTheTime(String prefix) {
        return threads.submit(() -> {
            for (int i = 0; writes; i++) {
                String key = prefix + i % 50;
                long revision = submit(put(key, prefix + "/" + i, 100));
                Long before = revisions.put(key, revision);
                assertThat(revision).isGreaterThan(before == null ? 0 : before);
            }
        });
    }

    private MergePlan plan(long job, int target, int source) {
        return new MergePlan(
                job,
                MERGED,
                ShardParts.view(shards.replica("n1", target)).descriptor().version(),
                known.get(source),
                0);
    }

    private Store current(String node, int shard) {
        until("shard " + shard + " is current on " + node, () -> {
            ShardReplica replica = shards.replica(node, shard);
            return HostedShards.failure(done -> replica.awaitCurrent(Consistency.LINEARIZABLE, System.nanoTime(), done))
                    == null;
        });
        return shards.replica(node, shard).store();
    }

    @Test
    void twoShardsMergeUnderWritesAndKeepTheirRevisionsAndRequests() throws Exception {
        fill("c", 5, 10);
        fill("x", 30, 200_000);
        long usersRevision = current("n1", 0).revision();
        until(
                "the source has a later row of users",
                () -> HostedShards.<Boolean>result(
                        done -> ShardHost.of(cluster.node("n1")).userSpread().require(UPPER, usersRevision, done)));
        List<Future<?>> writers = List.of(writeAllTheTime("a"), writeAllTheTime("z"));
        MergePlan plan = plan(1, LOWER, UPPER);

        orderUntil(LOWER, orders -> orders.open(plan), status -> status.copiedBytes() > 0);
        cluster.stopAll();
        cluster.startAll();
        MergeStatus ready = orderUntil(LOWER, State.READY, orders -> orders.open(plan));
        List<String> members = shards.report("n1", LOWER).voters();
        orderUntil(LOWER, State.MERGED, orders -> orders.commit(plan, members));
        until("the merged shard is trimmed", () -> isCommitted(MERGED, (leader, done) -> leader.trim(1, done)));
        writes = false;
        for (Future<?> writer : writers) {
            writer.get();
        }

        assertThat(ready.copiedBytes()).isGreaterThan(6_000_000);
        orderUntil(LOWER, MergeOrders::mayBeDeleted, may -> may);
        orderUntil(UPPER, MergeOrders::mayBeDeleted, may -> may);
        for (String node : NAMES) {
            Store merged = current(node, MERGED);
            revisions.forEach((key, revision) ->
                    assertThat(merged.keyRevision(bytes(key))).as(key).isEqualTo(revision));
            assertThat(merged.get(bytes("x29"))).hasSize(200_000);
            assertThat(shards.replica(node, MERGED).usersRevision()).isGreaterThanOrEqualTo(usersRevision);
            assertThat(ShardParts.view(shards.replica(node, MERGED)).intake()).isNull();
            assertThatAllNameOneRevision(node);
        }
        assertThat(submit(put("x7", "x7", 200_000))).as("a repetition").isEqualTo(revisions.get("x7"));
        for (int retired : List.of(LOWER, UPPER)) {
            assertThat(shards.submit("n1", retired, put("x", "late", 1)))
                    .isInstanceOfSatisfying(
                            Outcome.Failed.class,
                            failed ->
                                    assertThat(WrongShard.of(failed.failure())).matches(Descriptor::isRetired));
        }
    }

    private void assertThatAllNameOneRevision(String node) {
        Merge merge = Objects.requireNonNull(
                ShardParts.view(shards.replica(node, MERGED)).descriptor().mergedFrom());
        long revision = ShardParts.view(shards.replica(node, MERGED)).mergeRevision(merge);
        for (int retired : List.of(LOWER, UPPER)) {
            var _ = current(node, retired);
            assertThat(ShardParts.view(shards.replica(node, retired)).mergeRevision(merge))
                    .isPositive()
                    .isEqualTo(revision);
        }
    }

    private MergePages pagesOfLowerShard() {
        return new MergePages(
                (HostedReplica) shards.replica("n1", LOWER),
                shards.host("n1").peers(),
                shards.host("n1").nodeHost().timers(),
                new ByteRate(Ticker.system(), 1));
    }

    @Test
    void afterALargePageTheNextOneWaitsForMemoryBeforeItIsFetched() {
        fill("x", 1, 3 << 20);
        NAMES.forEach(node -> current(node, UPPER));
        MergePages pages = pagesOfLowerShard();
        PageRequest first = new PageRequest(plan(1, LOWER, UPPER), Intake.Position.START, 0);
        assertThat(fetch(pages, first).join().changes().frames()).hasSizeGreaterThan(3 << 20);

        Allocator allocator = current("n1", LOWER).state().environment().allocator();
        CompletableFuture<PageReply.Page> second;
        try (Account forwarded = allocator.open(Purpose.PEER)) {
            forwarded.adopt(allocator.sureBytes(Purpose.PEER));
            second = fetch(pages, first);
            until("the page waits or has come", () -> allocator.isWanted(Purpose.PEER) || second.isDone());
            assertThat(second).isNotDone();
        }
        assertThat(second.join().changes().frames()).hasSizeGreaterThan(3 << 20);
    }

    private static CompletableFuture<PageReply.Page> fetch(MergePages pages, PageRequest request) {
        CompletableFuture<PageReply> page = new CompletableFuture<>();
        pages.fetch(request, (reply, free) -> {
            free.run();
            page.complete(reply);
        });
        return page.thenApply(PageReply.Page.class::cast);
    }

    @Test
    void aCancelDeletesTheCopyAndAChangedSourceIsNoticed() {
        fill("c", 5, 10);
        fill("x", 5, 10);
        MergePlan plan = plan(1, UPPER, LOWER);
        orderUntil(UPPER, State.READY, orders -> orders.open(plan));
        assertThat(current("n2", UPPER).keyRevision(bytes("c1"))).isEqualTo(revisions.get("c1"));

        MergePages pages = pagesOfLowerShard();
        PageRequest beforeTheLog = new PageRequest(plan(1, LOWER, UPPER), new Intake.Position(1, 0, new byte[0]), 0);
        assertThat(HostedShards.<PageReply>result(done -> pages.fetch(beforeTheLog, (reply, _) -> done.accept(reply))))
                .isInstanceOf(PageReply.Compacted.class);

        List<String> members = shards.report("n1", LOWER).voters();
        until("the source is split", () -> isCommitted(LOWER, (it, done) -> it.split(2, bytes("b"), 4, members, done)));
        orderUntil(UPPER, State.CHANGED, orders -> orders.open(plan));
        orderUntil(UPPER, State.CANCELLED, orders -> orders.cancel(plan));

        for (String node : NAMES) {
            assertThat(current(node, UPPER).get(bytes("c1"))).isNull();
            assertThat(current(node, UPPER).get(bytes("x1"))).isNotNull();
            assertThat(ShardParts.view(shards.replica(node, UPPER)).intake()).matches(intake -> !intake.isOpen());
        }
    }
}
