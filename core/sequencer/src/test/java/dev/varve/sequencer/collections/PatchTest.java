package dev.varve.sequencer.collections;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Each way to read a large row of a patch holds the row and a copy. */
class PatchTest implements ReadCosts {

    private static final int LENGTH = 3 << 20;

    private final Generation base = new Generation(new byte[] {'k'}, 2);
    private final Patch patch = new Patch(base, 3);
    private final byte[] rowKey = base.rowKey(new byte[] {'a'});
    private final RowChanges written = new RowChanges();
    private final RowSource stored = written.over(RowSource.EMPTY, ReadCosts.FREE);
    private long chargedBytes;

    @Override
    public void beforeArray(long bytes) {
        chargedBytes = Math.max(chargedBytes, bytes);
    }

    @BeforeEach
    void write() {
        patch.set(written, rowKey, new byte[LENGTH]);
    }

    @Test
    void aFoldChargesTheCopy() {
        assertThat(patch.nextFold(stored, 1 << 20, this).sizeBytes()).isGreaterThan(LENGTH);
        assertThat(chargedBytes).isGreaterThan(2L * LENGTH);
    }

    @Test
    void aLookupChargesTheCopy() {
        assertThat(patch.over(stored, this).row(rowKey, true)).isNotNull();
        assertThat(chargedBytes).isGreaterThan(2L * LENGTH);
    }

    @Test
    void aScanChargesTheCopy() {
        assertThat(patch.over(stored, this).scan(base.start(), base.end(), false, (_, length, _) -> length != LENGTH))
                .isFalse();
        assertThat(chargedBytes).isGreaterThan(2L * LENGTH);
    }
}
