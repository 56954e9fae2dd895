package dev.varve.sharding.replicas;

import static dev.varve.replication.node.InProcessCluster.DATA;
import static dev.varve.replication.node.InProcessCluster.NAMES;
import static dev.varve.replication.node.InProcessCluster.until;
import static dev.varve.sharding.replicas.HostedShards.bytes;
import static dev.varve.sharding.replicas.HostedShards.failure;
import static dev.varve.sharding.replicas.HostedShards.soon;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.replication.messages.Commands;
import dev.varve.replication.node.InProcessCluster;
import dev.varve.replication.node.MembersTest;
import dev.varve.replication.node.NodeHost;
import dev.varve.replication.node.RootMembers;
import dev.varve.replication.node.RootReplica;
import dev.varve.replication.node.ServedStore;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.reconfiguration.MemberChange;
import dev.varve.replication.transport.CallFuture;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.users.Right;
import dev.varve.sequencer.users.Secret;
import dev.varve.sequencer.users.SettingChange;
import dev.varve.sequencer.users.User;
import dev.varve.sequencer.users.UserOutcome;
import dev.varve.storage.Durability;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.engine.ClusterTime;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.VoteFile;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Nodes run the replicas of shards beside that of the root. */
@Timeout(120)
@Tag("proof")
class ShardHostTest {

    private static final Sender ADMIN = new Sender(User.ADMIN_SECRET, 0, 0);
    private static final long SECRET = Secret.idOf("k3v9x0ab");
    private static final int MESSAGE = 200;

    @Test
    void everyNodeLinksTheChildOfASplitAndTheLeaderOfTheParentLeadsIt() throws Exception {
        try (InProcessCluster cluster = HostedShards.calmCluster()) {
            HostedShards shards = new HostedShards(cluster);
            List<String> events = listen(shards.host("n2"));
            long before = shards.put("n1", 0, "x");
            assertThat(shards.host("n2").isSharded()).isFalse();
            assertThat(cluster.disk("n2").exists(DATA.resolve("shards"))).isFalse();
            assertThat(cluster.connectionsTo("n2")).hasSizeLessThanOrEqualTo(2);

            shards.enable();
            assertThat(shards.leader("n1", 1)).isEqualTo(shards.leader("n1", 0));
            String heir = cluster.other(shards.leader("n1", 1));
            assertThat(shards.replica(shards.leader("n1", 1), 1).transferLeadership(heir))
                    .isNull();
            until("the heir leads", () -> heir.equals(shards.leader("n1", 1)));
            shards.put("n3", 1, "y");
            shards.split(1, "m", 2);

            for (String node : NAMES) {
                assertThat(shards.leader(node, 2)).isEqualTo(heir);
                assertThat(shards.put(node, 1, "a" + node)).isGreaterThan(before);
                shards.put(node, 2, "z" + node);
                assertThat(shards.has(node, 2, "y")).isTrue();
                assertThat(shards.has(node, 2, "a" + node)).isFalse();
                assertThat(shards.has(node, 1, "z" + node)).isFalse();
                assertThat(shards.replica(node, 2).store().keyRevision(bytes("x")))
                        .isEqualTo(before);
                assertThat(shards.report(node, 2).member())
                        .isEqualTo(shards.report(node, 0).member());
                assertThat(cluster.disk(node).exists(DATA.resolve("shards/2.linked")))
                        .isTrue();
            }
            assertThat(cluster.connectionsTo(heir))
                    .as("three from each peer, for three groups")
                    .hasSize(6);
            ReplicaReport report = shards.report(heir, 2);
            assertThat(report.term()).isEqualTo(shards.report(heir, 1).term() + 1);
            assertThat(report.sizeBytes()).isPositive();
            assertThat(ReplicaReport.decode(report.encode())).isEqualTo(report);

            cluster.node(heir).stepAside();
            assertThat(shards.host(heir).replicas()).hasSize(2).allMatch(replica -> replica.leadingTerm() == 0);
            cluster.stop("n2");
            assertThat(events.subList(0, 3)).containsExactly("started 0", "started 1", "started 2");
            assertThat(events.subList(3, events.size())).containsExactlyInAnyOrder("ended 0", "ended 1", "ended 2");
        }
    }

