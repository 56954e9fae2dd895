package dev.varve.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

class WaiterTest {

    /** More than the 256 carriers to which the scheduler of virtual threads can grow. */
    private static final int CALLS = 1000;

    /** On Java 21, each pause on a monitor would hold a carrier. The suite {@code client-on-jdk-21} runs this there. */
    @Test
    void manyCallsPauseAtOnceAndOneWakeEndsAll() throws Exception {
        Waiter waiter = Waiter.system();
        AtomicBoolean ended = new AtomicBoolean();
        CountDownLatch pausing = new CountDownLatch(CALLS);
        var seen = ConcurrentHashMap.<Thread>newKeySet();
        List<Future<Boolean>> calls = new ArrayList<>();
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            try {
                for (int i = 0; i < CALLS; i++) {
                    calls.add(threads.submit(() -> {
                        waiter.sleep(Duration.ofMinutes(2), () -> {
                            if (seen.add(Thread.currentThread())) {
                                pausing.countDown();
                            }
                            return ended.get();
                        });
                        return ended.get();
                    }));
                }
                assertThat(pausing.await(1, TimeUnit.MINUTES))
                        .as("all calls pause")
                        .isTrue();
            } finally {
                ended.set(true);
                waiter.wake();
            }
            for (Future<Boolean> call : calls) {
                assertThat(call.get(1, TimeUnit.MINUTES)).isTrue();
            }
        }
    }
}
