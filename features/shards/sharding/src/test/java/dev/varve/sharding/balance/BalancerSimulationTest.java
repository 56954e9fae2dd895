package dev.varve.sharding.balance;

import static dev.varve.sharding.balance.ModelCluster.GIB;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sharding.balance.ModelCluster.Node;
import dev.varve.sharding.balance.ModelCluster.Pattern;
import dev.varve.sharding.balance.ModelCluster.Shard;
import dev.varve.testkit.Seeds;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Test;

/** Random clusters become stable, and no step breaks a {@linkplain Limits limit}. */
class BalancerSimulationTest {

    private static final int PLANS_MAX = 5000;

    @Test
    void randomClustersBecomeStable() {
        Seeds.forEach(BalancerSimulationTest.class, "randomClustersBecomeStable", Seeds.count(500), seed -> {
            RandomGenerator random = Seeds.random(seed);
            ModelCluster cluster = randomCluster(random);
            for (int left = random.nextInt(30); left > 0; left--) { // Things also happen while moves run.
                cluster.step();
                cluster.now = cluster.nextChange(cluster.now + random.nextLong(1, ModelCluster.REST));
                if (random.nextInt(4) == 0) {
                    disturb(cluster, random);
                }
            }
            settle(cluster);
            if (cluster.voters().stream().filter(Node::answers).count()
                    > cluster.voters().size() / 2) {
                new Limits(cluster).checkStable();
                assertThat(Balancer.plan(cluster.picture(), cluster.trends)).isEqualTo(cluster.plan);
            }
        });
    }

    @Test
    void evenLoadIsSplitAndSpreadAfterFourPeriodsAndMergedAfterThreeRests() {
        ModelCluster cluster = oneShard(Pattern.EVEN, 6000);
        runMinutes(cluster, 4);
        cluster.observer = new Observer(Observer.BUSY_RATE);
        runMinutes(cluster, 4);
        assertThat(cluster.shards).as("a new leader first observes").hasSize(1);
        runMinutes(cluster, 1);
        assertThat(cluster.plan.steps())
                .map(Plan.Step::reason)
                .containsExactly("it gets 6,000 requests a second, which is 100 % of all, and the limit is 1,000"
                        + " requests a second");

        settle(cluster);
        assertThat(cluster.shards).hasSizeBetween(3, 4);
        assertThat(cluster.shards.stream().map(shard -> shard.leader).distinct())
                .hasSize(3);

        cluster.shards.forEach(shard -> shard.rate = 10);
        runMinutes(cluster, 30);
        assertThat(cluster.stepCounts).doesNotContainKey(Rule.MERGE);
        runMinutes(cluster, 1);
        assertThat(cluster.plan.steps().getFirst().reason())
                .contains("20 requests a second", "below 4.0 GiB and 250 requests a second for three rests");
        settle(cluster);
        assertThat(cluster.shards).hasSize(1);
    }

    @Test
    void neighboursAreMergedOnlyBelowAQuarterOfTheBusyRate() {
        ModelCluster cluster = oneShard(Pattern.EVEN, 125);
        Shard lower = cluster.shards.getFirst();
        Shard upper = cluster.addShard(lower.voters, false, 0, GIB);
        upper.rate = 125;
        lower.next = upper;
        settle(cluster);
        new Limits(cluster).checkStable();
        assertThat(cluster.shards).hasSize(2);

        upper.rate = 124;
        settle(cluster);
        assertThat(cluster.shards).hasSize(1);
    }

    @Test
    void loadThatNoSplitWouldDivideCausesNone() {
        for (Pattern pattern : List.of(Pattern.ASCENDING, Pattern.ONE_KEY, Pattern.SEVERAL_KEYS)) {
            ModelCluster cluster = oneShard(pattern, 50_000);
            runMinutes(cluster, 200);
            assertThat(cluster.stepCounts).as("%s", pattern).isEmpty();
        }
    }

