package dev.varve.service.feeds;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.commands.sharing.Tenant;
import dev.varve.replication.node.ServedStore;
import dev.varve.service.ReadPool;
import dev.varve.service.ServiceException;
import dev.varve.storage.KeyRange;
import java.lang.reflect.Proxy;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** A feed on a node without a replica, whose calls for pages are all refused. */
class ShardFeedTest {

    private long seconds = 100;

    private final ServedStore node = (ServedStore) Proxy.newProxyInstance(
            ServedStore.class.getClassLoader(),
            new Class<?>[] {ServedStore.class},
            (_, method, _) -> method.getName().equals("nanos") ? TimeUnit.SECONDS.toNanos(seconds) : null);
    private final ShardFeeds feeds = new ShardFeeds(
            new ShardLogs(node, new ReadPool(Runnable::run, 1)),
            Tenant.SYSTEM,
            Interest.Kind.MESSAGES,
            Stream::empty,
            () -> {});
    private final ShardFeed feed = new ShardFeed(feeds, 1, KeyRange.all(), 5, 0, 0);

    private void refuseAfter(int pauseSeconds) {
        seconds += pauseSeconds;
        feed.requireLog(new Refusal());
    }

    @Test
    void aFeedFailsAfterFifteenSecondsWithoutAPage() {
        for (int call = 0; call < 15; call++) {
            refuseAfter(1);
        }

        assertThatThrownBy(() -> refuseAfter(1))
                .isInstanceOf(ServiceException.class)
                .hasMessageContaining("no replica of shard 1 has sent its changes for 15 s");
    }

    @Test
    void aSlowReaderGetsThreeCalls() {
        refuseAfter(60);
        refuseAfter(60);

        assertThatThrownBy(() -> refuseAfter(60)).isInstanceOf(ServiceException.class);
    }
}
