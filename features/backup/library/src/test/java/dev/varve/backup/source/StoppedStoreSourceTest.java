package dev.varve.backup.source;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.backup.format.BackupException;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.restore.Moment;
import dev.varve.backup.restore.Restore;
import dev.varve.backup.tasks.BackupCreation;
import dev.varve.backup.tasks.Destination;
import dev.varve.backup.tasks.TaskContext;
import dev.varve.storage.Durability;
import dev.varve.storage.Order;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.files.Founding;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.io.Environment;
import dev.varve.storage.log.LogEntry;
import dev.varve.testkit.CallKind;
import dev.varve.testkit.CheckedStore;
import dev.varve.testkit.CrashMode;
import dev.varve.testkit.FaultPlan;
import dev.varve.testkit.Seeds;
import dev.varve.testkit.SimulatedEnvironment;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

@Timeout(120)
class StoppedStoreSourceTest {

    private static final Path DATA = Path.of("/data");
    private static final Path SCRATCH = Path.of("/scratch");
    private static final StoreOptions OPTIONS =
            StoreOptions.defaults().withSegmentBytes(256 << 10).withCheckpoint(128 << 10, 150);

    private SimulatedEnvironment machine = SimulatedEnvironment.create(1);
    private Environment environment = machine.environment();

    enum Stop {
        CLOSED,
        KILLED,
        POWER_CUT
    }

    private void fillAndStop(Stop stop) throws IOException {
        RandomGenerator random = Seeds.random(1);
        SimulatedFileSystem next;
        try (Store store = Store.open(DATA, OPTIONS, environment)) {
            for (int i = 0; i < 300; i++) {
                byte[] value = new byte[random.nextInt(4_000)];
                random.nextBytes(value);
                store.put(new byte[] {(byte) i}, value, i < 280 ? Durability.MAJORITY : Durability.ACCEPTED);
            }
            next = new SimulatedFileSystem(
                    stop == Stop.POWER_CUT
                            ? machine.files().disk().afterPowerCut(random, CrashMode.HALF_LOST)
                            : machine.files().disk().copy());
        }
        machine = machine.with(stop == Stop.CLOSED ? machine.files() : next);
        environment = machine.environment();
        machine.files().createDirectories(SCRATCH);
        machine.clock().advance(Duration.ofHours(1));
    }

    private BackupCreation.Result backUp() throws IOException {
        try (BackupSource source = StoppedStoreSource.open(environment, DATA, SCRATCH)) {
            return BackupCreation.create(
                    new Destination(
                            new DirectoryRepository(environment, Path.of("/repository")), null, OptionalLong.empty()),
                    List.of(source),
                    SCRATCH,
                    new TaskContext(environment, Pause.REAL, ProgressListener.NONE));
        }
    }

    /** Returns the calls that change the store's directory from now on. */
    private List<String> changes() {
        List<String> changes = new CopyOnWriteArrayList<>();
        machine.files().watch(call -> {
            if (call.path().startsWith(DATA)
                    && CallKind.CHANGES.contains(call.kind())
                    && call.kind() != CallKind.LOCK) {
                changes.add(call.toString());
            }
        });
        return changes;
    }

    private List<String> contents(Path data) {
        try (Store store = Store.open(data, OPTIONS, environment)) {
            return CheckedStore.texts(CheckedStore.contents(store, Order.ASCENDING));
        }
    }

    @ParameterizedTest
    @EnumSource
    void theBackupHasWhatTheNextStartWouldFindAndNothingIsChanged(Stop stop) throws IOException {
        fillAndStop(stop);
        List<String> changes = changes();

        BackupCreation.Result first = backUp();
        BackupCreation.Result second = backUp();

        assertThat(changes).isEmpty();
        assertThat(machine.files().openFiles()).isEmpty();
        assertThat(machine.files().list(SCRATCH)).isEmpty();
        assertThat(second.copiedBytes()).isLessThan(first.copiedBytes());
        Restore.run(second.repository(), environment, Path.of("/restored"), Moment.LATEST);
        assertThat(contents(Path.of("/restored"))).hasSize(256).isEqualTo(contents(DATA));
    }

    /** A member has such tables from the checkpoint of its leader, until the log follows. */
    @Test
    void aMemberWithHalfOfAWriteIsRefused() throws IOException {
        WriteBatch batch = new WriteBatch();
        for (int i = 0; i < 6000; i++) {
            batch.put(new byte[] {(byte) (i >> 8), (byte) i}, new byte[1]);
        }
        SimulatedFileSystem killed;
        try (Store member = member()) {
            StateMachine state = member.state();
            LogEntry entry = new LogEntry(
                    RecordType.WRITES, 1, 1, 1, 1, member.writer().encode(batch).payload());
            state.apply(entry, state.log().append(List.of(entry))[0]);
            killed = new SimulatedFileSystem(machine.files().disk().copy());
        }
        machine = machine.with(killed);
        environment = machine.environment();
        try (Store member = member()) {
            member.state().log().truncateSuffix(0);
        }
        machine.files().createDirectories(SCRATCH);

        assertThatThrownBy(this::backUp)
                .hasMessageContaining("only a part of a write")
                .hasMessageContaining("another node");
    }

    private Store member() {
        return Store.member(DATA, OPTIONS.withMemtableBytes(64 << 10), environment, () -> new Founding("a", 77, false));
    }

    @Test
    void aFullScratchDirectoryIsNamedAndHarmsNothing() throws IOException {
        fillAndStop(Stop.KILLED);
        List<String> changes = changes();
        machine.files()
                .faults()
                .failFrom(
                        call -> call.kind() == CallKind.WRITE && call.path().startsWith(SCRATCH),
                        1,
                        FaultPlan::diskFull);

        assertThatThrownBy(this::backUp)
                .isInstanceOf(BackupException.class)
                .hasMessageContaining("Free space in /scratch");

        assertThat(changes).isEmpty();
        assertThat(machine.files().openFiles()).isEmpty();
    }

    @Test
    void aServerAndTheBackupExcludeEachOther() throws IOException {
        assertThatThrownBy(this::backUp).hasMessage("The directory /data does not exist.");
        machine.files().createDirectories(DATA);
        assertThatThrownBy(this::backUp).hasMessageContaining("contains no store");
        try (var _ = Store.open(DATA, OPTIONS, environment)) {
            assertThatThrownBy(this::backUp).hasMessageContaining("A server is using the store");
        }
        try (var _ = StoppedStoreSource.open(environment, DATA, SCRATCH)) {
            assertThatThrownBy(() -> Store.open(DATA, OPTIONS, environment)).isInstanceOf(StoreException.class);
        }
    }
}
