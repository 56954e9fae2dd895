package dev.varve.replication.raft;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.testkit.Eventually;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A follower on a node whose other replicas have used up the memory for entries. */
@Tag("proof")
@Timeout(60)
class FullNodeTest {

    private static final long LIMIT_BYTES = 16 << 20;

    @Test
    void aFollowerWithAStalledDiskTakesFewEntriesAndCatchesUpLater() throws Exception {
        try (Cluster cluster = new Cluster("full-node", 1000)) {
            cluster.found();
            Cluster.Member leader = cluster.leader();
            Cluster.Member follower = cluster.members().stream()
                    .filter(member -> !member.equals(leader))
                    .findFirst()
                    .orElseThrow();
            Cluster.put(leader.node(), new byte[1], new byte[1]).get(10, TimeUnit.SECONDS);
            cluster.awaitSame();
            EntryMemory.Part other = follower.state()
                    .resources()
                    .shared(EntryMemory.class, EntryMemory::new)
                    .join();
            other.countUnapplied(() -> LIMIT_BYTES);

            CountDownLatch disk = follower.holdSyncs();
            try {
                for (byte key = 0; key < 50; key++) {
                    Cluster.put(leader.node(), new byte[] {key}, new byte[60_000])
                            .get(10, TimeUnit.SECONDS);
                }
                Eventually.until("it holds entries", () -> other.exceeds(LIMIT_BYTES + (256 << 10)));
                assertThat(other.exceeds(LIMIT_BYTES + (1 << 20))).isFalse();
            } finally {
                disk.countDown();
            }

            cluster.awaitSame();
            assertThat(Cluster.contents(follower)).hasSize(50);
            Eventually.until("it holds no entries", () -> !other.exceeds(LIMIT_BYTES + (128 << 10)));
        }
    }
}
