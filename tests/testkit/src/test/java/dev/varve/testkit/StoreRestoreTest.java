package dev.varve.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.engine.StoreRestore;
import dev.varve.storage.files.RestoreDirectory;
import dev.varve.storage.files.StateOptions;
import dev.varve.storage.files.UnusableDirectoryException;
import dev.varve.storage.format.Codec;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.log.LogEntry;
import dev.varve.storage.manifest.Manifest;
import dev.varve.storage.manifest.ManifestState;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Stores that are built from the files of a checkpoint and the entries that follow it. */
@Timeout(300)
class StoreRestoreTest {

    private static final Path DATA = CheckedStore.DIRECTORY;
    private static final Path WORK = DATA.resolve("restoring");
    private static final StateOptions SMALL =
            new StateOptions(256 << 10, 64 << 10, 128 << 10, 150, 100, Codec.LZ4, 64 << 10, Long.MAX_VALUE / 4, 0);

    private static final ModelStore MODEL = new ModelStore();
    private static final Map<FileName, byte[]> FILES = new LinkedHashMap<>();
    private static final List<LogEntry> ENTRIES = new ArrayList<>();
    private static ManifestState backup;

    /** The entries after the backup have a high term and several writes each, like those of a cluster. */
    @BeforeAll
    static void makeBackupAndEntries() throws IOException {
        RandomGenerator random = Seeds.random(1);
        OperationGenerator generator = new OperationGenerator(random, 150, 5_000);
        SimulatedEnvironment machine = SimulatedEnvironment.create(1);
        Path copy = Path.of("/copies/copy");
        try (Store store = Store.open(DATA, Scenario.OPTIONS, machine.environment())) {
            for (int i = 0; i < 60; i++) {
                WriteBatch batch = generator.batch();
                MODEL.write(batch);
                store.write(batch, Durability.ACCEPTED);
            }
            store.checkpoint(copy);
            backup = readCopy(machine, copy, FILES);
            for (int i = 1; i <= 20; i++) {
                long first = MODEL.revision() + 1;
                ByteBuffer payload = ByteBuffer.allocate(1 << 20).order(ByteOrder.LITTLE_ENDIAN);
                for (int left = 1 + random.nextInt(5); left > 0; left--) {
                    WriteBatch batch = generator.batch();
                    MODEL.write(batch);
                    payload.put(store.writer().encode(batch).payload());
                }
                long index = backup.madeCheckpoint().appliedIndex() + i;
                long time = backup.madeCheckpoint().timeMicros() + i;
                ENTRIES.add(new LogEntry(RecordType.WRITES, index, 7, time, first, payload.flip()));
            }
        }
    }

    /** Returns the checkpoint of a copy of a store, and adds its files to a map. */
    static ManifestState readCopy(SimulatedEnvironment machine, Path copy, Map<FileName, byte[]> files)
            throws IOException {
        List<FileName> names = FileName.parseAll(machine.files().list(copy));
        FileName name = Manifest.find(names).orElseThrow();
        ManifestState state;
        try (StoreFile file = machine.files().openForRead(copy.resolve(name.toString()))) {
            state = Manifest.scan(file, name).state().shipped();
        }
        for (FileName file : names) {
            boolean data = file.kind() == FileKind.TABLE || file.kind() == FileKind.VALUES;
            if (data || state.segments().contains(file.id())) {
                files.put(file, machine.files().disk().bytes(copy.resolve(file.toString())));
            }
        }
        return state;
    }

    /** Restores, and returns the files that it had to receive. */
    private static List<FileName> restore(SimulatedEnvironment machine, String source, long revision)
            throws IOException {
        List<FileName> received = new ArrayList<>();
        try (RestoreDirectory directory = RestoreDirectory.lock(machine.environment(), DATA, source, backup)) {
            for (FileName name : FILES.keySet()) {
                if (!directory.has(name)) {
                    receive(directory, name);
                    received.add(name);
                }
            }
            try (StoreRestore store = StoreRestore.open(directory, SMALL)) {
                for (LogEntry entry : ENTRIES) {
                    if (entry.firstRevision() <= revision) {
                        store.replay(entry, revision);
                    }
                }
                store.finish();
            }
        }
        return received;
    }

    private static void receive(RestoreDirectory directory, FileName name) throws IOException {
        directory.receive(name, file -> file.write(ByteBuffer.wrap(FILES.get(name)), 0));
    }

