package dev.varve.storage.format;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.HexFormat;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class LostSpansTest {

    private static RevisionGap gap(long start, long end) {
        return new RevisionGap(start, end, RevisionGap.RESTART);
    }

    @Test
    void gapsThatOverlapBecomeOneAndTheRevisionBetweenNeighboursStaysValid() {
        LostSpans lost = LostSpans.NONE
                .with(Stream.of(gap(10, 14), gap(1, 6)), 9)
                .with(Stream.of(gap(2, 4), gap(5, 8), gap(8, 10)), 9);

        assertThat(lost.spans()).containsExactly(gap(1, 8), gap(8, 10), gap(10, 14));
        assertThat(LongStream.range(0, 16).filter(revision -> !lost.contains(revision)))
                .containsExactly(0L, 1L, 8L, 10L, 14L, 15L);
    }

    @Test
    void beyondTheLimitTheOldestSpansBecomeOne() {
        Stream<RevisionGap> gaps = Stream.of(gap(1, 3), gap(4, 6), gap(7, 9), gap(10, 12));

        assertThat(LostSpans.NONE.with(gaps, 2).spans()).containsExactly(gap(1, 9), gap(10, 12));
    }

    @Test
    void theBytesStayAsTheyAre() {
        LostSpans lost = LostSpans.NONE.with(Stream.of(gap(0x0102, 0x0304)), 1);

        assertThat(HexFormat.of().formatHex(lost.encode())).isEqualTo("0000000000000102" + "0000000000000304");
        assertThat(LostSpans.decode(lost.encode())).isEqualTo(lost);
    }
}
