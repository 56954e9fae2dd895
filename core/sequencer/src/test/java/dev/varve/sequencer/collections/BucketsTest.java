package dev.varve.sequencer.collections;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.NavigableSet;
import java.util.Random;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

final class BucketsTest {

    private static final int END = 3000;
    private static final int USUAL_ROWS = 4;

    private final NavigableSet<Integer> model = new TreeSet<>();
    private Buckets buckets = Buckets.gap(suffix(0), suffix(END));

    private static byte[] suffix(int number) {
        return ByteBuffer.allocate(Integer.BYTES).putInt(number).array();
    }

    private static int number(byte[] suffix) {
        return ByteBuffer.wrap(suffix).getInt();
    }

    private void count(int from, int to) {
        buckets = buckets.with(
                Buckets.bucket(suffix(from), suffix(to), model.subSet(from, to).size(), USUAL_ROWS));
    }

    /** Compares each bucket with the model, and returns the number of buckets and gaps. */
    private int check() {
        int parts = 0;
        long rows = 0;
        for (int at = 0; at < END; parts++) {
            Buckets part = buckets.first(suffix(at), suffix(END), false);
            int end = number(part.to);
            assertThat(number(part.from)).isEqualTo(at);
            assertThat(buckets.first(suffix(0), part.to, true)).isSameAs(part);
            assertThat(part.rows)
                    .isEqualTo(part.isCounted ? model.subSet(at, end).size() : 0);
            rows += part.rows;
            at = end;
        }
        assertThat(buckets.rows).isEqualTo(rows);
        assertThat((double) buckets.height()).isLessThanOrEqualTo(1 + 1.45 * Math.log(parts) / Math.log(2));
        return parts;
    }

    @Test
    void randomChangesKeepEachBucketExactAndTheTreeLow() {
        Random random = new Random(1);
        for (int step = 0; step < 30_000; step++) {
            int at = random.nextInt(END);
            int end = Math.min(END, at + 1 + random.nextInt(8));
            switch (random.nextInt(12)) {
                case 0 -> {
                    model.subSet(at, end).clear();
                    buckets = buckets.forget(suffix(at), suffix(end));
                }
                case 1, 2, 3 -> count(at, end);
                case 4, 5 -> buckets = buckets.add(suffix(at), model.remove(at) ? -1 : 0);
                default -> buckets = buckets.add(suffix(at), model.add(at) ? 1 : 0);
            }
            if (step % 500 == 0) {
                check();
            }
        }
        assertThat(check()).isGreaterThan(300);
        assertThat(buckets.rows).isGreaterThan(300);
    }

    @Test
    void emptiedBucketsFreeTheirMemory() {
        for (int at = 0; at < END; at++) {
            model.add(at);
            count(at, at + 1);
        }
        assertThat(check()).isEqualTo(END / USUAL_ROWS);
        while (!model.isEmpty()) {
            buckets = buckets.add(suffix(model.removeFirst()), -1);
        }
        assertThat(check()).isOne();
        assertThat(buckets.isCounted).isTrue();
    }

    @Test
    void aBucketWithTwiceItsRowsBecomesAGap() {
        count(0, END);
        for (int at = 0; at <= 2 * USUAL_ROWS; at++) {
            assertThat(buckets.isCounted).isTrue();
            buckets = buckets.add(suffix(at), 1);
        }
        assertThat(buckets.isCounted).isFalse();
    }
}
