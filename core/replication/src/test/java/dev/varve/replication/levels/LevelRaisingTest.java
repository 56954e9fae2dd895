package dev.varve.replication.levels;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.members.ClusterView;
import dev.varve.replication.members.JoinAdmission;
import dev.varve.replication.members.KnownMembers;
import dev.varve.replication.members.PeerStatusTable;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.Outsider;
import dev.varve.replication.raft.MemberStatus;
import dev.varve.replication.rpc.Calls;
import dev.varve.replication.transport.Peers;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.RaftConfiguration;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Node a leads, b votes and c learns; what b and c can read is made up. */
@Timeout(60)
class LevelRaisingTest {

    private static final int WANTED = ClusterLevel.HIGHEST;

    private final Peers network = new Peers();
    private final AtomicInteger level = new AtomicInteger();
    private final RaftTransport leader = network.start("a");
    private final RaftTransport voter = network.start("b");
    private final RaftTransport learner = network.start("c");
    private final Outsider.Lone node = Outsider.Lone.start(leader);
    private final KnownMembers known = new KnownMembers(node.store().nodeId());
    private final JoinAdmission admission = Outsider.admission(node.replica(), leader, known);
    private final LevelRaising raising = new LevelRaising(
            Calls.of(leader),
            leader,
            known,
            admission,
            level::get,
            WANTED,
            () -> WANTED,
            () -> "a",
            (wanted, callback) -> {
                assertThat(admission.pause()).as("a node may join now").isFalse();
                level.set(wanted);
                callback.accept(null);
            });

    LevelRaisingTest() throws IOException {}

    @BeforeEach
    void begin() {
        known.set(new RaftConfiguration(List.of(node.store().nodeId(), "b:1"), List.of(), List.of("c:1"), List.of()));
    }

    @AfterEach
    void end() {
        node.replica().close();
        voter.close();
        learner.close();
    }

    private static void reads(RaftTransport node, int level) {
        String member = node.identity().node() + ":1";
        PeerStatusTable.PeerStatus status = new PeerStatusTable.PeerStatus(
                member,
                "",
                MemberStatus.Role.FOLLOWER,
                0,
                0,
                false,
                "",
                0,
                level,
                0,
                0,
                0,
                "",
                MessageIds.NEWEST,
                false,
                List.of(),
                PeerStatusTable.PeerStatus.UNKNOWN,
                0);
        node.handle(MessageIds.STATUS, (from, body, reply) -> reply.answer(status.encode()));
    }

    private static @Nullable StoreException require(LevelRaising raising, int wanted) throws Exception {
        CompletableFuture<@Nullable StoreException> done = new CompletableFuture<>();
        raising.require(wanted, 10_000, done::complete);
        return done.get(30, TimeUnit.SECONDS);
    }

    @Test
    void theLevelRisesWhenAllMembersCanReadIt() throws Exception {
        reads(voter, WANTED);
        reads(learner, WANTED + 1);

        assertThat(require(raising, WANTED)).isNull();

        assertThat(level).hasValue(WANTED);
        assertThat(admission.pause()).as("nodes may join again").isTrue();
    }

    @Test
    void aMemberThatCannotReadItIsNamed() throws Exception {
        reads(voter, WANTED);
        reads(learner, WANTED - 1);

        assertThat(require(raising, WANTED)).hasMessageContaining("node 'c' cannot read level 10. Upgrade it");

        assertThat(level).hasValue(0);
        assertThat(admission.pause()).as("nodes may join again").isTrue();
    }

    @Test
    void aSilentMemberPreventsOnlyALevelAboveTheBase() throws Exception {
        reads(voter, WANTED);
        learner.close();
        assertThat(require(raising, WANTED)).hasMessageContainingAll("did not answer", "Start node 'c', or remove it");
        assertThat(level).hasValue(0);

        assertThat(require(raising, ClusterLevel.BASE)).isNull();
        assertThat(level).hasValue(ClusterLevel.BASE);
    }

    /** Only a node of 0.6.0 asks for such a level. */
    @Test
    void aRequestForLessThanTheBaseLevelNeedsTheBaseLevel() throws Exception {
        reads(voter, ClusterLevel.REDIS);
        reads(learner, WANTED);
        assertThat(require(raising, ClusterLevel.REDIS)).hasMessageContaining("node 'b' cannot read level 9");

        reads(voter, WANTED);
        assertThat(require(raising, ClusterLevel.REDIS)).isNull();
        assertThat(level).hasValue(ClusterLevel.BASE);
    }

    @Test
    void aNodeThatIsTooOldIsToldWhichVersionItNeeds() {
        assertThat(JoinAdmission.tooOld("d", 0, 1))
                .contains("node 'd' needs a newer Varve", "this one has level 1", "run version " + ClusterView.BUILD);
    }

    @Test
    void aLevelThatTheClusterHasNeedsNobody() throws Exception {
        level.set(WANTED);
        voter.close();

        assertThat(require(raising, WANTED)).isNull();
    }

    @Test
    void aFollowerHasTheLeaderRaiseIt() throws Exception {
        LevelRaising follower = new LevelRaising(
                Calls.of(voter),
                voter,
                known,
                Outsider.admission(node.replica(), voter, known),
                () -> 0,
                WANTED,
                () -> WANTED,
                () -> "a",
                (wanted, callback) -> {
                    throw new AssertionError("a follower writes no row");
                });
        reads(voter, WANTED);
        reads(learner, WANTED);

        assertThat(require(follower, WANTED)).isNull();
        assertThat(level).hasValue(WANTED);

        assertThat(require(follower, WANTED + 1)).hasMessageContaining("node 'a' cannot read");
    }
}
