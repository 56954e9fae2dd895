package dev.varve.service.feeds;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.commands.sharing.Tenant;
import dev.varve.replication.node.ServedStore;
import dev.varve.replication.node.StandaloneStore;
import dev.varve.service.ReadPool;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteVisitor;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LogPageTest {

    private static final Tenant GREEDY = Tenant.user("greedy");
    private static final long NO_PAGE = -1;

    @Test
    void aLargeRecordIsReadForAnotherNodeOnlyWithMemoryOfItsUser(@TempDir Path data) {
        Store store = Store.open(data, StoreOptions.defaults());
        try (ServedStore served = new StandaloneStore(store, "a", Runnable::run)) {
            ShardLogs logs = new ShardLogs(served, new ReadPool(Runnable::run, 1));
            byte[] large = new byte[3 << 19];
            new Random(1).nextBytes(large);
            long start = store.revision();
            store.put(new byte[] {'a'}, new byte[1]);
            store.put(new byte[] {'b'}, large);
            long all = logs.largeRecords.capacity();
            logs.largeRecords.charge(GREEDY, all);

            assertThat(endOfPage(logs, GREEDY, start)).isEqualTo(start + 1);
            assertThat(endOfPage(logs, GREEDY, start + 1)).isEqualTo(NO_PAGE);
            assertThat(endOfPage(logs, Tenant.user("modest"), start + 1)).isEqualTo(start + 2);
            logs.largeRecords.release(GREEDY, all);
            assertThat(endOfPage(logs, GREEDY, start + 1)).isEqualTo(start + 2);
            assertThat(logs.largeRecords.used()).isZero();
        }
    }

    private static long endOfPage(ShardLogs logs, Tenant tenant, long after) {
        Interest all = Interest.of(Interest.Kind.CHANGES).with(new byte[0]);
        List<byte[]> sent = new ArrayList<>();
        try (LocalLog log = new LocalLog(logs, logs.served().replica(), KeyRange.all(), after, 0)) {
            log.refresh();
            if (!LogPage.send(logs, tenant, log, all, 8 << 20, sent::add)) {
                return NO_PAGE;
            }
        }
        LogPage page = new LogPage(sent.getFirst());
        while (!page.isOver()) {
            var _ = page.next(WriteVisitor.NONE);
        }
        return page.position();
    }
}
