package dev.varve.replication.scans;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.rpc.Calls;
import dev.varve.replication.transport.Peers;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.io.Environment;
import dev.varve.testkit.SimulatedEnvironment;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class ScanCursorsTest {

    private static final byte[] KEY = "city".getBytes(UTF_8);
    private static final ScanCursors.Others NOBODY = (giver, user, cursor, deadline, callback) -> callback.accept(null);

    private final SimulatedEnvironment simulated = SimulatedEnvironment.create(1);

    private static byte @Nullable [] find(ScanCursors cursors, long cursor) throws Exception {
        CompletableFuture<byte @Nullable []> found = new CompletableFuture<>();
        cursors.find("app", cursor, System.nanoTime() + TimeUnit.SECONDS.toNanos(30), found::complete);
        return found.get(30, TimeUnit.SECONDS);
    }

    @Test
    void aCursorIsKnownForTenMinutes() throws Exception {
        ScanCursors cursors = new ScanCursors("a:1", simulated.environment(), NOBODY);
        long first = cursors.advance("app", 0, KEY);
        assertThat(first).as("fits into a floating-point number").isBetween(1L, 1L << 53);
        assertThat(find(cursors, first)).isEqualTo(KEY);

        simulated.clock().advance(Duration.ofMinutes(10).plusSeconds(1));
        assertThat(find(cursors, first)).as("too old").isNull();
    }

    @Test
    void aLongScanPushesOutNoOtherScan() throws Exception {
        ScanCursors cursors = new ScanCursors("a:1", simulated.environment(), NOBODY);
        long paused = cursors.advance("app", 0, KEY);
        long first = cursors.advance("app", 0, KEY);
        long former = 0;
        long present = first;
        for (int i = 0; i < 100_000; i++) {
            former = present;
            present = cursors.advance("app", former, KEY);
        }

        assertThat(find(cursors, paused)).isEqualTo(KEY);
        assertThat(find(cursors, former))
                .as("a client may repeat its last call")
                .isEqualTo(KEY);
        assertThat(find(cursors, first)).as("the memory has a limit").isNull();
    }

    @Test
    void aLongLoopInAScriptKeepsTheCursorWithWhichItBegan() throws Exception {
        ScanCursors cursors = new ScanCursors("a:1", simulated.environment(), NOBODY);
        long first = cursors.advance("app", 0, KEY);
        long previous = 0;
        long last = cursors.advanceInRun("app", first, false, KEY);
        for (int i = 0; i < 50_000; i++) {
            previous = last;
            last = cursors.advanceInRun("app", previous, true, KEY);
        }
        assertThat(last).as("Lua prints 14 digits").isBetween(1L, 99_999_999_999_999L);
        assertThat(ScanCursors.isGiver(ScanCursors.hash("a:1"), (int) (last >>> Integer.SIZE)))
                .isTrue();
        for (long cursor : List.of(first, previous, last)) {
            assertThat(find(cursors, cursor)).isEqualTo(KEY);
        }
    }

    @Test
    void aUserWhoAbandonsManyScansLosesOnlyTheirOwn() throws Exception {
        ScanCursors cursors = new ScanCursors("a:1", simulated.environment(), NOBODY);
        long other = cursors.advance("app", 0, KEY);
        long first = cursors.advance("greedy", other, KEY);
        for (int i = 0; i < 10_000; i++) {
            cursors.advance("greedy", other, new byte[4096]);
        }

        assertThat(find(cursors, other)).isEqualTo(KEY);
        assertThat(find(cursors, first)).isNull();
    }

    @Test
    void aRestartedNodeDoesNotTakeAnOldCursorForItsOwn() throws Exception {
        long old = new ScanCursors("a:1", simulated.environment(), NOBODY).advance("app", 0, KEY);
        ScanCursors restarted =
                new ScanCursors("a:1", simulated.with(simulated.files()).environment(), NOBODY);
        restarted.advance("app", 0, "other".getBytes(UTF_8));
        assertThat(find(restarted, old)).isNull();
    }

    @Test
    void theNodeThatGaveACursorIsAsked() throws Exception {
        ScanCursors given = new ScanCursors("b:1", Environment.system(), NOBODY);
        RaftConfiguration members = new RaftConfiguration(List.of("a:1"), List.of(), List.of("b:1"), List.of());
        try (Peers network = new Peers()) {
            CursorQuestions.answer(network.start("b"), given);
            CursorQuestions others = new CursorQuestions(Calls.of(network.start("a")), () -> members);
            CompletableFuture<byte @Nullable []> found = new CompletableFuture<>();

            new ScanCursors("a:1", Environment.system(), others)
                    .find(
                            "app",
                            given.advance("app", 0, KEY),
                            System.nanoTime() + TimeUnit.SECONDS.toNanos(30),
                            found::complete);

            assertThat(found.get(30, TimeUnit.SECONDS)).isEqualTo(KEY);
        }
    }
}
