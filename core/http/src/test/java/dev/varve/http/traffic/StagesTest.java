package dev.varve.http.traffic;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.metrics.Protocol;
import dev.varve.http.traffic.RequestFacts.Access;
import dev.varve.protocol.SlowRequests;
import dev.varve.replication.group.GroupWaits;
import dev.varve.replication.node.NodeWaits;
import dev.varve.storage.io.Periods;
import java.time.InstantSource;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** How the time of a slow request is explained, and how many are logged. Times are in milliseconds. */
class StagesTest {

    private static final long MILLI = 1_000_000;

    private final ClientWaits client = new ClientWaits(() -> 0, 0, Runnable::run);
    private long pausedMillis = 1000;

    private static Periods during(long begin, long end) {
        return Periods.of(begin * MILLI, end * MILLI);
    }

    private static Span span(long began, long submitted, long end) {
        return new Span(began * MILLI, submitted * MILLI, end * MILLI);
    }

    private String stages(Access access, NodeWaits node) {
        return Stages.of(span(0, 20, 100), access, client, node).stream()
                .map(stage -> stage.stage() + " " + stage.micros() / 1000)
                .collect(Collectors.joining(", "));
    }

    @Test
    void waitsOfTheNodeCountOnlyForRequestsThatDependOnThem() {
        NodeWaits node = new NodeWaits(during(0, 50), during(50, 90), null);
        client.add(ClientWaits.Kind.READING, 0, 20 * MILLI);
        client.add(ClientWaits.Kind.READING, 30 * MILLI, 95 * MILLI); // That of the next request.

        assertThat(stages(Access.WRITES, node)).isEqualTo("reading 20, disk 30, pacing 40, other 10");
        assertThat(stages(Access.READS, node)).isEqualTo("reading 20, other 80");
    }

    @Test
    void aLeaderWaitsForItsDiskAndItsReplicasUntilItStepsDown() {
        NodeWaits node = new NodeWaits(
                during(0, 15), Periods.NONE, new GroupWaits(during(70, 100), during(10, 80), Periods.NONE));

        assertThat(stages(Access.WRITES, node)).isEqualTo("leader 30, disk 5, replicas 55, other 10");
    }

    @Test
    void theDiskOfAFollowerDelaysItsReadsButNotItsWrites() {
        NodeWaits node =
                new NodeWaits(during(0, 60), Periods.NONE, new GroupWaits(during(0, 100), Periods.NONE, during(0, 70)));

        assertThat(stages(Access.WRITES, node)).isEqualTo("leader 100");
        assertThat(stages(Access.READS, node)).isEqualTo("leader 10, disk 60, other 30");
        assertThat(stages(Access.UNCOUNTED, node)).isEqualTo("other 100");

        client.mark(ClientWaits.Mark.REVISION);
        client.answered(100 * MILLI);
        assertThat(stages(Access.READS, node)).isEqualTo("leader 40, disk 60");
    }

    @Test
    void locksAndPreparesAreNotTakenForTheWaitsOfTheHome() {
        NodeWaits node =
                new NodeWaits(Periods.NONE, Periods.NONE, new GroupWaits(Periods.NONE, during(0, 100), during(0, 100)));
        client.add(ClientWaits.Kind.LOCK, 0, 30 * MILLI);
        client.add(ClientWaits.Kind.PREPARE, 30 * MILLI, 80 * MILLI);
        assertThat(stages(Access.WRITES, node)).isEqualTo("lock 30, prepare 50, replicas 20");

        client.mark(ClientWaits.Mark.LOCKED_READ);
        client.answered(100 * MILLI);
        assertThat(stages(Access.READS, node)).isEqualTo("lock 50, prepare 50");
    }

    @Test
    void onlyPausesDuringTheRequestOverlap() {
        GcPauses pauses = new GcPauses(() -> pausedMillis);
        pauses.poll(0);
        pausedMillis += 40;
        pauses.poll(50 * MILLI);
        pauses.poll(100 * MILLI);
        pausedMillis += 300;

        assertThat(pauses.during(span(45, 45, 450))).isEqualTo(300 * MILLI);
        assertThat(pauses.during(span(5, 5, 450))).isEqualTo(340 * MILLI);
        assertThat(pauses.during(span(440, 440, 600))).isZero();
    }

    @Test
    void theJvmReportsItsPauses() {
        long before = GcPauses.jvmMillis();
        for (int i = 0; i < 1000 && GcPauses.jvmMillis() == before; i++) {
            System.gc();
        }

        assertThat(GcPauses.jvmMillis()).isGreaterThan(before);
    }

    @Test
    void aFloodOfSlowRequestsIsCountedButOnlyPartlyLogged() {
        Traffic traffic = new Traffic(() -> 0, InstantSource.system());
        LoopTraffic loop = traffic.newLoop();
        RequestFacts.Client sender = new RequestFacts.Client(null, "::1", 7, "");
        RequestFacts facts = new RequestFacts(Protocol.HTTP, "any", Access.READS, List.of(), sender, 0, 0, "ok", true);
        for (int i = 0; i < 1000; i++) {
            loop.addSlow(() -> facts, span(0, 0, 100), client);
        }
        loop.addSlow(() -> facts, span(0, 0, 5000), client);
        loop.tick();
        for (int i = 0; i < 1000; i++) {
            loop.addSlow(() -> facts, span(0, 0, 100), client);
        }

        SlowRequests report = traffic.slow().report(Long.MAX_VALUE);
        assertThat(report.total()).isEqualTo(2001);
        assertThat(report.requests()).hasSize(SlowLog.CAPACITY);
        assertThat(report.requests().getFirst().id()).isEqualTo(SlowLog.CAPACITY + LoopTraffic.SLOW_PER_TICK);
        assertThat(report.requests().get(LoopTraffic.SLOW_PER_TICK).micros()).isEqualTo(5_000_000);
        assertThat(report.requests().getFirst().client()).isEqualTo("[::1]:7");
    }
}
