package dev.varve.replication.transport;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.channel.EventLoop;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.SelectStrategy;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class RestingIoHandlerTest {

    private final AtomicInteger rounds = new AtomicInteger();
    private final SelectStrategy counting = (selectNow, hasTasks) -> {
        rounds.incrementAndGet();
        return hasTasks ? selectNow.get() : SelectStrategy.SELECT;
    };
    private final MultiThreadIoEventLoopGroup group =
            new MultiThreadIoEventLoopGroup(1, thread -> new RestingIoHandler(thread, counting));
    private final EventLoop loop = group.next();

    @AfterEach
    void stop() {
        group.shutdownGracefully(0, 1, TimeUnit.SECONDS).syncUninterruptibly();
    }

    @Test
    void theLoopSleepsUntilATimerIsDue() throws Exception {
        int timers = 50;
        for (int i = 0; i < timers; i++) {
            loop.schedule(() -> {}, 1400, TimeUnit.MICROSECONDS).sync();
        }
        assertThat(rounds).hasValueLessThan(5 * timers);
    }

    /** A loop that misses a wake-up sleeps until its next timer, which is an hour away. */
    @Test
    void noWakeUpIsLost() {
        var _ = loop.schedule(() -> {}, 1, TimeUnit.HOURS);
        AtomicInteger ran = new AtomicInteger();
        Runnable callsInTurn = () -> {
            for (int i = 0; i < 3000; i++) {
                loop.submit(ran::incrementAndGet).syncUninterruptibly();
            }
        };
        IntStream.range(0, 3)
                .mapToObj(_ -> CompletableFuture.runAsync(callsInTurn, Thread::startVirtualThread))
                .toList()
                .forEach(CompletableFuture::join);
        assertThat(ran).hasValue(9000);
    }
}
