package dev.varve.backupserver;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import java.util.function.LongSupplier;
import org.junit.jupiter.api.Test;

class BackupRateTest {

    private static final int MIB = 1 << 20;

    private long nanos;
    private final BackupRate rate = new BackupRate(() -> nanos);

    /** Sends 64 MiB while each piece meets an fsync of the given duration, or none for 0. Returns the seconds. */
    private double send(BackupRate.Pace pace, LongSupplier syncNanos) {
        long begin = nanos;
        for (int i = 0; i < 1024; i++) {
            rate.synced(syncNanos.getAsLong(), syncNanos.getAsLong() == 0 ? 0 : 1, 100);
            nanos += pace.sent(MIB / 16);
        }
        return (nanos - begin) / 1e9;
    }

    @Test
    void aBackupKeepsItsRateUntilWritersWaitLongerAndThenKeepsAQuarter() {
        BackupRate.Pace pace = rate.pace(32 * MIB);

        assertThat(send(pace, () -> 1_000_000)).isCloseTo(2, within(0.05));
        assertThat(send(pace, () -> 5_000_000)).isCloseTo(8, within(0.2));
        assertThat(send(pace, () -> 0)).isCloseTo(2, within(0.2));
        assertThat(send(rate.pace(0), () -> 5_000_000)).isZero();
    }

    @Test
    void aLongPauseAllowsOnlyAShortBurst() {
        BackupRate.Pace pace = rate.pace(32 * MIB);
        nanos += 60_000_000_000L;

        assertThat(send(pace, () -> 0)).isCloseTo(1.75, within(0.05));
    }

    @Test
    void writersCannotSlowABackupBelowTheirOwnRate() {
        BackupRate.Pace pace = rate.pace(32 * MIB);
        var _ = send(pace, () -> 1_000_000);
        var _ = send(pace, () -> 5_000_000);
        assertThat(sendBesideWriters(pace, 24)).isBetween(24.0, 28.0);
        assertThat(sendBesideWriters(pace, 100)).isCloseTo(32, within(0.5));
    }

    /** Sends 64 MiB while writers log so many MiB a second and wait long. Returns the MiB a second. */
    private double sendBesideWriters(BackupRate.Pace pace, int mebibytes) {
        long begin = nanos;
        for (int i = 0; i < 1024; i++) {
            long delay = pace.sent(MIB / 16);
            nanos += delay;
            rate.synced(5_000_000, 1, (long) (delay / 1e9 * mebibytes * MIB));
        }
        return 64 / ((nanos - begin) / 1e9);
    }
}
