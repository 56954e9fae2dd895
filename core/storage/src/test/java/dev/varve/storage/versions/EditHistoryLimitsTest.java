package dev.varve.storage.versions;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class EditHistoryLimitsTest {

    private static final int MIB = 1 << 20;

    private final EditHistory history = new EditHistory(() -> 0, new SnapshotRegistry(() -> 0, 1), 0);

    @Test
    void anEditThatNobodyHoldsGoesAfter64MibOfLog() {
        history.edited(7);
        history.applied(64 * MIB);
        assertThat(history.oldest()).isEqualTo(7);
        history.edited(9);
        history.applied(2 * MIB);
        assertThat(history.oldest()).isEqualTo(9);
    }

    @Test
    void aHeldEditGoesAfterOneGibOfLog() {
        history.edited(7);
        history.hold(5);
        history.applied(1024 * MIB);
        assertThat(history.oldest()).isEqualTo(7);
        history.applied(2 * MIB);
        assertThat(history.oldest()).isEqualTo(Long.MAX_VALUE);
    }
}
