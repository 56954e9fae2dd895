package dev.varve.replication.rpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.StoreException;
import dev.varve.storage.io.Ticker;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class TasksTest {

    private static final long HOUR_MILLIS = 3_600_000;

    /** The disk does nothing until a test runs its work. */
    private final BlockingQueue<Runnable> disk = new LinkedBlockingQueue<>();

    private final Tasks tasks = new Tasks("a", disk::add);

    @AfterEach
    void close() {
        tasks.close();
    }

    private static boolean sleepForAnHour() {
        Deadline deadline = Deadline.in(Ticker.system(), 2 * HOUR_MILLIS);
        deadline.sleep(HOUR_MILLIS);
        return deadline.hasPassed();
    }

    @Test
    void theFirstFailureCancelsTheOtherWorkAndWaitsForIt() {
        AtomicBoolean cancelled = new AtomicBoolean();

        assertThatThrownBy(() -> tasks.inParallel(List.of(true, false), sleeps -> {
                    if (!sleeps) {
                        throw new IllegalStateException("first");
                    }
                    cancelled.set(sleepForAnHour());
                    throw new IllegalStateException("second");
                }))
                .hasMessage("first");
        assertThat(cancelled).isTrue();
    }

    @Test
    void parallelWorkKeepsItsOrderAndItsTenant() {
        Tenant user = Tenant.user("u");

        assertThat(Tasks.join(tasks.start(
                        user, () -> tasks.inParallel(List.of(1, 2), n -> List.of(n, Tasks.tenant())))))
                .containsExactly(List.of(1, user), List.of(2, user));
    }

    @Test
    void cancellingEndsATaskAndItsParallelWork() {
        CompletableFuture<Empty> begun = new CompletableFuture<>();
        CompletableFuture<Boolean> ended = new CompletableFuture<>();
        var task = tasks.start(() -> tasks.inParallel(List.of(1, 2), _ -> {
            begun.complete(Empty.EMPTY);
            return ended.complete(sleepForAnHour());
        }));
        var _ = begun.join();

        task.cancel(true);
        assertThat(ended.join()).isTrue();
    }

    @Test
    void aTenantHasAShareAndClosingEndsAllTasks() {
        Tenant greedy = Tenant.user("greedy");
        var first = tasks.start(greedy, TasksTest::sleepForAnHour);
        CompletableFuture<Empty> never = new CompletableFuture<>();
        for (int i = 1; i < Tasks.TASKS_MAX; i++) {
            var _ = tasks.start(greedy, () -> Tasks.join(never));
        }

        assertThatThrownBy(() -> Tasks.join(tasks.start(greedy, () -> 1)))
                .isInstanceOf(StoreException.class)
                .hasMessageContaining("too many requests");
        assertThat(Tasks.join(tasks.start(Tenant.user("modest"), () -> 1))).isOne();
        tasks.close();
        assertThat(first.join()).isTrue();
        assertThat(tasks.start(TasksTest::sleepForAnHour).join()).isTrue();
    }

    @Test
    void parallelWorkBeyondTheShareOfATenantTakesNoFurtherThread() {
        Tenant greedy = Tenant.user("greedy");
        CompletableFuture<Empty> isFull = new CompletableFuture<>();
        CompletableFuture<Empty> mayEnd = new CompletableFuture<>();
        List<Integer> inputs = IntStream.range(0, 5 * Tasks.TASKS_MAX).boxed().toList();
        Supplier<Boolean> forks = () -> {
            Thread own = Thread.currentThread();
            return !tasks.inParallel(List.of(1, 2), _ -> Thread.currentThread()).contains(own);
        };
        var wide = tasks.start(greedy, () -> {
            Thread own = Thread.currentThread();
            return tasks.inParallel(inputs, input -> {
                if (own.equals(Thread.currentThread()) || input.equals(inputs.getLast())) {
                    isFull.complete(Empty.EMPTY);
                }
                var _ = Tasks.join(mayEnd);
                return input;
            });
        });
        var _ = isFull.join();

        assertThat(tasks.start(greedy, forks).join()).isFalse();
        assertThat(tasks.start(Tenant.user("modest"), forks).join()).isTrue();
        mayEnd.complete(Empty.EMPTY);
        assertThat(wide.join()).isEqualTo(inputs);
        assertThat(tasks.start(greedy, forks).join()).isTrue();
    }

    @Test
    void tasksThatWaitForTheDiskHoldNoCarrierThread() throws InterruptedException {
        var reader = tasks.start(() -> tasks.onDisk(() -> Thread.currentThread().isVirtual()));
        Runnable read = disk.take();
        for (int i = 0; i < 1000; i++) {
            var _ = tasks.start(() -> tasks.onDisk(() -> 1));
            var _ = disk.take();
        }

        assertThat(Tasks.join(tasks.start(() -> 2))).isEqualTo(2);
        read.run();
        assertThat(reader.join()).isFalse();
    }
}
