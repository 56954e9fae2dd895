package dev.varve.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class ProgressTest {

    private static final long MIB = 1 << 20;

    @Test
    void aBarShowsHowMuchIsDoneHowFastAndWhatIsLeft() {
        assertThat(Progress.render(10 * MIB, 40 * MIB, Duration.ofSeconds(20), " MiB", MIB))
                .isEqualTo(" [======                   ]  25%  10.0/40.0 MiB  0.5 MiB/s  1:00 left");
        assertThat(Progress.render(1500, 3000, Duration.ofSeconds(1), " keys", 1))
                .endsWith(" 50%  1,500/3,000 keys  1,500 keys/s  0:01 left");
    }

    /** Like an export, whose total size is unknown. */
    @Test
    void whatIsNotKnownIsLeftOut() {
        assertThat(Progress.render(0, -1, Duration.ZERO, " MiB", MIB)).isEqualTo("  0.0 MiB  0.0 MiB/s  0:00");
        assertThat(Progress.render(3 * MIB, -1, Duration.ofSeconds(90), " MiB", MIB))
                .isEqualTo("  3.0 MiB  0.0 MiB/s  1:30");
        assertThat(Progress.render(0, 10 * MIB, Duration.ofSeconds(2), " MiB", MIB))
                .endsWith("]   0%  0.0/10.0 MiB  0.0 MiB/s  0:02");
    }

    @Test
    void whatTakesAGivenTimeHasNoRate() {
        assertThat(Progress.render(5000, 10_000, Duration.ofSeconds(5), Progress.SECONDS, 1000))
                .endsWith(" 50%  5.0/10.0 s");
    }
}
