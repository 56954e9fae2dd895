package dev.varve.shardserver.feeds;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;

import dev.varve.replication.node.ServedStore;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.ReadPool;
import dev.varve.service.ServiceException;
import dev.varve.service.feeds.Interest;
import dev.varve.service.feeds.LogFeed;
import dev.varve.service.feeds.LogFeeds;
import dev.varve.service.feeds.NodeLogs;
import dev.varve.service.feeds.Refusal;
import dev.varve.sharding.Shards;
import dev.varve.storage.KeyRange;
import java.lang.reflect.Proxy;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Feeds on a node without a replica, whose calls for pages are all refused. */
class ShardFeedTest {

    private long seconds = 100;

    private final ServedStore node = (ServedStore) Proxy.newProxyInstance(
            ServedStore.class.getClassLoader(),
            new Class<?>[] {ServedStore.class},
            (_, method, _) -> switch (method.getName()) {
                case "nanos" -> (Object) TimeUnit.SECONDS.toNanos(seconds);
                case "electionMillis" -> (Object) 0;
                default -> null;
            });
    private final ShardLogs logs = new ShardLogs(new NodeLogs(node, new ReadPool(Runnable::run, 1)), Shards.of(node));
    private final LogFeeds feeds =
            new LogFeeds(logs.node, Tenant.SYSTEM, Interest.Kind.MESSAGES, Stream::empty, () -> {});
    private final ShardFeed feed = new ShardFeed(logs, feeds, 1, KeyRange.all(), 5, 0, 0);

    @BeforeEach
    void takeOver() {
        logs.node.handover().expect(logs, () -> true, _ -> {}, _ -> {});
    }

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

    private static KeyRange keys(char start, char end) {
        return new KeyRange(new byte[] {(byte) start}, new byte[] {(byte) end});
    }

    @Test
    void onlyNeighboursAtTheSamePlaceOfOneLogAreJoined() {
        feeds.add(3, keys('a', 'b'), 7);
        feeds.add(3, keys('b', 'c'), 7);
        feeds.add(3, keys('c', 'd'), 7);
        feeds.add(3, keys('e', 'f'), 7);
        feeds.add(4, keys('f', 'g'), 7);
        feeds.add(4, keys('g', 'h'), 8);
        feeds.add(new ShardFeed(logs, feeds, 4, keys('h', 'i'), 8, 99, 0));
        feeds.add(4, keys('i', 'j'), LogFeed.NOW);
        feeds.add(4, keys('j', 'k'), LogFeed.NOW);

        feeds.joinNeighbours();

        assertThat(feeds.all()).hasSize(7);
        assertThat(feeds.all().getFirst().keys()).isEqualTo(keys('a', 'd'));
        assertThat(feeds.all().getFirst().position()).isEqualTo(7);
    }

    @Test
    void aReaderThatIsBehindInOneParentGetsTheOtherKeysOfAJoinedFeed() {
        feeds.add(1, keys('a', 'm'), 5);

        feeds.addAt(new ShardFeed(logs, feeds, 3, keys('a', 'z'), 30, 0, 30));

        assertThat(feeds.all())
                .extracting(LogFeed::range, LogFeed::keys, LogFeed::position)
                .containsExactly(tuple(1, keys('a', 'm'), 5L), tuple(3, keys('m', 'z'), 30L));
    }

    @Test
    void aSlowReaderGetsThreeCalls() {
        refuseAfter(60);
        refuseAfter(60);

        assertThatThrownBy(() -> refuseAfter(60)).isInstanceOf(ServiceException.class);
    }
}
