package dev.varve.replication.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.fail;

import com.alipay.sofa.jraft.entity.LogEntry;
import java.nio.ByteBuffer;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class LargeEntriesTest {

    private static final int BYTES = 10 << 20;

    @Test
    void twoLargeEntriesTravelAtOnceAndSmallOnesNeverWait() {
        AtomicLong nanos = new AtomicLong();
        LargeEntries entries = new LargeEntries(8L * BYTES, nanos::get);
        entries.join(this);
        LogEntry large = new LogEntry();
        large.setData(ByteBuffer.allocate(BYTES));
        for (int i = 0; i < 2; i++) {
            assertThat(entries.admit(large)).isNotNull();
            assertThat(entries.admit(large)).as("while the first is copied").isNull();
            entries.count(this, BYTES);
        }
        assertThat(entries.admit(large)).isNull();
        assertThat(entries.admit(new LazyEntry(1, 1, () -> fail("read without room"))))
                .isNull();
        assertThat(entries.admit(new LogEntry())).isNotNull();
        assertThat(entries.refuses(BYTES)).isTrue();
        assertThat(entries.refuses(1)).isFalse();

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
