package dev.varve.service.counts;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.service.counts.KeySpread.Stretch;
import dev.varve.storage.KeyRange;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class KeySpreadTest {

    @ParameterizedTest
    @CsvSource({"200000,4,500", "5000,4000,6", "3,65000,2"})
    void manyOrLongKeysBecomeFewStretchesWithExactCounts(int keys, int keyBytes, int stretchesMin) {
        KeySpread.Builder builder = new KeySpread.Builder();
        for (int i = 0; i < keys; i++) {
            builder.add(ByteBuffer.allocate(keyBytes).putInt(i).array(), 1);
        }
        List<Stretch> stretches = builder.build().stretches();
        assertThat(stretches).hasSizeBetween(stretchesMin, 1 + (64 << 10) / (keyBytes + 48));
        long before = 0;
        for (Stretch stretch : stretches) {
            assertThat(ByteBuffer.wrap(stretch.start()).getInt()).isEqualTo(before);
            assertThat(stretch.keys()).isLessThanOrEqualTo(3L * keys / stretches.size());
            before += stretch.keys();
        }
        assertThat(before).isEqualTo(keys);
    }

    @Test
    void theStretchesAlsoHaveTheKeysThatWereNotCounted() {
        SplittableRandom random = new SplittableRandom(1);
        KeySpread.Builder builder = new KeySpread.Builder();
        assertThat(builder.build().draw(random)).isEqualTo(KeyRange.all());

        builder.add(new byte[] {1}, 5);
        builder.add(new byte[] {2}, 0);
        builder.add(new byte[] {3}, 5);
        assertThat(Stream.generate(() -> builder.build().draw(random)).limit(50))
                .containsOnly(KeyRange.all().before(new byte[] {3}), KeyRange.atLeast(new byte[] {3}));
    }
}
