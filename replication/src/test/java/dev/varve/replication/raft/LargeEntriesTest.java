package dev.varve.replication.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.fail;

import com.alipay.sofa.jraft.entity.LogEntry;
import com.alipay.sofa.jraft.entity.LogId;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class LargeEntriesTest {

    private static final int BYTES = 10 << 20;

    private final AtomicLong nanos = new AtomicLong();
    private final EntryMemory memory = new EntryMemory();
    private final LargeEntries entries = new LargeEntries(8L * BYTES, memory::otherUnappliedBytes, nanos::get);
    private final LogEntry large = new LogEntry();

    @BeforeEach
    void join() {
        entries.join(this);
        large.setId(new LogId(1, 1));
        large.setData(ByteBuffer.allocate(BYTES));
    }

    private boolean refuses(int bytes) {
        return entries.receive(bytes, () -> false, () -> true);
    }

    @Test
    void onlyOneMessageTravelsBesideTheEntryOfAnotherLeader() {
        memory.join().countUnapplied(() -> 2 * BYTES);
        EntryMemory.Part other = memory.join();
        other.countUnapplied(() -> BYTES);
        assertThat(entries.admit(large)).isNotNull();
        entries.count(this, BYTES);
        assertThat(entries.admit(large)).isNull();
        other.close();
        assertThat(entries.admit(large)).isNotNull();
    }

    @Test
    void nothingElseIsCopiedWhileAnEntryIsReceivedOrRead() {
        Supplier<LogEntry> alone = () -> {
            assertThat(CompletableFuture.supplyAsync(() -> entries.admit(large), Thread::startVirtualThread)
                            .join())
                    .isNull();
            assertThat(CompletableFuture.supplyAsync(() -> refuses(BYTES), Thread::startVirtualThread)
                            .join())
                    .isTrue();
            return large;
        };
        assertThat(entries.receive(BYTES, alone, () -> null)).isNotNull();
        assertThat(entries.admit(new LazyEntry(1, 1, alone))).isNotNull();
    }

    @Test
    void twoLargeEntriesTravelAtOnceAndSmallOnesNeverWait() {
        for (int i = 0; i < 2; i++) {
            assertThat(entries.admit(large)).isNotNull();
            assertThat(entries.admit(large)).as("while the first is copied").isNull();
            entries.count(this, BYTES);
        }
        assertThat(entries.admit(large)).isNull();
        assertThat(entries.admit(new LazyEntry(1, 1, () -> fail("read without room"))))
                .isNull();
        assertThat(entries.admit(new LogEntry())).isNotNull();
        assertThat(refuses(BYTES)).isTrue();
        assertThat(refuses(1)).isFalse();

        entries.count(this, -BYTES);
        assertThat(entries.admit(new LazyEntry(1, 1, () -> fail("read beside a message"))))
                .isNull();
        assertThat(entries.admit(large)).isNotNull();
        nanos.addAndGet(1_000_000_000);
        assertThat(entries.admit(large)).as("after JRaft has dropped the last").isNotNull();

        entries.count(this, BYTES);
        entries.leave(this);
        assertThat(entries.admit(large)).isNotNull();
    }
}
