package dev.varve.transfer.importer;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.BitSet;
import java.util.SplittableRandom;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class OrdinalsTest {

    @Test
    void behavesAsASetOfNumbersThatKnowsTheSumsOfItsRanges() {
        SplittableRandom random = new SplittableRandom(1);
        for (int round = 0; round < 200; round++) {
            Ordinals ordinals = new Ordinals();
            BitSet model = new BitSet();
            for (int i = 0; i < 60; i++) {
                int first = model.nextClearBit(random.nextInt(200));
                int free = model.nextSetBit(first);
                int last = Math.min(first + random.nextInt(20), free < 0 ? Integer.MAX_VALUE : free - 1);
                ordinals.add(first, last, marks(first, last));
                model.set(first, last + 1);
                assertThat(ordinals.count()).isEqualTo(model.cardinality());
            }
            BitSet listed = new BitSet();
            for (Ordinals.Range range : ordinals.ranges()) {
                assertThat(listed.get((int) Math.max(0, range.first() - 1)))
                        .as("ranges touch")
                        .isFalse();
                assertThat(range.marks()).isEqualTo(marks(range.first(), range.last()));
                listed.set((int) range.first(), (int) range.last() + 1);
            }
            assertThat(listed).isEqualTo(model);
            assertThat(ordinals.beginning().last()).isEqualTo(model.nextClearBit(0) - 1);
            for (int i = 0; i < 250; i++) {
                assertThat(ordinals.contains(i)).isEqualTo(model.get(i));
            }
        }
    }

    /** The sum of the marks, if that of a number is its square. */
    private static long marks(long first, long last) {
        return LongStream.rangeClosed(first, last).map(n -> n * n).sum();
    }
}
