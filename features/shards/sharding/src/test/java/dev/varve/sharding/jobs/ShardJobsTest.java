package dev.varve.sharding.jobs;

import static dev.varve.sequencer.Sender.SYSTEM;
import static dev.varve.sharding.jobs.Scene.bytes;
import static dev.varve.sharding.jobs.SimulatedCluster.refusal;
import static dev.varve.sharding.jobs.SimulatedCluster.soon;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.node.ShardReplica;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.users.Right;
import dev.varve.sequencer.users.Secret;
import dev.varve.sequencer.users.SettingChange;
import dev.varve.sequencer.users.User;
import dev.varve.sequencer.users.UserOutcome;
import dev.varve.sharding.Shards;
import dev.varve.sharding.admin.ShardAdmin;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.catalogue.Job.Step;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.storage.StoreException.Kind;
import dev.varve.testkit.Seeds;
import dev.varve.testkit.SimulatedFileSystem;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Jobs on clusters in this process, while a client writes. */
@Tag("proof")
@Timeout(180)
class ShardJobsTest {

    private static final Sender ADMIN = new Sender(User.ADMIN_SECRET, 0, 0);

    private final RandomGenerator random = Seeds.random(Seeds.first());

    @Test
    void shardsAreEnabledSplitAndMovedAndOutlastARestart() throws Exception {
        try (SimulatedCluster cluster = new SimulatedCluster(4).begin()) {
            cluster.putEverywhere("before");
            assertThat(cluster.admin("b").list().join()).isEqualTo(ShardList.EMPTY);
            assertThat(Shards.of(cluster.node("b")).isSharded()).isFalse();
            cluster.run("b", admin -> admin.enable(3, ADMIN, soon()));
            assertThat(Shards.of(cluster.node("b")).isSharded()).isTrue();
            assertThat(cluster.catalogue().nodes(1)).hasSize(3);

            cluster.admin("c").keep(bytes("m/"), ADMIN, soon()).join();
            Job chosen = cluster.run("c", admin -> admin.split(1, ADMIN, soon()));
            assertThat(chosen.key())
                    .hasSize(1)
                    .satisfies(key -> assertThat((char) key[0]).isBetween('f', 'u'));
            String source = cluster.awaitLeader(2).transport().identity().node();
            String spare = cluster.without(2);
            cluster.run("d", admin -> admin.move(2, source, spare, ADMIN, soon()));
            cluster.run("d", admin -> admin.move(2, null, source, ADMIN, soon()));
            assertThat(cluster.catalogue().nodes(2)).hasSize(4);
            cluster.run("d", admin -> admin.move(2, source, null, ADMIN, soon()));
            cluster.run("a", admin -> admin.splitAt(bytes("x"), ADMIN, soon()));
            cluster.putEverywhere("after");
            cluster.verify();
            assertThat(cluster.ended).map(Job::user).containsOnly(User.ADMIN_SECRET);

            cluster.stop(cluster.names);
            cluster.start(cluster.names);
            cluster.verify();
            ShardList list = cluster.admin(source).list().join();
            assertThat(list.shards()).map(ShardList.Shard::id).containsExactly(1, 2, 3);
            assertThat(list.shards().getLast().replicas())
                    .map(ShardList.Replica::node)
                    .contains(spare)
                    .doesNotContain(source);
            assertThat(list.shards()).allMatch(shard -> shard.sizeBytes() > 0);
            assertThat(list.keptPrefixes()).containsExactly(bytes("m/"));
            assertThat(list.jobs()).map(each -> each.job().step()).hasSize(6).containsOnly(Step.DONE);
            assertThat(Shards.of(cluster.node(source))
                            .map()
                            .shardWith(bytes("y"))
                            .id())
                    .isEqualTo(3);
        }
    }

    private static long change(SimulatedCluster cluster, SettingChange change) {
        CompletableFuture<UserOutcome> outcome = new CompletableFuture<>();
        cluster.node("a").users().change(change, ADMIN, soon(), outcome::complete);
        assertThat(outcome.join().failure()).isNull();
        return outcome.join().revision();
    }

    @Test
    void refusedAndSimultaneousRequestsLeaveOneJob() throws Exception {
        try (SimulatedCluster cluster = new SimulatedCluster(3)) {
            cluster.begin();
            long secret = Secret.idOf("k3v9x0ab");
            List<Right> rights = List.of(new Right(Right.Kind.WRITE, new byte[0]));
            change(
                    cluster,
                    new SettingChange.Put("app", false, rights, SettingChange.Put.ALWAYS, SettingChange.Guard.NONE));
            Sender app = new Sender(
                    "app", change(cluster, new SettingChange.AddSecret("app", secret, new byte[32], 0)), secret);
            assertThat(refusal(cluster.admin("b").enable(3, app, soon())).kind())
                    .isEqualTo(Kind.NOT_ALLOWED);
            assertThat(refusal(cluster.admin("b").enable(5, ADMIN, soon()))).hasMessageContaining("the cluster has 3");
            assertThat(refusal(cluster.admin("b").split(1, ADMIN, soon()))).hasMessageContaining("has no shards");
            SimulatedFileSystem disk = cluster.disk("c");
            disk.setCapacityBytes(SimulatedFileSystem.UNBOUNDED - disk.usableBytes(SimulatedCluster.DATA) + (1 << 20));
            assertThat(refusal(cluster.admin("b").enable(3, ADMIN, soon()))).hasMessageContaining("node 'c' has room");
            disk.setCapacityBytes(SimulatedFileSystem.UNBOUNDED);

            assertOneSucceeds(cluster, admin -> admin.enable(3, ADMIN, soon()));
            assertOneSucceeds(cluster, admin -> admin.splitAt(bytes("m"), ADMIN, soon()));
            assertThat(refusal(cluster.admin("c").splitAt(new byte[5000], ADMIN, soon())))
                    .hasMessageContaining("the limit is 4096");
            cluster.run("c", admin -> admin.splitAt(bytes("~"), ADMIN, soon()));
            assertThat(refusal(cluster.admin("c").split(3, ADMIN, soon()))).hasMessageContaining("has no two keys");
            assertThat(cluster.catalogue().jobs()).hasSize(3);
        }
    }

