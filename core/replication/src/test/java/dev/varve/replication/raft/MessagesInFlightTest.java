package dev.varve.replication.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class MessagesInFlightTest {

    @Test
    void largeEntriesLowerTheLimitForSomeTime() {
        List<Integer> limits = new ArrayList<>();
        MessagesInFlight messages = new MessagesInFlight(8, 96 << 20, new EntryMemory().join(), limits::add);

        messages.saw(100);
        messages.saw(1 << 20);
        messages.saw(8 << 20);
        for (int i = 0; i < 200; i++) {
            messages.saw(100);
        }
        assertThat(limits).containsExactly(8, 2, 1);

        for (int i = 0; i < 200; i++) {
            messages.saw(100);
        }
        assertThat(limits).containsExactly(8, 2, 1, 8);
    }
}
