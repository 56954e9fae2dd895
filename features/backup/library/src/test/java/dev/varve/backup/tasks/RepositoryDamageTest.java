package dev.varve.backup.tasks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.backup.catalog.Catalog;
import dev.varve.backup.catalog.PieceStream;
import dev.varve.backup.catalog.StoredPiece;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.format.PieceName;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.source.BackupStatus;
import dev.varve.storage.io.Environment;
import dev.varve.testkit.FaultPlan;
import dev.varve.testkit.SimulatedDisk;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** What verify, prune and the next backup do with damaged and missing objects. */
class RepositoryDamageTest {

    private final Scene scene;
    private final BackupRun run;
    private final List<Backup> backups;
    private final List<PieceName> pieces = new ArrayList<>();

    /** Makes a backup, three pieces, a backup, and two pieces. */
    RepositoryDamageTest() throws IOException {
        scene = new Scene(1);
        scene.server.write(20);
        run = scene.startRun();
        scene.archive(run, 2, 5);
        scene.server.store.compact();
        scene.clock.advance(Duration.ofDays(1));
        scene.archive(run, 3, 5);
        Catalog catalog = scene.catalog();
        backups = catalog.backups();
        PieceStream stream = catalog.pieces(
                catalog.periods().getFirst(), backups.getFirst().checkpoint().index());
        for (StoredPiece piece = stream.next(); piece != null; piece = stream.next()) {
            pieces.add(piece.name());
        }
    }

    @AfterEach
    void close() {
        scene.close();
    }

    private String newestTable() throws IOException {
        return scene.open()
                .description(backups.getLast().name())
                .files()
                .getLast()
                .object();
    }

    @Test
    void aMissingPieceSpoilsTheTimeUntilTheNextBackup() throws IOException {
        scene.repository.delete(pieces.get(1).object());
        Verification.Result result = scene.verify();
        assertThat(result.damage())
                .singleElement()
                .asString()
                .contains("/" + pieces.get(1).firstIndex() + "-" + pieces.get(1).lastIndex() + "-* is missing");
        assertThat(result.lost())
                .containsExactly(new BackupStatus.Span(
                        pieces.get(0).until(), backups.get(1).time()));
        assertThat(result.spoiled()).isEmpty();
        assertThat(result.periods()).hasSize(2);
        scene.assertRestoresLatest();
    }

    @Test
    void aGapIsReportedAsDamageUntilAPruneHasPassedIt() throws IOException {
        scene.repository.delete(pieces.get(1).object());
        assertThat(scene.verify().passed()).isFalse();
        assertThat(statusLater().damagedObjects()).isOne();
        assertThat(prune().kept()).isEqualTo(backups);
        assertThat(StatusReport.of(scene.open()).damagedObjects()).isOne();

        scene.clock.advance(Duration.ofHours(2));
        assertThat(prune().kept()).containsExactly(backups.getLast());
        assertThat(StatusReport.of(scene.open()).damagedObjects()).isZero();
        assertThat(scene.verify().passed()).isTrue();
    }

    @Test
    void aRunClosesAGapAfterTheLastBackupWithANewOne() throws IOException {
        scene.repository.delete(pieces.get(3).object());
        assertThat(scene.verify().passed()).isFalse();
        var _ = statusLater();
        scene.archive(run, 2, 1);
        scene.assertRestoresLatest();
    }

    @Test
    void aRunReportsWhatAVerificationHasFound() throws IOException {
        assertThat(scene.verify().passed()).isTrue();
        assertThat(statusLater().verified())
                .isEqualTo(Verification.lastTime(scene.repository))
                .isNotNull();

        for (Backup backup : backups) {
            scene.flipBit(
                    scene.open().description(backup.name()).files().getLast().object(), 300);
        }
        assertThat(scene.verify().spoiled()).hasSize(2);
        BackupStatus status = statusLater();
        assertThat(status.damagedObjects()).isEqualTo(2);
        assertThat(status.backups()).extracting(BackupStatus.Listed::spoiled).containsExactly(true, true);
        assertThat(status.periods()).isEmpty();
    }

