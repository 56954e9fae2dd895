package dev.varve.replication.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class ElectionHasteTest {

    private final List<Integer> set = new ArrayList<>();
    private final ElectionHaste haste = new ElectionHaste(500, 500, 7, this::changed);

    private void changed() {
        set.add(haste.millis());
    }

    @Test
    void theTimeIsShortFromTheEndOfTheConnectionUntilThereIsALeader() {
        assertThat(haste.leaderGone()).isTrue();
        assertThat(haste.leaderGone()).as("again").isFalse();
        haste.look(true, 7);
        haste.look(false, 8);
        assertThat(set).containsExactly(100);
        haste.calm();
        haste.calm();

        assertThat(set).containsExactly(100, 500);
        assertThat(haste.leaderGone()).isTrue();
    }

    @Test
    void theTimeDoublesAfterEachElectionThatNobodyHasWonUpToALimit() {
        haste.look(false, 8);
        haste.look(false, 8);
        assertThat(set).as("during the first election").isEmpty();
        for (int term = 9; term < 100; term++) {
            haste.look(false, term);
            haste.calm();
        }
        haste.led();
        haste.led();

        assertThat(set).containsExactly(1000, 2000, 4000, 8000, 16_000, 32_000, 500);
    }

    @Test
    void aLeaderThatWasReportedDuringACheckEndsTheLongTimeAtTheNextCheck() {
        haste.look(false, 8);
        haste.look(false, 9);
        haste.look(true, 9);

        assertThat(set).containsExactly(1000, 500);
    }

    @Test
    void aCandidateWaitsThreeTimesAsLongAsItsOwnVoteTookUpToTheLimit() {
        haste.stood(10);
        assertThat(set).as("with a sound disk").isEmpty();
        haste.stood(2000);
        haste.stood(Integer.MAX_VALUE);
        haste.led();

        assertThat(set).containsExactly(6000, 32_000, 500);
    }

    @Test
    void termsThatANodeHasMissedAreNoFailures() {
        haste.look(false, 1L << 32);

        assertThat(set).isEmpty();
    }

    @Test
    void aLongTimeoutAppliesOnlyWhileALeaderIsConnected() {
        ElectionHaste patient = new ElectionHaste(10_000, 500, 7, () -> {});
        List<Runnable> events = List.of(
                () -> patient.look(false, 7),
                patient::led,
                patient::leaderGone,
                () -> patient.stood(10),
                patient::calm,
                () -> patient.look(false, 8),
                () -> patient.look(false, 9),
                patient::led);
        List<Integer> ofCandidate = new ArrayList<>();
        for (Runnable event : events) {
            event.run();
            set.add(patient.millis());
            ofCandidate.add(patient.candidateMillis());
        }

        assertThat(set).containsExactly(500, 10_000, 100, 100, 500, 500, 1000, 10_000);
        assertThat(ofCandidate).containsExactly(500, 500, 500, 500, 500, 500, 1000, 500);
    }

    @Test
    void aTimeThatIsShortAnywayStays() {
        assertThat(new ElectionHaste(100, 100, 7, this::changed).leaderGone()).isFalse();
        assertThat(set).isEmpty();
    }
}
