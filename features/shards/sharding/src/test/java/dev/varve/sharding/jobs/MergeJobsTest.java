package dev.varve.sharding.jobs;

import static dev.varve.sequencer.Sender.SYSTEM;
import static dev.varve.sharding.jobs.Scene.bytes;
import static dev.varve.sharding.jobs.SimulatedCluster.DATA;
import static dev.varve.sharding.jobs.SimulatedCluster.refusal;
import static dev.varve.sharding.jobs.SimulatedCluster.soon;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.node.NodeHost;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.rpc.Peers;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sequencer.shards.Intake;
import dev.varve.sequencer.users.SettingChange;
import dev.varve.sequencer.users.User;
import dev.varve.sequencer.users.UserOutcome;
import dev.varve.sharding.Shards;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.catalogue.Job.Step;
import dev.varve.sharding.catalogue.ShardMap;
import dev.varve.sharding.jobs.Order.Merge.Verb;
import dev.varve.sharding.protocol.MergeStatus;
import dev.varve.sharding.protocol.ShardReply;
import dev.varve.sharding.protocol.ShardRequest;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.sharding.replicas.ShardParts;
import dev.varve.testkit.Seeds;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Merges on clusters in this process, while a client writes. */
@Tag("proof")
@Timeout(240)
class MergeJobsTest {

    private final RandomGenerator random = Seeds.random(Seeds.first());
    private SimulatedCluster cluster = new SimulatedCluster(0);

    MergeJobsTest() throws IOException {}

    @AfterEach
    void close() {
        cluster.close();
    }

    private void begin(int nodes, String... boundaries) throws IOException {
        cluster = new SimulatedCluster(nodes).begin();
        cluster.putEverywhere("first");
        cluster.enable();
        List.of(boundaries).forEach(this::split);
    }

    private void split(String key) {
        cluster.run("a", admin -> admin.splitAt(bytes(key), SYSTEM, soon()));
    }

    private int shardWith(String key) {
        return requireNonNull(cluster.catalogue().listedWith(bytes(key))).id();
    }

    /** Begins to merge the shards of two keys. */
    private Job merge(String one, String other) {
        return cluster.admin("a")
                .merge(shardWith(one), shardWith(other), SYSTEM, soon())
                .join();
    }

    private Job awaitEnd(long job) {
        cluster.until("job " + job + " has ended", () -> {
            Job now = cluster.catalogue().job(job);
            return now != null && !now.isRunning();
        });
        return requireNonNull(cluster.catalogue().job(job));
    }

    private void restBriefly() {
        cluster.admin("a")
                .setBalancer(new BalancerChange(null, null, null, Duration.ofSeconds(1)), SYSTEM, soon())
                .join();
    }

    /** Waits until all retired shards are gone, and no node has their files. Then checks the keys. */
    private void verifyAfterDeletion() throws IOException {
        cluster.awaitCatalogue();
        cluster.until("no shard is retired", () -> cluster.catalogue().retired().isEmpty());
        Catalogue catalogue = cluster.catalogue();
        for (String name : cluster.names) {
            ShardHost host = ShardHost.of(cluster.node(name));
            cluster.until(
                    name + " has deleted the gone shards",
                    () -> host.reports().stream().noneMatch(report -> catalogue.isGone(report.shard())));
            for (int shard = 1; shard < catalogue.nextShardId(); shard++) {
                assertThat(catalogue.isGone(shard) && cluster.disk(name).exists(DATA.resolve("shards/" + shard)))
                        .as("%s has files of the gone shard %d", name, shard)
                        .isFalse();
            }
        }
        cluster.verify();
    }

    private CompletableFuture<Outcome> submit(String node, String key) {
        CompletableFuture<Outcome> outcome = new CompletableFuture<>();
        Shards.of(cluster.node(node))
                .router()
                .submit(new Write().put(bytes(key), bytes(key)).command(Sender.ANONYMOUS), soon(), outcome::complete);
        return outcome;
    }

    private Outcome route(String node, String key) {
        return submit(node, key).join();
    }

