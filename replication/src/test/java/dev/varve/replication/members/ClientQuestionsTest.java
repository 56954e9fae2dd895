package dev.varve.replication.members;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.node.InProcessCluster;
import dev.varve.replication.node.ServedStore;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class ClientQuestionsTest {

    /** A link has so many places for calls. */
    private static final int PLACES = 1024;

    private static final byte[] TEXT = {1};

    @Test
    @Tag("proof")
    void questionsThatANodeNeverAnswersLeaveRoomForRaft() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            String leader = cluster.awaitLeader(null);
            String follower = cluster.other(leader);
            ServedStore asking = cluster.node(leader);
            awaitAnswer(cluster, asking, follower);
            AtomicInteger received = new AtomicInteger();
            cluster.node(follower).answerBy(question -> {
                received.incrementAndGet();
                return new CompletableFuture<>();
            });

            CompletableFuture.allOf(Stream.generate(() -> asking.askOthers(TEXT))
                            .limit(2 * PLACES)
                            .toArray(CompletableFuture<?>[]::new))
                    .join();

            assertThat(received).hasValueLessThan(PLACES * 3 / 4);
            awaitAnswer(cluster, asking, follower);
        }
    }

    private static void awaitAnswer(InProcessCluster cluster, ServedStore asking, String node) {
        cluster.node(node).answerBy(CompletableFuture::completedFuture);
        InProcessCluster.until(
                node + " answers", () -> asking.askOthers(TEXT).join().getOrDefault(node, new byte[0]).length > 0);
    }
}
