package dev.varve.storage.io;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class OwnedThreadTest {

    @Test
    void itRunsItsWorkUnderItsNameAndKeepsNoProcessAlive() throws Exception {
        CompletableFuture<Thread> ran = new CompletableFuture<>();
        OwnedThread thread = new OwnedThread("varve-test", () -> ran.complete(Thread.currentThread()));
        assertThat(ran).isNotDone();
        thread.start();
        thread.join();
        assertThat(ran.get().getName()).isEqualTo("varve-test");
        assertThat(ran.get().isDaemon()).isTrue();
        assertThat(ran.get().isAlive()).isFalse();
    }

    @Test
    void oneThatWasNeverStartedIsNotWaitedFor() {
        AtomicBoolean ran = new AtomicBoolean();
        OwnedThread thread = new OwnedThread("varve-test", () -> ran.set(true));
        thread.wake();
        thread.join();
        assertThat(ran).isFalse();
    }

    @Test
    void itIsWokenFromItsPark() throws Exception {
        AtomicBoolean end = new AtomicBoolean();
        CompletableFuture<Thread> started = new CompletableFuture<>();
        OwnedThread thread = new OwnedThread("varve-test", () -> {
            started.complete(Thread.currentThread());
            while (!end.get()) {
                LockSupport.park();
            }
        });
        thread.start();
        Thread parked = started.get();
        while (parked.getState() != Thread.State.WAITING) {
            Thread.sleep(1);
        }
        end.set(true);
        thread.wake();
        parked.join(); // The timeout could not interrupt OwnedThread.join.
    }

    @Test
    void itWaitsForWorkUntilItIsWokenEvenIfThatWasBefore() {
        AtomicInteger rounds = new AtomicInteger();
        CompletableFuture<OwnedThread> itself = new CompletableFuture<>();
        OwnedThread thread = new OwnedThread("varve-test", () -> {
            for (boolean stopping = false; !stopping; rounds.incrementAndGet()) {
                itself.join().await(Long.MAX_VALUE);
                stopping = itself.join().isStopping(); // Before the round counts, since the test then stops the thread.
            }
        });
        itself.complete(thread);
        thread.wake();
        thread.start();
        awaitRounds(rounds, 1);
        thread.wake();
        awaitRounds(rounds, 2);
        thread.stop();
        thread.join();
        assertThat(rounds).hasValue(3);
    }

    private static void awaitRounds(AtomicInteger rounds, int number) {
        while (rounds.get() < number) {
            Thread.onSpinWait();
        }
    }

    @Test
    void aPauseIsEndedByTimeOrByStoppingButNeitherByWakingNorByAnInterrupt() throws Exception {
        CompletableFuture<String> paused = new CompletableFuture<>();
        CountDownLatch first = new CountDownLatch(1);
        CompletableFuture<OwnedThread> itself = new CompletableFuture<>();
        OwnedThread thread = new OwnedThread("varve-test", () -> {
            Thread.currentThread().interrupt();
            long begin = System.nanoTime();
            boolean goesOn = itself.join().pause(TimeUnit.MILLISECONDS.toNanos(50));
            boolean whole = System.nanoTime() - begin >= TimeUnit.MILLISECONDS.toNanos(50);
            first.countDown();
            paused.complete(goesOn + ", " + whole + ", " + itself.join().pause(Long.MAX_VALUE));
        });
        itself.complete(thread);
        thread.wake();
        thread.start();
        first.await();
        thread.stop();
        thread.join();
        assertThat(paused.get()).isEqualTo("true, true, false");
    }

    @Test
    void anInterruptOfTheOneThatJoinsIsKeptAndDoesNotReachTheThread() throws Exception {
        CountDownLatch end = new CountDownLatch(1);
        AtomicBoolean interrupted = new AtomicBoolean();
        AtomicBoolean ended = new AtomicBoolean();
        OwnedThread thread = new OwnedThread("varve-test", () -> {
            try {
                end.await();
            } catch (InterruptedException e) {
                interrupted.set(true);
            }
            ended.set(true);
        });
        thread.start();
        CompletableFuture<String> joined = new CompletableFuture<>();
        Thread owner = Thread.ofPlatform().start(() -> {
            Thread.currentThread().interrupt();
            thread.join();
            joined.complete("ended: " + ended + ", interrupted: "
                    + Thread.currentThread().isInterrupted());
        });
        while (owner.getState() != Thread.State.WAITING) {
            Thread.onSpinWait();
        }
        end.countDown();
        assertThat(joined.get()).isEqualTo("ended: true, interrupted: true");
        assertThat(interrupted).isFalse();
    }
}
