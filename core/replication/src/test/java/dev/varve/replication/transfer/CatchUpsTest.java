package dev.varve.replication.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.versions.TimeLine;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A model of a leader, its writers, and a node that returns. Each entry has a KiB, and each step half a second. */
class CatchUpsTest {

    private static final long KIB = 1 << 10;
    private static final long MIB = 1 << 20;
    private static final long GIB = 1 << 30;
    private static final long STEP_NANOS = TimeUnit.MILLISECONDS.toNanos(500);
    private static final long CHECKPOINT = 100;

    private long now;
    private long firstIndex = 1;
    private long lastIndex = CHECKPOINT;
    private long diskBytes = 1000 * GIB;

    /** The rates, in bytes a second. */
    private double writersWant = 40 * MIB;

    private long copyRate = 8 * MIB;
    private long logRate = 100 * MIB;

    private long uncopiedBytes;
    private long position = CHECKPOINT;
    private boolean member;
    private boolean getsHeartbeats;
    private boolean keepsLog;
    private double largestDebt;

    private final CatchUps catchUps = new CatchUps(
            new CatchUps.Log() {
                @Override
                public long firstIndex() {
                    return firstIndex;
                }

                @Override
                public long lastIndex() {
                    return lastIndex;
                }

                @Override
                public long bytesAfter(long index) {
                    return (lastIndex - index) * KIB;
                }

                @Override
                public long spareBytes() {
                    return diskBytes - bytesAfter(CHECKPOINT);
                }
            },
            id -> member && id.equals("c:2"),
            () -> now);

    private void offer(long sizeBytes) {
        uncopiedBytes = sizeBytes;
        catchUps.begin("c", CHECKPOINT, sizeBytes);
    }

    private void step() {
        double debt = catchUps.debt();
        largestDebt = Math.max(largestDebt, debt);
        double rate = debt == 0 ? writersWant : Math.min(writersWant, TimeLine.between(256 * MIB, MIB, debt));
        lastIndex += (long) (rate / 2 / KIB);
        if (uncopiedBytes > 0) {
            uncopiedBytes -= copyRate / 2;
            catchUps.sent("c", (int) (copyRate / 2));
            if (getsHeartbeats) {
                catchUps.acknowledged("c:2", 0);
            }
        } else {
            position = Math.min(lastIndex, position + logRate / 2 / KIB);
            member |= lastIndex - position < 128;
            catchUps.acknowledged("c:2", position);
        }
        now += STEP_NANOS;
        keepsLog = catchUps.look();
    }

    private void pass(long nanos) {
        for (long end = now + nanos; now < end; ) {
            step();
        }
    }

    private void catchUp() {
        for (int steps = 0; !member; steps++) {
            step();
            assertThat(keepsLog || member)
                    .as("the log is kept at step " + steps)
                    .isTrue();
            assertThat(steps).isLessThan(100_000);
        }
        pass(2 * STEP_NANOS);
        assertThat(catchUps.isEmpty()).isTrue();
        assertThat(keepsLog).isFalse();
        assertThat(catchUps.debt()).isZero();
    }

    private void stepUntilSlowed() {
        for (int steps = 0; catchUps.debt() < 0.5; steps++) {
            step();
            assertThat(steps).isLessThan(100_000);
        }
    }

    @Test
    void withALargeDiskAndAQuickNodeNobodyIsSlowed() {
        offer(10 * GIB);
        catchUp();
        assertThat(largestDebt).isZero();
    }

    @ParameterizedTest
    @CsvSource({"1000, 40, 10", "20, 40, 100", "20, 200, 10", "10, 40, 4"})
    void theNodeJoinsBeforeTheLogFillsTheDisk(long diskGib, long writersMib, long logMib) {
        diskBytes = diskGib * GIB;
        writersWant = (double) (writersMib * MIB);
        logRate = logMib * MIB;
        offer(10 * GIB);
        catchUp();
        assertThat(largestDebt).isPositive();
        assertThat((lastIndex - CHECKPOINT) * KIB).isLessThan(diskBytes * 3 / 4);
    }

    @ParameterizedTest
    @CsvSource({"true", "false"})
    void writersAreFreedSoonAfterTheNodeStallsAndTheLogLater(boolean whileCopying) {
        diskBytes = whileCopying ? 20 * GIB : 1000 * GIB;
        logRate = 10 * MIB;
        offer(10 * GIB);
        stepUntilSlowed();
        assertThat(uncopiedBytes > 0).isEqualTo(whileCopying);

        copyRate = 0;
        logRate = 0;
        pass(CatchUps.STALLED_NANOS);
        assertThat(catchUps.debt()).isZero();
        assertThat(keepsLog).isTrue();

        pass(CatchUps.PATIENCE_NANOS - CatchUps.STALLED_NANOS);
        assertThat(keepsLog).isFalse();
        assertThat(catchUps.isEmpty()).isTrue();
    }

    @Test
    void writersDoNotPayForWhatTheyWroteDuringAStall() {
        logRate = 10 * MIB;
        offer(GIB);
        stepUntilSlowed();
        logRate = 0;
        pass(CatchUps.PATIENCE_NANOS / 2);
        logRate = 10 * MIB;
        step();
        assertThat(catchUps.debt()).isLessThan(0.1);
        catchUp();
    }

    @Test
    void heartbeatsDuringALongCopyDoNotEndIt() {
        getsHeartbeats = true;
        offer(10 * GIB);
        catchUp();
    }

    @ParameterizedTest
    @CsvSource({"true", "false"})
    void aNodeThatOnlyRepeatsItsRequestSlowsNobodyAndKeepsTheLogForAMinute(boolean newCheckpoints) {
        diskBytes = 20 * GIB;
        copyRate = 0;
        uncopiedBytes = GIB;
        while (now < 4 * CatchUps.PATIENCE_NANOS) {
            boolean keepsFiles = catchUps.begin("c", newCheckpoints ? lastIndex : CHECKPOINT, GIB);
            assertThat(keepsFiles).isEqualTo(now < CatchUps.PATIENCE_NANOS);
            step();
            assertThat(keepsLog).isEqualTo(now < CatchUps.PATIENCE_NANOS);
        }
        assertThat(largestDebt).isZero();

        copyRate = 8 * MIB;
        step();
        assertThat(keepsLog).as("once the node has space").isTrue();
    }

    @Test
    void aNodeThatCannotGainOnTheSlowestWritersIsGivenUp() {
        logRate = MIB / 2;
        offer(GIB);
        stepUntilSlowed();
        pass(4 * CatchUps.PATIENCE_NANOS);
        assertThat(catchUps.isEmpty()).isTrue();
        assertThat(catchUps.debt()).isZero();
    }

    @Test
    void theLogIsGivenUpBeforeTheDiskIsFull() {
        diskBytes = 20 * GIB;
        offer(10 * GIB);
        stepUntilSlowed();
        diskBytes = (lastIndex - CHECKPOINT) * KIB * 5 / 4; // Other files have grown.
        step();
        assertThat(keepsLog).isFalse();
        assertThat(catchUps.debt()).isZero();
    }

    @Test
    void nobodyIsSlowedForACopyWhoseLogIsGone() {
        diskBytes = 20 * GIB;
        offer(10 * GIB);
        stepUntilSlowed();
        firstIndex = CHECKPOINT + 2;
        step();
        assertThat(catchUps.debt()).isZero();
    }

    @Test
    void theDebtLapsesWithoutLooks() {
        diskBytes = 20 * GIB;
        offer(10 * GIB);
        stepUntilSlowed();
        now += CatchUps.STALLED_NANOS;
        assertThat(catchUps.debt()).isZero();
    }
}
