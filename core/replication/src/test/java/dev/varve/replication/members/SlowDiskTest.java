package dev.varve.replication.members;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.messages.Commands;
import dev.varve.replication.node.InProcessCluster;
import dev.varve.replication.node.ServedStore;
import dev.varve.replication.reconfiguration.MemberChange;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Sender;
import dev.varve.storage.Durability;
import dev.varve.storage.StoreException;
import dev.varve.storage.io.Ticker;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

/** Runs alone: its clusters need the usual election timeout, so a stall of half a second would cause an election. */
@Isolated
class SlowDiskTest {

    private static final long SECOND = TimeUnit.SECONDS.toNanos(1);

    private final SlowDisk disk = new SlowDisk();

    /** Looks twice a second, from one second to before another, and gives how often it should go. */
    private int looks(long from, long to, long own, long others) {
        int due = 0;
        for (long half = 2 * from; half < 2 * to; half++) {
            due += disk.look(true, own, others, half * SECOND / 2) ? 1 : 0;
        }
        return due;
    }

    @Test
    void aLeaderGoesWhenItsDiskWasTenTimesSlowerForTenSeconds() {
        assertThat(looks(0, 10, 100_001, 10_000)).isZero();
        assertThat(looks(10, 11, 100_001, 10_000)).isEqualTo(2);
    }

    @Test
    void aShortStallOrAFactorBelowTenIsNoReason() {
        assertThat(looks(0, 9, 500_000, 1000)).isZero();
        assertThat(looks(9, 10, 5000, 1000)).as("in between").isZero();
        assertThat(looks(10, 19, 500_000, 1000)).isZero();
        assertThat(looks(20, 60, 100_000, 10_000)).as("ten times, not more").isZero();
    }

    @Test
    void whatNobodyNoticesOrKnowsIsNoReason() {
        assertThat(looks(0, 60, 19_999, 100)).isZero();
        assertThat(looks(60, 120, 500_000, 0)).as("the others have not said").isZero();
        for (int i = 0; i < 120; i++) {
            assertThat(disk.look(false, 500_000, 100, i * SECOND)).isFalse();
        }
        assertThat(disk.look(true, 500_000, 100, 121 * SECOND))
                .as("it leads since")
                .isFalse();
    }

    @Test
    void itDoesNotGoAgainSoon() {
        assertThat(looks(0, 11, 500_000, 1000)).isEqualTo(2);
        disk.goes(11 * SECOND);
        assertThat(looks(11, 71, 500_000, 1000)).isZero();
        assertThat(looks(71, 72, 500_000, 1000)).isEqualTo(2);
    }

    @Test
    void thePercentileIsThatOfTheLastSeconds() {
        AtomicLong now = new AtomicLong(-3 * SECOND);
        Ticker ticker = now::get;
        SyncLatency syncs = new SyncLatency(ticker);
        for (int i = 1; i < SyncLatency.SYNCS_MIN; i++) {
            syncs.synced(TimeUnit.MILLISECONDS.toNanos(1), 1, 1);
        }
        assertThat(syncs.p99Micros()).as("too few to tell").isZero();
        for (int i = SyncLatency.SYNCS_MIN; i <= 198; i++) {
            syncs.synced(TimeUnit.MILLISECONDS.toNanos(1), 1, 1);
        }
        syncs.synced(SECOND, 1, 1);
        assertThat(syncs.p99Micros()).as("one of 199 is slow").isBetween(750L, 1000L);
        syncs.synced(SECOND, 1, 1);
        syncs.synced(SECOND, 1, 1);
        assertThat(syncs.p99Micros()).as("three of 201 are").isBetween(750_000L, 1_000_000L);
        now.addAndGet((SyncLatency.SECONDS - 1) * SECOND);
        assertThat(syncs.p99Micros()).isBetween(750_000L, 1_000_000L);
        for (int i = 0; i < 30; i++) {
            syncs.synced(TimeUnit.MILLISECONDS.toNanos(70), 1, 1);
        }
        now.addAndGet(SECOND);
        assertThat(syncs.p99Micros()).isBetween(52_500L, 70_000L);
        now.addAndGet(SyncLatency.SECONDS * SECOND);
        assertThat(syncs.p99Micros()).as("nothing lately").isZero();
    }

