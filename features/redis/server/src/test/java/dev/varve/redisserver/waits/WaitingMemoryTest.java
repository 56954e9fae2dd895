package dev.varve.redisserver.waits;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.ServiceException;
import org.junit.jupiter.api.Test;

class WaitingMemoryTest {

    private static final Tenant ANN = Tenant.user("ann");
    private static final Tenant BOB = Tenant.user("bob");

    private final FairBudget requests = new FairBudget(4800, 0);
    private final WaitingMemory memory = new WaitingMemory(requests);

    @Test
    void aTenantLeavesRoomForOthers() {
        memory.hold(ANN, 1200);
        assertThatThrownBy(() -> memory.hold(ANN, 1)).hasMessageContaining("no room for 1 more");
        memory.hold(BOB, 200);
        assertThatThrownBy(() -> memory.hold(BOB, 1)).hasMessageContaining("Send it again later");
        memory.hold(Tenant.connection(1), 100);
        memory.hold(ANN, 0); // A client repeats a subscription.

        memory.release(ANN, 1200);
        memory.hold(BOB, 800);
        assertThat(memory.heldBytes()).isEqualTo(1100);
        assertThat(requests.held(BOB)).isEqualTo(1000);
    }

    @Test
    void aRefusalIsFinalOnlyIfTheTenantAloneIsAboveTheLimit() {
        memory.hold(ANN, 1100);
        memory.hold(BOB, 100);

        assertThat(refusal(BOB, 1100)).isEqualTo(ServiceException.Kind.OVERLOADED);
        assertThat(refusal(BOB, 1101)).isEqualTo(ServiceException.Kind.TOO_LARGE);

        memory.release(ANN, 1100);
        memory.hold(BOB, 1100);
    }

    private ServiceException.Kind refusal(Tenant tenant, long bytes) {
        return catchThrowableOfType(ServiceException.class, () -> memory.hold(tenant, bytes))
                .kind();
    }

    @Test
    void aRefusalDoesNotSayWhatOthersHold() {
        String alone = catchThrowable(() -> memory.hold(BOB, 2000)).getMessage();
        memory.hold(ANN, 777);
        assertThatThrownBy(() -> memory.hold(BOB, 2000)).hasMessage(alone);
    }

    @Test
    void whatTheBudgetRefusesDoesNotCountAgainstTheTenant() {
        requests.charge(BOB, 7000);
        assertThatThrownBy(() -> memory.hold(ANN, 1000)).hasMessageContaining("too little free memory");
        requests.release(BOB, 7000);
        memory.hold(ANN, 1200);
        assertThat(memory.heldBytes()).isEqualTo(1200);
    }

    @Test
    void theLargestRequestWaitsForOtherRequestsButNotForASubscriber() {
        Tenant tenant = Tenant.ANONYMOUS;
        long largest = requests.capacity();
        memory.hold(tenant, 1);
        assertThat(requests.tryTake(tenant, 10)).isTrue();
        var _ = requests.await(tenant, largest, () -> {});
        var _ = requests.await(tenant, largest, () -> {});
        assertThat(requests.waiting()).isEqualTo(2);

        requests.release(tenant, 10);
        assertThat(requests.waiting()).isEqualTo(1);
        requests.release(tenant, largest);
        assertThat(requests.waiting()).isZero();
        assertThat(requests.used()).isEqualTo(largest + 1);
    }
}
