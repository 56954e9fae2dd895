package dev.varve.replication.node;

import static dev.varve.replication.node.InProcessCluster.NAMES;
import static dev.varve.replication.node.InProcessCluster.until;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.Command;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.RequestId;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.Write;
import dev.varve.storage.Durability;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.ClusterLevel;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The level of a cluster rises by itself, as far as its members allow. */
@Tag("proof")
@Timeout(180)
class LevelRiseTest {

    private static final byte[] KEY = "key".getBytes(UTF_8);
    private static final byte[] COUNTER = "counter".getBytes(UTF_8);

    private static long inSeconds(int seconds) {
        return System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds);
    }

    /** Increments the counter under the same name each time. */
    private static Outcome incrementOnce(ServedStore node, long deadlineNanos) {
        Command increment = new Write().increment(COUNTER, 1).command(Sender.ANONYMOUS);
        CompletableFuture<Outcome> outcome = new CompletableFuture<>();
        node.replica()
                .submit(
                        increment.named(RequestId.ofClient(COUNTER, increment)),
                        Durability.MAJORITY,
                        deadlineNanos,
                        outcome::complete);
        return outcome.join();
    }

    private static @Nullable StoreException awaitCurrent(
            ServedStore node, Consistency consistency, long deadlineNanos) {
        CompletableFuture<@Nullable StoreException> done = new CompletableFuture<>();
        node.replica().awaitCurrent(consistency, deadlineNanos, done::complete);
        return done.join();
    }

    private static void upgrade(InProcessCluster cluster, String name) throws IOException {
        cluster.stop(name);
        cluster.maxLevels.remove(name);
        cluster.startUnready(name);
    }

    private static void awaitLevel(InProcessCluster cluster, List<String> names, int level) {
        for (String name : names) {
            until(
                    name + " is ready at level " + level,
                    () -> cluster.node(name).replica().level() == level
                            && cluster.node(name).unready() == null);
        }
    }

    @Test
    void besideAMemberWithALowerLevelANodeServesNoClientAndHandsOver() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.atLevelZero(KEY)) {
            upgrade(cluster, "n3");
            upgrade(cluster, "n1");
            ServedStore upgraded = cluster.node("n1");
            until("a member is named", () -> String.valueOf(upgraded.unready()).contains("--max-level"));
            until("n1 has led", () -> {
                for (String name : List.of("n2", "n3")) {
                    var _ = ((ShardReplica) cluster.node(name).replica()).transferLeadership("n1", "of a test");
                }
                return ((ShardReplica) upgraded.replica()).leadingTerm() != 0;
            });

            until("the old member leads", () -> "n2".equals(upgraded.view().leader()));
            assertThat(upgraded.unready())
                    .isEqualTo("the cluster must rise from level 0 to 9, but node 'n2' runs with --max-level 0."
                            + " Restart it without the option");
            assertThat(incrementOnce(upgraded, inSeconds(1)))
                    .isInstanceOfSatisfying(
                            Outcome.Failed.class,
                            failed -> assertThat(failed.failure()).hasMessageContaining("level 9"));
            assertThat(upgraded.replica().isCurrent(Consistency.STALE)).isFalse();
            assertThat(awaitCurrent(upgraded, Consistency.STALE, inSeconds(1))).hasMessageContaining("level 9");
            assertThat(NAMES).allMatch(name -> cluster.node(name).replica().level() == 0);

            upgrade(cluster, "n2");
            awaitLevel(cluster, NAMES, ClusterLevel.HIGHEST);
            assertThat(upgraded.replica().store().get(KEY)).isEqualTo(KEY);
            assertThat(upgraded.replica().store().get(COUNTER)).isNull();
        }
    }

    @Test
    void twoOfThreeOldStoresReachTheBaseLevelAndTheThirdLetsThemRiseFurther() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.atLevelZero(KEY)) {
            cluster.stopAll();
            upgrade(cluster, "n1");
            upgrade(cluster, "n2");

            Outcome first = incrementOnce(cluster.node("n2"), inSeconds(60));
            assertThat(first).isInstanceOf(Outcome.Committed.class);
            awaitLevel(cluster, List.of("n1", "n2"), ClusterLevel.BASE);
            CompletableFuture<@Nullable StoreException> refusal = new CompletableFuture<>();
            ((ShardReplica) cluster.node("n1").replica())
                    .requireLevel(ClusterLevel.HIGHEST, inSeconds(60), refusal::complete);
            assertThat(refusal.join()).hasMessageContaining("Start node 'n3'");

            upgrade(cluster, "n3");
            awaitLevel(cluster, NAMES, ClusterLevel.HIGHEST);
            ServedStore third = cluster.node("n3");
            assertThat(incrementOnce(third, inSeconds(60))).isEqualTo(first);
            assertThat(awaitCurrent(third, Consistency.LINEARIZABLE, inSeconds(60)))
                    .isNull();
            assertThat(third.replica().store().get(COUNTER)).asString(UTF_8).isEqualTo("1");
        }
    }

    @Test
    void oneMemberKeepsTheWayBackUntilItsLimitIsLifted() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.atBaseLevel()) {
            upgrade(cluster, "n1");
            upgrade(cluster, "n2");
            awaitLevel(cluster, NAMES, ClusterLevel.BASE);
            CompletableFuture<@Nullable StoreException> refusal = new CompletableFuture<>();
            ((ShardReplica) cluster.node("n1").replica())
                    .requireLevel(ClusterLevel.HIGHEST, inSeconds(60), refusal::complete);
            assertThat(refusal.join()).hasMessageContaining("node 'n3' runs with --max-level 9");

            upgrade(cluster, "n3");

            awaitLevel(cluster, NAMES, ClusterLevel.HIGHEST);
        }
    }
}
