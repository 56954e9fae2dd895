package dev.varve.sharding.balance;

import static dev.varve.sharding.balance.ModelCluster.GIB;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sharding.balance.ModelCluster.Node;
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
        Seeds.forEach(BalancerSimulationTest.class, "randomClustersBecomeStable", Seeds.count(1000), seed -> {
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
                assertThat(Balancer.plan(cluster.picture())).isEqualTo(cluster.plan);
            }
        });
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
            } else if (cluster.now - quietSince > 3 * ModelCluster.REST) {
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
        for (int left = random.nextInt(1, 60); left > 0; left--) {
            long bytes = random.nextInt(5) == 0 ? 0 : random.nextLong(largest * GIB);
            Collections.shuffle(hosts, random);
            List<Node> voters = hosts.stream()
                    .filter(node -> node.fullness(bytes) < 0.95 && node.held < node.replicaLimit)
                    .limit(random.nextInt(8) == 0 ? random.nextInt(1, cluster.replicas + 3) : cluster.replicas)
                    .toList();
            if (!voters.isEmpty()) {
                cluster.addShard(voters, false, 0, (double) bytes).keyless = random.nextInt(20) == 0;
                cluster.measure();
            }
        }
        return cluster;
    }

    private static void disturb(ModelCluster cluster, RandomGenerator random) {
        Node node = List.copyOf(cluster.nodes.values()).get(random.nextInt(cluster.nodes.size()));
        switch (random.nextInt(5)) {
            case 0, 1 -> node.silentSince = node.answers() ? cluster.now : -1;
            case 2 -> node.draining = !node.draining;
            case 3 -> cluster.addNode(node.zone, node.diskBytes);
            default -> cluster.density *= random.nextDouble(0.8, 1.2);
        }
    }
}
