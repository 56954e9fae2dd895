package dev.varve.storage.index;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.format.FileName;
import dev.varve.storage.log.TestSegments;
import java.util.Arrays;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SegmentNamesTest {

    @ParameterizedTest
    @CsvSource({"6, 6", "7, 4"})
    void idsOfAnyOriginAndAgeComeBackFromTheirNames(int version, int groups) {
        long[] ids = {
            FileName.id(-1, 4096), FileName.id(7, 1), FileName.id(-1, 4095),
            FileName.id(7, Integer.MAX_VALUE), FileName.id(-1, 8191), FileName.id(7, 4095)
        };
        TableSegments.Builder builder = new TableSegments.Builder(TestSegments.missing(ids), version == 7);
        long[] written =
                IntStream.range(0, ids.length).mapToLong(i -> builder.add(i, 1)).toArray();

        SegmentNames names = SegmentNames.of(Arrays.stream(ids), version);

        assertThat(Arrays.stream(written).map(names::id).toArray()).containsExactly(ids);
        assertThat(names.groups()).hasSize(groups);
    }
}
