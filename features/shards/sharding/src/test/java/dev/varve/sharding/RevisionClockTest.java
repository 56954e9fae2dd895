package dev.varve.sharding;

import static dev.varve.sharding.SimulatedClocks.MILLI;
import static dev.varve.sharding.SimulatedClocks.SECOND;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.varve.testkit.GoldenFile;
import dev.varve.testkit.Seeds;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class RevisionClockTest {

    private final SimulatedClocks three = new SimulatedClocks(3, new Random(1));

    /** Makes writes through some nodes in turn, each at the answer to the one before. Returns when all have ended. */
    private static void writeInTurn(SimulatedClocks cluster, int count, long micros, int... nodes) {
        int expected = cluster.answered + count;
        chain(cluster, count, micros, nodes);
        awaitAnswers(cluster, expected);
    }

    private static void awaitAnswers(SimulatedClocks cluster, int expected) {
        for (int i = 0; i < 60_000 && cluster.answered < expected; i++) {
            cluster.pass(MILLI);
        }
        assertThat(cluster.answered).isEqualTo(expected);
    }

    private static void chain(SimulatedClocks cluster, int left, long micros, int... nodes) {
        if (left > 0) {
            cluster.nodes.get(nodes[left % nodes.length]).write(micros, () -> chain(cluster, left - 1, micros, nodes));
        }
    }

    private static void warmUp(SimulatedClocks cluster, long micros) {
        cluster.startAll();
        cluster.pass(micros);
        cluster.resetCounts();
    }

    @Test
    void revisionsAgreeWithRealTimeThroughJumpsRestartsPausesAndBrokenLinks() {
        Seeds.forEach(
                RevisionClockTest.class,
                "revisionsAgreeWithRealTimeThroughJumpsRestartsPausesAndBrokenLinks",
                Seeds.count(30),
                seed -> {
                    Random random = new Random(seed);
                    int size = 3 + random.nextInt(3);
                    SimulatedClocks cluster = new SimulatedClocks(size, random);
                    cluster.leaderMicros = () -> random.nextInt(50) == 0 ? random.nextLong(3 * MILLI) : -10 * MILLI;
                    for (int fault = 0; fault < 8; fault++) {
                        int victim = random.nextInt(size);
                        int other = (victim + 1) % size;
                        long slowest = 1L << random.nextInt(4, 14);
                        SimulatedClocks.Network whole = (_, _) -> 1 + random.nextLong(slowest);
                        cluster.network = whole;
                        cluster.pass(3 * SECOND);
                        long micros = random.nextLong(5 * SECOND);
                        switch (random.nextInt(5)) {
                            case 0 -> cluster.nodes.get(victim).pausedUntil = cluster.now + micros;
                            case 1 -> {
                                cluster.nodes.get(victim).pausedUntil = cluster.now + micros + 2 * SECOND;
                                cluster.pass(micros + 2 * SECOND - 1);
                                cluster.restart(victim);
                            }
                            case 2 ->
                                cluster.network =
                                        (from, to) -> from == victim && to == other ? -1 : whole.delay(from, to);
                            case 3 ->
                                cluster.network = (from, to) -> whole.delay(from, to) + (from == victim ? 200_000 : 0);
                            default -> {}
                        }
                        for (long end = cluster.now + micros + SECOND; cluster.now < end; ) {
                            cluster.jumpedMicros += random.nextInt(4) == 0 ? random.nextLong(SECOND) : 0;
                            int[] running = IntStream.generate(() -> random.nextInt(size))
                                    .filter(node -> cluster.nodes.get(node).pausedUntil <= cluster.now)
                                    .limit(5)
                                    .toArray();
                            int expected = cluster.answered + 10;
                            chain(cluster, 5, 1, running);
                            chain(cluster, 5, 1, running);
                            awaitAnswers(cluster, expected);
                            cluster.pass(random.nextLong(400 * MILLI));
                        }
                        cluster.pass(5 * SECOND);
                    }
                    assertThat(cluster.reversals).isEmpty();
                });
    }

    @Test
    void writesCostNoMessageAndNoWaitWhileAllNodesAnswer() {
        warmUp(three, 10 * SECOND);

        writeInTurn(three, 10_000, MILLI, 0, 1, 2);

        assertThat(three.reversals).isEmpty();
        assertThat(three.heldWrites + three.heldAnswers).isZero();
        assertThat(three.requests)
                .as("each node asks two others four times a second")
                .isEqualTo(10 * 3 * 2 * 4);
    }

    @Test
    void aDistantNodeDelaysNoWriteOfTheOthers() {
        three.network = (from, to) -> from == 2 || to == 2 ? 30 * MILLI : 100;
        warmUp(three, 100 * SECOND);

        writeInTurn(three, 1000, MILLI, 0, 1);

        assertThat(three.heldWrites + three.heldAnswers).isZero();
        writeInTurn(three, 30, 1, 0, 1, 2);
        assertThat(three.reversals).isEmpty();
    }

    @Test
    void aNodeWhoseAnswersComeTooLateDelaysNoAnswer() {
        warmUp(three, SECOND);
        three.network = (from, _) -> from == 2 ? 3 * SECOND : 100;
        warmUp(three, 100 * SECOND);

        writeInTurn(three, 1000, MILLI, 0, 1);

        assertThat(three.heldAnswers).isZero();
    }

    @Test
    void whileANodeIsDownWritesShareOneExchange() {
        warmUp(three, SECOND);
        three.nodes.get(0).pausedUntil = Long.MAX_VALUE;
        three.pass(3 * SECOND + 10 * MILLI);
        three.resetCounts();
        List<Integer> order = new ArrayList<>();

        IntStream.range(0, 100).forEach(number -> three.nodes.get(1).write(MILLI, () -> order.add(number)));
        three.pass(5 * MILLI);

        assertThat(order).isSorted().hasSize(100);
        assertThat(three.requests).as("the first write has its own").isEqualTo(2);
        assertThat(three.heldAnswers).isZero();
    }

    @Test
    void writesGoOnAndKeepTheirOrderOnBothSidesOfAPartition() {
        SimulatedClocks five = new SimulatedClocks(5, new Random(2));
        five.leaderMicros = () -> -10 * MILLI;
        warmUp(five, SECOND);
        five.network = (from, to) -> (from < 3) == (to < 3) ? 100 : -1;

        writeInTurn(five, 2000, 2 * MILLI, 0, 3, 1, 4);
        assertThat(five.now).as("the leases have ended").isGreaterThan(5 * SECOND);
        five.jumpedMicros += 2 * MILLI;
        writeInTurn(five, 200, 1, 0, 3, 1, 4);

        assertThat(five.reversals).isEmpty();
    }

    @Test
    void afterARestartOfAllNodesWritesExceedTheLogsOfOtherNodes() {
        writeInTurn(three, 1, MILLI, 0);
        long answered = three.nodes.getFirst().clock.floor();
        three.jumpedMicros = -10 * SECOND;
        IntStream.range(0, 3).forEach(three::restart);
        three.nodes.get(0).loggedRevision = answered;
        three.nodes.get(1).loggedRevision = answered;

        writeInTurn(three, 30, MILLI, 2, 1, 0);

        assertThat(three.reversals).isEmpty();
    }

    @Test
    void theClockFollowsClusterTimeAndNotTheFastestTicker() {
        warmUp(three, 600 * SECOND);

        assertThat(three.nodes)
                .allSatisfy(node ->
                        assertThat(node.clock.floor() - three.clusterMicros()).isBetween(-MILLI, MILLI));
    }

    @Test
    void beforeItsStartAClockHoldsNothingAndSendsNothing() {
        RevisionClock clock = three.nodes.getFirst().clock;
        List<String> ran = new ArrayList<>();

        clock.beforeWrite(() -> ran.add("write"));
        clock.beforeAnswer(three.clusterMicros(), () -> ran.add("answer"));
        assertThat(ran).containsExactly("write", "answer");
        three.pass(10 * SECOND);

        assertThat(three.requests).isZero();
        assertThat(clock.floor() + clock.micros()).isZero();
    }

    @Test
    void aReportKeepsItsBytes() throws IOException {
        ClockReport report = new ClockReport("a", -2, 3, 4, 5, true);
        byte[] bytes = ClockReport.CODEC.encoder().apply(report);

        GoldenFile.compare("clock.txt", HexFormat.of().formatHex(bytes) + "\n");
        assertThat(ClockReport.CODEC.decoder().apply(bytes)).isEqualTo(report);
    }

    @Test
    void aReportCannotUseUpTheRevisions() {
        byte[] bytes = ClockReport.CODEC.encoder().apply(new ClockReport("a", 2, Long.MAX_VALUE, 4, 5, true));

        assertThatIllegalArgumentException()
                .isThrownBy(() -> ClockReport.CODEC.decoder().apply(bytes));
    }
}
