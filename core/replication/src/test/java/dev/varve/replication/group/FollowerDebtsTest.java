package dev.varve.replication.group;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class FollowerDebtsTest {

    private long now;
    private List<String> voters = List.of("a:1", "b:1", "c:1");
    private final FollowerDebts debts = new FollowerDebts(() -> voters, () -> now);

    @Test
    void oneOfTwoFollowersSlowsNobody() {
        debts.reported("b:1", 0);
        debts.reported("c:1", 0.9);
        assertThat(debts.median()).isZero();
        debts.reported("b:1", 0.4);
        assertThat(debts.median()).isEqualTo(0.4);
        debts.reported("c:1", 0);
        assertThat(debts.median()).isZero();
    }

    @Test
    void ofFiveVotersTheSecondFollowerCounts() {
        voters = List.of("a:1", "b:1", "c:1", "d:1", "e:1");
        debts.reported("b:1", 0.8);
        debts.reported("c:1", 0.1);
        debts.reported("d:1", 1);
        debts.reported("e:1", 0.3);
        assertThat(debts.median()).isEqualTo(0.3);
    }

    @Test
    void besideASilentFollowerTheOtherOneCounts() {
        debts.reported("b:1", 0);
        now += FollowerDebts.SILENT_NANOS;
        debts.reported("c:1", 0.9);
        assertThat(debts.median()).isEqualTo(0.9);
    }

    @Test
    void theDebtOfASilentFollowerLapses() {
        debts.reported("b:1", 0.9);
        now += FollowerDebts.SILENT_NANOS;
        debts.reported("learner:1", 0);
        assertThat(debts.median()).isZero();
    }

    @Test
    void learnersAndFormerVotersDoNotCount() {
        debts.reported("learner:1", 0);
        debts.reported("b:1", 0.5);
        assertThat(debts.median()).isEqualTo(0.5);
        voters = List.of("a:1", "b:2", "c:1");
        debts.reported("c:1", 0.7);
        assertThat(debts.median()).isEqualTo(0.7);
    }

    @Test
    void aLoneVoterHeedsNobody() {
        debts.reported("b:1", 0.5);
        voters = List.of("a:1");
        assertThat(debts.median()).isZero();
    }
}
