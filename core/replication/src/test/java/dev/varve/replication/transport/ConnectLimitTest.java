package dev.varve.replication.transport;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class ConnectLimitTest {

    private long nanos;
    private final ConnectLimit limit = new ConnectLimit(1000, () -> nanos);

    private long pass(long millis) {
        long start = nanos;
        nanos += TimeUnit.MILLISECONDS.toNanos(millis);
        return start;
    }

    @Test
    void theLimitDoublesWithEachTimeoutUpToItsMaximum() {
        List<Integer> limits = new ArrayList<>();
        for (int i = 0; i < 6; i++) {
            limits.add(limit.millis());
            limit.failed(pass(limit.millis()));
        }
        assertThat(limits).containsExactly(1000, 2000, 4000, 8000, 16_000, 16_000);
        assertThat(limit.tcpMillis()).isEqualTo(2000);
    }

    @Test
    void failuresAtTheSameTimeDoubleTheLimitOnce() {
        long start = pass(1000);
        limit.failed(start);
        limit.failed(start);
        assertThat(limit.millis()).isEqualTo(2000);
    }

    @Test
    void quickRefusalsNeitherChangeTheLimitNorKeepItHigh() {
        limit.failed(pass(4000));
        pass(59_000);
        limit.failed(pass(5));
        assertThat(limit.millis()).isEqualTo(8000);
        pass(1000);
        assertThat(limit.millis()).isEqualTo(1000);
        limit.failed(pass(1000));
        assertThat(limit.millis()).isEqualTo(2000);
    }

    @Test
    void aPeerThatClosesLateHasTimedOut() {
        assertThat(limit.whyClosed(pass(5), "no TLS?")).isEqualTo("no TLS?");
        assertThat(limit.whyClosed(pass(1000), "no TLS?")).contains("timed out").doesNotContain("TLS");
    }
}
