package dev.varve.sharding.jobs;

import static dev.varve.sequencer.Sender.SYSTEM;
import static dev.varve.sharding.jobs.Scene.bytes;
import static dev.varve.sharding.jobs.SimulatedCluster.soon;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.rpc.Tasks;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Intake;
import dev.varve.sharding.Shards;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.sharding.replicas.ShardParts;
import dev.varve.sharding.replicas.Survivor;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.Epochs;
import dev.varve.testkit.Seeds;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * At some step of a merge of the shards 1 and 2, groups lose their majority or all replicas. An operator then follows
 * the refusals. Each case needs a cluster, so a run draws a few. {@code -Dvarve.mergeRecoveries=100} runs all.
 */
@Tag("proof")
@Timeout(240)
class RecoveryDuringMergeTest {

    private static final int MERGED = 3;

    enum Moment {
        COPYING,
        FROZEN,
        DECIDED,
        LISTED,
        DELETED
    }

    enum Victim {
        TARGET,
        SOURCE,
        MERGED,

        /** The target and the merged shard, which have the same nodes. */
        TARGETS_NODES,
        ALL
    }

    private final RandomGenerator random = Seeds.random(Seeds.first());
    private final Set<String> refusals = new LinkedHashSet<>();
    private SimulatedCluster cluster = new SimulatedCluster(0);

    RecoveryDuringMergeTest() throws IOException {}

    @AfterEach
    void close() {
        cluster.close();
    }

    private static <T> Stream<T> some(List<T> all, int usual) {
        List<T> shuffled = new ArrayList<>(all);
        Collections.shuffle(shuffled, new Random(Seeds.first()));
        return shuffled.stream()
                .skip(Integer.getInteger("varve.mergeRecoveries.skip", 0))
                .limit(Integer.getInteger("varve.mergeRecoveries", usual));
    }

    static Stream<Arguments> ofShards() {
        List<Arguments> all = new ArrayList<>();
        for (Moment moment : List.of(Moment.COPYING, Moment.FROZEN, Moment.DECIDED, Moment.LISTED)) {
            for (Victim victim : Victim.values()) {
                if (moment.compareTo(Moment.DECIDED) >= 0
                        || (victim != Victim.MERGED && victim != Victim.TARGETS_NODES)) {
                    all.addAll(List.of(Arguments.of(moment, victim, true), Arguments.of(moment, victim, false)));
                }
            }
        }
        return some(all, 4);
    }

    static Stream<Moment> ofRoot() {
        return some(List.of(Moment.values()), 1);
    }

    private void begin(int nodes) throws IOException {
        cluster = new SimulatedCluster(nodes).begin();
        cluster.enable();
        cluster.run("a", admin -> admin.splitAt(bytes("m"), SYSTEM, soon()));
        cluster.putEverywhere("first");
        cluster.verify();
    }

    private static boolean isAt(Moment moment, @Nullable ShardReplica replica) {
        return replica != null
                && switch (moment) {
                    case COPYING -> ShardParts.view(replica).intake() != null;
                    case FROZEN -> ShardParts.view(replica).prepared().frozen() != null;
                    case DECIDED -> ShardParts.view(replica).descriptor().isRetired();
                    case LISTED, DELETED -> false;
                };
    }

    /** Merges until a moment, and cuts the power of some nodes. Returns the job as it began. */
    private Job mergeUntil(Moment moment, List<String> nodes) {
        AtomicBoolean isCut = new AtomicBoolean();
        Runnable cut = () -> {
            if (!isCut.getAndSet(true)) {
                nodes.forEach(cluster::cutPower);
            }
        };
        Catalogue[] first = new Catalogue[1];
        cluster.onChange = catalogue -> {
            first[0] = first[0] == null && catalogue.jobOf(MERGED) != null ? catalogue : first[0];
            if (moment == Moment.LISTED && catalogue.listed(MERGED) != null) {
                cut.run();
            }
        };
        cluster.beforeCall = (node, _) -> {
            if (nodes.contains(node)
                    && Stream.of(1, 2)
                            .anyMatch(id -> isAt(
                                    moment, ShardHost.of(cluster.node(node)).replica(id)))) {
                cut.run();
            }
        };
        if (moment == Moment.DELETED) {
            BalancerChange brief = new BalancerChange(null, null, null, Duration.ofSeconds(1));
            cluster.admin(nodes.getFirst()).setBalancer(brief, SYSTEM, soon()).join();
        }
        var _ = cluster.admin(nodes.getFirst()).merge(1, 2, SYSTEM, soon());
        if (moment == Moment.DELETED) {
            cluster.until(
                    "both partners are deleted",
                    () -> nodes.stream()
                            .allMatch(node -> ShardHost.of(cluster.node(node)).reports().stream()
                                    .allMatch(report -> report.shard() == MERGED)));
            cut.run();
        }
        cluster.until("the power is cut", () -> cluster.withoutPower().equals(nodes));
        cluster.beforeCall = (_, _) -> {};
        cluster.onChange = _ -> {};
        var _ = cluster.restorePower(random);
        return requireNonNull(first[0].jobOf(MERGED));
    }

