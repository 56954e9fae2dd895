package dev.varve.backup.tasks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.varve.backup.catalog.Moments;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.restore.Moment;
import dev.varve.storage.io.Environment;
import dev.varve.testkit.CallKind;
import dev.varve.testkit.CrashMode;
import dev.varve.testkit.FaultPlan;
import dev.varve.testkit.Seeds;
import dev.varve.testkit.SimulatedDisk;
import dev.varve.testkit.SimulatedEnvironment;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Fails each call that changes a repository's disk. Every backup that is then listed must be whole. */
class DirectoryFaultTest {

    private static final int STRIDE = Math.min(3, Seeds.stride());

    private static final Duration KEEP = Duration.ofHours(1);

    private final Scene scene;
    private long seeds;

    @FunctionalInterface
    private interface Task {
        void run(Repository repository) throws IOException;
    }

    DirectoryFaultTest() throws IOException {
        scene = new Scene(1);
        scene.server.write(30);
    }

    @AfterEach
    void close() {
        scene.close();
    }

    private Repository on(SimulatedFileSystem files) {
        return new DirectoryRepository(
                new SimulatedEnvironment(files, scene.clock, ++seeds).environment(), Scene.REPOSITORY);
    }

    private void create(Repository repository) throws IOException {
        var _ = scene.create(repository, scene.node);
    }

    private void prune(Repository repository) throws IOException {
        var _ = Prune.delete(scene.open(repository), KEEP, scene.context());
    }

    /** Returns the periods, after checking that nothing that they need is damaged or missing. */
    private List<Moments> check(SimulatedDisk disk) throws IOException {
        OpenRepository repository = OpenRepository.find(on(new SimulatedFileSystem(disk)), null);
        if (repository == null) {
            return List.of();
        }
        Verification.Result result = Verification.verify(repository, ProgressListener.NONE);
        assertThat(result.damage()).isEmpty();
        return result.periods();
    }

    /** Kills a task at each call. Cuts the power then, and also after the task was repeated. */
    private void crashAtEachCall(Task task, Consumer<List<Moments>> finished) throws IOException {
        RandomGenerator random = Seeds.random(1);
        for (int call = 1 + Seeds.offset(STRIDE); ; call += STRIDE) {
            assertThat(call).isLessThan(1_000);
            SimulatedFileSystem files =
                    new SimulatedFileSystem(scene.machine.files().disk().copy());
            files.faults().crashAt(FaultPlan.kinds(CallKind.CHANGES), call, 0.5);
            Throwable crash = catchThrowable(() -> task.run(on(files)));
            if (!files.faults().crashed()) {
                assertThat(crash).isNull();
                finished.accept(check(files.disk().afterPowerCut(random, CrashMode.FORGET_UNSYNCED)));
                return;
            }
            for (CrashMode mode : CrashMode.values()) {
                var _ = check(files.disk().afterPowerCut(random, mode));
            }
            SimulatedFileSystem next = files.killed();
            task.run(on(next));
            SimulatedDisk disk = next.disk().afterPowerCut(random, CrashMode.FORGET_UNSYNCED);
            finished.accept(check(disk));
            assertThat(Scene.restored(scene.open(on(new SimulatedFileSystem(disk))), Moment.LATEST))
                    .isEqualTo(Scene.expected(scene.server.model, scene.server.model.revision()));
        }
    }

    @Test
    void aCrashOfTheFirstBackupLeavesNothingOrAWholeBackup() throws IOException {
        crashAtEachCall(this::create, periods -> assertThat(periods).hasSize(1));
    }

    @Test
    void aCrashOfTheArchiverLeavesNoGap() throws IOException {
        var _ = scene.create();
        scene.server.write(5);
        crashAtEachCall(
                repository -> {
                    var _ = scene.run(repository, null, scene.node).archive();
                },
                periods -> assertThat(periods).extracting(Moments::lastRevision).containsExactly(35L));
    }

    @Test
    void aCrashOfAPruneLeavesWholeBackups() throws IOException {
        BackupRun run = scene.startRun();
        for (int day = 0; day < 2; day++) {
            scene.archive(run, 2, 5);
            scene.server.store.compact();
            scene.clock.advance(Duration.ofDays(1));
        }
        scene.archive(run, 2, 5);
        scene.clock.advance(KEEP.multipliedBy(2));
        crashAtEachCall(
                this::prune, periods -> assertThat(periods.getLast().backups()).hasSize(1));
    }

    @Test
    void anErrorAtEachCallFailsTheBackupOrLeavesItWhole() throws IOException {
        for (int call = 1 + Seeds.offset(STRIDE); call < 60; call += STRIDE) {
            SimulatedFileSystem files = new SimulatedFileSystem();
            files.faults().failOnce(FaultPlan.kinds(CallKind.CHANGES), call, FaultPlan::inputOutputError);
            Throwable failure = catchThrowable(() -> create(on(files)));
            List<Moments> periods = check(files.disk().afterPowerCut(Seeds.random(call), CrashMode.FORGET_UNSYNCED));
            assertThat(failure == null ? periods.size() == 1 : failure instanceof IOException)
                    .as("call %d", call)
                    .isTrue();
            assertThat(files.openFiles()).isEmpty();
            assertThat(files.disk().paths()).noneMatch(path -> path.toString().endsWith(".tmp"));
        }
    }

    @Test
    void aFullDiskFailsTheBackupAndKeepsTheOthers() throws IOException {
        SimulatedFileSystem files = new SimulatedFileSystem();
        create(on(files));
        scene.server.write(30);
        files.setCapacityBytes(
                files.disk().paths().stream().mapToLong(files.disk()::sizeBytes).sum() + 1_000);
        assertThatThrownBy(() -> create(on(files)))
                .hasMessageContaining("The disk of the repository /repository is full");
        assertThat(check(files.disk().copy())).extracting(Moments::lastRevision).containsExactly(30L);
    }

    @Test
    void aPruneWorksOnAFullDisk() throws IOException {
        create(scene.repository);
        scene.server.write(30);
        scene.server.store.compact();
        create(scene.repository);
        scene.clock.advance(KEEP.multipliedBy(2));
        scene.machine.files().setCapacityBytes(0);
        prune(scene.repository);
        assertThat(check(scene.machine.files().disk().copy()))
                .extracting(Moments::lastRevision)
                .containsExactly(60L);
    }

    @Test
    void aNewDirectoryIsPrivateAndIsNotMadeAgainWhenItsDiskIsGone(@TempDir Path parent) throws IOException {
        Path directory = parent.resolve("a/b");
        Repository repository = new DirectoryRepository(Environment.system(), directory);
        create(repository);
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(directory)))
                .isEqualTo("rwx------");
        assertThat(Scene.restored(scene.open(repository), Moment.LATEST))
                .isEqualTo(Scene.expected(scene.server.model, 30));
        Files.move(directory, parent.resolve("unmounted"));
        assertThatThrownBy(() -> repository.put("files/x", out -> {})).isInstanceOf(NoSuchFileException.class);
        assertThat(directory).doesNotExist();
    }
}