    private static void assertOneSucceeds(
            SimulatedCluster cluster, Function<ShardAdmin, CompletableFuture<Job>> request) {
        List<CompletableFuture<Job>> requests =
                cluster.names.stream().map(cluster::admin).map(request).toList();
        assertThat(requests.stream()
                        .filter(each ->
                                each.handle((_, failure) -> failure == null).join()))
                .hasSize(1);
        cluster.verify();
    }

    @Test
    void theNextLeaderOfTheRootContinuesAfterEachStep() throws Exception {
        try (SimulatedCluster cluster = new SimulatedCluster(4).begin()) {
            cluster.putEverywhere("before");
            killLeaderAtEachStep(cluster, admin -> admin.enable(3, SYSTEM, soon()), 5);
            killLeaderAtEachStep(cluster, admin -> admin.splitAt(bytes("m"), SYSTEM, soon()), 4);
            String source = cluster.catalogue().nodes(2).getFirst();
            String target = cluster.without(2);
            killLeaderAtEachStep(cluster, admin -> admin.move(2, source, target, SYSTEM, soon()), 2);
            assertThat(cluster.catalogue().nodes(2)).contains(target).doesNotContain(source);
        }
    }

    private void killLeaderAtEachStep(
            SimulatedCluster cluster, Function<ShardAdmin, CompletableFuture<Job>> request, int steps) {
        long number = cluster.catalogue().nextJobNumber();
        Set<Step> seen = ConcurrentHashMap.newKeySet();
        cluster.onChange = catalogue -> {
            Job job = catalogue.job(number);
            String leader = cluster.leader(0);
            if (job != null && job.isRunning() && seen.add(job.step()) && leader != null) {
                cluster.cutPower(leader);
            }
        };
        String leader = cluster.awaitLeader(0).transport().identity().node();
        var _ = request.apply(cluster.admin(leader.equals("a") ? "b" : "a")); // That node may die before its answer.
        cluster.until("the job is done", () -> {
            cluster.start(cluster.restorePower(random));
            Job job = cluster.catalogue().job(number);
            return job != null && job.step() == Step.DONE;
        });
        cluster.start(cluster.restorePower(random));
        cluster.verify();
        assertThat(seen).hasSize(steps);
        assertThat(cluster.catalogue().nextJobNumber()).isEqualTo(number + 1);
    }

    @Test
    void aNodeRefillsItselfAfterSkippingASplitAndAfterLosingItsDisk() throws Exception {
        try (SimulatedCluster cluster = new SimulatedCluster(3)) {
            cluster.retentionBytes = 1 << 20;
            cluster.begin().enable();
            cluster.putEverywhere("before");
            cluster.onChange = catalogue -> {
                if (catalogue.job(2) != null) {
                    cluster.cutPower("c");
                }
            };
            cluster.run("a", admin -> admin.splitAt(bytes("m"), SYSTEM, soon()));
            cluster.onChange = _ -> {};
            List<String> cut = cluster.restorePower(random);
            long split = cluster.awaitLeader(1).store().state().appliedIndex();
            byte[] value = new byte[200_000];
            random.nextBytes(value);
            cluster.until("the logs have dropped the split", () -> {
                cluster.submit(new Write().put(bytes("filler"), value).command(SYSTEM));
                return List.of("a", "b").stream().allMatch(name -> {
                    ShardReplica replica = ShardHost.of(cluster.node(name)).replica(1);
                    return replica != null && replica.store().state().log().firstIndex() > split;
                });
            });
            cluster.start(cut);
            cluster.verify();
            assertThat(refilled(cluster)).containsExactly(2);

            cluster.stop(cut);
            cluster.wipe("c");
            cluster.start(cut);
            cluster.verify();
            assertThat(refilled(cluster)).containsExactlyInAnyOrder(2, 1, 2);
        }
    }

    @Test
    void aNodeWithAnEmptyDiskIsReadyOnlyWhenItVotesInItsShards() throws Exception {
        try (SimulatedCluster cluster = new SimulatedCluster(3).begin()) {
            cluster.enable();
            cluster.putEverywhere("before");
            for (String name : List.of("c", "b")) {
                cluster.stop(List.of(name));
                cluster.wipe(name);
                cluster.start(List.of(name));
                cluster.until(name + " is ready", () -> cluster.node(name).unready() == null);
                assertThat(ShardHost.of(cluster.node(name)).reports())
                        .singleElement()
                        .matches(report -> report.voters().contains(report.member()));
            }
            cluster.verify();
        }
    }

    private static List<Integer> refilled(SimulatedCluster cluster) {
        return cluster.catalogue().jobs().stream()
                .filter(job -> job.kind() == Job.Kind.REFILL && job.step() == Step.DONE)
                .map(Job::shard)
                .toList();
    }
}