    @Test
    void aBusyLeaderIsRelievedAndCountingDoesNotUndoThat() {
        ModelCluster cluster = oneShard(Pattern.ONE_KEY, 4000);
        List<Node> nodes = List.copyOf(cluster.nodes.values());
        for (int i = 1; i < 9; i++) {
            Shard shard = cluster.addShard(nodes, false, 0, GIB);
            shard.leader = nodes.get(i % 3);
            shard.rate = 200;
        }
        settle(cluster);
        assertThat(cluster.shards)
                .filteredOn(shard -> nodes.getFirst().equals(shard.leader))
                .hasSize(1);
        assertThat(cluster.stepCounts).containsOnlyKeys(Rule.LEADERS).containsEntry(Rule.LEADERS, 2);
    }

    @Test
    void aLostNodeIsReplacedAlthoughRetiredShardsFillTheOthers() {
        for (int lost = 0; lost < 4; lost++) {
            ModelCluster cluster = fourNodesAfterTwoMerges(1024 * GIB);
            Node node = List.copyOf(cluster.nodes.values()).get(lost);
            cluster.measure();
            cluster.nodes.values().forEach(each -> each.replicaLimit = each.held);
            node.silentSince = cluster.now;
            settle(cluster);
            new Limits(cluster).checkStable();
            assertThat(cluster.shards).hasSize(6).allMatch(shard -> shard.running() == 3);
        }
    }

    @Test
    void aRepairTakesThePlacesOfRetiredShardsThatCannotBeDeleted() {
        for (int lost = 0; lost < 4; lost++) {
            ModelCluster cluster = fourNodesAfterTwoMerges(1024 * GIB);
            cluster.shards.forEach(shard -> shard.backedUp = shard.isRetired());
            List.copyOf(cluster.nodes.values()).get(lost).silentSince = cluster.now;
            settle(cluster);
            new Limits(cluster).checkStable();
            assertThat(cluster.shards).filteredOn(Shard::isRetired).hasSize(4);
            assertThat(cluster.shards)
                    .filteredOn(shard -> !shard.isRetired())
                    .hasSize(6)
                    .allMatch(shard -> shard.running() == 3);
        }
    }

    @Test
    void aRepairWithoutRoomNamesTheRetiredShardsThatABackupKeeps() {
        ModelCluster cluster = fourNodesAfterTwoMerges(9 * GIB);
        cluster.shards.forEach(shard -> shard.backedUp = shard.isRetired());
        cluster.node("n3").silentSince = cluster.now;
        settle(cluster);
        assertThat(cluster.plan.obstacles())
                .anyMatch(obstacle -> obstacle.text().contains("has yet to delete the retired shards"));
        assertThat(cluster.shards).filteredOn(Shard::isRetired).hasSize(4).allMatch(shard -> shard.running() == 2);
    }

    /** Each node had as many replicas as splits allow. */
    private static ModelCluster fourNodesAfterTwoMerges(long diskBytes) {
        ModelCluster cluster = new ModelCluster(3);
        for (int i = 0; i < 4; i++) {
            cluster.addNode("", diskBytes).replicaLimit = 8;
        }
        for (int i = 0; i < 8; i++) {
            List<Node> voters = new ArrayList<>(cluster.nodes.values());
            voters.remove(i / 2);
            cluster.addShard(voters, false, 0, GIB);
        }
        cluster.merge(cluster.shard(1), cluster.shard(2));
        cluster.merge(cluster.shard(3), cluster.shard(4));
        return cluster;
    }

    private static ModelCluster oneShard(Pattern pattern, double rate) {
        ModelCluster cluster = new ModelCluster(3);
        List<Node> nodes = List.of("a", "b", "c").stream()
                .map(zone -> cluster.addNode(zone, 1024 * GIB))
                .toList();
        Shard shard = cluster.addShard(nodes, false, 0, GIB);
        shard.pattern = pattern;
        shard.rate = rate;
        return cluster;
    }

