package dev.varve.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.engine.AppliedWrites;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.format.UserRows;
import dev.varve.storage.log.LogEntry;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class UserChangesTest {

    private static final Path DIRECTORY = Path.of("/machines/member");

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);

    /** Logs a change of a user, and does not apply it. */
    private void log() throws IOException {
        try (MemberStore member = MemberStore.open(machine.environment(), DIRECTORY)) {
            FrameEncoder frames = new FrameEncoder(100)
                    .add(FrameKind.PUT, true, Frames.SYSTEM, new byte[] {UserRows.KIND, 'a'}, new byte[1]);
            member.state().log().append(List.of(new LogEntry(RecordType.WRITES, 1, 3, 1, 1, frames.payload())));
        }
    }

    /** Otherwise a watch on a follower could check a write against the rights from before the change. */
    @Test
    void theChangesAreReadOnlyAfterTheListenerHasSeenTheUsers() throws Exception {
        log();
        try (MemberStore member = MemberStore.open(machine.environment(), DIRECTORY)) {
            StateMachine state = member.state();
            FutureTask<Boolean> read = new FutureTask<>(() -> {
                try (AppliedWrites.Reader reader = state.writes().reader(0)) {
                    return reader.next(frame -> {});
                }
            });
            AtomicBoolean readEarly = new AtomicBoolean();
            state.users().listen(() -> {
                Thread reader = Thread.ofPlatform().start(read);
                while (!read.isDone() && reader.getState() != Thread.State.WAITING) {
                    Thread.onSpinWait();
                }
                readEarly.set(read.isDone());
            });
            state.apply(
                    Objects.requireNonNull(state.log().entry(1)), state.log().position(1));
            state.publish();
            assertThat(read.get()).isTrue();
            assertThat(readEarly).isFalse();
        }
    }

    @Test
    void aMemberLacksALoggedChangeUntilItIsAppliedOrReplaced() throws IOException {
        log();
        try (MemberStore member = MemberStore.open(machine.environment(), DIRECTORY)) {
            StateMachine state = member.state();
            AtomicInteger seen = new AtomicInteger();
            state.users().listen(seen::incrementAndGet);
            assertThat(state.users().isBehind(1, state.appliedIndex())).isTrue();
            assertThat(state.users().isBehind(0, state.appliedIndex()))
                    .as("replaced")
                    .isFalse();
            state.apply(
                    Objects.requireNonNull(state.log().entry(1)), state.log().position(1));
            state.publish();
            assertThat(seen).hasValue(1);
            assertThat(state.users().isBehind(1, state.appliedIndex())).isFalse();
        }
    }
}
