package dev.varve.sequencer;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.sequencer.operations.ScanLimit;
import java.nio.ByteBuffer;
import org.junit.jupiter.api.Test;

class ScanLimitTest {

    private final ScanLimit limit = new ScanLimit();

    private void scan(int keys) {
        for (int i = 0; i < keys; i++) {
            limit.count(ByteBuffer.allocate(Integer.BYTES).putInt(i).array());
        }
    }

    @Test
    void onlyRepeatedScansAreRefused() {
        scan(1_100_000);
        scan(1_100_000);
        scan(1_000_000);
        assertThatThrownBy(() -> scan(1)).hasMessageContaining("continue SCAN with its cursor");
    }
}
