package dev.varve.sequencer.quotas;

import static dev.varve.sequencer.quotas.UnfinishedUploads.SILENCE_NANOS_MAX;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.sequencer.quotas.QuotaMeter.Verdict;
import dev.varve.storage.KeyRange;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class UnfinishedUploadsTest {

    private static final int LIMIT = 1000;
    private static final byte[] FIRST = {'q', '1'};
    private static final byte[] SECOND = {'q', '2'};

    private final QuotaMeter meter = new QuotaMeter(new Quota(1, new byte[] {'q'}, LIMIT, WhenFull.REFUSE), () -> {});

    @BeforeEach
    void count() {
        meter.allow(0, 0, Long.MAX_VALUE / 2, LIMIT);
    }

    private Verdict write(long nowNanos) {
        return meter.admit(1, false, nowNanos, () -> {});
    }

    @Test
    void uploadsFillAQuotaTogetherUntilOneEnds() {
        meter.admitUpload(1, FIRST, LIMIT / 2, 0, 0);
        assertThat(write(0)).isEqualTo(Verdict.PASSES);
        meter.admitUpload(2, SECOND, LIMIT / 2, 0, 0);
        meter.admitUpload(2, SECOND, 1, 0, 0); // A delayed piece.
        assertThat(write(0)).isEqualTo(Verdict.FULL);
        assertThat(meter.admit(1, true, 0, () -> {})).isEqualTo(Verdict.PASSES);

        meter.endUpload(1);
        assertThat(write(0)).isEqualTo(Verdict.PASSES);
    }

    @Test
    void aRefusedUploadLeavesItsRoomToTheOther() {
        meter.admitUpload(1, FIRST, LIMIT - 1, 0, 0);
        meter.admitUpload(2, SECOND, LIMIT, 0, 0);

        assertThatThrownBy(() -> meter.admitUpload(1, FIRST, LIMIT, 0, 0)).hasMessageContaining("reached their quota");
        meter.admitUpload(2, SECOND, 2 * LIMIT, 0, 0);
        meter.endUpload(2);
        meter.admitUpload(3, SECOND, 1, 0, 0);
        assertThat(write(0)).isEqualTo(Verdict.PASSES);
    }

    @Test
    void aValueInAFullPrefixIsReplacedOnlyOnce() {
        meter.allow(LIMIT, 0, 0, LIMIT);
        meter.admitUpload(1, FIRST, LIMIT, LIMIT, 0);

        assertThatThrownBy(() -> meter.admitUpload(2, FIRST, 1, LIMIT, 0)).hasMessageContaining("reached their quota");
    }

    @Test
    void anUploadIsForgottenWhenItIsSilentOrHasAnotherLeader() {
        meter.admitUpload(1, FIRST, LIMIT, 0, 5);
        assertThat(write(5 + SILENCE_NANOS_MAX)).isEqualTo(Verdict.FULL);
        assertThat(write(6 + SILENCE_NANOS_MAX)).isEqualTo(Verdict.PASSES);

        meter.admitUpload(1, FIRST, LIMIT, 0, 0);
        meter.forgetUploads(KeyRange.prefix(SECOND));
        assertThat(write(0)).isEqualTo(Verdict.FULL);
        meter.forgetUploads(KeyRange.prefix(FIRST));
        assertThat(write(0)).isEqualTo(Verdict.PASSES);
    }
}
