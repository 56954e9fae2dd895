package dev.varve.http.net;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.net.ConnectionShedder.Candidate;
import dev.varve.sequencer.sharing.Tenant;
import io.netty.channel.embedded.EmbeddedChannel;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class DescriptorGuardTest {

    private static final int LIMIT = 256;

    private final AtomicInteger files = new AtomicInteger(100);
    private final AtomicInteger connections = new AtomicInteger();
    private final AtomicLong now = new AtomicLong();
    private final DescriptorGuard guard = new DescriptorGuard(
            LIMIT,
            () -> files.get() + connections.get(),
            connections::get,
            count -> connections.addAndGet(-count),
            now::get);
    private final EmbeddedChannel port = new EmbeddedChannel(guard);

    private void accept() {
        connections.incrementAndGet();
        port.writeInbound("a connection");
    }

    @Test
    void connectionsLeaveTheStoreItsReserve() {
        while (!guard.scarce()) {
            accept();
        }
        assertThat(connections).as("256 less 100 files and 64 in reserve").hasValue(93);
        for (int i = 0; i < 200 && port.config().isAutoRead(); i++) {
            accept();
        }
        assertThat(port.config().isAutoRead()).as("accepts").isFalse();
        assertThat(files.get() + connections.get()).isLessThan(LIMIT - 40);
    }

    @Test
    void filesThatTheStoreHasOpenedCount() {
        for (int i = 0; i < 50; i++) {
            accept();
        }
        assertThat(guard.scarce()).isFalse();
        files.addAndGet(50);
        now.addAndGet(TimeUnit.SECONDS.toNanos(2));
        accept();
        assertThat(guard.scarce()).isTrue();
        files.addAndGet(-50);
        now.addAndGet(TimeUnit.SECONDS.toNanos(2));
        accept();
        assertThat(guard.scarce()).isFalse();
    }

    /** A server that has just started opens many files at once. */
    @Test
    void filesThatTheStoreOpensFastCountBeforeTheRestIsUsedUp() {
        files.addAndGet(60);
        now.addAndGet(TimeUnit.MILLISECONDS.toNanos(50));
        while (!guard.scarce()) {
            accept();
        }
        assertThat(files.get() + connections.get()).isLessThan(LIMIT - 60);
    }

    @Test
    void whenOthersHaveGoneConnectionsAreAcceptedAgain() {
        while (port.config().isAutoRead()) {
            accept();
        }
        connections.set(20);
        now.addAndGet(TimeUnit.SECONDS.toNanos(1));
        port.advanceTimeBy(1, TimeUnit.SECONDS);
        port.runScheduledPendingTasks();
        assertThat(port.config().isAutoRead()).isTrue();
        accept();
        assertThat(guard.scarce()).isFalse();
    }

    @Test
    void aFewGetInWhateverTheLimitIs() {
        files.set(LIMIT);
        accept();
        assertThat(guard.scarce()).isFalse();
        assertThat(port.config().isAutoRead()).isTrue();
    }

    @Test
    void aPortPausesUntilTheRefusedConnectionsHaveGone() {
        while (port.config().isAutoRead()) {
            accept();
        }
        port.advanceTimeBy(1, TimeUnit.SECONDS);
        port.runScheduledPendingTasks();
        assertThat(port.config().isAutoRead()).isFalse();
    }

    @Test
    void aGrowingStoreTakesDescriptorsFromConnections() {
        for (int i = 0; i < 90; i++) {
            accept();
        }
        while (files.get() < LIMIT - DescriptorGuard.CONNECTIONS_MIN) {
            guard.makeRoomForFile();
            assertThat(files.incrementAndGet() + connections.get()).isLessThanOrEqualTo(LIMIT);
        }
        assertThat(connections).hasValue(DescriptorGuard.CONNECTIONS_MIN);
    }

    @Test
    void filesThatAreClosedAgainCostNoConnection() {
        for (int i = 0; i < 90; i++) {
            accept();
        }
        for (int i = 0; i < 1000; i++) {
            guard.makeRoomForFile();
        }
        assertThat(connections).hasValue(90);
    }

    @Test
    void refusedConnectionsGoFirstAndThenTheNewestOfTheUserWithTheMost() {
        List<Candidate<String>> all = List.of(
                new Candidate<>("greedy 3", Tenant.user("greedy"), 3, false),
                new Candidate<>("greedy 1", Tenant.user("greedy"), 1, false),
                new Candidate<>("refused", Tenant.ANONYMOUS, 4, true),
                new Candidate<>("greedy 2", Tenant.user("greedy"), 2, false),
                new Candidate<>("modest", Tenant.user("modest"), 5, false));
        assertThat(ConnectionShedder.choose(all, 4)).containsExactly("refused", "greedy 3", "greedy 2", "modest");
    }
}