    @ParameterizedTest
    @MethodSource("ofShards")
    void eachKeyGetsOneShardAgain(Moment moment, Victim victim, boolean hasSurvivor) throws IOException {
        begin(3);
        Job job = mergeUntil(moment, cluster.names);
        List<Integer> victims = switch (victim) {
            case TARGET -> List.of(job.shard());
            case SOURCE -> List.of(job.partner());
            case MERGED -> List.of(MERGED);
            case TARGETS_NODES -> List.of(job.shard(), MERGED);
            case ALL -> List.of(1, 2, MERGED);
        };
        for (int shard : victims) {
            Disasters.destroy(cluster, shard, cluster.names.subList(hasSurvivor ? 1 : 0, 3));
        }
        cluster.start(cluster.names);
        cluster.awaitCatalogue();
        List<Descriptor> emptied = new ArrayList<>();
        for (int round = 0; !isWhole(); round++) {
            assertThat(round).as("%s", refusals).isLessThan(60);
            for (int shard : cluster.catalogue().shards()) {
                if (cluster.leader(shard) == null) {
                    recover(shard, emptied);
                }
            }
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(500));
        }
        assertThat(emptied).map(Descriptor::id).isSubsetOf(victims);
        for (char letter = 'a'; letter <= 'z'; letter++) {
            byte[] key = bytes(letter + "/first");
            int owner = requireNonNull(cluster.catalogue().listedWith(key)).id();
            assertThat(cluster.awaitLeader(owner).store().get(key) == null)
                    .as("%s is lost", letter)
                    .isEqualTo(emptied.stream().anyMatch(shard -> shard.has(key)));
        }
        cluster.forgetAcknowledged("none");
        verifyOwners();
    }

    /** Takes the best remedy that is not refused. */
    private void recover(int shard, List<Descriptor> emptied) {
        StoreException refusal = failure(cluster.admin("a")
                .recover(shard, null, false, SYSTEM, soon())
                .thenCompose(plan -> {
                    Survivor best = plan.survivor();
                    return cluster.admin("a").recover(shard, best.node(), true, SYSTEM, soon());
                }));
        if (refusal != null && String.valueOf(refusal.getMessage()).matches(".*(--empty|--restored).*")) {
            var _ = failure(cluster.admin("a")
                    .recoverLost(shard, "a", true, true, SYSTEM, soon())
                    .thenAccept(plan -> emptied.add(plan.row().descriptor())));
        }
    }

    private @Nullable StoreException failure(CompletableFuture<?> request) {
        Throwable cause = request.handle((_, thrown) -> thrown).join();
        StoreException failure = cause == null ? null : Tasks.reason(cause);
        assertThat(failure == null || !failure.outcomeUnknown())
                .as("%s", failure)
                .isTrue();
        refusals.add(String.valueOf(failure));
        return failure;
    }

    private boolean isWhole() {
        Catalogue catalogue = cluster.catalogue();
        return catalogue.runningJobs().stream().noneMatch(job -> job.kind() == Job.Kind.MERGE)
                && catalogue.shards().stream().allMatch(shard -> cluster.leader(shard) != null);
    }

    private void verifyOwners() {
        cluster.putEverywhere("second");
        for (Catalogue.Listed row : cluster.catalogue().rows()) {
            cluster.until("shard " + row.id() + " agrees with its row", () -> {
                ShardReplica leader = cluster.awaitLeader(row.id());
                return ShardParts.view(leader).descriptor().isRetired() == row.isRetired()
                        && ShardParts.view(leader).prepared().frozen() == null;
            });
        }
        cluster.verify();
        Catalogue catalogue = cluster.catalogue();
        assertThat(catalogue.listed().stream().map(Catalogue.Listed::id).toList())
                .isIn(List.of(1, 2), List.of(MERGED));
        assertThat(catalogue.listed(MERGED) == null).isEqualTo(catalogue.isGone(MERGED));
    }

    @Test
    void aTargetThatHasMissedTheCancellationClosesItsIntakeAfterItsRecovery() throws IOException {
        begin(3);
        String rootLeader = requireNonNull(cluster.leader(0));
        String survivor = rootLeader.equals("c") ? "b" : "c";
        List<String> others =
                cluster.names.stream().filter(name -> !name.equals(survivor)).toList();
        AtomicBoolean isCut = new AtomicBoolean();
        cluster.onChange = catalogue -> {
            Job merge = catalogue.jobOf(MERGED);
            if (merge != null && merge.step() == Job.Step.FLUSH && !isCut.getAndSet(true)) {
                cluster.cutPower(survivor);
                var _ = cluster.admin(rootLeader).cancel(merge.number(), SYSTEM, soon());
            }
        };
        int target =
                cluster.admin(rootLeader).merge(1, 2, SYSTEM, soon()).join().shard();
        Shards root = Shards.of(cluster.node(rootLeader));
        cluster.until(
                "the merge has ended",
                () -> isCut.get() && root.map().catalogue().runningJobs().isEmpty());
        assumeTrue(root.map().catalogue().isGone(MERGED), "the cancellation came too late");
        var _ = cluster.restorePower(random);
        cluster.stop(others);
        Disasters.destroy(cluster, target, others);
        cluster.start(cluster.names);
        cluster.awaitCatalogue();

        var _ = cluster.admin("a")
                .recover(target, survivor, true, SYSTEM, soon())
                .join();
        cluster.until("the intake is closed", () -> {
            Intake intake = ShardParts.view(cluster.awaitLeader(target)).intake();
            return intake == null || !intake.isOpen();
        });
    }

    /** Two nodes have no shard, and sleep from before the merge. One of them recovers the root. */
    @ParameterizedTest
    @MethodSource("ofRoot")
    void aRootThatHasLostTheJobFindsTheMergeOrCancelsIt(Moment moment) throws IOException {
        begin(5);
        List<String> holders = cluster.catalogue().nodes(1);
        List<String> spare =
                cluster.names.stream().filter(name -> !holders.contains(name)).toList();
        spare.forEach(cluster::cutPower);
        var _ = cluster.restorePower(random);
        Job lost = mergeUntil(moment, holders);
        cluster.start(spare);
        String best = cluster.admin(spare.getFirst())
                .recover(0, null, false, SYSTEM, soon())
                .join()
                .survivor()
                .node();
        var _ = cluster.admin(best)
                .recover(0, best, true, SYSTEM, soon() + 20_000_000_000L)
                .join();
        cluster.start(holders);
        cluster.until(
                "all nodes have the recovered root, and that has found the merge",
                () -> cluster.names.stream().map(cluster::node).allMatch(node -> {
                    Catalogue catalogue = Shards.of(node).map().catalogue();
                    return Epochs.of(node.view().term()) == 1
                            && node.unready() == null
                            && catalogue.jobs().stream().noneMatch(job -> job.request() == lost.request())
                            && (catalogue.isGone(MERGED) || catalogue.listed(MERGED) != null)
                            && catalogue.runningJobs().isEmpty();
                }));
        verifyOwners();
        if (moment == Moment.DELETED) {
            cluster.until(
                    "both are gone again", () -> cluster.catalogue().retired().isEmpty());
        }
        Job split = cluster.run("a", admin -> admin.splitAt(bytes("g"), SYSTEM, soon()));
        assertThat(split.child()).isGreaterThan(MERGED);
        assertThat(cluster.catalogue().listed(MERGED) != null || split.number() > lost.number())
                .as("a closed intake refuses lower numbers")
                .isTrue();
    }
}
