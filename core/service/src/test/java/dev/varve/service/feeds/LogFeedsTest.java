package dev.varve.service.feeds;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.node.ServedStore;
import dev.varve.replication.node.StandaloneStore;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.ReadPool;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteVisitor;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LogFeedsTest {

    /** A feed of the logs that follow the root. */
    private static final class EmptyFeed extends LogFeed {

        EmptyFeed(LogFeeds owner, long position) {
            super(owner, Descriptor.ROOT, KeyRange.all(), position, 0, 0);
        }

        @Override
        public void refresh() {}

        @Override
        public boolean next(WriteVisitor visitor) {
            return false;
        }

        @Override
        public void pause() {}

        @Override
        protected void closeReaders() {}
    }

    /** With two feeds, a watch would get each change twice. */
    @Test
    void aFeedThatGoesBackJustAfterTheSplitOfTheRootHasOneSuccessor(@TempDir Path data) {
        RangeLogs successor = (RangeLogs) Proxy.newProxyInstance(
                RangeLogs.class.getClassLoader(),
                new Class<?>[] {RangeLogs.class},
                (_, method, arguments) -> method.getName().equals("open")
                        ? new EmptyFeed((LogFeeds) arguments[0], (long) arguments[3])
                        : false);
        try (ServedStore served = new StandaloneStore(Store.open(data, StoreOptions.defaults()), "a", Runnable::run)) {
            NodeLogs logs = new NodeLogs(served, new ReadPool(Runnable::run, 1));
            try (LogFeeds feeds =
                    new LogFeeds(logs, Tenant.ANONYMOUS, Interest.Kind.CHANGES, Stream::empty, () -> {})) {
                feeds.add(Descriptor.ROOT, KeyRange.all(), 7);
                logs.handover().expect(successor, () -> true, _ -> {}, _ -> {});

                feeds.reopen(feeds.all().getFirst(), 6);

                assertThat(feeds.all()).map(LogFeed::position).containsExactly(6L);
            }
        }
    }
}