    private static void receiveAll(SimulatedEnvironment machine, String source) throws IOException {
        try (RestoreDirectory directory = RestoreDirectory.lock(machine.environment(), DATA, source, backup)) {
            for (FileName name : FILES.keySet()) {
                receive(directory, name);
            }
        }
    }

    private static void check(SimulatedEnvironment machine, long revision) throws IOException {
        try (Store store = Store.open(DATA, Scenario.OPTIONS, machine.environment())) {
            assertThat(store.revision()).isEqualTo(revision);
            assertThat(CheckedStore.texts(CheckedStore.contents(store, Order.ASCENDING)))
                    .isEqualTo(CheckedStore.texts(MODEL.at(revision).range(KeyRange.all(), Order.ASCENDING)));
            assertThat(store.put(new byte[] {7}, new byte[1])).isEqualTo(revision + 1);
        }
        assertThat(machine.files().exists(WORK)).isFalse();
    }

    @Test
    void everyRevisionEqualsTheModelAlsoInsideAnEntry() throws IOException {
        int step = Seeds.stride() == 1 ? 1 : 7;
        long first = backup.madeCheckpoint().revision() + Seeds.offset(step);
        for (long revision = first; revision <= MODEL.revision(); revision += step) {
            SimulatedEnvironment machine = SimulatedEnvironment.create(revision);
            machine.files().setLinksAllowed(revision % 3 != 0);
            restore(machine, "a", revision);
            CheckedStore.checkLeftOvers(machine);
            CheckedStore.checkClosedInOrder(machine);
            check(machine, revision);
        }
    }

    /** The machine has the seed of the old one, so it draws the same numbers. */
    @Test
    void theStoreIsASingleServerOfANewIncarnation() throws IOException {
        SimulatedEnvironment machine = SimulatedEnvironment.create(1);
        restore(machine, "a", MODEL.revision());
        try (Store store = Store.open(DATA, Scenario.OPTIONS, machine.environment())) {
            assertThat(store.incarnation())
                    .isPositive()
                    .isNotEqualTo(backup.identity().incarnation());
            assertThat(store.nodeId()).matches("n[0-9a-f]{8}");
            assertThat(store.state().appliedTerm()).isEqualTo(1);
            byte[] members = store.state().lastCheckpoint().configuration();
            assertThat(RaftConfiguration.fromFrame(ByteBuffer.wrap(members)))
                    .isEqualTo(RaftConfiguration.alone(store.nodeId()));
            assertThat(store.scrub().damages()).isEmpty();
        }
    }

    @Test
    void aCrashAtAnyCallLeavesTheWholeStoreOrADirectoryThatTheRestoreContinues() throws IOException {
        for (boolean links : new boolean[] {true, false}) {
            SimulatedEnvironment machine = SimulatedEnvironment.create(2);
            machine.files().setLinksAllowed(links);
            List<SimulatedDisk> images = new ArrayList<>();
            machine.files().watch(call -> {
                // Without hard links, only the last step differs.
                if (CallKind.CHANGES.contains(call.kind())
                        && (links || !call.path().startsWith(WORK))) {
                    images.add(machine.files().disk().copy());
                }
            });
            restore(machine, "a", MODEL.revision());
            SimulatedDisk end = machine.files().disk().afterPowerCut(Seeds.random(1), CrashMode.FORGET_UNSYNCED);
            check(machine.with(new SimulatedFileSystem(end)), MODEL.revision());
            assertThat(images).hasSizeGreaterThan(20);
            CrashMode[] modes = CrashMode.values();
            for (int i = Seeds.offset(Seeds.stride()); i < images.size(); i += Seeds.stride()) {
                SimulatedDisk cut = images.get(i).afterPowerCut(Seeds.random(i), modes[i % modes.length]);
                for (SimulatedDisk disk : links ? List.of(images.get(i), cut) : List.of(cut)) {
                    continueAndCheck(SimulatedEnvironment.on(new SimulatedFileSystem(disk), i));
                }
            }
        }
    }

    @Test
    void aFailedCallLeavesTheWholeStoreOrADirectoryThatTheRestoreContinues() throws IOException {
        SimulatedEnvironment counted = SimulatedEnvironment.create(3);
        restore(counted, "a", MODEL.revision());
        int step = Seeds.stride() + 2;
        for (long nth = 1L + Seeds.offset(step); nth <= counted.files().calls(CallKind.CHANGES); nth += step) {
            SimulatedEnvironment machine = SimulatedEnvironment.create(3);
            machine.files().faults().failOnce(FaultPlan.kinds(CallKind.CHANGES), nth, FaultPlan::inputOutputError);
            try {
                restore(machine, "a", MODEL.revision());
                assertThat(RestoreDirectory.hasStore(machine.files(), DATA)).isTrue();
            } catch (IOException expected) {
                // The next attempt must succeed.
            }
            machine.files().faults().heal();
            CheckedStore.checkOpenFiles(machine);
            continueAndCheck(machine.with(machine.files()));
        }
    }

