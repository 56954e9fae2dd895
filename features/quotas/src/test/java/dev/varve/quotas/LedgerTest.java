package dev.varve.quotas;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.sequencer.quotas.Quota;
import dev.varve.sequencer.quotas.QuotaMeter;
import dev.varve.sequencer.quotas.WhenFull;
import dev.varve.storage.KeyRange;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** The ledgers of two nodes, for a cache of 320 MiB under "c". */
final class LedgerTest {

    private static final long MIB = 1 << 20;
    private static final Quota QUOTA = new Quota(1, "c".getBytes(UTF_8), 320 * MIB, WhenFull.EVICT);
    private static final KeyRange WHOLE = range("c", "d");
    private static final KeyRange LOW = range("c", "cm");
    private static final KeyRange HIGH = range("cm", "d");

    private final Ledger a = ledger();
    private final Ledger b = ledger();
    private long now;

    private static Ledger ledger() {
        return new Ledger(new QuotaMeter(QUOTA, () -> {}), 0);
    }

    private static KeyRange range(String start, String end) {
        return new KeyRange(start.getBytes(UTF_8), end.getBytes(UTF_8));
    }

    /** Enters a count whose slices were last used at successive times. */
    private void count(Ledger on, KeyRange range, long mebibytes, long firstUse) {
        long[] uses = LongStream.range(firstUse, firstUse + QuotaPart.SLICES).toArray();
        on.counted(new QuotaPart(range, mebibytes * MIB, 0, mebibytes, 0, uses), on.mark(), now);
    }

    private void exchange() {
        send(a, "a", b);
        send(b, "b", a);
    }

    private void send(Ledger from, String node, Ledger to) {
        QuotaReport report = from.beginExchange();
        byte[] message =
                QuotaReport.writeAll(new BodyWriter(1), List.of(report)).bytes();
        to.merge(node, QuotaReport.readAll(new BodyReader(message)).getFirst(), now);
        from.endExchange(report);
    }

    /** Writes one MiB after the other until the writer has to wait. Returns their number. */
    private int writeAll(Ledger on) {
        on.allow(true, false, now);
        int written = 0;
        for (; on.meter.admit(MIB, false, 0, () -> {}) == QuotaMeter.Verdict.PASSES; written++) {
            on.meter.end(MIB);
        }
        return written;
    }

    @Test
    void nodesShareTheRoomAndGetNoMoreWithoutAnExchangeOrACount() {
        count(a, LOW, 150, 0);
        count(b, HIGH, 150, 0);
        exchange();

        assertThat(List.of(writeAll(a), writeAll(a), writeAll(b))).containsExactly(32, 0, 32);
        exchange();
        assertThat(List.of(writeAll(a), writeAll(b))).containsExactly(0, 0);
        assertThat(a.mayBeFull(now)).isTrue();

        count(a, LOW, 150, 0);
        exchange();
        assertThat(writeAll(a)).as("the other part may have taken all").isZero();
        count(b, HIGH, 150, 0);
        exchange();
        assertThat(writeAll(a)).isEqualTo(32);
    }

    @Test
    void theOldestBytesOfAllPartsGo() {
        count(a, LOW, 160, 100);
        count(b, HIGH, 176, 0);
        exchange();
        assertThat(List.of(a.shareBytes(LOW, now), b.shareBytes(HIGH, now))).containsExactly(0L, 32 * MIB);

        now += Ledger.SILENT_NANOS;
        assertThat(a.shareBytes(LOW, now)).as("the other part has no leader").isEqualTo(32 * MIB);

        b.evicted(HIGH, 32, 32 * MIB);
        exchange();
        assertThat(List.of(a.shareBytes(LOW, now), a.usedBytes())).containsExactly(0L, 304 * MIB);
    }

    @Test
    void noShareIsKnownBeforeAllUsesAreAndNoneExceedsHalf() {
        count(a, LOW, 3200, 0);
        b.counted(new QuotaPart(HIGH, MIB, 0, 1, 0, new long[0]), b.mark(), now);
        exchange();
        assertThat(a.shareBytes(LOW, now)).isZero();

        count(b, HIGH, 0, 0);
        exchange();
        assertThat(a.shareBytes(LOW, now)).isEqualTo(1600 * MIB);
    }

    @Test
    void keysWithoutADeadlineAreNoPartOfAShareAndCountOnEveryNode() {
        Quota expiring = new Quota(1, QUOTA.prefix(), QUOTA.maxBytes(), WhenFull.EVICT_EXPIRING);
        Ledger low = new Ledger(new QuotaMeter(expiring, () -> {}), 0);
        Ledger high = new Ledger(new QuotaMeter(expiring, () -> {}), 0);
        low.counted(new QuotaPart(LOW, 300 * MIB, 300 * MIB, 1, 0, new long[0]), low.mark(), now);
        count(high, HIGH, 64, 0);
        send(low, "low", high);
        send(high, "high", low);
        assertThat(List.of(low.shareBytes(LOW, now), high.shareBytes(HIGH, now)))
                .containsExactly(0L, 45 * MIB);

        low.counted(new QuotaPart(LOW, 320 * MIB, 320 * MIB, 1, 0, new long[0]), low.mark(), now);
        send(low, "low", high);
        high.allow(true, false, now);
        assertThat(high.meter.admit(1, false, 0, () -> {})).isEqualTo(QuotaMeter.Verdict.FULL);
    }

    @Test
    void aReportOfVersion04IsOneWithoutTheLastingBytes() {
        count(a, WHOLE, 300, 0);
        byte[] message =
                QuotaReport.writeAll(new BodyWriter(1), List.of(a.report())).bytes();
        byte[] old = Arrays.copyOf(message, message.length - Long.BYTES);
        b.merge("a", QuotaReport.readAll(new BodyReader(old)).getFirst(), now);
        assertThat(b.use(now).evictableBytes()).isEqualTo(300 * MIB);
    }

    @Test
    void noKeyCountsTwiceAfterASplitOrAnElection() {
        count(a, WHOLE, 300, 0);
        exchange();
        a.disown(WHOLE, now);
        count(b, HIGH, 100, 0);
        exchange();
        assertThat(a.use(now).isCounted()).isFalse();
        assertThat(a.usedBytes()).isEqualTo(100 * MIB);

        count(a, LOW, 200, 0);
        exchange();
        a.disown(LOW, now);
        count(b, LOW, 210, 0);
        exchange();
        assertThat(List.of(a.use(now), b.use(now))).allMatch(use -> use.isCounted() && use.bytes() == 310 * MIB);
    }

    @Test
    void writersWaitOnlyAWhileForAPartThatNobodyReports() {
        count(a, LOW, 300, 0);
        assertThat(writeAll(a)).as("the first allowance").isEqualTo(16);
        assertThat(writeAll(a)).isZero();

        now += Ledger.GRACE_NANOS;
        assertThat(writeAll(a)).isEqualTo(48);
        assertThat(a.use(now).isOverdue()).isFalse();
        assertThat(a.use(now + TimeUnit.MINUTES.toNanos(1)).isOverdue()).isTrue();
    }
}
