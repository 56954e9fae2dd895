package dev.varve.sequencer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.KeyRange;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.stream.Gatherers;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class RangeSetTest {

    private static final int KEYS = 30;

    @Test
    void aSetAnswersAsItsRangesDo() {
        Random random = new Random(1);
        for (int i = 0; i < 1000; i++) {
            List<KeyRange> parts = Stream.generate(() -> range(random))
                    .limit(random.nextInt(8))
                    .toList();
            RangeSet set = new RangeSet(parts);
            RangeSet grown = new RangeSet(List.of());
            parts.forEach(grown::add);
            assertThat(grown.ranges()).isEqualTo(set.ranges());
            assertThat(set.ranges().stream().gather(Gatherers.windowSliding(2)))
                    .noneMatch(two -> two.size() == 2
                            && Arrays.equals(two.get(0).end(), two.get(1).start()));
            for (int number = 0; number < KEYS; number++) {
                byte[] key = key(number);
                KeyRange other = range(random);
                assertThat(set.contains(key)).isEqualTo(parts.stream().anyMatch(part -> part.contains(key)));
                assertThat(set.overlaps(other)).isEqualTo(parts.stream().anyMatch(other::overlaps));
            }
        }
    }

    /** Some ranges are empty, and some lack a bound. */
    private static KeyRange range(Random random) {
        int start = 1 + random.nextInt(KEYS);
        return new KeyRange(
                random.nextInt(15) == 0 ? null : key(start),
                random.nextInt(15) == 0 ? null : key(start - 1 + random.nextInt(7)));
    }

    private static byte[] key(int number) {
        return new byte[] {(byte) (110 + number)};
    }
}
