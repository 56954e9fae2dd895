package dev.varve.storage.maintenance;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class TurnsTest {

    private final SharedWork work =
            new SharedWork(new MergePacer(() -> 0, () -> false), () -> true, new MetadataBudget(0));

    /** Starts a task, and returns when it waits for a turn. */
    private CompletableFuture<Boolean> waiting(BooleanSupplier task) {
        int before = work.waiting();
        var result = CompletableFuture.supplyAsync(task::getAsBoolean, Thread::startVirtualThread);
        while (work.waiting() == before && !result.isDone()) {
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1));
        }
        assertThat(result).isNotDone();
        return result;
    }

    @Test
    void urgentWorkGoesFirstButStarvesNobody() {
        Turns turns = work.scrubs;
        turns.take(() -> false, () -> false);
        List<Integer> order = new CopyOnWriteArrayList<>();
        List<CompletableFuture<Boolean>> all = new ArrayList<>();
        for (int i = 0; i < 7; i++) {
            int number = i;
            all.add(waiting(() -> {
                turns.take(() -> number > 0, () -> false);
                order.add(number);
                turns.giveBack();
                return true;
            }));
        }
        assertThat(turns.isAwaitedUrgently()).isTrue();

        turns.giveBack();
        all.forEach(CompletableFuture::join);

        assertThat(order).containsExactly(1, 2, 3, 4, 0, 5, 6);
    }

    @Test
    void aCancelledWaitTakesNoTurn() {
        Turns turns = work.scrubs;
        turns.take(() -> false, () -> false);
        AtomicBoolean closed = new AtomicBoolean();
        CompletableFuture<Boolean> waiter = waiting(() -> turns.take(() -> false, closed::get));

        closed.set(true);
        turns.wake();

        assertThat(waiter.join()).isFalse();
        turns.giveBack();
        assertThat(turns.take(() -> false, () -> true)).isTrue();
    }

    private MergeTurns afterFirstStep() {
        MergeTurns store = new MergeTurns(work, () -> false);
        store.betweenSteps(Set.of(1L, 2L), () -> false);
        store.begin(true, () -> false);
        store.end();
        assertThat(store.allowsSecondStep()).isTrue();
        return store;
    }

    @Test
    void aStoreKeepsTheTurnForCollectionUntilItsPassEnds() {
        MergeTurns store = afterFirstStep();
        CompletableFuture<Boolean> other = waiting(() -> new MergeTurns(work, () -> false).begin(true, () -> false));
        assertThat(store.allowsSecondStep()).isFalse();

        store.betweenSteps(Set.of(2L), () -> false);
        assertThat(work.waiting()).isOne();

        store.betweenSteps(Set.of(3L), () -> false);
        assertThat(other.join()).isTrue();
    }

    @Test
    void aPassGivesWayToSlowedWritersUnlessTheDiskIsFull() {
        MergeTurns store = afterFirstStep();
        CompletableFuture<Boolean> other = waiting(() -> new MergeTurns(work, () -> false).begin(true, () -> true));

        store.betweenSteps(Set.of(1L, 2L), () -> true);
        assertThat(work.waiting()).isOne();

        store.betweenSteps(Set.of(1L, 2L), () -> false);
        assertThat(other.join()).isTrue();
    }
}
