package dev.varve.replication.node;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.messages.Commands;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.RequestId;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.storage.Durability;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Counters and keys with a deadline on the nodes of a cluster. */
@Timeout(180)
@Tag("proof")
class ComputedChangesTest {

    private static final byte[] COUNTER = "counter".getBytes(UTF_8);
    private static final byte[] SHORT = "short".getBytes(UTF_8);
    private static final byte[] LONG = "long".getBytes(UTF_8);

    /** Returns the numbers in the results. */
    private static CompletableFuture<long[]> submit(ServedStore node, Command command) {
        CompletableFuture<Outcome> ended = new CompletableFuture<>();
        node.replica()
                .submit(
                        command,
                        Durability.MAJORITY,
                        System.nanoTime() + TimeUnit.SECONDS.toNanos(60),
                        ended::complete);
        return ended.thenApply(outcome -> {
            assertThat(outcome).isInstanceOf(Outcome.Committed.class);
            return ((Outcome.Committed) outcome)
                    .results().stream().mapToLong(Result::number).toArray();
        });
    }

    private static Command append() {
        return Commands.transact(1000, new Operation.Append(SHORT, SHORT));
    }

    private static Command expiring(byte[] key, long millis) {
        return Commands.of(List.of(new Operation.Set(key, key, Expiry.in(TimeUnit.MILLISECONDS.toMicros(millis)))));
    }

    private static boolean isThere(InProcessCluster cluster, byte[] key) {
        return InProcessCluster.NAMES.stream()
                .anyMatch(name -> cluster.node(name).replica().store().get(key) != null);
    }

    @Test
    void aFollowerGetsTheResultsOfATransaction() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            ServedStore follower = cluster.node(cluster.other(cluster.awaitLeader(null)));
            for (int i = 0; i < 20; i++) {
                assertThat(submit(follower, append()).get(90, TimeUnit.SECONDS))
                        .containsExactly((i + 1L) * SHORT.length);
            }
            assertThat(submit(follower, Commands.transact(1000, new Operation.Delete(LONG, null)))
                            .get(90, TimeUnit.SECONDS))
                    .containsExactly(0L);
        }
    }

    /** The client then learns at once that the write was made, but not what came of it. */
    @Test
    void theResultsOfARepeatedTransactionAreNotRemembered() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            ServedStore follower = cluster.node(cluster.other(cluster.awaitLeader(null)));
            RequestId name = RequestId.ofNode(1, 2, 3);
            assertThat(submit(follower, append().named(name)).get(90, TimeUnit.SECONDS))
                    .containsExactly(SHORT.length);
            assertThat(submit(follower, append().named(name)).get(90, TimeUnit.SECONDS))
                    .isEmpty();
        }
    }

    @Test
    void countersAndDeadlinesSurviveTheirLeader() throws Exception {
        try (InProcessCluster cluster = new InProcessCluster()) {
            String leader = cluster.awaitLeader(null);
            ServedStore follower = cluster.node(cluster.other(leader));
            submit(follower, expiring(SHORT, 500)).get(90, TimeUnit.SECONDS);
            submit(follower, expiring(LONG, 4_000)).get(90, TimeUnit.SECONDS);
            InProcessCluster.until("the short one has ended everywhere", () -> !isThere(cluster, SHORT));

            Command increment = Commands.of(new Write().increment(COUNTER, 1));
            Command named = increment.named(RequestId.ofClient(COUNTER, increment));
            assertThat(submit(follower, named).get(90, TimeUnit.SECONDS)).containsExactly(1);
            List<CompletableFuture<long[]>> sums = new ArrayList<>();
            for (int i = 0; i < 300; i++) {
                sums.add(submit(follower, increment));
                if (i == 150) {
                    cluster.stop(leader);
                }
            }
            for (int i = 0; i < sums.size(); i++) {
                assertThat(sums.get(i).get(90, TimeUnit.SECONDS)).containsExactly(i + 2);
            }
            String next = cluster.awaitLeader(leader);
            assertThat(submit(cluster.node(next), named).get(90, TimeUnit.SECONDS))
                    .as("a repetition")
                    .containsExactly(1);

            cluster.start(leader);
            InProcessCluster.until("another leader has ended the long one", () -> !isThere(cluster, LONG));
        }
    }
}
