package dev.varve.sequencer.sharing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import org.junit.jupiter.api.Test;

class FairBudgetTest {

    private static final Tenant ANN = Tenant.user("ann");
    private static final Tenant BOB = Tenant.user("bob");
    private static final Tenant EVE = Tenant.user("eve");

    private final List<String> granted = new ArrayList<>();

    private FairBudget.Waiter await(FairBudget budget, Tenant tenant, long amount) {
        return budget.await(tenant, amount, () -> granted.add(tenant.user() + amount));
    }

    @Test
    void aTenantWhoIsAloneGetsTheWholeCapacityButNoReserve() {
        FairBudget budget = new FairBudget(100, 40);
        assertThat(budget.tryTake(EVE, 100)).isTrue();
        assertThat(budget.tryTake(EVE, 1)).isFalse();
        assertThat(budget.heaviest()).isEqualTo(EVE);
    }

    @Test
    void eachTenantLeavesHalfOfTheReserveToTheNext() {
        FairBudget budget = new FairBudget(100, 40);
        budget.charge(EVE, 100);
        await(budget, EVE, 5);
        assertThat(budget.tryTake(ANN, 21)).isFalse();
        assertThat(budget.tryTake(ANN, 20)).isTrue();
        assertThat(budget.tryTake(BOB, 11)).isFalse();
        assertThat(budget.tryTake(BOB, 10)).isTrue();
        assertThat(granted).isEmpty();
    }

    @Test
    void aTenantWhoWaitsGetsTheReserveThatItReturns() {
        FairBudget budget = new FairBudget(100, 40);
        budget.charge(EVE, 100);
        await(budget, ANN, 20);
        await(budget, BOB, 50);
        await(budget, ANN, 19);
        assertThat(granted).containsExactly("ann20");
        budget.release(ANN, 20);
        assertThat(granted).containsExactly("ann20", "ann19");
    }

    @Test
    void returnedReserveServesATenantBehindALargeRequest() {
        FairBudget budget = new FairBudget(100, 40);
        budget.charge(Tenant.SYSTEM, 100);
        await(budget, EVE, 20);
        await(budget, BOB, 50);
        await(budget, ANN, 15);
        budget.release(EVE, 20);
        assertThat(granted).containsExactly("eve20", "ann15");
        assertThat(budget.waiting()).as("only the large request").isOne();
    }

    @Test
    void theTenantWhoHoldsTheLeastIsServedFirst() {
        FairBudget budget = new FairBudget(100, 0);
        budget.charge(EVE, 100);
        await(budget, EVE, 10);
        await(budget, ANN, 10);
        budget.release(EVE, 10);
        assertThat(granted).containsExactly("ann10");
    }

    @Test
    void tenantsTakeTurns() {
        FairBudget budget = new FairBudget(1, 0);
        for (Tenant tenant : List.of(EVE, EVE, EVE, EVE, ANN, ANN)) {
            await(budget, tenant, 1);
        }
        for (int i = 0; i < 5; i++) {
            budget.release(budget.held(EVE) > 0 ? EVE : ANN, 1);
        }
        assertThat(granted).containsExactly("eve1", "eve1", "ann1", "eve1", "ann1", "eve1");
    }

    @Test
    void smallRequestsDoNotStarveALargeOne() {
        FairBudget budget = new FairBudget(100, 10);
        budget.charge(ANN, 30);
        await(budget, BOB, 100);
        assertThat(budget.tryTake(EVE, 5)).as("from the reserve").isTrue();
        assertThat(budget.tryTake(EVE, 5)).isFalse();
        budget.release(ANN, 30);
        assertThat(granted).containsExactly("bob100");
    }

    @Test
    void aCancelledRequestMakesWayAndAGrantedOneCannotBeCancelled() {
        FairBudget budget = new FairBudget(100, 0);
        budget.charge(ANN, 30);
        FairBudget.Waiter large = await(budget, BOB, 100);
        FairBudget.Waiter small = await(budget, EVE, 10);
        assertThat(budget.cancel(large)).isTrue();
        assertThat(budget.cancel(small)).isFalse();
        assertThat(granted).containsExactly("eve10");
        assertThat(budget.waiting()).isZero();
    }

    @Test
    void anOverdraftPassesTheQueueUpToItsBound() {
        FairBudget budget = new FairBudget(100, 0);
        budget.charge(ANN, 100);
        await(budget, BOB, 10);
        FairBudget.Waiter hurried = await(budget, EVE, 20);
        assertThat(budget.tryOverdraw(ANN, 30, 50)).isTrue();
        budget.hurry(hurried, 50);
        assertThat(budget.tryOverdraw(ANN, 1, 50)).isFalse();
        assertThat(granted).containsExactly("eve20");
    }

    @Test
    void aHurriedRequestLeavesTheQueueAndIsGrantedOnce() {
        FairBudget budget = new FairBudget(100, 0);
        budget.charge(ANN, 100);
        FairBudget.Waiter hurried = await(budget, EVE, 20);
        budget.hurry(hurried, 19);
        assertThat(budget.waiting()).as("the overdraft is too small").isOne();

        budget.hurry(hurried, 20);
        assertThat(budget.waiting()).isZero();

        budget.release(ANN, 100);
        budget.hurry(hurried, 20);
        assertThat(granted).containsExactly("eve20");
        assertThat(budget.used()).isEqualTo(20);
    }

    @Test
    void aHurriedRequestThatDoesNotFitIsServedFirst() {
        FairBudget budget = new FairBudget(100, 0);
        budget.charge(ANN, 100);
        await(budget, ANN, 30);
        budget.hurry(await(budget, ANN, 40), 0);
        budget.release(ANN, 40);
        assertThat(granted).containsExactly("ann40");
    }

