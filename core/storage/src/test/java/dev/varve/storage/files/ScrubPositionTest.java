package dev.varve.storage.files;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class ScrubPositionTest {

    @Test
    void aFileIsDueUntilItIsFoundIntact() {
        ScrubPosition position = new ScrubPosition();
        position.pass(5, false);
        position.pass(-9, false);
        position.pass(-7, true);
        assertThat(position.numbers()).containsExactly(-7, 5, -9);

        ScrubPosition resumed = new ScrubPosition(position.numbers());
        resumed.pass(5, true);
        assertThat(LongStream.of(4, 5, -9, -7, -6).filter(resumed::isDue)).containsExactly(-9L, -6L);
    }

    @Test
    void aSavedPositionStaysBeforeTheFirstDamagedFileThatItCannotList() {
        ScrubPosition position = new ScrubPosition();
        int files = 4 * ScrubPosition.SUSPECTS_MAX;
        for (int id = 1; id <= files; id++) {
            position.pass(id, id % 2 == 1);
        }
        assertThat(position.numbers()).hasSize(1 + ScrubPosition.SUSPECTS_MAX);
        ScrubPosition resumed = new ScrubPosition(position.numbers());
        for (int id = 1; id <= files; id++) {
            assertThat(resumed.isDue(id)).isEqualTo(id % 2 == 0 || id > files / 2 + 1);
        }
    }
}