    private static List<String> listen(ShardHost host) {
        List<String> events = new CopyOnWriteArrayList<>();
        host.nodeHost().listen(new NodeHost.Listener() {
            @Override
            public void started(ShardReplica replica) {
                events.add("started " + replica.shard());
            }

            @Override
            public void ended(ShardReplica replica) {
                events.add("ended " + replica.shard());
            }
        });
        return events;
    }

    /** Stops the thread that applies the entries of a replica, after its next write. */
    private static void stall(ShardReplica replica, CompletableFuture<Void> until) {
        replica.awaitRevision(replica.store().revision() + 1, soon(), failure -> until.join());
    }

    @Test
    void aStalledShardHoldsUpNeitherTheRootNorAnotherShard() throws Exception {
        CompletableFuture<Void> free = new CompletableFuture<>();
        try (InProcessCluster cluster = HostedShards.calmCluster()) {
            HostedShards shards = new HostedShards(cluster);
            shards.enable();
            shards.split(1, "m", 2);
            String leader = shards.leader("n1", 1);
            String follower = cluster.other(leader);
            try {
                for (String node : NAMES) {
                    shards.has(node, 1, "a");
                    shards.replica(node, 1).transport().handle(MESSAGE, (from, body, reply) -> {
                        free.join();
                        reply.answer(body);
                    });
                    stall(shards.replica(node, 1), free);
                }
                shards.put(leader, 1, "a");
                CallFuture last = new CallFuture();
                for (int i = 0; i < 1100; i++) {
                    last = new CallFuture();
                    shards.host(follower).nodeHost().transport(1).call(leader, MESSAGE, new byte[0], 60_000, last);
                }
                assertThatThrownBy(last::get).hasMessageContaining("too many calls for shard 1");

                shards.put(follower, 2, "z");
                assertThat(shards.has(follower, 2, "z")).isTrue();
                assertThat(failure(done -> shards.replica(follower, 0).awaitTime(soon(), done)))
                        .isNull();
            } finally {
                free.complete(null);
            }
            shards.put(follower, 1, "b");
        }
    }

    @Test
    void aStartingNodeOpensItsShardsButDecidesNothingWithoutTheTimeOfTheRoot() throws Exception {
        try (InProcessCluster cluster = HostedShards.cluster()) {
            HostedShards shards = new HostedShards(cluster);
            shards.enable();
            shards.split(1, "m", 2);
            shards.put("n2", 1, "a");
            shards.put("n2", 2, "z");
            shards.changeMembers(
                    "n1",
                    2,
                    shards.report("n1", 2).voters(),
                    List.of(shards.report("n1", 2).member()));
            long stopped = shards.replica("n1", 2).timeMicros();
            cluster.stopAll();
            NAMES.forEach(node -> cluster.setForward(node, Duration.ofHours(5)));

            cluster.startUnready("n1");
            until("n1 leads its own shard", () -> shards.replica("n1", 2).leadingTerm() != 0);
            Outcome early = HostedShards.<Outcome>result(done -> shards.replica("n1", 2)
                    .submit(
                            Commands.put(bytes("y"), bytes("y")),
                            Durability.MAJORITY,
                            System.nanoTime() + 400_000_000,
                            done));
            assertThat(early)
                    .isInstanceOfSatisfying(
                            Outcome.Failed.class,
                            failed -> assertThat(failed.failure().kind()).isEqualTo(Kind.NO_LEADER));
            assertThat(shards.report("n1", 2).trouble()).isEqualTo("waits for the time of the root");

            cluster.start("n2");
            assertThat(shards.host("n2").hasTime()).isTrue();
            assertThat(shards.put("n1", 2, "y")).isGreaterThan(stopped + TimeUnit.HOURS.toMicros(5));
            assertThat(shards.has("n1", 2, "z")).isTrue();
            assertThat(shards.has("n2", 1, "a")).isTrue();

            cluster.force("n3");
            assertThatThrownBy(() -> cluster.startUnready("n3")).hasMessageContaining("sharded cluster");
        }
    }

