package dev.varve.testkit;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.Durability;
import dev.varve.storage.Health;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.io.Environment;
import dev.varve.storage.log.IdleMark;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Most tests drive their own {@link IdleMark}, with a clock that the store does not see. */
class IdleMarkTest {

    private static final Path DATA = CheckedStore.DIRECTORY;
    private static final StoreOptions OPTIONS = StoreOptions.defaults().withSegmentBytes(1 << 20);
    private static final byte[] KEY = {1};
    private static final String LAST = "the last value";

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);
    private final SimulatedFileSystem files = machine.files();
    private final Random random = new Random(Seeds.first());
    private final AtomicLong storeNanos = new AtomicLong();
    private long nanos;

    private Environment environment(SimulatedFileSystem disk) {
        return new Environment(disk, storeNanos::get, machine.clock(), new Random(1));
    }

    private Store written(Durability durability) {
        Store store = Store.open(DATA, OPTIONS, environment(files));
        store.put(KEY, new byte[] {0});
        store.put(KEY, LAST.getBytes(ISO_8859_1), durability);
        return store;
    }

    private void rest(IdleMark mark) {
        for (int second = 0; second < 5; second++) {
            mark.look();
            nanos += Duration.ofSeconds(1).toNanos();
        }
    }

    private IdleMark markOf(Store store) {
        return new IdleMark(store.state().log(), () -> nanos);
    }

    private static SimulatedFileSystem damaged(SimulatedDisk disk) throws IOException {
        for (Path path : disk.paths()) {
            int at = new String(disk.bytes(path), ISO_8859_1).indexOf(LAST);
            if (at >= 0) {
                disk.flipBit(path, 8L * at);
                return new SimulatedFileSystem(disk);
            }
        }
        throw new AssertionError("no file has the last write");
    }

    private SimulatedDisk afterPowerCut() {
        CrashMode[] modes = CrashMode.values();
        return files.disk().afterPowerCut(random, modes[random.nextInt(modes.length)]);
    }

    private void assertDamageIsReported(SimulatedDisk disk) throws IOException {
        Environment next = environment(damaged(disk));
        assertThatThrownBy(() -> Store.open(DATA, OPTIONS, next)).hasMessageContaining("the log had been durable");
    }

    @Test
    void anIdleStoreWritesTheMarkByItself() throws IOException {
        try (Store store = written(Durability.MAJORITY)) {
            Path segment =
                    DATA.resolve(store.state().log().activeSegment().name().toString());
            byte[] before = files.disk().bytes(segment);

            Eventually.until("the mark is written", () -> {
                storeNanos.addAndGet(Duration.ofMillis(10).toNanos());
                return !Arrays.equals(files.disk().bytes(segment), before);
            });

            assertDamageIsReported(files.disk().copy());
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"ACCEPTED", "MAJORITY"})
    void damageToTheLastWriteIsReportedAfterAPowerCut(Durability durability) throws IOException {
        try (Store store = written(durability)) {
            rest(markOf(store));

            for (CrashMode mode : CrashMode.values()) {
                assertDamageIsReported(files.disk().afterPowerCut(random, mode));
            }
        }
    }

    @Test
    void damageToTheLastEntryOfAMemberIsReported() throws IOException {
        try (MemberStore member = MemberStore.open(environment(files), DATA)) {
            member.replay();
            member.write(new WriteBatch().put(KEY, LAST.getBytes(ISO_8859_1)), 1);
            rest(new IdleMark(member.state().log(), () -> nanos));

            Environment next = environment(damaged(afterPowerCut()));
            assertThatThrownBy(() -> MemberStore.open(next, DATA)).hasMessageContaining("the log had been durable");
        }
    }

    @Test
    void eachPauseCostsOneWriteAndOneFsyncAndTheLogGoesOn() {
        try (Store store = written(Durability.MAJORITY)) {
            IdleMark mark = markOf(store);
            String segment = store.state().log().activeSegment().name().toString();
            List<CallKind> calls = new CopyOnWriteArrayList<>();
            files.watch(call -> {
                if (call.path().endsWith(segment) && CallKind.CHANGES.contains(call.kind())) {
                    calls.add(call.kind());
                }
            });
            for (byte pause = 0; pause < 3; pause++) {
                store.put(KEY, new byte[] {pause});
                calls.clear();
                rest(mark);
                assertThat(calls).containsExactly(CallKind.WRITE, CallKind.SYNC);
            }
            store.put(KEY, new byte[] {9});

            try (Store next = Store.open(DATA, OPTIONS, environment(new SimulatedFileSystem(afterPowerCut())))) {
                assertThat(next.get(KEY)).containsExactly(9);
                assertThat(next.state().log().recovered().cutBytes()).isZero();
            }
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"WRITE", "SYNC"})
    void aFailureOfTheMarkFailsTheLogIsNotRepeatedAndLosesNothing(CallKind kind) {
        try (Store store = written(Durability.MAJORITY)) {
            String segment = store.state().log().activeSegment().name().toString();
            files.faults().tearOnce(FaultPlan.kinds(Set.of(kind), segment), 1, 0.5, FaultPlan::inputOutputError);

            rest(markOf(store));

            assertThat(store.health().state()).isEqualTo(Health.State.LOG_FAILED);
            for (SimulatedDisk disk : List.of(files.disk().copy(), afterPowerCut())) {
                try (Store next = Store.open(DATA, OPTIONS, environment(new SimulatedFileSystem(disk)))) {
                    assertThat(next.get(KEY)).isEqualTo(LAST.getBytes(ISO_8859_1));
                }
            }
        }
    }

    @Test
    void aFullDiskOnlyDelaysTheMark() throws IOException {
        try (Store store = written(Durability.MAJORITY)) {
            String segment = store.state().log().activeSegment().name().toString();
            files.faults().failOnce(FaultPlan.kinds(Set.of(CallKind.WRITE), segment), 1, FaultPlan::diskFull);

            rest(markOf(store));

            assertThat(store.health().state()).isEqualTo(Health.State.OK);
            assertDamageIsReported(afterPowerCut());
        }
    }
}