    private BackupStatus statusLater() throws IOException {
        scene.clock.advance(Duration.ofMinutes(5));
        scene.archive(run, 1, 1);
        return Objects.requireNonNull(scene.node.status);
    }

    @Test
    void aDamagedPieceAtABackupDoesNotHideWhatFollows() throws IOException {
        scene.flipBit(pieces.get(2).object(), 300);
        assertThat(scene.verify().lost())
                .containsExactly(new BackupStatus.Span(
                        pieces.get(1).until(), backups.get(1).time()));
        scene.assertRestoresLatest();
    }

    @Test
    void aDamagedLastPieceMakesTheNextRunBeginAtANewBackup() throws IOException {
        scene.flipBit(pieces.getLast().object(), 300);
        scene.archive(scene.startRun(), 1, 2);
        scene.assertRestoresLatest();
    }

    @Test
    void aDamagedFileIsCopiedAgainOnceItIsDeleted() throws IOException {
        String object = newestTable();
        scene.flipBit(object, 300);
        Verification.Result result = scene.verify();
        assertThat(result.spoiled()).containsExactly(backups.getLast().name());
        assertThat(result.lost()).as("the older backup and the log cover it").isEmpty();
        scene.assertRestoresLatest();

        scene.repository.delete(object);
        scene.assertRestoresLatest();
        assertThat(scene.verify().damage()).singleElement().matches(DamagedObjectException::isMissing);
        var _ = scene.create();
        assertThat(scene.verify().damage()).isEmpty();
    }

    @Test
    void afterAFailedVerificationAPruneKeepsTheOlderBackupAndABackupRepairsTheFile() throws IOException {
        String table = newestTable();
        scene.flipBit(table, 300);
        assertThat(scene.verify().passed()).isFalse();
        scene.clock.advance(Duration.ofHours(2));
        assertThat(prune().kept()).isEqualTo(backups);
        scene.assertRestoresLatest();

        Backup next = scene.create().backup();
        scene.assertRestores(next);
        // The server may have merged the table away meanwhile. Then no backup can copy it again.
        if (scene.open().description(next.name()).files().stream()
                .anyMatch(file -> file.object().equals(table))) {
            scene.assertRestores(backups.getLast());
        }
        scene.clock.advance(Duration.ofHours(2));
        assertThat(prune().kept()).containsExactly(next);
        assertThat(scene.verify().passed()).isTrue();
    }

    private Prune.Result prune() throws IOException {
        return Prune.delete(scene.open(), Duration.ofHours(1), scene.context());
    }

    @Test
    void theRecordOfDamageIsCorrectedByAVerificationAndByAPrune() throws IOException {
        String table = newestTable();
        scene.flipBit(table, 300);
        scene.flipBit(pieces.getFirst().object(), 300);
        var _ = scene.verify();
        assertThat(scene.objects("damaged/")).hasSize(2);
        scene.flipBit(table, 300);
        var _ = scene.verify();
        assertThat(scene.objects("damaged/")).hasSize(1);
        scene.clock.advance(Duration.ofHours(2));
        assertThat(prune().kept()).containsExactly(backups.getLast());
        assertThat(scene.objects("damaged/")).isEmpty();
    }

    @Test
    void aVerificationFindsDamageInARepositoryThatItCannotWrite() throws IOException {
        scene.flipBit(newestTable(), 300);
        Repository readOnly = scene.repository.watchedBy(call -> {
            if (call.startsWith("put") || call.startsWith("delete")) {
                throw new BackupException("The bucket refuses.");
            }
        });
        assertThat(Verification.verify(scene.open(readOnly), scene.context().progress())
                        .damage())
                .hasSize(1);
        assertThat(scene.notes).anyMatch(note -> note.contains("Do not prune"));
    }

