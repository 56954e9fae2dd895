package dev.varve.shardserver.reads;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.node.ServedStore;
import dev.varve.replication.node.StandaloneStore;
import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sequencer.sharing.ThreadShare;
import dev.varve.service.ReadPool;
import dev.varve.service.keys.KeyValueService;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ShardReadsTest {

    @Test
    void memoryAboveTheCapacityIsCountedWholeAndOnlyGrantedBesideLittle(@TempDir Path data) {
        FairBudget memory = new FairBudget(100, 0);
        try (ServedStore served = new StandaloneStore(Store.open(data, StoreOptions.defaults()), "a", Runnable::run)) {
            ShardReads reads =
                    new ShardReads(new KeyValueService(served, new ReadPool(Runnable::run, 1)).root(), 1, memory);
            Runnable free = reads.hold(Tenant.SYSTEM, 180);
            assertThat(memory.used()).isEqualTo(180);
            assertThat(reads.tryHold(Tenant.SYSTEM, 1)).isNull();
            free.run();

            var _ = reads.hold(Tenant.SYSTEM, 51);

            assertThat(reads.tryHold(Tenant.SYSTEM, 180)).isNull();
        }
    }

    @Test
    void workThatWaitsForOtherNodesLeavesThemAllReadThreads(@TempDir Path data) {
        List<Runnable> reading = new ArrayList<>();
        List<Runnable> waiting = new ArrayList<>();
        ThreadShare oneThread = new ThreadShare(1);
        ReadPool pool = new ReadPool(task -> oneThread.execute(reading::add, task), waiting::add, 100);
        try (ServedStore served = new StandaloneStore(Store.open(data, StoreOptions.defaults()), "a", Runnable::run)) {
            ShardReads reads = new ShardReads(new KeyValueService(served, pool).root(), 1, new FairBudget(0, 0));
            for (int user = 0; user < 20; user++) {
                assertThat(reads.waiting.begin(Tenant.user("u" + user), () -> {}))
                        .isTrue();
            }
            List<String> answered = new ArrayList<>();

            assertThat(pool.begin(Tenant.user("u0"), () -> answered.add("another node")))
                    .isTrue();
            List.copyOf(reading).forEach(Runnable::run);

            assertThat(answered).hasSize(1);
            assertThat(waiting).hasSize(1 + ThreadShare.RESERVE_THREADS);
        }
    }
}