    @Test
    void shardsGoByTheTimeOfARootThatWasReplacedAndNoNodeFoundsItAgain() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calmWith(1 << 20, ShardHost::install)) {
            HostedShards shards = new HostedShards(cluster);
            shards.enable();
            String leader = shards.leader("n1", 0);
            String away = cluster.other(leader);
            cluster.stop(away);
            Log log = shards.replica(leader, 0).store().state().log();
            for (long last = log.lastIndex(); log.firstIndex() <= last + 1; ) {
                assertThat(shards.submit(leader, 0, Commands.put(bytes("k"), new byte[64 << 10])))
                        .isInstanceOf(Outcome.Committed.class);
            }
            long later = shards.put(leader, 1, "a") + TimeUnit.HOURS.toMicros(5);

            cluster.start(away);
            assertThat(cluster.node(away).fetchedBytes()).isPositive();
            lead(shards, 1, away);
            String heir = cluster.other(leader, away);
            lead(shards, 0, heir);
            assertThat(shards.submit(heir, 0, Commands.put(bytes("k"), bytes("k"))))
                    .isInstanceOf(Outcome.Committed.class);
            ClusterTime.jumpFirst(shards.replica(heir, 0).store().state(), later);
            assertThat(shards.submit(heir, 0, Commands.put(bytes("k"), bytes("k"))))
                    .isInstanceOf(Outcome.Committed.class);

            for (String node : NAMES) {
                until(node + " has the new time", () -> shards.replica(node, 1).timeMicros() > later);
            }
            assertThat(shards.put(leader, 1, "b")).isGreaterThan(later);
            assertThat(shards.has(away, 1, "a")).isTrue();

            cluster.stop(away);
            cluster.disk(away).rename(DATA.resolve("shards"), DATA.resolve(".shards")); // Like a node without any.
            cluster.force(away);
            assertThatThrownBy(() -> cluster.startUnready(away)).hasMessageContaining("sharded cluster");
        }
    }

    private static void lead(HostedShards shards, int shard, String heir) {
        shards.awaitUpToDate(heir, shard);
        until(heir + " leads", () -> {
            String leader = shards.leader(heir, shard);
            if (!leader.equals(heir)) {
                var _ = shards.replica(leader, shard).transferLeadership(heir);
            }
            return leader.equals(heir);
        });
    }

    @Test
    void aReplicaMovesByAFetchedCheckpointAndOneChangeOfMembers() throws Exception {
        try (InProcessCluster cluster = HostedShards.calmCluster()) {
            HostedShards shards = new HostedShards(cluster);
            shards.enable();
            String source = shards.leader("n1", 1);
            String stays = cluster.other(source);
            String target = cluster.other(source, stays);
            shards.put(source, 1, "before");
            List<String> three = shards.report(source, 1).voters();
            List<String> two = List.of(
                    shards.report(source, 1).member(), shards.report(stays, 1).member());
            String former = shards.report(target, 1).member();
            ShardHost host = shards.host(target);
            assertThat(failure(done -> cluster.node(stays).change(MemberChange.REMOVE, target, ADMIN, soon(), done)))
                    .hasMessageContaining("has replicas of these shards: 1");
            shards.changeMembers(stays, 1, three, two);
            assertThat(failure(done -> host.delete(1, target + ":2", done))).hasMessageContaining("not deleted");
            assertThat(failure(done -> host.delete(1, former, done))).isNull();
            assertThat(failure(done -> host.delete(1, former, done))).isNull();
            assertThat(host.report(1)).isNull();
            assertThat(cluster.disk(target).list(DATA.resolve("shards"))).containsExactly("1.linked");
            assertThat(failure(shards.replica(source, 1)::flush)).isNull();

            assertThat(failure(done -> host.create(1, source, done))).isNull();
            assertThat(failure(done -> host.create(1, source, done))).isNull();
            until("the checkpoint is there", () -> shards.report(target, 1).state() == ReplicaReport.State.RUNNING);
            String moved = shards.report(target, 1).member();
            assertThat(moved).startsWith(target + ":").isNotEqualTo(former);
            assertThat(cluster.node(target).fetchedBytes()).isPositive();
            assertThat(shards.replica(target, 1).isServing()).isFalse();
            shards.put(source, 1, "meanwhile");
            List<String> swapped = List.of(two.getLast(), moved);
            assertThat(failure(done -> shards.replica(source, 1).changeMembers(three, swapped, done)))
                    .hasMessageContaining("the order expects the voters");
            shards.changeMembers(stays, 1, two, swapped);
            shards.changeMembers(stays, 1, two, swapped);

            shards.put(target, 1, "after");
            for (String key : List.of("before", "meanwhile", "after")) {
                assertThat(shards.has(target, 1, key)).isTrue();
            }
            assertThat(shards.report(target, 1).voters()).containsExactlyInAnyOrderElementsOf(swapped);
            assertThat(shards.leader(target, 1)).isNotEqualTo(source);
            shards.awaitUpToDate(target, 1);
        }
    }

    @Test
    void aSplitWaitsForSpaceAlsoAcrossARestart() throws Exception {
        try (InProcessCluster cluster = HostedShards.calmCluster()) {
            HostedShards shards = new HostedShards(cluster);
            shards.enable();
            String leader = shards.leader("n1", 1);
            String full = cluster.other(leader, "n1");
            shards.put(full, 1, "z");
            assertThat(shards.has(full, 1, "z")).isTrue();

            cluster.setFull(full, true);
            shards.split(1, "m", 2);
            shards.put(leader, 1, "a");
            until("the parent is halted", () -> !shards.replica(full, 1).isServing());
            assertThat(shards.report(full, 1).trouble()).isEqualTo("has a full disk");
            assertThat(shards.host(full).report(2)).isNull();
            assertThat(shards.replica(full, 1).store().get(bytes("a"))).isNull();
            cluster.setFull(full, false);
            assertThat(shards.has(full, 1, "a")).isTrue();
            shards.awaitUpToDate(full, 2);
            assertThat(shards.has(full, 2, "z")).isTrue();

            // This time the flush succeeds, so that the split is the checkpoint at which the parent is opened.
            cluster.disk(full).createDirectories(DATA.resolve("shards/3.tmp"));
            AutoCloseable obstacle =
                    cluster.disk(full).lock(DATA.resolve("shards/3.tmp").resolve(FileName.LOCK));
            shards.split(2, "t", 3);
            until("the parent has failed", () -> shards.report(full, 2).state() == ReplicaReport.State.FAILED);
            cluster.stopAll();
            obstacle.close();
            cluster.startUnready(full);
            assertThat(shards.replica(full, 3).store().get(bytes("z")))
                    .as("without any leader")
                    .isNotNull();
        }
    }

    private static long change(ServedStore node, SettingChange change) {
        UserOutcome outcome =
                HostedShards.<UserOutcome>result(done -> node.users().change(change, ADMIN, soon(), done));
        assertThat(outcome.failure()).isNull();
        assertThat(outcome.refusal()).isNull();
        return outcome.revision();
    }

    private static SettingChange app(Right... rights) {
        return new SettingChange.Put("app", false, List.of(rights), SettingChange.Put.ALWAYS, SettingChange.Guard.NONE);
    }

    @Test
    void shardsGoByTheUsersOfTheRootAndServeNothingLaterOnANodeThatLacksThem() throws Exception {
        CompletableFuture<Void> free = new CompletableFuture<>();
        try (InProcessCluster cluster = HostedShards.calmCluster()) {
            HostedShards shards = new HostedShards(cluster);
            shards.enable();
            String leader = shards.leader("n1", 1);
            String late = cluster.other(leader);
            change(cluster.node(late), app(new Right(Right.Kind.WRITE, new byte[0])));
            long allowed = change(cluster.node(late), new SettingChange.AddSecret("app", SECRET, new byte[32], 0));
            Sender app = new Sender("app", allowed, SECRET);
            assertThat(shards.submit(
                            late, 1, Commands.put(bytes("a"), bytes("a")).by(app)))
                    .isInstanceOf(Outcome.Committed.class);

            ShardReplica lagging = shards.replica(late, 1);
            CompletableFuture<String> read = new CompletableFuture<>();
            try {
                stall(shards.replica(late, 0), free);
                assertThat(failure(done -> shards.replica(leader, 0).awaitTime(soon(), done)))
                        .isNull();
                until("the root of the follower has stalled", () -> free.getNumberOfDependents() > 0);
                long revoked = change(cluster.node(leader), app());
                until("the follower has the row", () -> lagging.usersRevision() >= revoked);

                for (String node : List.of(leader, late)) {
                    assertThat(shards.submit(
                                    node,
                                    1,
                                    Commands.put(bytes("b"), bytes("b")).by(app)))
                            .isInstanceOfSatisfying(
                                    Outcome.Failed.class,
                                    failed ->
                                            assertThat(failed.failure().kind()).isEqualTo(Kind.NOT_ALLOWED));
                }
                assertThat(lagging.hasUsers()).isFalse();
                assertThat(lagging.isServing()).isFalse();
                assertThat(lagging.isCurrent(Consistency.STALE)).isFalse();
                assertThat(failure(done -> lagging.awaitCurrent(Consistency.STALE, System.nanoTime(), done)))
                        .hasMessageContaining("lacks a change of users");
                lagging.awaitCurrent(
                        Consistency.LINEARIZABLE,
                        soon(),
                        failure -> read.complete(failure + ", " + lagging.hasUsers()));
            } finally {
                free.complete(null);
            }
            assertThat(read.get()).isEqualTo("null, true");
        }
    }

    @Test
    void aStartingNodeIsNotReadyUntilItsShardHasCaughtUp() throws Exception {
        try (InProcessCluster cluster = HostedShards.calmCluster()) {
            HostedShards shards = new HostedShards(cluster);
            shards.enable();
            String late = cluster.other(shards.leader("n1", 1), shards.leader("n1", 0));
            cluster.stop(late);
            CompletableFuture<Boolean> free = new CompletableFuture<>();
            cluster.beforeDiskCall = () -> {
                if (Thread.currentThread().getName().equals("varve-shard-1-" + late)) {
                    free.join();
                }
            };

            try {
                cluster.startUnready(late);
                until(
                        "the root is ready",
                        () -> cluster.node(late).replica() instanceof RootReplica root
                                && root.unready(() -> false) == null
                                && shards.host(late).hasTime());
                assertThat(cluster.node(late).unready()).isNotNull();
            } finally {
                free.complete(true);
            }

            until("the node is ready", () -> cluster.node(late).unready() == null);
            assertThat(shards.report(late, 1).state()).isEqualTo(ReplicaReport.State.RUNNING);
        }
    }

    @Test
    void aDamagedShardFailsAloneAndIsFetchedAgainWithRebuild() throws Exception {
        try (InProcessCluster cluster = HostedShards.calmCluster()) {
            HostedShards shards = new HostedShards(cluster);
            shards.enable();
            String leader = shards.leader("n1", 1);
            String damaged = cluster.other(leader);
            shards.put(leader, 1, "a");
            List<String> before = shards.report(leader, 1).voters();
            String former = shards.report(damaged, 1).member();
            cluster.stop(damaged);
            cluster.disk(damaged)
                    .delete(DATA.resolve("shards/1").resolve(new FileName(FileKind.VOTE, VoteFile.ID).toString()));

            cluster.start(damaged);
            until("the replica has failed", () -> shards.report(damaged, 1).state() == ReplicaReport.State.FAILED);
            assertThat(shards.report(damaged, 1).trouble()).contains("--rebuild");
            cluster.stop(damaged);
            cluster.rebuildDamaged();
            cluster.start(damaged);

            until("the replica is back", () -> shards.report(damaged, 1).state() == ReplicaReport.State.RUNNING);
            String member = shards.report(damaged, 1).member();
            assertThat(member).isNotEqualTo(former);
            assertThat(shards.report(damaged, 0).member()).isEqualTo(former);
            shards.changeMembers(
                    leader,
                    1,
                    before,
                    before.stream()
                            .map(each -> each.equals(former) ? member : each)
                            .toList());
            assertThat(shards.has(damaged, 1, "a")).isTrue();
        }
    }

    @Test
    void noNodeJoinsWhileJoinsAreHeldAndTheSixthOneIsALearnerWithoutShards() throws Exception {
        try (InProcessCluster cluster = HostedShards.calmCluster()) {
            HostedShards shards = new HostedShards(cluster);
            shards.enable();
            String leader = shards.leader("n1", 0);
            AtomicBoolean held = new AtomicBoolean(true);
            shards.host(leader).use(new ShardPlaces() {
                @Override
                public List<Integer> shards() {
                    return List.of(1);
                }

                @Override
                public List<String> nodes(int shard) {
                    return NAMES;
                }

                @Override
                public boolean holdsJoins() {
                    return held.get();
                }
            });

            for (String node : List.of("n4", "n5", "n6")) {
                assertThat(failure(done -> cluster.node(leader).change(MemberChange.ADD, node, ADMIN, soon(), done)))
                        .isNull();
                cluster.startStranger(node);
                if (held.get()) {
                    until(
                            "n4 is held",
                            () -> Objects.toString(cluster.node(node).unready()).contains("being enabled"));
                    held.set(false);
                }
                until(
                        node + " has the time",
                        () -> cluster.node(node).unready() == null
                                && shards.host(node).hasTime());
                assertThat(shards.host(node).reports())
                        .as("it has replayed the split")
                        .isEmpty();
                assertThat(shards.host(node).isLinked(1)).isFalse();
            }

            ReplicaReport root = shards.report("n6", 0);
            assertThat(root.voters()).hasSize(5);
            assertThat(root.learners()).containsExactly(root.member());
            StoreException refusal =
                    failure(done -> cluster.node(leader).change(MemberChange.PROMOTE, "n6", ADMIN, soon(), done));
            assertThat(refusal).hasMessageContaining("no more than 5 voters");

            RootMembers members = shards.host(leader).nodeHost().members();
            assertThat(members.staysLearner("n6")).as("the cluster has chosen").isFalse();
            assertThat(MembersTest.change(cluster.node(leader), MemberChange.ADD_LEARNER, "n6"))
                    .isEmpty();
            assertThat(members.staysLearner("n6")).isTrue();
            assertThat(failure(done -> members.setVote("n5", false, done))).isNull();
            assertThat(members.staysLearner("n5")).isFalse();
            members.setVote("n5", true, _ -> {});
            assertThat(failure(done -> cluster.node(leader).change(MemberChange.REMOVE, "n5", ADMIN, soon(), done)))
                    .as("an operator's change waits for that of the balancer")
                    .isNull();
            // A leader without a majority would wait long for a successor.
            Stream.of("n6", "n5", "n4", "n3", "n2", "n1")
                    .filter(node -> !node.equals(leader))
                    .forEach(cluster::stop);
        }
    }
}
