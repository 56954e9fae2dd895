package dev.varve.systemtests;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.VarveClient;
import dev.varve.protocol.ClusterStatus;
import dev.varve.protocol.ShardStatus;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

/**
 * Twelve nodes in three zones lose a whole zone, while clients write. The nodes are processes with {@code
 * --memory=256MiB}. The balancer alone places the eight shards and the voters of the root. After a failure the nodes'
 * logs stay in the temporary directory.
 */
@Tag("proof")
@Timeout(1200)
@Isolated
class LostZoneTest {

    /** The letter of a name is its zone. */
    private static final List<String> NODES = Stream.of("a", "b", "c")
            .flatMap(zone -> Stream.of(1, 2, 3, 4).map(number -> zone + number))
            .toList();

    /** One zone has most of the first voters, so the balancer must move a vote. */
    private static final List<String> FOUNDERS = List.of("a1", "a2", "a3", "b1", "c1");

    /** The keys of the ledger begin with an octal digit. */
    private static final List<String> BOUNDARIES = List.of("4", "2", "6", "1", "3", "5", "7");

    /** So many new keys reach each shard. */
    private static final int KEYS_OF_A_STAGE = 100;

    @TempDir(cleanup = CleanupMode.ON_SUCCESS)
    private Path directory;

    private final StoryClients clients = new StoryClients();
    private StoryCluster cluster;

    /** While this is true, new keys count as progress. */
    private boolean awaitsKeys;

    @BeforeEach
    void create() {
        cluster = new StoryCluster(directory, List.of("-Xmx96m"), () -> {
            clients.checkRunning();
            return awaitsKeys ? clients.keys() : 0;
        });
    }

    @AfterEach
    void stop() {
        clients.close();
        cluster.close();
    }

    @Test
    void twelveNodesGoOnWithoutAZoneUntilItReturns() throws Exception {
        found();
        clients.start(cluster.urls());
        awaitWrites();

        List<String> lost = zoneOf(rootLeader());
        lost.forEach(name -> cluster.node(name).kill());
        cluster.report(lost + " are killed, with the leader of the root");
        awaitWrites();
        clients.stop();
        NODES.stream().filter(name -> !lost.contains(name)).forEach(this::checkThrough);
        cluster.succeed("shards keep 00");
        cluster.report("the other nodes serve all keys, and the root takes changes");

        clients.start(cluster.urls());
        cluster.start(lost);
        cluster.awaitRest("the zone has returned", this::isPlaced);
        awaitWrites();
        clients.stop();
        lost.forEach(this::checkThrough);
        cluster.succeed("cluster verify");
        cluster.report("the zone has returned, and all replicas are equal; " + clients.keys() + " keys");
    }

    private void found() throws IOException {
        start(FOUNDERS);
        cluster.succeed("shards enable --yes");
        cluster.succeed("shards set --rest 2s");
        List<String> others =
                NODES.stream().filter(name -> !FOUNDERS.contains(name)).toList();
        others.forEach(name -> cluster.change("POST", "/v1/cluster/members?id=" + name));
        start(others);
        cluster.report("twelve nodes run");
        for (String key : BOUNDARIES) {
            // A split is refused while the balancer moves its shard, or has yet to make a place for it.
            cluster.awaitStatus(
                    "the split at " + key,
                    () -> cluster.run("shards split " + key).exitCode() == 0);
        }
        cluster.awaitRest("the shards and voters are spread over the zones", this::isPlaced);
        assertThat(cluster.status().shards()).hasSize(BOUNDARIES.size() + 1);
        cluster.report("each node has two replicas");
    }

    private void start(List<String> names) throws IOException {
        for (String name : names) {
            cluster.prepare(
                    name, FOUNDERS, "--bootstrap=" + name.equals("a1"), "--zone=" + zone(name), "--memory=256MiB");
        }
        cluster.start(names);
    }

    /** Returns whether all nodes have their share, and no zone has a majority of a shard or of the root. */
    private boolean isPlaced() {
        ShardStatus status = cluster.status();
        List<String> voters = status.nodes().stream()
                .filter(ShardStatus.Node::votes)
                .map(ShardStatus.Node::name)
                .toList();
        return cluster.isSpread()
                && status.nodes().stream().filter(ShardStatus.Node::answers).count() == NODES.size()
                && voters.size() == 5
                && survivesEachZone(voters)
                && status.shards().stream()
                        .allMatch(shard -> survivesEachZone(shard.replicas().stream()
                                .map(ShardStatus.Replica::node)
                                .toList()));
    }

    private static boolean survivesEachZone(List<String> voters) {
        return voters.stream()
                .allMatch(voter ->
                        2 * zoneOf(voter).stream().filter(voters::contains).count() < voters.size());
    }

    private void awaitWrites() {
        int keys = clients.keys();
        long transfers = clients.transfers();
        awaitsKeys = true;
        cluster.await(
                "the clients write",
                () -> clients.keys() >= keys + KEYS_OF_A_STAGE
                        && clients.transfers() > transfers + StoryClients.ACCOUNTS.size());
        awaitsKeys = false;
    }

    /** Reads all keys through one node. */
    private void checkThrough(String name) {
        try (VarveClient client = Crew.connect(List.of(cluster.node(name).url()))) {
            clients.checkLedger(client);
            assertThat(clients.checkAccounts(client)).isEqualTo(clients.transfers());
        }
    }

    private String rootLeader() {
        return requireNonNull(
                ClusterStatus.parse(cluster.succeed("cluster status -o json")).leader());
    }

    private static String zone(String name) {
        return name.substring(0, 1);
    }

    private static List<String> zoneOf(String name) {
        return NODES.stream().filter(other -> zone(other).equals(zone(name))).toList();
    }
}
