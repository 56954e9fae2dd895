package dev.varve.replication.raft;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RevisionFrame;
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

/** Three members, and entries with floors. */
@Timeout(60)
@Tag("proof")
class RevisionsClusterTest {

    /** Far beyond the clock. */
    private static final long FLOOR = 1L << 52;

    private final Cluster cluster = new Cluster("revisions", Cluster.CALM_MILLIS);

    @AfterEach
    void close() {
        cluster.close();
    }

    private static long propose(Cluster.Member leader, long floor, long settledLimit, ByteBuffer... writes) {
        CompletableFuture<Long> revision = new CompletableFuture<>();
        leader.node().propose(leader.node().leadingTerm(), List.of(writes), new ReplicaNode.EntryCallback() {
            @Override
            public long floor() {
                return floor;
            }

            @Override
            public long settledLimit() {
                return settledLimit;
            }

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

    private static FrameEncoder put(char key) {
        return new FrameEncoder(0).add(FrameKind.PUT, true, Frames.USER, new byte[] {(byte) key}, new byte[1]);
    }

    @Test
    void everyEntryOfAShardFollowsTheClock() throws Exception {
        cluster.beShard(7);
        cluster.found();
        Cluster.Member leader = cluster.leader();
        long before = leader.state().log().clock().micros();

        long next = propose(leader, 0, RevisionFrame.SETTLES_NOTHING);

        assertThat(next).isBetween(before, leader.state().log().clock().micros());
        assertThat(leader.state().visibleRevision()).isEqualTo(next - 1);
        assertThat(leader.state().settledRevision()).isZero();
        assertThat(Cluster.put(leader.node(), new byte[1], new byte[1]).join()).isGreaterThan(next);
    }

    @Test
    void allMembersCountTheSameRevisions() throws Exception {
        cluster.found();
        Cluster.Member leader = cluster.leader();
        assertThat(propose(leader, 0, 0, put('a').payload()))
                .as("without shards")
                .isEqualTo(1);
        long before = leader.state().log().clock().micros();
        assertThat(propose(leader, 1, 0, put('b').payload()))
                .isBetween(before, leader.state().log().clock().micros());
        assertThat(propose(leader, FLOOR, 0, put('c').payload(), put('d').payload()))
                .isEqualTo(FLOOR + 1);
        assertThat(leader.state().settledRevision()).isEqualTo(1);
        assertThat(propose(leader, FLOOR + 10, RevisionFrame.SETTLES_ALL))
                .as("the next revision after a raise")
                .isEqualTo(FLOOR + 11);

        FrameEncoder large = put('e').add(FrameKind.PUT, false, Frames.USER, new byte[] {'f'}, new byte[1]);
        large.cutInto(1);
        WriteParts parts = Objects.requireNonNull(large.parts());
        propose(leader, FLOOR + 20, 0, parts.part(0));
        propose(leader, FLOOR + 20, 0, parts.part(1));
        assertThat(propose(leader, FLOOR + 20, FLOOR + 15, parts.commit().payload()))
                .isEqualTo(FLOOR + 21);

        cluster.awaitSame();
        for (Cluster.Member member : cluster.members()) {
            Eventually.until("the last entry is settled", () -> member.state().settledRevision() == FLOOR + 15);
            assertThat(member.state().visibleRevision()).isEqualTo(FLOOR + 21);
            assertThat(Cluster.contents(member)).containsOnlyKeys("a", "b", "c", "d", "e", "f");
        }
        cluster.assertLogsAreTheSame();
    }
}
