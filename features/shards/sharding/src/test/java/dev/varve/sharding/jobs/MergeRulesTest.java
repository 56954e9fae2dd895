package dev.varve.sharding.jobs;

import static dev.varve.sharding.jobs.Scene.FIRST;
import static dev.varve.sharding.jobs.Scene.THREE;
import static dev.varve.sharding.jobs.Scene.bytes;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.sequencer.Sender;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.balance.Balancer;
import dev.varve.sharding.balance.ClusterPicture;
import dev.varve.sharding.balance.LoadReport;
import dev.varve.sharding.balance.Observer;
import dev.varve.sharding.balance.Plan;
import dev.varve.sharding.balance.Plan.Cause;
import dev.varve.sharding.balance.Rule;
import dev.varve.sharding.balance.Trends;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.jobs.Request.Wish;
import dev.varve.storage.KeyRange;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** From the catalogue and the reports to the steps of the rules {@code merge} and {@code keep}. */
class MergeRulesTest {

    private static final long MIB = 1 << 20;

    private final Scene scene = Scene.sharded();
    private final BalancerMemory memory = new BalancerMemory();
    private final Observer observer = new Observer(Observer.BUSY_RATE);
    private final Map<Integer, CompletableFuture<Long>> outside = new HashMap<>();
    private final SplitPrefixes prefixes =
            new SplitPrefixes((shard, _) -> outside.computeIfAbsent(shard.id(), _ -> new CompletableFuture<>()));
    private long nanos;
    private @Nullable String oldArchiver;

    /** The shards 1 to 4 begin at "", "q:2", "q:4" and "q:6". The size limit is 256 MiB. */
    MergeRulesTest() {
        scene.replicaLimit = 16;
        Descriptor last = FIRST;
        for (String key : List.of("q:2", "q:4", "q:6")) {
            Descriptor parent = last.split(bytes(key), last.id() + 1, THREE);
            last = Scene.child(parent);
            for (Descriptor each : List.of(parent, last)) {
                scene.group(each, THREE);
                scene.write(new Catalogue.Listed(each, THREE));
            }
        }
        scene.ownBytes.putAll(Map.of(1, 9 * MIB, 2, 8 * MIB, 3, MIB, 4, 2 * MIB));
        scene.write(new Catalogue.Drained("d", true), new Catalogue.Drained("e", true));
    }

    private ClusterPicture picture() {
        Picture picture = scene.picture();
        memory.observe(scene.catalogue, picture, nanos);
        return memory.picture(scene.catalogue, picture, requireNonNull(picture.leader(0)), false, _ -> false);
    }

    private Plan plan(int minutesLater) {
        nanos += TimeUnit.MINUTES.toNanos(minutesLater);
        scene.nowMicros += TimeUnit.MINUTES.toMicros(minutesLater);
        observer.add(List.of(new LoadReport(60_000, List.of())), Map.of(), List.of());
        ClusterPicture picture = picture();
        List<Trends.Pair> pairs = TrendWatch.neighbours(scene.catalogue);
        return Balancer.plan(
                picture,
                observer.trends(picture, pairs, prefixes.find(scene.catalogue), Map.of(), nanos)
                        .withOldArchiver(oldArchiver));
    }

    private List<Plan.Step> steps(int minutesLater) {
        return plan(minutesLater).steps().stream()
                .filter(step -> step.rule() == Rule.MERGE || step.rule() == Rule.KEEP)
                .toList();
    }

    private void join(String prefix, long size) {
        Request request = new Request(1, false, Sender.SYSTEM, new Wish.Join(bytes(prefix), size));
        scene.catalogue = scene.catalogue.with(new RequestCheck(request, scene.catalogue, scene.picture()).changes());
    }

    @Test
    void theSmallestUnpinnedPairGoesFirstAndOccupiesItsNodes() {
        assertThat(steps(0)).isEmpty();
        scene.ownBytes.remove(3); // An election does not restart the wait.
        assertThat(steps(29)).isEmpty();
        scene.ownBytes.put(3, MIB);
        assertThat(steps(1)).map(Plan.Step::describe).containsExactly("merge the shards 4 and 3");
        scene.write(new Catalogue.Pinned(bytes("q:6"), true));
        Plan.Step step = steps(0).getFirst();
        assertThat(step.describe()).isEqualTo("merge the shards 2 and 3");

        Job job = (Job) RequestCheck.ofBalancer(step, new Wish.Merge(2, 3), scene.catalogue, scene.picture())
                .changes()
                .getLast();
        assertThat(job.rule() + ": " + job.reason()).startsWith("merge: together they have 9.0 MiB and 0 requests");
        scene.write(job);
        assertThat(picture().shards()).map(ClusterPicture.Shard::retires).containsExactly(false, true, true, false);
        assertThat(steps(1)).isEmpty();

        scene.write(job.cancelled(scene.nowMicros, "why"));
        assertThat(steps(9)).as("both shards rest").isEmpty();
        assertThat(steps(1)).hasSize(1);
    }