    @Test
    void aBadSectorSpoilsOnlyItsObject() throws IOException {
        Path file = Scene.REPOSITORY.resolve(newestTable());
        scene.machine.files().faults().failFrom(FaultPlan.sector(file, 100), 1, FaultPlan::inputOutputError);
        Verification.Result result = scene.verify();
        assertThat(result.damage())
                .singleElement()
                .asString()
                .contains(newestTable() + " is damaged: it cannot be read");
        assertThat(result.spoiled()).containsExactly(backups.getLast().name());
    }

    @Test
    void aPruneKeepsAnOlderBackupInPlaceOfAnIncompleteOne() throws IOException {
        scene.repository.delete(newestTable());
        scene.clock.advance(Duration.ofHours(2));
        assertThat(Prune.delete(scene.open(), Duration.ofHours(1), scene.context())
                        .kept())
                .isEqualTo(backups);
    }

    @Test
    void aPruneDeletesADamagedDescriptionOnlyIfItIsOld() throws IOException {
        scene.clock.advance(Duration.ofHours(2));
        scene.flipBit(backups.getLast().name().object(), 300);
        Map<String, Long> before = scene.objects();
        assertThatThrownBy(() -> Prune.delete(scene.open(), Duration.ofHours(1), scene.context()))
                .hasMessageContaining("Nothing was deleted");
        assertThat(scene.objects()).isEqualTo(before);

        scene.flipBit(backups.getLast().name().object(), 300);
        scene.flipBit(backups.getFirst().name().object(), 300);
        assertThat(Prune.delete(scene.open(), Duration.ofHours(1), scene.context())
                        .backups())
                .containsExactly(backups.getFirst().name());
        scene.assertRestoresLatest();
    }

    @Test
    void aPruneWithAClockFarAheadGoesByTheRepositorysClock() throws IOException {
        Environment own = scene.context().environment();
        InstantSource ahead = InstantSource.offset(scene.clock, Duration.ofDays(400));
        TaskContext context = new TaskContext(
                new Environment(own.files(), own.ticker(), ahead, own.random()), Pause.REAL, ProgressListener.NONE);
        assertThat(Prune.delete(scene.open(), Duration.ofDays(30), context).isEmpty())
                .isTrue();
    }

    @Test
    void aRefusedDeleteIsAnErrorAndDeletesNoFile() throws IOException {
        scene.clock.advance(Duration.ofHours(2));
        Map<String, Long> before = scene.objects();
        Repository refusing = scene.repository.watchedBy(call -> {
            if (call.startsWith("delete backups/2")) {
                throw new BackupException("The bucket refuses.");
            }
        });
        assertThatThrownBy(() -> Prune.delete(scene.open(refusing), Duration.ofHours(1), scene.context()))
                .hasMessage("The bucket refuses.");
        assertThat(scene.objects()).isEqualTo(before);
    }

    @Test
    void aPruneAtAnyPointOfAVerificationIsNoDamage() throws IOException {
        scene.clock.advance(Duration.ofHours(2));
        SimulatedDisk disk = scene.machine.files().disk();
        for (int call = 1; call < 45; call++) {
            Environment copy =
                    scene.machine.with(new SimulatedFileSystem(disk.copy())).environment();
            WatchedRepository repository =
                    new WatchedRepository(new DirectoryRepository(copy, Scene.REPOSITORY), scene.clock);
            AtomicInteger left = new AtomicInteger(call);
            OpenRepository reading = scene.open(repository.watchedBy(next -> {
                if (left.decrementAndGet() == 0) {
                    var _ = Prune.delete(scene.open(repository), Duration.ofHours(1), scene.context());
                }
            }));
            assertThat(Verification.verify(reading, ProgressListener.NONE).damage())
                    .as("call %d", call)
                    .isEmpty();
        }
    }
}
