package dev.varve.replication.raft;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.WriteParts;
import dev.varve.testkit.Eventually;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Three members, and writes of several entries. */
@Timeout(300)
@Tag("proof")
class LargeWriteClusterTest {

    private static final int PARTS = 3;

    private final Cluster cluster = new Cluster("large-writes", Cluster.CALM_MILLIS);

    @AfterEach
    void close() {
        cluster.close();
    }

    /** Returns a write with one key in each part. */
    private static WriteParts parts(String prefix) {
        FrameEncoder frames = new FrameEncoder(0);
        for (int i = 0; i < PARTS; i++) {
            frames.add(FrameKind.PUT, i == 0, Frames.USER, (prefix + i).getBytes(UTF_8), new byte[1000]);
        }
        frames.cutInto(1500);
        return Objects.requireNonNull(frames.parts());
    }

    private static long propose(Cluster.Member leader, ByteBuffer record) {
        CompletableFuture<Long> revision = new CompletableFuture<>();
        leader.node().propose(leader.node().leadingTerm(), List.of(record), new ReplicaNode.EntryCallback() {
            @Override
            public void applied(long firstRevision) {
                revision.complete(firstRevision);
            }

            @Override
            public void failed(ProposalException failure) {
                revision.completeExceptionally(failure);
            }
        });
        return revision.join();
    }

    private static void proposeParts(Cluster.Member leader, WriteParts parts, int count) {
        for (int number = 0; number < count; number++) {
            propose(leader, parts.part(number));
        }
    }

    private Cluster.Member replace(Cluster.Member leader) throws Exception {
        Cluster.Member next = cluster.members().get((cluster.members().indexOf(leader) + 1) % 3);
        assertThat(leader.node().changes().transfer(next.name())).isNull();
        Eventually.until("the next one leads", () -> next.node().leadingTerm() > 0);
        return next;
    }

    @Test
    void aChangeOfLeaderAfterAnyRecordLeavesAllOrNothing() throws Exception {
        cluster.found();
        Cluster.Member leader = cluster.leader();
        for (int count = 1; count <= PARTS; count++) {
            WriteParts lost = parts("lost");
            proposeParts(leader, lost, count);
            Cluster.Member next = replace(leader);
            assertThatThrownBy(() -> propose(next, lost.commit().payload()))
                    .hasCauseInstanceOf(ProposalException.class);
            leader = next;
        }
        WriteParts kept = parts("kept");
        proposeParts(leader, kept, PARTS);
        assertThat(propose(leader, kept.commit().payload())).isEqualTo(1);
        replace(leader);

        cluster.awaitSame();
        for (Cluster.Member member : cluster.members()) {
            assertThat(Cluster.contents(member)).containsOnlyKeys("kept0", "kept1", "kept2");
        }
        cluster.assertLogsAreTheSame();
    }

    @Test
    void raftMakesNoCheckpointWithinAWriteAndAnotherEntryEndsTheWrite() throws Exception {
        cluster.found();
        Cluster.Member leader = cluster.leader();
        WriteParts parts = parts("lost");
        proposeParts(leader, parts, PARTS);

        assertThatThrownBy(() -> leader.node().flush().join()).hasMessageContaining("a large write is being committed");

        assertThat(Cluster.put(leader.node(), new byte[] {'k'}, new byte[1]).join())
                .isEqualTo(1);
        assertThatThrownBy(() -> propose(leader, parts.commit().payload()))
                .hasMessageContaining("another entry came between");
        leader.node().flush().join();
        assertThat(Cluster.contents(leader)).containsOnlyKeys("k");
    }
}