    private ShardReply call(int shard, ShardRequest request) {
        CompletableFuture<ShardReply> reply = new CompletableFuture<>();
        Shards.of(cluster.node("a")).calls().call(shard, request, reply::complete);
        return reply.join();
    }

    @Test
    void twoMergesRunAtOnceAndTheirShardsAreDeleted() throws IOException {
        begin(3, "g", "m", "t");
        assertThat(cluster.catalogue().pins()).containsExactly(bytes("g"), bytes("m"), bytes("t"));
        assertThat(route("b", "n/routed")).isInstanceOf(Outcome.Committed.class);
        Job lower = merge("a", "g");
        Job upper = merge("m", "t");
        assertThat(List.of(awaitEnd(lower.number()), awaitEnd(upper.number())))
                .map(Job::step)
                .containsOnly(Step.DONE);
        assertThat(cluster.catalogue().pins()).containsExactly(bytes("m"));
        assertThat(route("b", "n/routed")).isInstanceOf(Outcome.Committed.class);
        ShardList list = cluster.admin("c").list().join();
        assertThat(list.shards()).map(ShardList.Shard::id).containsExactly(5, 6);
        assertThat(list.retired()).map(ShardList.Retired::mergedInto).containsExactly(5, 5, 6, 6);

        CompletableFuture<UserOutcome> users = new CompletableFuture<>();
        SettingChange change =
                new SettingChange.Put("app", false, List.of(), SettingChange.Put.ALWAYS, SettingChange.Guard.NONE);
        cluster.node("a").users().change(change, new Sender(User.ADMIN_SECRET, 0, 0), soon(), users::complete);
        assertThat(users.join().failure())
                .as("a change of users does not wait for retired shards")
                .isNull();

        assertThat(awaitEnd(merge("a", "z").number()).step()).isEqualTo(Step.DONE);
        restBriefly();
        verifyAfterDeletion();
        assertThat(cluster.catalogue().gone()).hasToString("[1-6]");
        AttemptId attempt = new AttemptId(1, 1, 1);
        assertThat(call(1, new ShardRequest.Ask(attempt))).isEqualTo(new ShardReply.Done(ShardRequest.Finish.ABORTED));
        assertThat(call(2, new ShardRequest.Finish(attempt, 5))).isInstanceOf(ShardReply.Done.class);

        cluster.stop(cluster.names);
        cluster.start(cluster.names);
        cluster.verify();
        assertThat(Shards.of(cluster.node("b")).map().shards())
                .map(ShardMap.Shard::id)
                .containsExactly(7);
    }

    @Test
    void onlyNeighboursAreMerged() throws IOException {
        cluster = new SimulatedCluster(3);
        cluster.begin().enable();
        split("g");
        split("m");

        assertThat(refusal(cluster.admin("b").merge(1, 3, SYSTEM, soon()))).hasMessageContaining("not neighbours");
        assertThat(cluster.catalogue().pins()).hasSize(2);
    }

    /** Runs an action once, when the first node sees the next job at a step. That node's root waits meanwhile. */
    private void atStep(Step step, Runnable action) {
        long number = cluster.catalogue().nextJobNumber();
        AtomicBoolean done = new AtomicBoolean();
        cluster.onChange = catalogue -> {
            Job job = catalogue.job(number);
            if (job != null && job.step() == step && !done.getAndSet(true)) {
                action.run();
            }
        };
    }

    @Test
    void aNewLeaderOfTheRootContinuesAtEachStep() throws IOException {
        begin(3);
        restBriefly();
        for (Step step : List.of(Step.COPY, Step.FLUSH, Step.WRITE, Step.LINK, Step.TRIM)) {
            split("m");
            long number = cluster.catalogue().nextJobNumber();
            String leader = cluster.awaitLeader(0).transport().identity().node();
            atStep(step, () -> cluster.cutPower(leader));
            var _ = cluster.admin(leader.equals("a") ? "b" : "a").merge(shardWith("a"), shardWith("z"), SYSTEM, soon());
            cluster.until(
                    "the power is cut at " + step, () -> !cluster.withoutPower().isEmpty());
            List<String> cut = cluster.restorePower(random);
            assertThat(awaitEnd(number).step()).as("after a cut at %s", step).isEqualTo(Step.DONE);
            cluster.start(cut);
            verifyAfterDeletion();
        }
    }