    @Test
    void aHurriedRequestMakesWayForTheNext() {
        FairBudget budget = new FairBudget(100, 0);
        budget.charge(ANN, 60);
        FairBudget.Waiter large = await(budget, BOB, 50);
        await(budget, EVE, 10);
        budget.hurry(large, 10);
        assertThat(granted).containsExactly("bob50");
        budget.release(ANN, 20);
        assertThat(granted).containsExactly("bob50", "eve10");
    }

    @Test
    void noRequestWaitsForTheLastingPart() {
        FairBudget budget = new FairBudget(100, 0);
        budget.charge(ANN, 30);
        budget.setLasting(() -> 30);
        assertThat(budget.tryTake(BOB, 101)).isFalse();
        assertThat(budget.tryTake(BOB, 100)).isTrue();
        assertThat(budget.tryTake(EVE, 1)).isFalse();
    }

    @Test
    void theReserveCountsAsUsedUntilItIsReturned() {
        FairBudget budget = new FairBudget(100, 40);
        budget.charge(EVE, 100);
        assertThat(budget.tryTake(ANN, 20)).isTrue();
        assertThat(budget.used()).isEqualTo(120);

        budget.release(ANN, 20);
        budget.release(EVE, 100);
        assertThat(budget.used()).isZero();
        assertThat(budget.heaviest()).isNull();
    }

    @Test
    void aWaitingTenantMovesAheadWhenItReleases() {
        FairBudget budget = new FairBudget(100, 0);
        budget.charge(ANN, 40);
        budget.charge(BOB, 60);
        await(budget, ANN, 30);
        await(budget, BOB, 30);
        budget.release(BOB, 30);
        assertThat(granted).containsExactly("bob30");
        assertThat(budget.waiting()).isOne();
    }

    @Test
    void aWaitingTenantStaysInTheQueueWhenItIsCharged() {
        FairBudget budget = new FairBudget(100, 0);
        budget.charge(BOB, 100);
        await(budget, ANN, 30);
        budget.charge(ANN, 10);
        budget.release(BOB, 100);
        assertThat(granted).containsExactly("ann30");
    }

    @Test
    void holdingsSurviveManyTenantsThatComeAndGo() {
        FairBudget budget = new FairBudget(100, 0);
        budget.charge(ANN, 7);
        for (int i = 1; i < 1000; i++) {
            budget.charge(Tenant.connection(i), 1);
            budget.release(Tenant.connection(i), 1);
        }
        assertThat(budget.held(ANN)).isEqualTo(7);
        assertThat(budget.used()).isEqualTo(7);
        assertThatThrownBy(() -> budget.release(BOB, 1)).isInstanceOf(IllegalStateException.class);
    }

    @Test
    void aBudgetOfBytesWaitsForTheAllocatorAndKeepsItsPlaceThere() {
        long mib = 1 << 20;
        Queue<Runnable> wakeUps = new ArrayDeque<>();
        Allocator allocator = new Allocator(160 * mib, 50 * mib, wakeUps::add);
        FairBudget bytes = new FairBudget(40 * mib, 4 * mib).chargeTo(allocator, Purpose.WORK);
        Account other = allocator.open(Purpose.WORK);
        other.charge(60 * mib);
        List<String> granted = new ArrayList<>();

        assertThat(bytes.tryTake(Tenant.user("a"), 20 * mib)).isFalse();
        bytes.await(Tenant.user("a"), 20 * mib, () -> granted.add("a"));
        assertThat(bytes.tryTake(Tenant.user("modest"), mib)).isTrue();
        assertThat(allocator.usedBytes(Purpose.WORK)).isEqualTo(61 * mib);
        assertThat(other.tryCharge(mib)).isFalse();

        other.close();
        wakeUps.remove().run();

        assertThat(granted).containsExactly("a");
        assertThat(allocator.usedBytes(Purpose.WORK)).isEqualTo(21 * mib);
        bytes.release(Tenant.user("a"), 20 * mib);
        bytes.release(Tenant.user("modest"), mib);
        assertThat(allocator.usedBytes(Purpose.WORK)).isZero();
    }

    @Test
    void aCancelledWaitLeavesTheAllocatorAndSmallAmountsNeverReachIt() {
        long mib = 1 << 20;
        Allocator allocator = new Allocator(160 * mib, 50 * mib, _ -> {});
        FairBudget bytes = new FairBudget(40 * mib, 0).chargeTo(allocator, Purpose.WORK);
        allocator.open(Purpose.WORK).charge(70 * mib);

        assertThat(bytes.tryTake(Tenant.SYSTEM, 100_000)).isTrue();
        assertThat(bytes.tryOverdraw(Tenant.SYSTEM, mib, 0)).isFalse();
        FairBudget.Waiter waiter = bytes.await(Tenant.SYSTEM, mib, () -> {});
        assertThat(allocator.waiting()).isOne();
        assertThat(bytes.cancel(waiter)).isTrue();

        assertThat(allocator.waiting()).isZero();
        assertThat(allocator.usedBytes(Purpose.WORK)).isEqualTo(70 * mib);
    }

    @Test
    void anAmountBeyondTheCapacityWaitsUntilItIsAlmostAlone() {
        FairBudget bytes = new FairBudget(40, 0).chargeTo(Allocator.unlimited(), Purpose.REQUEST);
        List<String> granted = new ArrayList<>();
        assertThat(bytes.tryTake(Tenant.user("a"), 100)).isFalse();
        bytes.charge(Tenant.user("b"), 11);

        bytes.await(Tenant.user("a"), 100, () -> granted.add("a"));
        assertThat(granted).isEmpty();
        bytes.release(Tenant.user("b"), 1);

        assertThat(granted).containsExactly("a");
        assertThat(bytes.used()).isEqualTo(110);
    }
}
