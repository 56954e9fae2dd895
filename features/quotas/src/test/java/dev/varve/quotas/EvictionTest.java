package dev.varve.quotas;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.node.StandaloneStore;
import dev.varve.sequencer.quotas.Quota;
import dev.varve.sequencer.quotas.QuotaMeter;
import dev.varve.sequencer.quotas.WhenFull;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The work of an eviction among many keys without a deadline. The test plays the keeper's thread. */
@Timeout(120)
final class EvictionTest {

    private static final Quota QUOTA = new Quota(1, bytes("c/"), 1 << 20, WhenFull.EVICT_EXPIRING);

    private StandaloneStore served;
    private LedPart part;
    private Ledger ledger;

    @BeforeEach
    void open(@TempDir Path directory) {
        Store store = Store.open(directory, StoreOptions.defaults());
        served = new StandaloneStore(store, "a", Runnable::run);
        QuotaKeeper keeper = new QuotaKeeper(served, null, store.state().environment(), _ -> {}, new AtomicLong());
        ledger = new Ledger(new QuotaMeter(QUOTA, () -> {}), keeper.nanos());
        part = new LedPart(keeper, ledger, served, QUOTA.range());

        WriteBatch batch = new WriteBatch();
        for (int i = 100_000; i < 220_000; i++) {
            batch.put(bytes("c/m" + i), new byte[1]);
        }
        for (String key : List.of("c/a", "c/m150000/page", "c/z")) {
            batch.put(bytes(key), new byte[1000], Long.MAX_VALUE / 2);
        }
        store.write(batch, Durability.ACCEPTED);
    }

    @AfterEach
    void close() {
        served.close();
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    /** Returns the number of steps, without those that only wait. */
    private static int run(BooleanSupplier isBusy, BooleanSupplier step) {
        int steps = 0;
        while (isBusy.getAsBoolean()) {
            if (step.getAsBoolean()) {
                steps++;
            } else {
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1));
            }
        }
        return steps;
    }

    private int runJobs() {
        part.start(part.nanos());
        return run(part::isBusy, part::step);
    }

    @Test
    void theHandJumpsOverTheKeysWithoutADeadline() {
        int count = runJobs(); // The first count picks no keys, so no eviction follows it.
        int eviction = runJobs() - count;

        assertThat(ledger.meter.tally().evictedKeys()).isEqualTo(3);
        assertThat(eviction).as("a walk over all keys takes 15 more steps").isLessThan(12);
    }

    @Test
    void theHandWalksTheRunsIfTheSampleHasMissedTheirKeys() {
        runJobs();
        List<KeyRange> runs = List.of(KeyRange.prefix(bytes("c/m")), KeyRange.prefix(bytes("c/z")));
        Eviction eviction = new Eviction(part, QUOTA, 3000, Long.MAX_VALUE, bytes("c/m2"), runs, false);
        QuotaJob.Next[] next = {QuotaJob.Next.STEP};
        run(() -> next[0] != QuotaJob.Next.NOTHING, () -> (next[0] = eviction.step()) == QuotaJob.Next.STEP);

        assertThat(ledger.meter.tally().evictedKeys()).isEqualTo(3);
    }
}
