package dev.varve.replication.raft;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.testkit.Eventually;
import dev.varve.testkit.SimulatedFileSystem;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The members of a group keep only those entries in memory that somebody still needs. */
@Tag("proof")
@Timeout(300)
class RecentEntriesTest {

    private static final int WRITERS = 64;
    private static final int ROUNDS = 40;

    private static void writeRound(Cluster.Member leader, int round) {
        List<CompletableFuture<Long>> writes = new ArrayList<>();
        for (int i = 0; i < WRITERS; i++) {
            writes.add(Cluster.put(leader.node(), (round + "/" + i).getBytes(UTF_8), new byte[256]));
        }
        writes.forEach(CompletableFuture::join);
    }

    private static void awaitOnlyTheLastEntry(Cluster.Member member) {
        VarveLogStorage storage = member.node().storage();
        Eventually.USUAL.await(
                member.name() + " keeps only its last entry",
                () -> storage.recentEntries() == 1,
                () -> storage.recentEntries() + " entries of " + storage.recentBytes() + " bytes");
    }

    @Test
    void aHealthyGroupKeepsOnlyTheEntriesOfTheLastRounds() throws Exception {
        try (Cluster cluster = new Cluster("healthy", Cluster.CALM_MILLIS)) {
            cluster.found();
            Cluster.Member leader = cluster.leader();
            int entriesMax = 0;
            long bytesMax = 0;
            for (int round = 0; round < ROUNDS; round++) {
                writeRound(leader, round);
                long last = leader.state().log().lastIndex();
                Eventually.until(
                        "all members have this round, and have applied the one before",
                        () -> cluster.raftNode(leader).internals.replicatedIndex() >= last
                                && cluster.members().stream()
                                        .allMatch(member -> member.state().appliedIndex() >= last - WRITERS));
                for (Cluster.Member member : cluster.members()) {
                    entriesMax = Math.max(entriesMax, member.node().storage().recentEntries());
                    bytesMax = Math.max(bytesMax, member.node().storage().recentBytes());
                }
            }

            assertThat(entriesMax).as("of %d entries", WRITERS * ROUNDS).isLessThanOrEqualTo(8 * WRITERS);
            assertThat(bytesMax).isLessThanOrEqualTo(256 << 10);
            cluster.members().forEach(RecentEntriesTest::awaitOnlyTheLastEntry);
        }
    }

    @Test
    void aStoppedFollowerHoldsNoEntryInMemoryAndCatchesUpFromTheLog() throws Exception {
        try (Cluster cluster = new Cluster("stopped", Cluster.CALM_MILLIS)) {
            cluster.found();
            Cluster.Member leader = cluster.leader();
            Cluster.Member stopped = cluster.member(leader.name().equals("a") ? "b" : "a");
            writeRound(leader, 0);
            cluster.crash(stopped, SimulatedFileSystem::killed);
            for (int round = 1; round < ROUNDS; round++) {
                writeRound(leader, round);
            }
            awaitOnlyTheLastEntry(leader);

            cluster.start(stopped);
            cluster.awaitSame();

            assertThat(stopped.isBehind()).as("it needs a snapshot").isFalse();
            assertThat(Cluster.contents(stopped)).hasSize(WRITERS * ROUNDS);
            cluster.assertLogsAreTheSame();
        }
    }
}