    @Test
    void noMergeBeginsWhileItWouldStopAnArchiver() {
        oldArchiver = "an archiver is too old";
        assertThat(steps(0)).isEmpty();
        assertThat(steps(30)).isEmpty();
        assertThat(plan(0).obstacles()).anyMatch(obstacle -> obstacle.text().contains("an archiver is too old"));

        oldArchiver = null;
        assertThat(steps(0)).hasSize(1);
    }

    @Test
    void anUnknownLoadRestartsTheWait() {
        assertThat(steps(0)).isEmpty();
        observer.missPeriod();
        assertThat(steps(30)).isEmpty();
        assertThat(steps(30)).hasSize(1);
    }

    @Test
    void keepingASplitPrefixRemovesOnlyThePinsInsideItAndNeedsDisks() {
        scene.write(new Catalogue.Pinned(bytes("q:"), true), new Catalogue.Pinned(bytes("q:4"), true));
        assertThat(KeepCheck.toJoin(new Wish.Keep(bytes("q:"), true), scene.catalogue))
                .hasSize(4);
        assertThat(KeepCheck.toJoin(new Wish.Keep(bytes("q:4"), true), scene.catalogue))
                .isEmpty();
        assertThat(KeepCheck.toJoin(new Wish.Keep(bytes("q:"), false), scene.catalogue))
                .isEmpty();

        assertThatThrownBy(() -> join("q:", 1700 * MIB)).hasMessageContainingAll("1,701 MiB", "longer prefixes");
        join("q:", 1600 * MIB);
        assertThat(scene.catalogue.pins()).containsExactly(bytes("q:"));
        assertThat(scene.catalogue.keptPrefixes()).containsExactly(bytes("q:"));
    }

    @Test
    void aLargeOutsideIsSplitOffBeforeTheLargestPieceCopiesItsNeighbour() {
        scene.ownBytes.putAll(Map.of(2, 200 * MIB, 4, 100 * MIB));
        join("q:", MIB);
        join("q:2", MIB);
        assertThat(steps(0)).as("the ends are not measured").isEmpty();
        requireNonNull(outside.get(1)).complete(8 * MIB);
        requireNonNull(outside.get(4)).complete(65 * MIB);
        Plan.Split split = (Plan.Split) steps(0).getFirst();
        assertThat(split.shard()).isEqualTo(4);
        assertThat(split.childKeys()).isEqualTo(KeyRange.atLeast(bytes("q;")));

        scene.replicaLimit = 6; // No place for a split.
        assertThat(steps(0)).map(Plan.Step::describe).containsExactly("merge the shards 2 and 1");
        scene.replicaLimit = 4;
        assertThat(keepCauses()).containsExactly(Cause.REPLICA_LIMIT);
        scene.replica("b", 3).upToDate = false;
        assertThat(keepCauses()).containsExactly(Cause.NOT_READY);
        assertThat(plan(0).obstacles())
                .as("the doctor prints this text, so it must not refer to the doctor")
                .filteredOn(obstacle -> obstacle.rule() == Rule.KEEP)
                .allSatisfy(
                        obstacle -> assertThat(obstacle.text()).endsWith("when its replicas run and have caught up."));
    }

    private List<Cause> keepCauses() {
        return plan(0).obstacles().stream()
                .filter(obstacle -> obstacle.rule() == Rule.KEEP)
                .map(Plan.Obstacle::cause)
                .toList();
    }

    @Test
    void aNodeCountsFromTheFirstQuestionOnAndSamplesOnlyWatchedShards() {
        LoadMeter meter = new LoadMeter();
        SplittableRandom random = new SplittableRandom(1);
        meter.add(1, List.of(bytes("a")), 1, random);
        assertThat(meter.report(List.of(2), 0)).isEqualTo(new LoadReport(0, List.of()));
        meter.add(1, List.of(bytes("a"), bytes("b")), 3, random);
        for (int i = 0; i < 1000; i++) {
            meter.add(2, List.of(new byte[1000]), 2, random);
        }

        LoadReport report = LoadMeter.CALL
                .answer()
                .decoder()
                .apply(LoadMeter.CALL.answer().encoder().apply(meter.report(List.of(), 2_000_000_000L)));
        assertThat(report.millis()).isEqualTo(2000);
        assertThat(report.shards().getFirst()).isEqualTo(new LoadReport.Shard(1, 3, 3, List.of()));
        assertThat(report.shards().getLast().requests()).isEqualTo(2000);
        assertThat(report.shards().getLast().keys())
                .hasSize(LoadMeter.KEYS_MAX)
                .allMatch(key -> key.length == LoadMeter.KEY_BYTES_MAX);
        assertThat(meter.report(List.of(), 3_000_000_000L).shards()).isEmpty();
    }
}