    private static void runMinutes(ModelCluster cluster, int minutes) {
        for (int i = 0; i < minutes; i++) {
            cluster.step();
            cluster.now += 60;
        }
    }

    /** Runs plans until there was no job and no step for longer than any wait. */
    static void settle(ModelCluster cluster) {
        long quietSince = cluster.now;
        for (int plans = 0; ; plans++) {
            assertThat(plans)
                    .as(() -> "the cluster never rests: " + cluster.plan)
                    .isLessThan(PLANS_MAX);
            cluster.step();
            if (!cluster.plan.steps().isEmpty() || cluster.isCopying()) {
                quietSince = cluster.now;
            } else if (cluster.now - quietSince > 5 * ModelCluster.REST) {
                return;
            }
            cluster.now = cluster.nextChange(cluster.now + ModelCluster.REST);
        }
    }

    private static ModelCluster randomCluster(RandomGenerator random) {
        ModelCluster cluster = new ModelCluster(random.nextInt(4) == 0 ? 5 : 3);
        int zones = random.nextInt(5);
        boolean equal = random.nextBoolean();
        for (int left = random.nextInt(cluster.replicas, 13); left > 0; left--) {
            Node node = cluster.addNode(
                    zones == 0 || random.nextInt(20) == 0 ? "" : "z" + random.nextInt(zones),
                    (equal ? 200 : random.nextInt(80, 400)) * GIB);
            node.replicaLimit = equal || random.nextBoolean() ? 32 : random.nextInt(4, 33);
        }
        // Most replicas begin on the first nodes, as in a cluster that has grown.
        List<Node> hosts = new ArrayList<>(cluster.nodes.values())
                .subList(0, random.nextInt(cluster.replicas, cluster.nodes.size() + 1));
        int largest = List.of(2, 14, 14, 25, 90).get(random.nextInt(5));
        int busiest = List.of(0, 300, 3000, 30_000).get(random.nextInt(4));
        Shard last = null;
        for (int left = random.nextInt(1, 60); left > 0; left--) {
            long bytes = random.nextInt(5) == 0 ? 0 : random.nextLong(largest * GIB);
            Collections.shuffle(hosts, random);
            List<Node> voters = hosts.stream()
                    .filter(node -> node.fullness(bytes) < 0.95 && node.held < node.replicaLimit)
                    .limit(random.nextInt(8) == 0 ? random.nextInt(1, cluster.replicas + 3) : cluster.replicas)
                    .toList();
            if (!voters.isEmpty()) {
                Shard shard = cluster.addShard(voters, false, 0, (double) bytes);
                shard.keyless = random.nextInt(20) == 0;
                shard.pinned = random.nextInt(5) == 0;
                shard.rate = Math.floor(busiest * Math.pow(random.nextDouble(), 8));
                shard.pattern = random.nextBoolean()
                        ? Pattern.EVEN
                        : List.of(Pattern.values()).get(random.nextInt(4));
                shard.next = last;
                last = shard;
                cluster.measure();
            }
        }
        return cluster;
    }

    private static void disturb(ModelCluster cluster, RandomGenerator random) {
        Node node = List.copyOf(cluster.nodes.values()).get(random.nextInt(cluster.nodes.size()));
        switch (random.nextInt(7)) {
            case 6 -> cluster.shards.forEach(shard -> shard.backedUp = shard.isRetired() && random.nextBoolean());
            case 5 -> cluster.shards.forEach(shard -> shard.rate *= random.nextInt(3));
            case 0, 1 -> node.silentSince = node.answers() ? cluster.now : -1;
            case 2 -> node.draining = !node.draining;
            case 3 -> cluster.addNode(node.zone, node.diskBytes);
            default -> cluster.density *= random.nextDouble(0.8, 1.2);
        }
    }
}
