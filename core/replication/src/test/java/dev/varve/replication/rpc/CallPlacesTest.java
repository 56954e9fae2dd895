package dev.varve.replication.rpc;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.sharing.Tenant;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class CallPlacesTest {

    private static final Tenant GREEDY = Tenant.user("greedy");

    private final CallPlaces places = new CallPlaces();

    @Test
    void aUserWhoFillsOneShardLeavesPlacesForOtherUsersAndOtherShards() {
        List<Runnable> calls = Stream.generate(() -> requireNonNull(places.tryTake("b", 1, GREEDY, 100)))
                .limit(CallPlaces.PLACES)
                .toList();

        assertThat(places.tryTake("b", 1, GREEDY, 100)).isNull();
        assertThat(places.tryTake("b", 1, Tenant.user("modest"), 100)).isNotNull();
        assertThat(places.tryTake("b", 2, GREEDY, 100)).isNotNull();
        calls.getFirst().run();
        assertThat(places.tryTake("b", 1, GREEDY, 100)).isNotNull();
    }

    @Test
    void aLargeCallTakesAllPlacesAndStillFits() {
        assertThat(places.tryTake("b", 1, GREEDY, 64 << 20)).isNotNull();
        assertThat(places.tryTake("b", 1, GREEDY, 100)).isNull();
    }
}
