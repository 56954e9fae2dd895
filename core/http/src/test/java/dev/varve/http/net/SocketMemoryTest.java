package dev.varve.http.net;

import static dev.varve.http.net.SocketMemory.GRACE_NANOS;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class SocketMemoryTest {

    private static final Tenant ANN = Tenant.user("ann");
    private static final Tenant BOB = Tenant.user("bob");
    private static final long NOW = 100 * GRACE_NANOS;

    private boolean scarce;
    private boolean wanted;
    private final SocketMemory memory =
            new SocketMemory(new FairBudget(800, 0), () -> scarce, bytes -> wanted && bytes > 100, "Closed {} of {}");
    private final List<String> evicted = new ArrayList<>();

    /** Adds a client that has been slow for some seconds. */
    private void hold(String name, Tenant tenant, long bytes, int slowSeconds) {
        SocketMemory.Client client = new SocketMemory.Client() {
            @Override
            public long promptNanos() {
                return slowSeconds == 0 ? Long.MAX_VALUE / 2 : NOW - slowSeconds * GRACE_NANOS;
            }

            @Override
            public long messageBytes() {
                return name.contains("subscriber") ? bytes : 0;
            }

            @Override
            public void evict() {
                evicted.add(name);
            }
        };
        memory.set(client, tenant, bytes, NOW);
    }

    @Test
    void aSlowClientStaysWhileThereIsRoom() {
        hold("slow", ANN, 799, 50);
        memory.relieve(NOW);
        assertThat(evicted).isEmpty();
        assertThat(memory.hasRoom(ANN)).isTrue();
    }

    @Test
    void slowSubscribersGoWhileOtherWorkWaitsForTheirMemory() {
        hold("light subscriber", BOB, 100, 50);
        hold("slow subscriber", ANN, 150, 2);
        hold("prompt subscriber", ANN, 200, 0);
        hold("slow reader of replies", ANN, 200, 50);
        memory.relieve(NOW);
        assertThat(evicted).isEmpty();

        wanted = true;
        memory.relieve(NOW);
        memory.relieve(NOW);

        assertThat(evicted).containsExactly("slow subscriber");
    }

    @Test
    void aUserWhoHoldsNothingIsAlwaysAnswered() {
        hold("prompt", ANN, 1150, 0);
        assertThat(memory.hasRoom(ANN)).isFalse();
        assertThat(memory.hasRoom(Tenant.user("modest"))).isTrue();
    }

    @Test
    void theSlowestClientsOfTheHeaviestTenantGoFirst() {
        hold("light", BOB, 200, 50);
        hold("prompt", ANN, 400, 0);
        hold("slow", ANN, 100, 2);
        hold("slower", ANN, 100, 3);
        hold("slowest", ANN, 100, 4);

        memory.relieve(NOW);

        assertThat(evicted).containsExactly("slowest", "slower");
        assertThat(memory.usedBytes()).isEqualTo(700);
    }

    @Test
    void theBudgetShrinksWhileDirectMemoryIsScarce() {
        hold("slow", ANN, 400, 2);
        scarce = true;
        hold("prompt", ANN, 100, 0);
        assertThat(evicted).containsExactly("slow");
    }

    @Test
    void aHeavyTenantThatReadsIsPausedAndNotClosed() {
        hold("light", BOB, 50, 50);
        hold("prompt", ANN, 750, 0);

        memory.relieve(NOW);
        assertThat(evicted).isEmpty();
        assertThat(memory.hasRoom(ANN)).isFalse();
        assertThat(memory.hasRoom(BOB)).isTrue();

        memory.relieve(NOW + 3 * GRACE_NANOS);
        assertThat(evicted).containsExactly("light");
    }

    @Test
    void answersThatWereUnderWayCannotExceedTheBudgetByMoreThanHalf() {
        hold("light", BOB, 50, 50);
        for (int i = 0; i < 10_000; i++) {
            hold("greedy", ANN, 100, 0);
            assertThat(memory.usedBytes()).isLessThanOrEqualTo(1200);
        }
        assertThat(evicted).containsOnly("greedy");
    }
}
