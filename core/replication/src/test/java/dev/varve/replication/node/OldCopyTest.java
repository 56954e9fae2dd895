package dev.varve.replication.node;

import static dev.varve.replication.node.InProcessCluster.until;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import dev.varve.replication.Loggers;
import dev.varve.replication.raft.KnownProgress;
import dev.varve.replication.raft.ReplicaNode;
import dev.varve.storage.Store;
import dev.varve.testkit.SimulatedFileSystem;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A node starts on an old copy of its files, and has forgotten a write that it has confirmed. */
@Timeout(180)
@Tag("proof")
class OldCopyTest {

    private static final byte[] KEY = "confirmed".getBytes(UTF_8);

    private final Logger logger = Loggers.of(KnownProgress.class);
    private final List<String> warnings = new CopyOnWriteArrayList<>();
    private final AppenderBase<ILoggingEvent> log = new AppenderBase<>() {
        @Override
        protected void append(ILoggingEvent event) {
            warnings.add(event.getFormattedMessage());
        }
    };

    @BeforeEach
    void captureTheLog() {
        log.start();
        logger.setLevel(Level.WARN);
        logger.addAppender(log);
    }

    @AfterEach
    void releaseTheLog() {
        logger.detachAppender(log);
        logger.setLevel(null);
    }

    private static ReplicaNode raft(InProcessCluster cluster, String node) {
        return ((RootReplica) cluster.node(node).replica()).raft();
    }

    private static Store store(InProcessCluster cluster, String node) {
        return cluster.node(node).replica().store();
    }

    private static SimulatedFileSystem stopAndCopy(InProcessCluster cluster, String node) {
        cluster.stop(node);
        return new SimulatedFileSystem(cluster.disk(node).disk().copy());
    }

    /** Lets n1 and n2 confirm a write while n3 is off, and stops them. */
    private static void writeWithoutTheThird(InProcessCluster cluster) throws Exception {
        cluster.stop("n3");
        MembersTest.put(cluster.node("n1"), "confirmed", "yes");
        until("n1 has applied it", () -> store(cluster, "n1").get(KEY) != null);
        cluster.stopAll();
    }

    @Test
    void itsVoteElectsNoLeaderThatLacksTheWrite() throws Exception {
        try (InProcessCluster cluster = new InProcessCluster()) {
            String member = store(cluster, "n2").nodeId();
            SimulatedFileSystem copy = stopAndCopy(cluster, "n2");
            cluster.start("n2");
            long revision = MembersTest.put(cluster.node("n1"), "between", "");
            until("n2 has applied it", () -> store(cluster, "n2").revision() >= revision);
            long index = store(cluster, "n2").state().appliedIndex();
            until("n3 knows that", () -> raft(cluster, "n3").progress().index(member) >= index);
            writeWithoutTheThird(cluster);

            cluster.replaceDisk("n2", copy);
            cluster.startUnready("n3");
            cluster.startUnready("n2");
            until(
                    "n3 notices the copy, or has begun an election",
                    () -> warnings.stream().anyMatch(line -> line.contains(member + " ") && line.contains("old copy"))
                            || cluster.node("n3").view().leader() != null);
            assertThat(cluster.node("n3").view().leader()).isNull();

            cluster.start("n1");
            for (String node : InProcessCluster.NAMES) {
                until(node + " has the write", () -> store(cluster, node).get(KEY) != null);
            }
            cluster.stop("n1");
            MembersTest.put(cluster.node("n2"), "the vote of n2 counts again", "");
        }
    }

    /** Copies the files of a follower. All nodes then learn that it has applied a write of its name. */
    private static SimulatedFileSystem outdatedCopy(InProcessCluster cluster, String node) throws Exception {
        SimulatedFileSystem copy = stopAndCopy(cluster, node);
        cluster.start(node);
        long revision = MembersTest.put(cluster.node(node), node, "");
        until(node + " has applied it", () -> store(cluster, node).revision() >= revision);
        String member = store(cluster, node).nodeId();
        long index = store(cluster, node).state().appliedIndex();
        for (String other : InProcessCluster.NAMES) {
            until(other + " knows that", () -> raft(cluster, other).progress().index(member) >= index);
        }
        return copy;
    }

    /** As with disk snapshots of different moments, each node knows that the earlier ones are old copies. */
    @Test
    void theLatestLogIsElectedOnceAllVotersAnswer() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            String leader = cluster.awaitLeader(null);
            String oldest = cluster.other(leader);
            String older = cluster.other(leader, oldest);
            SimulatedFileSystem first = outdatedCopy(cluster, oldest);
            SimulatedFileSystem second = outdatedCopy(cluster, older);
            List.of(oldest, older, leader).forEach(cluster::stop); // The copies would forget a handover's election.
            cluster.replaceDisk(oldest, first);
            cluster.replaceDisk(older, second);

            for (String node : InProcessCluster.NAMES) {
                cluster.startUnready(node);
            }

            for (String node : InProcessCluster.NAMES) {
                until(
                        node + " has the last write",
                        () -> cluster.node(node).unready() == null
                                && store(cluster, node).get(older.getBytes(UTF_8)) != null);
            }
        }
    }

    /** A node that was off since the copy was made cannot know of it. */
    @Test
    void aNodeThatHasTheLostWriteFails() throws Exception {
        boolean hadOneTerm = false;
        while (!hadOneTerm) { // After an election in the lost time, the other nodes would use its term again.
            try (InProcessCluster cluster = InProcessCluster.calm()) {
                cluster.ignoreEntries();
                String leader = cluster.awaitLeader(null);
                String copied = cluster.other(leader);
                String absent = cluster.other(leader, copied);
                long term = raft(cluster, leader).leadingTerm();
                cluster.stop(absent);
                SimulatedFileSystem copy =
                        new SimulatedFileSystem(cluster.disk(copied).disk().copy());
                MembersTest.put(cluster.node(leader), "confirmed", "yes");
                cluster.stop(copied);
                hadOneTerm = term != 0 && raft(cluster, leader).leadingTerm() == term;
                cluster.stop(leader);
                if (hadOneTerm) {
                    cluster.replaceDisk(copied, copy);
                    cluster.startUnready(copied);
                    cluster.start(absent);
                    MembersTest.put(cluster.node(absent), "another history", "");

                    cluster.startUnready(leader);

                    until("it has failed", () -> raft(cluster, leader).failure() != null);
                    assertThat(cluster.node(leader).unready()).contains("the leader lacks the committed entries");
                }
            }
        }
    }
}