    @Test
    void aMergeIsCancelledOrDoneAtEachStepAndOldOrdersChangeNothing() throws IOException {
        begin(3);
        restBriefly();
        for (Step step : List.of(Step.COPY, Step.FLUSH, Step.WRITE, Step.LINK)) {
            if (cluster.catalogue().listed().size() == 1) {
                split("m");
            }
            long number = cluster.catalogue().nextJobNumber();
            atStep(step, () -> {
                var _ = cluster.admin("b").cancel(number, SYSTEM, soon());
            });
            Job job = awaitEnd(merge("a", "z").number());
            boolean isDone = job.step() == Step.DONE;
            assertThat(isDone || step != Step.LINK).as("a written merge stands").isTrue();
            assertThat(cluster.catalogue().isGone(job.child())).isEqualTo(!isDone);
            if (!isDone) {
                assertOldOrdersGet(job, MergeStatus.State.CANCELLED);
                Intake intake =
                        ShardParts.view(cluster.awaitLeader(job.shard())).intake();
                assertThat(requireNonNull(intake).isOpen()).isFalse();
            }
            verifyAfterDeletion();
            assertThat(cluster.catalogue().listed()).hasSize(isDone ? 1 : 2);
        }
        assertThat(cluster.ended).as("some cancellation was in time").anyMatch(job -> job.step() == Step.CANCELLED);
    }

    @Test
    void oldOrdersFindTheMergedShard() throws IOException {
        begin(3, "m");
        assertOldOrdersGet(awaitEnd(merge("a", "z").number()), MergeStatus.State.MERGED);
        cluster.verify();
    }

    private void assertOldOrdersGet(Job job, MergeStatus.State state) {
        for (Verb verb : Verb.values()) {
            String leader =
                    cluster.awaitLeader(job.shard()).transport().identity().node();
            Order order = new Order.Merge(leader, job.shard(), verb, requireNonNull(job.merge()));
            Peers peers = ShardHost.of(cluster.node("a")).peers();
            byte[] answer = peers.tasks()
                    .start(() -> peers.call(leader, NodeHost.NODE, order.message(), order, peers.at(soon())))
                    .join();
            assertThat(MergeStatus.decode(answer).state()).as("%s", verb).isEqualTo(state);
        }
    }

    @Test
    void aNodeSleepsUntilBothParentsAreGone() throws IOException {
        begin(4, "m");
        String sleeper = cluster.catalogue().nodes(1).stream()
                .filter(node -> !node.equals("a"))
                .findFirst()
                .orElseThrow();
        String spare = cluster.without(1);
        atStep(Step.COPY, () -> cluster.cutPower(sleeper));
        long number = cluster.catalogue().nextJobNumber();
        var _ = merge("a", "z");
        List<String> cut = cluster.restorePower(random);
        int merged = awaitEnd(number).child();
        restBriefly();
        cluster.until(
                "the list says why the parents stay",
                () -> cluster.admin("a").list().join().retired().stream()
                                .filter(retired -> retired.waiting().equals("shard 3 lacks a replica"))
                                .count()
                        == 2);
        cluster.run("a", admin -> admin.move(merged, sleeper, spare, SYSTEM, soon()));
        cluster.until(
                "both parents are gone", () -> cluster.catalogue().retired().isEmpty());
        cluster.putEverywhere("asleep");

        cluster.start(cut);
        assertThat(route(sleeper, "z/routed")).isInstanceOf(Outcome.Committed.class);
        verifyAfterDeletion();
        assertThat(ShardHost.of(cluster.node(sleeper)).reports()).isEmpty();
        cluster.until("the node is ready", () -> cluster.node(sleeper).unready() == null);
    }

