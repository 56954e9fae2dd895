package dev.varve.replication.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.members.ClusterView.RepeatedCopy;
import org.junit.jupiter.api.Test;

class RepeatedCopiesTest {

    private long now;
    private boolean running = true;
    private final RepeatedCopies copies = new RepeatedCopies(7, () -> now, _ -> running);

    @Test
    void aCopyThatContinuesIsNoRepetition() {
        copies.offered("c", false);
        copies.offered("c", false);
        copies.fetched("c");
        assertThat(copies.list()).isEmpty();
    }

    @Test
    void aShardThatMovesBackIsNoRepetition() {
        copies.offered("c", true);
        copies.fetched("c");
        copies.offered("c", true);
        assertThat(copies.list()).isEmpty();
    }

    @Test
    void copiesCountHoweverLongTheyTakeAndAreForgottenAnHourLater() {
        for (int i = 0; i < 3; i++) {
            copies.offered("c", false);
            now += 2 * RepeatedCopies.FORGOTTEN_NANOS;
            assertThat(copies.list()).hasSize(Math.min(1, i));
            copies.fetched("c");
        }
        running = false;
        assertThat(copies.list()).containsExactly(new RepeatedCopy("c", 7, 3, false));
        now += RepeatedCopies.FORGOTTEN_NANOS;
        copies.offered("c", false);
        assertThat(copies.list()).isEmpty();
    }
}
