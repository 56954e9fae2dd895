package dev.varve.sequencer.sharing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.junit.jupiter.api.Test;

class ThreadShareTest {

    private final ThreadShare share = new ThreadShare(2);
    private final Queue<Runnable> running = new ArrayDeque<>();
    private final List<String> done = new ArrayList<>();
    private boolean stopped;

    private final Executor pool = task -> {
        if (stopped) {
            throw new RejectedExecutionException();
        }
        running.add(task);
    };

    private void submit(String user, int tasks) {
        for (int i = 0; i < tasks; i++) {
            share.execute(pool, new ThreadShare.Task(Tenant.user(user), () -> done.add(user)));
        }
    }

    private void runAll() {
        while (!running.isEmpty()) {
            running.remove().run();
        }
    }

    @Test
    void aModestUserNeedNotWaitForAnyTaskOfAGreedyOne() {
        submit("greedy", 100);
        submit("modest", 1);
        assertThat(running)
                .extracting(task -> ((ThreadShare.Task) task).tenant().user())
                .containsExactly("greedy", "greedy", "modest");
        runAll();
        assertThat(done).hasSize(101);
        assertThat(share.tasks()).isZero();
    }

    @Test
    void expelledTasksRunAtOnceAndOnlyOnce() {
        submit("ann", 4);
        submit("bob", 3);
        assertThat(running).hasSize(4);
        assertThat(share.expel(Tenant.user("eve")::equals, Runnable::run)).isFalse();

        assertThat(share.expel(Tenant.user("ann")::equals, task -> {
                    done.add("expelled");
                    task.run();
                }))
                .isTrue();
        assertThat(running).hasSize(6);
        runAll();

        assertThat(done).hasSize(9).containsSequence("expelled", "ann", "expelled", "ann");
        assertThat(share.isAwaited()).isFalse();
        assertThat(share.tasks()).isZero();
    }

    @Test
    void tasksThatWaitStillRunWhenThePoolStops() {
        submit("ann", 10_000);
        stopped = true;
        runAll();
        assertThat(done).hasSize(10_000);
        assertThatThrownBy(() -> submit("ann", 1)).isInstanceOf(RejectedExecutionException.class);
        assertThat(share.tasks()).isZero();
    }
}