    /** One put after the other on a node, until something is so; the order of answers is that of the puts. */
    private static void putUntil(ServedStore node, BooleanSupplier done) throws InterruptedException {
        long end = System.nanoTime() + 120 * SECOND;
        while (!done.getAsBoolean()) {
            assertThat(System.nanoTime() - end).as("time left").isNegative();
            CountDownLatch answered = new CountDownLatch(1);
            Command put = Commands.put("k".getBytes(UTF_8), new byte[100]);
            node.replica().submit(put, Durability.MAJORITY, end, outcome -> answered.countDown());
            answered.await();
        }
    }

    /**
     * The slow node must not depose its successor, although each of its syncs outlasts the election timeout. A longer
     * timeout would hide that fault.
     */
    @Test
    @Tag("proof")
    void aLeaderWhoseDiskIsSlowIsFollowedByOneWithAFastDiskWhichStays() throws Exception {
        try (InProcessCluster cluster = new InProcessCluster()) {
            String slow = cluster.awaitLeader(null);
            ServedStore other = cluster.node(cluster.other(slow));
            // The machine is busy, and so are its disks: what is slow must be slow beside that.
            cluster.setSyncMillis(slow, 1000);
            putUntil(other, () -> {
                String leader = other.view().leader();
                return leader != null && !leader.equals(slow);
            });
            String fast = cluster.awaitLeader(slow);
            long after = System.nanoTime() + 5 * SECOND;
            putUntil(other, () -> System.nanoTime() - after > 0);
            assertThat(cluster.awaitLeader(null)).isEqualTo(fast);
        }
    }

    /** A node needs that time after its start, and for each key that may have expired. */
    @Test
    @Tag("proof")
    void nodesLearnTheTimeAlthoughASyncTakesLongerThanARoundMay() throws Exception {
        try (InProcessCluster cluster = new InProcessCluster()) {
            cluster.awaitLeader(null);
            List<CompletableFuture<StoreException>> asked = new ArrayList<>();
            InProcessCluster.NAMES.forEach(name -> cluster.setSyncMillis(name, 1200));

            for (String name : InProcessCluster.NAMES) {
                asked.add(new CompletableFuture<>());
                cluster.node(name).replica().awaitTime(System.nanoTime() + 60 * SECOND, asked.getLast()::complete);
            }

            assertThat(asked).allSatisfy(each -> assertThat(each.get()).isNull());
            InProcessCluster.NAMES.forEach(name -> cluster.setSyncMillis(name, 0));
        }
    }

    /**
     * A vote takes two syncs, longer than a candidate usually waits, and without the third node nobody is elected but
     * by both. A few elections are usual. Candidates that never wait longer need dozens, and win only by luck.
     */
    @Test
    @Tag("proof")
    void aLeaderIsElectedByTheVoteOfASlowDisk() throws Exception {
        try (InProcessCluster cluster = new InProcessCluster()) {
            String slow = cluster.awaitLeader(null);
            String fast = cluster.other(slow);
            cluster.stop(cluster.other(slow, fast));
            cluster.setSyncMillis(slow, 400);
            long term = cluster.node(fast).view().term();
            CountDownLatch asked = new CountDownLatch(1);
            cluster.node(slow)
                    .change(
                            MemberChange.TRANSFER,
                            fast,
                            Sender.ANONYMOUS,
                            System.nanoTime() + 20 * SECOND,
                            trouble -> asked.countDown());
            asked.await();
            long before = cluster.node(fast).replica().store().revision();
            putUntil(
                    cluster.node(fast),
                    () -> cluster.node(fast).replica().store().revision() > before);
            assertThat(cluster.node(fast).view().term() - term).as("elections").isLessThanOrEqualTo(15);
        }
    }
}
