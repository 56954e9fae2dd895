package dev.varve.insight.findings;

import static dev.varve.insight.findings.ChecksTest.found;
import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class ReadChecksTest {

    private static ReadChecks after(long reads, long readNanos, long roundNanos) {
        ReadChecks checks = new ReadChecks();
        checks.add(7, 7000, 7000);
        checks.add(7 + reads, 7000 + readNanos, 7000 + roundNanos);
        return checks;
    }

    @Test
    void aLeaseIsSuggestedWithItsAssumptionWhereRoundsTakeMostOfTheTime() {
        ReadChecks checks = after(1000, 100_000, 80_000);
        assertThat(found(checks.check("a", false))).containsExactly("note read-rounds a");
        assertThat(checks.check("a", false).getFirst().message()).contains("80 %");
        assertThat(checks.check("a", false).getFirst().remedy()).contains("--reads=lease", "clock");

        assertThat(checks.check("a", true)).isEmpty();
        assertThat(after(999, 100_000, 80_000).check("a", false)).isEmpty();
        assertThat(after(1000, 100_000, 50_000).check("a", false)).isEmpty();
        for (int second = 0; second < 60; second++) {
            checks.add(1007, 107_000, 87_000);
        }
        assertThat(checks.check("a", false)).as("a minute later").isEmpty();
    }
}
