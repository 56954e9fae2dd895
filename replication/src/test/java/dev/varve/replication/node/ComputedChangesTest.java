package dev.varve.replication.node;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.commands.Command;
import dev.varve.commands.CommandCallback;
import dev.varve.commands.ComputedChange;
import dev.varve.commands.RequestId;
import dev.varve.commands.operations.Operation;
import dev.varve.commands.operations.Result;
import dev.varve.commands.operations.Transaction;
import dev.varve.storage.Durability;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.io.Environment;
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

    private static CompletableFuture<long[]> submit(ServedStore node, Command command) {
        CompletableFuture<long[]> ended = new CompletableFuture<>();
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(60);
        node.submit(command, Durability.MAJORITY, deadline, new CommandCallback() {
            @Override
            public void committed(long revision, long[] counters) {
                ended.complete(counters);
            }

            @Override
            public void conditionFailed(int condition, long currentRevision) {
                ended.completeExceptionally(new AssertionError("condition " + condition));
            }

            @Override
            public void failed(StoreException failure) {
                ended.completeExceptionally(failure);
            }
        });
        return ended;
    }

    /** A store of the first version has no level. */
    private static void atLevelZero(Environment environment) {
        try (Store store = Store.open(InProcessCluster.DATA, InProcessCluster.SIZES, environment)) {
            store.put(COUNTER, "0".getBytes(UTF_8));
        }
    }

    private static Command expiring(byte[] key, long millis) {
        return Command.write(new WriteBatch())
                .computing(List.of(new ComputedChange.ExpiringPut(key, key, TimeUnit.MILLISECONDS.toMicros(millis))));
    }

    private static boolean isThere(InProcessCluster cluster, byte[] key) {
        return InProcessCluster.NAMES.stream()
                .anyMatch(name -> cluster.node(name).store().get(key) != null);
    }

    @Test
    void aFollowerGetsTheResultsOfATransaction() throws Exception {
        try (InProcessCluster cluster = new InProcessCluster()) {
            ServedStore follower = cluster.node(cluster.other(cluster.awaitLeader(null)));
            for (int i = 0; i < 20; i++) {
                Transaction append = new Transaction(List.of(new Operation.Append(SHORT, SHORT)));
                submit(follower, Command.transact(List.of(), append)).get(90, TimeUnit.SECONDS);
                assertThat(append.results()).extracting(Result::number).containsExactly((i + 1L) * SHORT.length);
            }
            Transaction missing = new Transaction(List.of(new Operation.Delete(LONG, null)));
            submit(follower, Command.transact(List.of(), missing)).get(90, TimeUnit.SECONDS);
            assertThat(missing.results()).extracting(Result::number).containsExactly(0L);
        }
    }

    /** The client then learns at once that the write was made, but not what came of it. */
    @Test
    void theResultsOfARepeatedTransactionAreNotRemembered() throws Exception {
        try (InProcessCluster cluster = new InProcessCluster()) {
            ServedStore follower = cluster.node(cluster.other(cluster.awaitLeader(null)));
            RequestId name = RequestId.ofNode(1, 2, 3);
            Transaction first = new Transaction(List.of(new Operation.Append(SHORT, SHORT)));
            submit(follower, Command.transact(List.of(), first).named(name)).get(20, TimeUnit.SECONDS);
            Transaction again = new Transaction(List.of(new Operation.Append(SHORT, SHORT)));
            submit(follower, Command.transact(List.of(), again).named(name)).get(20, TimeUnit.SECONDS);

            assertThat(first.results()).extracting(Result::number).containsExactly((long) SHORT.length);
            assertThat(again.results()).isNull();
        }
    }

    @Test
    void countersAndDeadlinesSurviveTheirLeader() throws Exception {
        try (InProcessCluster cluster = new InProcessCluster(ComputedChangesTest::atLevelZero)) {
            String leader = cluster.awaitLeader(null);
            ServedStore follower = cluster.node(cluster.other(leader));
            assertThat(follower.store().state().clusterLevel()).isZero();
            submit(follower, expiring(SHORT, 500)).get(90, TimeUnit.SECONDS);
            assertThat(cluster.node(leader).store().state().clusterLevel()).isEqualTo(ClusterLevel.DEADLINES);
            submit(follower, expiring(LONG, 4_000)).get(90, TimeUnit.SECONDS);
            InProcessCluster.until("the short one has ended everywhere", () -> !isThere(cluster, SHORT));

            Command increment = Command.increment(COUNTER, 1);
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
