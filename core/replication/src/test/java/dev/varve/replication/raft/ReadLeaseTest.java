package dev.varve.replication.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class ReadLeaseTest {

    private long nowMillis = -40;
    private final ReadLease lease = new ReadLease(100, () -> TimeUnit.MILLISECONDS.toNanos(nowMillis));

    @Test
    void itHoldsForLessThanFollowersWaitFromWhenTheyWereAsked() {
        assertThat(lease.holds(3)).as("nobody was asked").isFalse();
        long asked = TimeUnit.MILLISECONDS.toNanos(nowMillis);
        nowMillis += 30;
        lease.confirmed(3, asked);

        nowMillis += 59;
        assertThat(lease.holds(3)).isTrue();
        nowMillis++;
        assertThat(lease.holds(3)).isFalse();
    }

    @Test
    void aTransferEndsItForTheRestOfTheTerm() {
        lease.forfeit(3);
        lease.confirmed(3, TimeUnit.MILLISECONDS.toNanos(nowMillis));
        assertThat(lease.holds(3)).isFalse();

        lease.confirmed(4, TimeUnit.MILLISECONDS.toNanos(nowMillis));
        assertThat(lease.holds(4)).isTrue();
    }

    @Test
    void itEndsWithTheTerm() {
        lease.confirmed(3, TimeUnit.MILLISECONDS.toNanos(nowMillis));
        assertThat(lease.holds(4)).isFalse();
    }
}
