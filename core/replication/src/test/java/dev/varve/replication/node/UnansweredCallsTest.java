package dev.varve.replication.node;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Deadline;
import dev.varve.replication.rpc.Empty;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Rpc;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class UnansweredCallsTest {

    /** A link has so many places for calls. */
    private static final int PLACES = 1024;

    private static final Rpc<Empty, Empty> QUESTION = Rpc.of(MessageIds.QUESTION, Codec.EMPTY, Codec.EMPTY);

    @Test
    @Tag("proof")
    void questionsThatANodeNeverAnswersLeaveRoomForRaft() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            String leader = cluster.awaitLeader(null);
            String follower = cluster.other(leader);
            Peers asking = cluster.node(leader).host().peers();
            awaitAnswer(cluster, asking, follower);
            AtomicInteger received = new AtomicInteger();
            cluster.node(follower).host().serve(QUESTION, _ -> {
                received.incrementAndGet();
                return new CompletableFuture<>();
            });

            // With a later deadline, a question could take the place of one that has timed out.
            Deadline common = asking.in(1000);
            CompletableFuture.allOf(Stream.generate(() -> ask(asking, follower, common))
                            .limit(2 * PLACES)
                            .toArray(CompletableFuture<?>[]::new))
                    .join();

            assertThat(received).hasValueLessThan(PLACES * 3 / 4);
            awaitAnswer(cluster, asking, follower);
        }
    }

    private static void awaitAnswer(InProcessCluster cluster, Peers asking, String node) {
        cluster.node(node).host().serve(QUESTION, CompletableFuture::completedFuture);
        InProcessCluster.until(
                node + " answers", () -> ask(asking, node, asking.in(1000)).join());
    }

    private static CompletableFuture<Boolean> ask(Peers asking, String node, Deadline deadline) {
        return asking.tasks()
                .start(() -> asking.call(node, NodeHost.NODE, QUESTION, Empty.EMPTY, deadline))
                .handle((_, failure) -> failure == null);
    }
}