    private void place(int shard, List<String> nodes) {
        for (String to : nodes) {
            cluster.verify();
            List<String> present = cluster.catalogue().nodes(shard);
            if (!present.contains(to)) {
                String from = present.stream()
                        .filter(node -> !nodes.contains(node))
                        .findFirst()
                        .orElseThrow();
                cluster.run("a", admin -> admin.move(shard, from, to, SYSTEM, soon()));
            }
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void theSourceIsRepairedWhileTheTargetHasNoMajority(boolean hasDecided) throws IOException {
        cluster = new SimulatedCluster(5).begin();
        cluster.putEverywhere("first");
        cluster.enable();
        split("x");
        place(1, List.of("c", "d", "e"));
        place(2, List.of("a", "b", "d"));
        cluster.verify();
        cluster.until("shard 1 is known to be larger", () -> {
            List<ShardList.Shard> shards = cluster.admin("a").list().join().shards();
            return shards.getLast().dataBytes() >= 0
                    && shards.getFirst().dataBytes() > shards.getLast().dataBytes();
        });
        List<String> lost = List.of("d", "e");
        cluster.beforeCall = (_, _) -> {
            for (String node : cluster.names) {
                ShardReplica replica = ShardHost.of(cluster.node(node)).replica(hasDecided ? 1 : 2);
                if (replica != null
                        && (hasDecided
                                ? ShardParts.view(replica).descriptor().isRetired()
                                : ShardParts.view(replica).prepared().frozen() != null)) {
                    lost.forEach(cluster::cutPower);
                }
            }
        };
        Job merge = merge("a", "z");
        cluster.until("the power is cut", () -> cluster.withoutPower().equals(lost));
        cluster.beforeCall = (_, _) -> {};
        var _ = cluster.restorePower(random);

        cluster.run("a", admin -> admin.move(2, "d", "c", SYSTEM, soon()));
        assertThat(cluster.catalogue().nodes(2)).containsExactly("a", "b", "c");
        assertThat(cluster.catalogue().runningJobs()).map(Job::number).containsExactly(merge.number());

        cluster.start(lost);
        assertThat(awaitEnd(merge.number()).step() == Step.DONE || !hasDecided)
                .as("a decision stands")
                .isTrue();
        cluster.putEverywhere("last");
        restBriefly();
        verifyAfterDeletion();
    }

    @Test
    void writesWaitInOrderUntilTheMapHasBothPartners() throws IOException {
        begin(4, "m");
        cluster.verify();
        String lagging = cluster.without(1);
        CompletableFuture<Boolean> resumed = new CompletableFuture<>();
        Shards shards = Shards.of(cluster.node(lagging));
        AtomicBoolean paused = new AtomicBoolean();
        shards.onChange(() -> {
            if (!paused.getAndSet(true)) { // This thread applies the entries of the root.
                var _ = resumed.join();
            }
        });
        List<CompletableFuture<Outcome>> writes;
        try {
            split("t");
            assertThat(awaitEnd(merge("a", "m").number()).step()).isEqualTo(Step.DONE);
            writes = List.of(submit(lagging, "b/routed"), submit(lagging, "b/routed"));
            cluster.until("shard 1 has refused a write", () -> shards.map().isRetired(1));
            assertThat(shards.map().shardWith(bytes("b")).id())
                    .as("the map lacks the split of shard 2")
                    .isEqualTo(1);
        } finally {
            resumed.complete(true);
        }
        assertThat(writes).map(CompletableFuture::join).hasOnlyElementsOfType(Outcome.Committed.class);
        assertThat(writes)
                .map(write -> ((Outcome.Committed) write.join()).revision())
                .isSorted();
    }

    @Test
    void aBackupKeepsARetiredShard() throws IOException {
        begin(3, "m");
        var held = requireNonNull(ShardHost.of(cluster.node("c")).replica(2))
                .store()
                .state()
                .hold("backup", true);
        awaitEnd(merge("a", "z").number());
        restBriefly();
        cluster.until(
                "only the held shard stays",
                () -> cluster.admin("a").list().join().retired().stream()
                        .map(ShardList.Retired::waiting)
                        .toList()
                        .equals(List.of("a backup still reads it")));
        held.close();
        verifyAfterDeletion();
    }
}
