package dev.varve.shardserver;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.insight.findings.ChecksTest;
import dev.varve.protocol.Finding;
import dev.varve.protocol.ShardJob;
import dev.varve.protocol.ShardStatus;
import dev.varve.protocol.ShardStatus.Node;
import dev.varve.protocol.ShardStatus.Obstacle;
import dev.varve.protocol.ShardStatus.Replica;
import dev.varve.protocol.ShardStatus.Shard;
import dev.varve.protocol.ShownKey;
import dev.varve.protocol.TopLoad;
import dev.varve.sharding.protocol.PreparedKeys.Waiting;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class ShardChecksTest {

    private static final Instant NOW = Instant.parse("2026-12-23T10:00:00Z");
    private static final long GIB = 1L << 30;

    private final List<Shard> shards = new ArrayList<>();
    private final List<ShardJob> jobs = new ArrayList<>();
    private final List<Node> nodes = new ArrayList<>(Stream.of("a", "b", "c")
            .map(name -> new Node(name, true, 9, 64, 9 * GIB))
            .toList());
    private final List<TopLoad.Window> load = new ArrayList<>();
    private final List<ShardStatus.Retired> retired = new ArrayList<>();
    private final List<ShardStatus.Gap> gaps = new ArrayList<>();
    private ShardStatus.@Nullable Balancer balancer;

    /** Adds the next shard, with replicas such as {@code a:leader}. One without a state follows. */
    private void shard(String... replicas) {
        List<Replica> all = Stream.of(replicas)
                .map(replica -> (replica + ":follower").split(":", -1))
                .map(parts -> new Replica(parts[0], parts[1], GIB, 0, parts[1].equals("failed") ? "no disk" : null))
                .toList();
        String leader = all.getFirst().leads() ? all.getFirst().node() : null;
        shards.add(new Shard(shards.size() + 1, null, null, leader, GIB, GIB, all));
    }

    private void job(String kind, String step, @Nullable Integer child, String to, Duration age) {
        jobs.add(new ShardJob(7, kind, step, 1, child, null, "c", to, NOW.minus(age), null, GIB, 4 * GIB, null));
    }

    /** Adds the report of a node, with its requests a second. */
    private void load(int shard, long ofShard, long others, @Nullable ShownKey middle) {
        List<TopLoad.Entry> none = List.of();
        List<TopLoad.Shard> one = List.of(new TopLoad.Shard(shard, new TopLoad.Load(10 * ofShard, 0, 0, 0), middle));
        TopLoad.Load total = new TopLoad.Load(10 * ofShard, 10 * others, 0, 0);
        load.add(new TopLoad.Window(10, 10_000, total, none, none, none, none, one, TopLoad.Load.NONE));
    }

    private List<Finding> findings() {
        return ShardChecks.check(
                new ShardStatus(3, shards, List.of(), jobs, nodes, balancer, retired, gaps), load, NOW);
    }

    private List<String> found() {
        return ChecksTest.found(findings());
    }

    private String text() {
        assertThat(found()).hasSize(1);
        return findings().getFirst().message() + " " + findings().getFirst().remedy();
    }

    private void merge(String step, Duration age) {
        Instant time = NOW.minus(age);
        Instant ended = step.equals(ShardJob.DONE) ? time : null;
        jobs.clear();
        jobs.add(
                new ShardJob(7, "merge", step, 1, 3, null, null, null, time, ended, GIB, 4 * GIB, null, null, null, 2));
    }

    @Test
    void aLongMergeShowsItsProgressAndItsPartnerIsNoNewShard() {
        shard("a:leader", "b", "c");
        shard("a:leader", "b", "c");
        merge("copy", Duration.ofMinutes(2));
        assertThat(text()).contains("Job 7 (merge of shard 1)", "from shard 2", "varve shards cancel 7");

        shards.removeLast();
        shard("a", "b", "c");
        merge("write", Duration.ZERO);
        assertThat(text()).contains("Shard 2 has no leader");
    }

    @Test
    void theFirstElectionAfterALongMergeIsNoError() {
        List<Replica> replicas =
                List.of(new Replica("a", "behind", GIB, -1, null), new Replica("b", "missing", 0, -1, null));
        shards.add(new Shard(3, null, null, null, GIB, GIB, null, replicas, false, true));
        merge("link", Duration.ofMinutes(2));
        assertThat(found()).containsExactly("note shard-job");

        shards.set(0, new Shard(3, null, null, null, GIB, GIB, replicas));
        assertThat(found()).containsExactly("error shard-no-leader");
    }

    @Test
    void aRetiredShardIsAFindingOnlyIfItStays() {
        shard("a:leader", "b", "c");
        retired.add(new ShardStatus.Retired(shards.removeLast(), 3, "a backup needs it"));
        merge("done", Duration.ofMinutes(9));
        assertThat(found()).isEmpty();
        merge("done", Duration.ofMinutes(11));
        assertThat(text()).contains("Shard 1 is retired", "a backup needs it");

        shard("a:silent", "b:silent", "c");
        retired.set(0, new ShardStatus.Retired(shards.removeLast(), 3, null));
        assertThat(text()).contains("without a leader", "Start a, b", "varve shards recover --all");
    }

    @Test
    void replicasThatJoinLeaveOrLagAreNoFinding() {
        shard("a:leader", "b", "c:behind", "d:fetching");
        shard("a:leader", "b:opening", "c", "d:leaving");
        assertThat(found()).isEmpty();
        assertThat(ChecksTest.found(List.of(ShardChecks.unchecked("a")))).containsExactly("warning shards-unchecked a");
    }

    @Test
    void aSilentNodeIsOneFindingWhoseMoveNamesANodeThatCanTakeTheReplica() {
        for (int i = 0; i < 11; i++) {
            shard("a:leader", "b", "c:silent");
        }
        assertThat(found()).containsExactly("warning shard-replica c");
        assertThat(text())
                .startsWith("Shards 1, 2, 3, 4, 5, 6, 7, 8 and 3 more have a replica on c, which is away")
                .contains("No other node can take a replica");

        nodes.add(new Node("full", true, 0, 64, GIB));
        nodes.add(new Node("limited", true, 2, 2, 9 * GIB));
        nodes.add(new Node("silent", false, 0, 64, 9 * GIB));
        nodes.add(new Node("drained", true, 0, 64, 9 * GIB, 9 * GIB, null, true, true, 0));
        nodes.add(new Node("busy", true, 8, 64, 9 * GIB));
        nodes.add(new Node("idle", true, 7, 64, 9 * GIB));
        assertThat(text()).endsWith("Start c. To replace a replica now, run 'varve shards move 1 --from c --to idle'.");

        job("move", "fetch", null, "idle", Duration.ZERO);
        balancer = new ShardStatus.Balancer(false, GIB, GIB, 600, 600, 0, List.of());
        assertThat(text()).contains("silent for 10 minutes", "'varve shards move 2 --from c --to idle'");
    }

    @Test
    void theTargetOfAMoveAndAChildThatIsBeingLinkedHaveLostNothing() {
        nodes.add(new Node("d", false, 1, 0, 0));
        shard("a:leader", "b", "c", "d:silent");
        job("move", "fetch", null, "d", Duration.ZERO);
        assertThat(found()).isEmpty();

        shards.clear();
        jobs.clear();
        shard("a:leader", "b", "c");
        shard("a:leader", "b", "c:missing");
        assertThat(text()).startsWith("Shard 2 has lost the replica on c, which lacks the data.");
        job("split", "trim", 2, "", Duration.ZERO);
        assertThat(found()).isEmpty();
    }

    @Test
    void aFailedReplicaHasItsCause() {
        shard("a:leader", "b:failed", "c");
        assertThat(text()).startsWith("Shard 1 has lost the replica on b, where it has failed: no disk. Read the log");
    }

    @Test
    void aShardWithTooFewMembersGetsAnotherReplica() {
        shard("a:leader", "b");
        assertThat(text())
                .isEqualTo("Shard 1 has fewer than 3 replicas. Add a replica with 'varve shards move 1 --to c'.");

        shards.clear();
        shard("a:leader", "b", "c:fetching");
        job("refill", "fetch", null, "c", Duration.ZERO);
        assertThat(text()).contains("fewer than 3 replicas. Wait");
    }

    @Test
    void shardsWithoutALeaderAreGroupedByTheirLostNodes() {
        shard("a:behind", "b:silent", "c:silent");
        shard("a:behind", "b:silent", "c:silent");
        assertThat(text()).contains("Shards 1 and 2 have no leader", "Start b, c");
        shard("a:behind", "b:behind", "c:behind");
        assertThat(found()).containsExactly("error shard-no-leader", "error shard-no-leader");
    }

    @Test
    void aNodeThatRunsIsNotToBeStarted() {
        shard("a:behind", "b:silent", "c:missing");
        assertThat(text()).contains("c runs without the data", "Start b, or repair");

        shards.clear();
        shard("a:behind", "b:silent", "c:failed");
        assertThat(text()).contains("Start b, or repair", "Check the disk of c");

        shards.clear();
        shard("a:behind", "b:missing", "c:fetching");
        job("refill", "fetch", null, "c", Duration.ZERO);
        assertThat(text())
                .contains("b, c run without the data", "Too few replicas remain", "shards recover")
                .doesNotContain("Start");
    }

    @Test
    void aShardWithoutAnyReplicaNeedsItsNodesOrABackup() {
        shard("a:silent", "b:missing", "c:missing");
        assertThat(text()).contains("Start a, or repair", "restore a backup").doesNotContain("shards recover");

        shards.clear();
        shard("a:missing");
        assertThat(text()).contains("old disk", "restore a backup").doesNotContain("shards recover");
    }

    @Test
    void aShardThatANewLeaderOfTheRootCannotAskIsNotSaidToLackTheUsers() {
        List<Finding> found = ShardChecks.users(List.of(1, 2), shard -> shard == 1);
        assertThat(ChecksTest.found(found)).containsExactly("error shard-users", "note shard-users-unchecked");
        assertThat(found.getFirst().message()).startsWith("Shard 1 has not confirmed");
        assertThat(found.getLast().message()).startsWith("Shard 2 cannot be asked");
    }

    @Test
    void noReplacementIsAnnouncedThatCannotHappen() {
        balancer = new ShardStatus.Balancer(false, GIB, GIB, 600, 600, 0, List.of());
        shard("a:leader", "b", "c:silent");
        nodes.set(2, new Node("c", false, 1, 0, 0));
        assertThat(text()).as("no target").doesNotContain("The balancer");
        nodes.add(new Node("full", true, 0, 64, 2 * GIB, 10 * GIB, null, false, false, 0));
        assertThat(text()).as("over 80 %").doesNotContain("The balancer");
        nodes.add(new Node("d", true, 0, 64, 9 * GIB, 10 * GIB, null, false, false, 0));
        assertThat(text()).contains("The balancer replaces");

        nodes.add(new Node("e", false, 0, 0, 0));
        assertThat(text()).as("the root has no majority").doesNotContain("The balancer");
        nodes.removeLast();
        Stream.of("e", "f").forEach(name -> nodes.add(new Node(name, false, 1, 0, 0, 0, null, false, false, 0)));
        assertThat(text()).as("over a third is silent").doesNotContain("The balancer");
    }

    @Test
    void shardsThatLackAChangeOfUsersAreNamed() {
        List<Finding> found = ShardChecks.users(List.of(2, 4), _ -> true);
        assertThat(found).map(Finding::id).containsExactly("shard-users");
        assertThat(found.getFirst().message()).contains("Shards 2 and 4 have not confirmed");
        assertThat(ShardChecks.users(List.of(), _ -> true)).isEmpty();
    }

    @Test
    void aPreparedRowIsFoundAfterTenSeconds() {
        Waiting old = new Waiting(1, Duration.ofMillis(10_001));
        List<Finding> found =
                ShardChecks.prepared("a", Map.of(2, old, 3, new Waiting(1, Duration.ofSeconds(10)), 4, old));
        assertThat(ChecksTest.found(found)).containsExactly("error shard-prepared a");
        assertThat(found.getFirst().message()).contains("Shards 2 and 4 on a have waited", "from shard 1.");
    }

    @Test
    void theChildOfASplitThatFindsNoLeaderIsAnError() {
        shard("a:leader", "b", "c");
        shard("a:behind", "b:missing", "c:missing");
        job("split", "link", 2, "", Duration.ofSeconds(59));
        assertThat(found()).isEmpty();

        job("split", "link", 2, "", Duration.ofMinutes(1));
        assertThat(found()).containsExactly("error shard-no-leader");
        assertThat(text()).contains("created shard 2", "'varve shards recover 2 --from NODE'", "restore a backup");
    }

    @Test
    void aJobIsANoteAfterAMinuteAndAWarningAfterAnHour() {
        job("move", "fetch", null, "d", Duration.ofSeconds(59));
        job("move", "cancelled", null, "d", Duration.ofDays(1));
        assertThat(found()).isEmpty();

        job("move", "fetch", null, "d", Duration.ofMinutes(59));
        assertThat(text())
                .startsWith("Job 7 (move of shard 1) has run for 59 minutes, and has copied 1.0 GiB of 4.0 GiB to d.")
                .endsWith("'varve shards cancel 7'.");

        job("split", "trim", 2, "", Duration.ofHours(1));
        assertThat(found()).containsExactly("note shard-job", "warning shard-job");
        assertThat(findings().getLast().remedy()).contains("cannot be cancelled");
    }

    @Test
    void theObstaclesOfTheBalancerAreFindings() {
        balancer = new ShardStatus.Balancer(
                false,
                GIB,
                GIB,
                600,
                600,
                40,
                List.of(
                        new Obstacle("size", Obstacle.EMPTY_SHARDS, 1, "a", "Node a.b has 1.5 GiB. Add one. Or two"),
                        new Obstacle("replace", Obstacle.NO_MAJORITY, 1, null, "Too few run. Start them."),
                        new Obstacle("spread", Obstacle.NO_TARGET, null, "d", "It gets no more. Free space."),
                        new Obstacle("count", Obstacle.PAUSED, null, null, "It is paused"),
                        new Obstacle("drain", Obstacle.NO_TARGET, null, "b", "No node has room. Add one.")));

        assertThat(found())
                .containsExactly(
                        "warning shard-limit a",
                        "note shard-balancer d",
                        "note shard-balancer",
                        "warning shard-balancer b");
        assertThat(findings().getFirst().message()).isEqualTo("Node a.b has 1.5 GiB.");
        assertThat(findings().getFirst().remedy()).isEqualTo("Add one. Or two.");
    }

    @Test
    void aShardWithMostOfTheLoadOfAllNodesIsFoundWithoutItsKey() {
        shard("a:leader", "b", "c");
        shard("a:leader", "b", "c");
        load(2, 99, 0, null);
        assertThat(found()).isEmpty();
        load(2, 1, 0, null);
        assertThat(text()).contains("Shard 2 gets 100% of the load, with 100 requests a second.", "No split");
        load(2, 1900, 500, null);
        assertThat(found()).containsExactly("note shard-load");
        load(2, 0, 0, ShownKey.of("secret"));
        assertThat(found()).containsExactly("warning shard-load");
        assertThat(text()).contains("80%", "varve shards split KEY").doesNotContain("secret");
        load(1, 10, 0, null);
        assertThat(found()).isEmpty();
    }

    @Test
    void aSingleShardIsBusyOnlyBesideIdleNodes() {
        shard("a:leader", "b", "c");
        load(1, 5000, 0, ShownKey.HIDDEN);
        assertThat(found()).isEmpty();
        nodes.add(new Node("d", true, 0, 64, GIB));
        assertThat(found()).containsExactly("warning shard-load");
    }

    @Test
    void noRecoveryIsSuggestedWhileMostReplicasAnswer() {
        for (String third : List.of("c:silent", "c:failed", "c:missing", "c:opening")) {
            shards.clear();
            shard("a:behind", "b:opening", third);
            assertThat(text()).contains("An election").doesNotContain("recover", "restore", "lost");
        }
        job("split", "link", 1, "", Duration.ofMinutes(2));
        assertThat(text()).contains("created shard 1").doesNotContain("recover");
        jobs.clear();
        retired.add(new ShardStatus.Retired(shards.removeLast(), 3, null));
        assertThat(text()).contains("is retired").doesNotContain("recover");
    }

    @Test
    void aSilentNodeIsOnlyAway() {
        shard("a:leader", "b", "c:silent");
        shard("a:behind", "b:silent", "c:silent");
        assertThat(findings())
                .map(Finding::message)
                .hasSize(2)
                .allMatch(text -> text.contains(" away") && !text.contains("lost"));
    }

    @Test
    void aRangeWithoutAShardIsNamedWithItsRemedy() {
        shard("a:silent", "b:silent", "c");
        retired.add(new ShardStatus.Retired(shards.removeLast(), 3, null));
        gaps.add(new ShardStatus.Gap(ShownKey.of("m"), ShownKey.of(new byte[] {-1}), 2, 4, 1));
        assertThat(found()).containsExactly("error shard-gap");
        assertThat(text())
                .contains(
                        "from 'm' to below 0xff (between shard 2 and shard 4)",
                        "retired shard 1",
                        "'varve shards recover --all'")
                .doesNotContain("restore");

        gaps.set(0, new ShardStatus.Gap(ShownKey.HIDDEN, null, 2, null, null));
        assertThat(text())
                .contains(
                        "from (hidden) on (after shard 2)",
                        "'varve restore",
                        "new cluster",
                        "'varve shards recover --all'");
    }
}
