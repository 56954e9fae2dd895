package dev.varve.replication.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** What a node knows of its leader after it has voted late. */
class KnownLeaderTest {

    private final List<Runnable> timeouts = new ArrayList<>();
    private boolean confirmed;
    private final KnownLeader leader = new KnownLeader(() -> confirmed, timeouts::add);

    @Test
    void aLeaderThatStaysSilentAfterALateVoteIsForgotten() {
        leader.set("a");
        leader.votedLate();
        assertThat(leader.name()).isEqualTo("a");

        timeouts.removeFirst().run();
        assertThat(leader.name()).isNull();
    }

    @Test
    void aLeaderThatSendsAnotherMessageStays() {
        leader.set("a");
        leader.votedLate();
        confirmed = true;

        timeouts.removeFirst().run();
        assertThat(leader.name()).isEqualTo("a");
    }

    @Test
    void theNextLeaderStaysWhateverWasHeardOfTheOneBefore() {
        leader.set("a");
        leader.votedLate();
        leader.set("b");

        timeouts.removeFirst().run();
        assertThat(leader.name()).isEqualTo("b");
    }
}
