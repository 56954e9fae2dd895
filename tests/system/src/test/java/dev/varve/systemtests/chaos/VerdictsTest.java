package dev.varve.systemtests.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class VerdictsTest {

    private final List<String> alarms = new ArrayList<>();
    private final Verdicts verdicts =
            new Verdicts(List.of(Check.HISTORIES, Check.LOST_WRITES, Check.LIVENESS), alarms::add);

    @Test
    void eachCheckHasItsOwnVerdictAndOnlyHarmToDataEndsTheFaults() {
        verdicts.violated(Check.LIVENESS, "n1 has ended");
        verdicts.undecided(Check.LOST_WRITES, "n1 cannot be read");

        assertThat(verdicts).hasToString("""
                verdict on histories: ok
                verdict on lost writes: UNDECIDED (1)
                verdict on liveness: VIOLATED (1)""");
        assertThat(alarms).hasSize(2).containsExactlyInAnyOrderElementsOf(verdicts.findings());
        assertThat(verdicts.endFaults()).isFalse();

        verdicts.violated(Check.LOST_WRITES, "k is gone");
        assertThat(verdicts.endFaults()).isTrue();
    }

    @Test
    void manyLongFindingsOfOneCheckHideNoOther() {
        for (int i = 0; i < 100; i++) {
            verdicts.violated(Check.LIVENESS, "x".repeat(100_000));
        }
        verdicts.violated(Check.HISTORIES, "a stale read");

        assertThat(verdicts.toString()).contains("liveness: VIOLATED (100)");
        assertThat(verdicts.findings()).hasSize(11).allMatch(finding -> finding.length() < 7_000);
        assertThat(alarms).last().isEqualTo("VIOLATION of histories: a stale read");
    }
}
