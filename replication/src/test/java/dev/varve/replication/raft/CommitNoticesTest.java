package dev.varve.replication.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongPredicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class CommitNoticesTest {

    private final BlockingQueue<String> heartbeats = new LinkedBlockingQueue<>();
    private final AtomicLong lastIndex = new AtomicLong();
    private final Semaphore looked = new Semaphore(0);
    private volatile List<CommitNotices.Follower> followers = List.of();
    private final CommitNotices notices = new CommitNotices(
            () -> {
                long index = lastIndex.get();
                looked.release();
                return index;
            },
            () -> followers);

    @AfterEach
    void stop() {
        notices.stop();
    }

    private CommitNotices.Follower follower(String name, LongPredicate has) {
        return new CommitNotices.Follower() {
            @Override
            public boolean has(long index) {
                return has.test(index);
            }

            @Override
            public void sendHeartbeat() {
                heartbeats.add(name + " at " + lastIndex.get());
            }
        };
    }

    private String nextHeartbeat() throws InterruptedException {
        return String.valueOf(heartbeats.poll(1, TimeUnit.MINUTES));
    }

    @Test
    void eachFollowerIsToldOnceItHasTheEntry() throws InterruptedException {
        AtomicLong questions = new AtomicLong();
        followers = List.of(
                follower("dead", _ -> false),
                follower("slow", _ -> questions.incrementAndGet() > 3),
                follower("quick", _ -> true));
        notices.start();
        lastIndex.set(1);
        notices.committed(1);
        assertThat(List.of(nextHeartbeat(), nextHeartbeat())).containsExactly("quick at 1", "slow at 1");

        lastIndex.set(2);
        notices.committed(2);
        assertThat(List.of(nextHeartbeat(), nextHeartbeat())).containsExactly("slow at 2", "quick at 2");
    }

    @Test
    void aCommitThatAnotherEntryFollowsGetsNoNotice() throws InterruptedException {
        followers = List.of(follower("a", _ -> true));
        notices.start();
        lastIndex.set(2);
        notices.committed(1);
        looked.acquire();
        notices.committed(2);
        looked.acquire();
        assertThat(nextHeartbeat()).isEqualTo("a at 2");

        lastIndex.set(3);
        notices.committed(3);
        assertThat(nextHeartbeat()).isEqualTo("a at 3");
    }
}
