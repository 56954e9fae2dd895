package dev.varve.replication.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongPredicate;
import org.junit.jupiter.api.Test;

class CommitNoticesTest {

    private final List<String> heartbeats = new ArrayList<>();
    private final Queue<Runnable> timers = new ArrayDeque<>();
    private long lastIndex;
    private List<CommitNotices.Follower> followers = List.of(follower("a", _ -> true));
    private final CommitNotices notices =
            new CommitNotices(() -> lastIndex, () -> followers, (task, _) -> timers.add(task));

    private CommitNotices.Follower follower(String name, LongPredicate has) {
        return index -> has.test(index) && heartbeats.add(name + " at " + index);
    }

    private void commit(long index) {
        lastIndex = Math.max(lastIndex, index);
        notices.committed(index);
    }

    private void runTimers() {
        for (int i = 0; i < 100 && !timers.isEmpty(); i++) {
            timers.remove().run();
        }
        assertThat(timers).as("the timers of a quiet leader").isEmpty();
    }

    @Test
    void eachFollowerIsToldOnceItHasTheEntry() {
        AtomicLong questions = new AtomicLong();
        followers = List.of(
                follower("dead", _ -> false),
                follower("slow", _ -> questions.incrementAndGet() > 3),
                follower("quick", _ -> true));

        commit(1);
        runTimers();
        commit(2);
        runTimers();

        assertThat(heartbeats).containsExactly("quick at 1", "slow at 1", "slow at 2", "quick at 2");
    }

    @Test
    void aCommitThatAnotherEntryFollowsGetsNoNotice() {
        lastIndex = 2;
        commit(1);
        runTimers();
        commit(2);
        commit(3);
        assertThat(timers).hasSize(1);
        runTimers();

        assertThat(heartbeats).containsExactly("a at 3");
    }

    @Test
    void aFollowerThatWaitsGetsTheNoticeOnceAndWithoutAPause() {
        commit(1);
        Runnable pause = timers.remove();
        notices.hurry();
        runTimers();
        assertThat(heartbeats).containsExactly("a at 1");

        pause.run();
        notices.hurry();
        runTimers();
        assertThat(heartbeats).containsExactly("a at 1");
    }
}