    private static void continueAndCheck(SimulatedEnvironment machine) throws IOException {
        if (!RestoreDirectory.hasStore(machine.files(), DATA)) {
            if (machine.files().exists(WORK)) {
                assertThatThrownBy(() -> Store.open(DATA, Scenario.OPTIONS, machine.environment()))
                        .isInstanceOfSatisfying(
                                StoreException.class,
                                e -> assertThat(e.kind()).isEqualTo(StoreException.Kind.UNUSABLE_DIRECTORY))
                        .hasMessageContaining("repeat the command 'varve restore'");
            }
            restore(machine, "a", MODEL.revision());
        }
        check(machine, MODEL.revision());
    }

    @Test
    void aRepeatedRestoreKeepsTheUndamagedFilesOfTheSameBackupOnly() throws IOException {
        FileName damaged = FILES.keySet().iterator().next();
        SimulatedEnvironment machine = SimulatedEnvironment.create(4);
        receiveAll(machine, "a");
        machine.files().disk().flipBit(WORK.resolve(damaged.toString()), 8 * 200);
        assertThat(restore(machine, "a", MODEL.revision())).containsExactly(damaged);
        check(machine, MODEL.revision());

        SimulatedEnvironment other = SimulatedEnvironment.create(5);
        receiveAll(other, "a");
        assertThat(restore(other, "b", MODEL.revision())).containsExactlyElementsOf(FILES.keySet());
    }

    @Test
    void aDirectoryWithOtherFilesIsRefusedAndStaysAsItIs() throws IOException {
        String table = FILES.keySet().stream().toList().getLast().toString();
        for (Path file : Stream.of("letter", "restoring/letter", table)
                .map(DATA::resolve)
                .toList()) {
            SimulatedEnvironment machine = SimulatedEnvironment.create(6);
            machine.files().createDirectories(file.resolve("..").normalize());
            machine.files().create(file).close();
            assertThatThrownBy(() -> restore(machine, "a", MODEL.revision()))
                    .isInstanceOf(UnusableDirectoryException.class)
                    .hasMessageContaining("is not empty: it has " + DATA.relativize(file));
            assertThat(machine.files().disk().paths()).containsExactly(file);
        }
    }

    @Test
    void aMountPointIsTakenButNeitherAStoreNorALockedDirectory() throws Exception {
        SimulatedEnvironment machine = SimulatedEnvironment.create(7);
        machine.files().createDirectories(DATA.resolve("lost+found"));
        try (var _ = machine.files().lock(DATA.resolve(FileName.LOCK))) {
            assertThatThrownBy(() -> restore(machine, "a", MODEL.revision()))
                    .isInstanceOf(FileSystem.LockedException.class);
        }
        restore(machine, "a", MODEL.revision());
        assertThatThrownBy(() -> restore(machine, "a", MODEL.revision())).hasMessageContaining("never replaces");
        check(machine, MODEL.revision());
    }

    @Test
    void aDamagedFileAMissingFileAndAMissingEntryAreRefused() throws IOException {
        SimulatedEnvironment machine = SimulatedEnvironment.create(8);
        try (RestoreDirectory directory = RestoreDirectory.lock(machine.environment(), DATA, "a", backup)) {
            assertThatThrownBy(() -> StoreRestore.open(directory, SMALL)).hasMessageContaining("lacks this file");
            for (FileName name : FILES.keySet()) {
                byte[] bytes = FILES.get(name).clone();
                bytes[bytes.length / 2] ^= 1;
                assertThatThrownBy(() -> directory.receive(name, file -> file.write(ByteBuffer.wrap(bytes), 0)))
                        .isInstanceOf(CorruptionException.class);
                receive(directory, name);
            }
            try (StoreRestore store = StoreRestore.open(directory, SMALL)) {
                assertThatThrownBy(() -> store.replay(ENTRIES.get(1), Long.MAX_VALUE))
                        .hasMessageContaining(
                                "instead of entry " + ENTRIES.getFirst().index());
            }
        }
    }
}
