package dev.varve.replication.group;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.rpc.Calls;
import dev.varve.replication.rpc.Empty;
import dev.varve.replication.transport.Peers;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.sequencer.sharing.Tenant;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class ForwardingTurnsTest {

    @Test
    void aTurnPassesOnWhenItEndsOrItsNodeFallsSilent() throws IOException {
        try (Peers nodes = new Peers()) {
            List<Runnable> timers = new ArrayList<>();
            List<Runnable> reserved = new ArrayList<>();
            ForwardingTurns.Memory memory = (_, granted) -> {
                reserved.add(granted);
                granted.run();
                return () -> reserved.remove(granted);
            };
            ReadRounds.Delay delay = (task, millis) -> {
                if (millis == 0) {
                    task.run();
                } else {
                    timers.add(task);
                }
            };
            ForwardingTurns turns = new ForwardingTurns(Calls.of(nodes.start("a")), delay, memory, 1600, 0);
            assertThat(ask(turns, "first", 200)).isCompleted();
            CompletableFuture<?> leaving = ask(turns, "leaving", 200);
            CompletableFuture<?> silent = ask(turns, "silent", 200);
            CompletableFuture<?> last = ask(turns, "last", 200);

            assertThat(ask(turns, "leaving", 0)).isCompleted();
            assertThat(leaving).isCompletedExceptionally();
            assertThat(silent).isNotDone();

            assertThat(ask(turns, "first", 0)).isCompleted();
            timers.getFirst().run(); // The timer of a turn that has ended frees nothing.
            assertThat(silent).isCompleted();
            assertThat(last).isNotDone();

            timers.getLast().run();
            assertThat(last).isCompleted();
            assertThat(reserved).hasSize(1);
            turns.arrived("b");
            assertThat(reserved).isEmpty();
            assertThatThrownBy(() -> ask(turns, "huge", 401).join()).hasMessageContaining("--memory");

            CompletableFuture<?> queued = last;
            for (int i = 0; i < 5; i++) {
                queued = ask(turns, "more" + i, 200);
            }
            CompletableFuture<?> modest = ask(turns, "modest", "one", 200);
            assertThat(ask(turns, "last", 0)).isCompleted();
            assertThat(ask(turns, "more0", 0)).isCompleted();
            assertThat(modest).as("another user passes the queue").isCompleted();
            assertThat(queued).isNotDone();
        }
    }

    @Test
    void aSenderEncodesOnlyInMemoryThatItHolds() throws IOException {
        try (Peers nodes = new Peers()) {
            RaftTransport leader = nodes.start("a");
            leader.handle(
                    MessageIds.FORWARD_TURN,
                    ForwardingTurns.CALL.handledBy(_ -> CompletableFuture.completedFuture(Empty.EMPTY)));
            AtomicInteger held = new AtomicInteger();
            AtomicInteger grants = new AtomicInteger(3);
            ForwardingTurns.Memory memory = (_, granted) -> {
                held.incrementAndGet();
                if (grants.getAndDecrement() > 0) {
                    granted.run();
                }
                return held::decrementAndGet;
            };
            ForwardingTurns turns =
                    new ForwardingTurns(Calls.of(nodes.start("b")), (task, _) -> task.run(), memory, 1600, 0);

            ForwardingTurns.Turn first = turns.new Turn("a", 60_000);
            first.begin(Tenant.SYSTEM, 200, false).join();
            assertThat(held).hasValue(1);
            first.sent();
            assertThat(held).hasValue(0);

            ForwardingTurns.Turn second = turns.new Turn("a", 60_000);
            assertThatThrownBy(() -> second.begin(Tenant.SYSTEM, 200, false).join())
                    .hasMessageContaining("other large writes hold the memory");
            second.end();
            assertThat(held).hasValue(0);
        }
    }

    private static CompletableFuture<?> ask(ForwardingTurns turns, String name, long bytes) {
        return ask(turns, "greedy", name, bytes);
    }

    private static CompletableFuture<?> ask(ForwardingTurns turns, String user, String name, long bytes) {
        return turns.asked(new ForwardingTurns.Request("b/" + name, bytes, false, Tenant.user(user)));
    }
}
