package dev.varve.replication.node;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.messages.Commands;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.Write;
import dev.varve.storage.StoreException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Any member can have the leader decide which keys have expired. */
@Timeout(180)
@Tag("proof")
class OverdueKeysTest {

    private static final byte[] KEY = "key".getBytes(UTF_8);

    private static long soon() {
        return System.nanoTime() + TimeUnit.SECONDS.toNanos(60);
    }

    /** Reads as the service does. Returns the revision of the key, or 0. */
    private static long read(ServedStore node) throws Exception {
        CompletableFuture<@Nullable StoreException> current = new CompletableFuture<>();
        node.replica().awaitCurrent(Consistency.LINEARIZABLE, soon(), current::complete);
        assertThat(current.get()).isNull();
        long now = node.replica().overdue().latestMicros(Consistency.LINEARIZABLE);
        if (node.replica().overdue().needsTime(now)) {
            CompletableFuture<@Nullable StoreException> logged = new CompletableFuture<>();
            node.replica().awaitTime(soon(), logged::complete);
            assertThat(logged.get()).isNull();
        }
        return node.replica().overdue().revision(node.replica().store(), KEY, Consistency.LINEARIZABLE);
    }

    private static long put(ServedStore node, Duration timeToLive) throws Exception {
        return InProcessCluster.write(node, Commands.of(new Write().put(KEY, KEY, timeToLive)));
    }

    @Test
    void noMemberReadsAKeyThatHadExpiredWhenItWasWritten() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            String leader = cluster.awaitLeader(null);
            for (int i = 0; i < 60; i++) {
                put(cluster.node(leader), Duration.ofNanos(1000));
                assertThat(read(cluster.node(InProcessCluster.NAMES.get(i % 3))))
                        .as("round %d", i)
                        .isZero();
            }
        }
    }

    @Test
    void aMemberThatHasStartedTrustsItsClockOnlyAfterItHasAskedTheLeader() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            String leader = cluster.awaitLeader(null);
            String follower = cluster.other(leader);
            long revision = put(cluster.node(leader), Duration.ofHours(1));
            long deadline = cluster.node(leader).replica().timeMicros()
                    + Duration.ofMinutes(50).toNanos() / 1000;
            cluster.stop(follower);
            cluster.start(follower);
            ServedStore node = cluster.node(follower);

            assertThat(node.replica().overdue().mayBeOverdue(deadline, Consistency.LINEARIZABLE))
                    .isTrue();
            assertThat(node.replica().overdue().mayBeOverdue(deadline, Consistency.STALE))
                    .isFalse();
            assertThat(read(node)).isEqualTo(revision);
            assertThat(node.replica().overdue().mayBeOverdue(deadline, Consistency.LINEARIZABLE))
                    .isFalse();
        }
    }
}
