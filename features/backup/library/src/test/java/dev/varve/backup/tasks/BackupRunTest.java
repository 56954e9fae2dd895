package dev.varve.backup.tasks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.Marker;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.restore.Moment;
import dev.varve.backup.source.BackupStatus;
import dev.varve.backup.source.Hold;
import dev.varve.backup.source.LogGoneException;
import dev.varve.testkit.Seeds;
import dev.varve.testkit.SimulatedDisk;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class BackupRunTest {

    private final Scene scene;

    BackupRunTest() throws IOException {
        scene = new Scene(1);
        scene.server.write(10);
    }

    @AfterEach
    void close() {
        scene.close();
    }

    private BackupStatus status() {
        return Objects.requireNonNull(scene.node.status);
    }

    @Test
    void aPieceCostsOnePutAndOneGetAndSoDoesAnIdleRound() throws IOException {
        List<String> calls = new ArrayList<>();
        BackupRun run = scene.run(scene.repository.watchedBy(calls::add), null, scene.node);
        Scene.step(run);
        calls.clear();
        scene.archive(run, 1, 3);
        assertThat(calls).extracting(call -> call.substring(0, 8)).containsExactly("get varv", "put log/", "done log");

        calls.clear();
        scene.clock.advance(Duration.ofHours(1));
        Instant idle = scene.clock.instant();
        Scene.step(run);
        assertThat(calls)
                .containsExactly(
                        "get " + Marker.OBJECT, "put idle", "done idle", "get " + Marker.OBJECT, "list backups");
        assertThat(status().archive()).isAfter(idle);
        assertThat(status().backup())
                .isEqualTo(scene.catalog().backups().getFirst().time());
        assertThat(status().periods()).extracting(BackupStatus.Span::to).containsExactly(status().archive());
    }

    @Test
    void aRestartedRunKeepsTheScheduleAndTheTimeline() throws IOException {
        scene.archive(scene.startRun(), 1, 3);
        scene.clock.advance(Duration.ofHours(23));
        BackupRun run = scene.startRun();
        scene.archive(run, 1, 3);
        assertThat(scene.catalog().backups()).hasSize(1);
        scene.clock.advance(Duration.ofHours(1));
        scene.archive(run, 1, 3);
        assertThat(scene.catalog().backups()).hasSize(2);
        assertThat(scene.repository.folders("log")).hasSize(1);
    }

    @Test
    void theLogIsArchivedDuringTheFirstBackup() throws IOException {
        BackupRun run = scene.run(scene.repository, null, scene.node);
        scene.node.network = (hold, file, offset) -> {
            scene.server.write(1);
            var _ = run.archive();
            return hold.read(file, offset);
        };
        run.maintain();
        assertThat(scene.objects("log/")).isNotEmpty();
        scene.assertRestoresLatest();
    }

    @Test
    void gapsCauseAtMostOneBackupInTenMinutesAndStopTheArchiveTime() throws IOException {
        SimulatedDisk old = scene.server.copyDisk();
        BackupRun run = scene.startRun();
        for (int reset = 0; reset < 2; reset++) {
            scene.archive(run, 2, 2);
            scene.server.resetTo(old.copy());
            scene.archive(run, 2, 2);
        }
        assertThat(scene.catalog().backups()).hasSize(2);
        assertThat(status().archive()).isNull();

        scene.clock.advance(Duration.ofMinutes(10));
        scene.archive(run, 2, 2);
        assertThat(scene.catalog().backups()).hasSize(3);
        assertThat(status().archive()).isNotNull();
        assertThat(status().periods()).hasSize(3);
        scene.assertRestoresLatest();
    }

    @Test
    void aRunThatWasKilledInTheBackupAfterAGapMakesThatBackup() throws IOException {
        BackupRun run = scene.startRun();
        scene.server.write(3);
        scene.node.refusal = new LogGoneException("compacted");
        var _ = run.archive();
        scene.node.refusal = null;
        scene.node.network = (hold, file, offset) -> {
            scene.server.write(1);
            var _ = run.archive();
            throw new Interleaving.Killed();
        };
        assertThatThrownBy(run::maintain).isInstanceOf(Interleaving.Killed.class);
        scene.node.network = Hold::read;

        scene.archive(scene.startRun(), 1, 2);
        assertThat(scene.catalog().backups()).hasSize(2);
        scene.assertRestoresLatest();
    }

    @Test
    void aRefusalEndsTheRunOnlyBeforeItsFirstSuccess() throws IOException {
        scene.node.refusal = new BackupException("The secret is wrong.");
        assertThatThrownBy(scene::startRun).hasMessage("The secret is wrong.");
        scene.node.refusal = null;
        BackupRun run = scene.startRun();

        scene.node.refusal = new BackupException("The secret has expired.");
        scene.archive(run, 5, 1);
        scene.node.refusal = null;
        scene.archive(run, 1, 1);
        assertThat(scene.notes)
                .filteredOn(note -> note.startsWith("Archiving"))
                .containsExactly(
                        "Archiving the log failed, and will be retried: The secret has expired.",
                        "Archiving the log works again.");
        scene.assertRestoresLatest();
    }

    @Test
    void anotherIncarnationWithoutTheNextEntriesIsNotCalledAGap() throws IOException {
        scene.archive(scene.startRun(), 1, 1);
        try (Server other = new Server(scene.clock, 5)) {
            Node node = new Node("http://b", other);
            node.refusal = new LogGoneException("The entries are gone.");
            BackupRun run = scene.run(scene.repository, null, node);
            var _ = run.archive();
            node.refusal = null;
            assertThatThrownBy(run::maintain).hasMessageContaining("--accept");
            assertThat(scene.notes).noneMatch(note -> note.contains("gap"));
        }
    }

    @Test
    void anotherIncarnationEndsTheRunUnlessItIsAccepted() throws IOException {
        scene.archive(scene.startRun(), 1, 1);
        Map<String, Long> before = scene.objects();
        try (Server other = new Server(scene.clock, 5)) {
            other.write(20);
            assertThatThrownBy(() -> Scene.step(scene.run(scene.repository, null, other)))
                    .hasMessageContaining("--accept");
            assertThat(scene.objects()).isEqualTo(before);

            BackupRun run = new BackupRun(
                    new Destination(scene.repository, null, OptionalLong.of(other.store.incarnation())),
                    List.of(other),
                    new BackupRun.Schedule(Duration.ofDays(1), Duration.ofSeconds(10), null),
                    Scene.WORK,
                    scene.context());
            Scene.step(run);
            other.write(2);
            Scene.step(run);
            assertThat(Scene.restored(scene.open(), Moment.LATEST)).isEqualTo(Scene.expected(other.model, 22));
        }
    }

    @Test
    void aRunThatIsStoppedArchivesOnceMoreOrFails() throws IOException {
        BackupRun run = scene.startRun();
        scene.server.write(5);
        Instant stopped = scene.clock.instant();
        assertThat(run.finish()).isAfterOrEqualTo(stopped);
        scene.assertRestoresLatest();

        scene.node.down = true;
        assertThatThrownBy(run::finish).hasMessageContaining("is down");
    }

    @Test
    void aRunThatIsStoppedInItsFirstBackupClaimsNothing() throws IOException {
        BackupRun run = scene.run(scene.repository, null, scene.node);
        scene.node.network = (hold, file, offset) -> {
            throw new Interleaving.Killed();
        };
        assertThatThrownBy(run::maintain).isInstanceOf(Interleaving.Killed.class);
        scene.server.write(5);
        assertThatThrownBy(run::finish).hasMessageContaining("does not continue a complete backup");
    }

    @Test
    void minutesThatMayMeanMonthsDeleteNoOldBackupAndDoNotStopTheArchive() throws IOException {
        Duration keep = Duration.ofMinutes(6);
        for (int i = 0; i < 2; i++) {
            var _ = scene.create();
            scene.server.write(1);
            scene.clock.advance(Duration.ofHours(1));
        }
        MinutesCheck.check(scene.open(), keep, scene.context());
        scene.clock.advance(Duration.ofDays(1));
        BackupRun run = new BackupRun(
                scene.destination(scene.repository),
                List.of(scene.node),
                new BackupRun.Schedule(Duration.ofDays(7), Duration.ofSeconds(10), keep, true),
                Scene.WORK,
                scene.context());
        scene.archive(run, 3, 2);
        assertThat(scene.notes).anyMatch(note -> note.contains("Write 6min for minutes, or 180d for months."));
        assertThat(scene.catalog().backups()).hasSize(2);
        scene.assertRestoresLatest();
    }

    @Test
    void aRepositoryThatIsAwayIsReportedFromTheStartUntilItIsBack() throws IOException {
        boolean[] away = {true};
        Repository repository = scene.repository.watchedBy(call -> {
            if (away[0]) {
                throw new IOException("The bucket is away.");
            }
        });
        BackupRun run = scene.run(repository, null, scene.node);
        Instant began = scene.clock.instant();
        Scene.step(run);
        scene.clock.advance(Duration.ofHours(1));
        Scene.step(run);
        assertThat(scene.node.attempts).isNotEmpty().allSatisfy(attempt -> {
            assertThat(attempt.error()).contains("The bucket is away.");
            assertThat(attempt.since()).isBefore(began.plusSeconds(60));
        });

        away[0] = false;
        scene.clock.advance(Duration.ofHours(1));
        scene.archive(run, 2, 1);
        assertThat(scene.node.attempts).isNotEmpty().allMatch(attempt -> attempt.error() == null);
    }

    @Test
    void aServerThatIsDownAtFirstIsAwaited() throws IOException {
        scene.node.down = true;
        BackupRun run = scene.startRun();
        scene.node.down = false;
        scene.archive(run, 2, 1);
        scene.assertRestoresLatest();
    }

    @Test
    void aPutThatFailsAfterItsSuccessLeavesOnePiece() throws IOException {
        AtomicBoolean failing = new AtomicBoolean(true);
        Repository flaky = scene.repository.watchedBy(call -> {
            if (call.startsWith("done log/") && failing.getAndSet(false)) {
                throw new IOException("timeout");
            }
        });
        BackupRun run = scene.run(flaky, null, scene.node);
        Scene.step(run);
        scene.archive(run, 2, 2);
        assertThat(scene.objects("log/"))
                .hasSize(2)
                .extracting(name -> name.replaceAll(".*/|-.*", ""))
                .doesNotHaveDuplicates();
        scene.assertRestoresLatest();
    }

    @Test
    void twoRunsAtOnceRestoreEachWriteOnce() throws IOException {
        List<BackupRun> runs = List.of(scene.startRun(), scene.startRun());
        RandomGenerator random = Seeds.random(1);
        for (int i = 0; i < 20; i++) {
            scene.archive(runs.get(random.nextInt(2)), 1, 2);
        }
        assertThat(scene.catalog().periods()).hasSize(1);
        assertThat(scene.verify().damage()).isEmpty();
        scene.assertRestoresLatest();
    }

    @Test
    void writesOfTheLeaderBeforeAnOutageKeepTheirTimes() throws IOException {
        BackupRun run = scene.startRun();
        scene.server.write(2);
        scene.node.newTermFrom = 13;
        scene.server.kill(Duration.ofHours(1)); // Cluster time stands still at level 0.
        scene.archive(run, 1, 2);
        scene.assertRestores(scene.server.timeOf(12).plus(Duration.ofMinutes(30)));
        scene.assertRestores(scene.server.timeOf(13).plusMillis(100));
    }

    /** A single server has no new term, so its log does not show where it restarted. */
    @Test
    void writesAroundAnOutageOfASingleServerAreNeverDatedTooEarly() throws IOException {
        BackupRun run = scene.startRun();
        scene.server.write(2);
        scene.server.kill(Duration.ofHours(1));
        scene.archive(run, 1, 2);
        scene.assertRestores(scene.server.timeOf(13).minusMillis(100));
        scene.assertRestores(scene.server.timeOf(13).plusMillis(100));
    }

    @Test
    void theThreadsArchiveAndReportUntilTheRunIsInterrupted() throws Exception {
        BackupRun run = new BackupRun(
                scene.destination(scene.repository),
                List.of(scene.node),
                new BackupRun.Schedule(Duration.ofDays(1), Duration.ofMillis(10), null),
                Scene.WORK,
                scene.context(Pause.REAL));
        CompletableFuture<Throwable> ended = new CompletableFuture<>();
        Thread thread = Thread.ofPlatform().daemon().start(() -> ended.complete(catchThrowable(run::run)));
        try {
            for (int i = 0; i < 2; i++) {
                scene.server.write(3);
                Instant written = scene.clock.instant();
                for (int tries = 0; !isArchived(written); tries++) {
                    assertThat(tries).isLessThan(12_000);
                    assertThat(ended).isNotDone();
                    Thread.sleep(10);
                }
            }
        } finally {
            thread.interrupt();
        }
        assertThat(ended.get(2, TimeUnit.MINUTES)).isInstanceOf(InterruptedIOException.class);
        scene.assertRestoresLatest();
    }

    /** A single server keeps its log only once it is asked for it. */
    @Test
    void aNewTimelineIsArchivedAndReportedWithoutWaitingForTheInterval() throws Exception {
        CountDownLatch archived = new CountDownLatch(1);
        Repository watched = scene.repository.watchedBy(call -> {
            if (call.startsWith("put " + Marker.OBJECT)) { // After the hold, and before the timeline begins.
                scene.server.write(3);
            } else if (call.startsWith("done log/")) {
                archived.countDown();
            }
        });
        BackupRun run = new BackupRun(
                scene.destination(watched),
                List.of(scene.node),
                new BackupRun.Schedule(Duration.ofDays(1), Duration.ofDays(1), null),
                Scene.WORK,
                scene.context(Pause.REAL));
        Thread thread = Thread.ofPlatform().daemon().start(() -> {
            var _ = catchThrowable(run::run);
        });
        try {
            assertThat(archived.await(2, TimeUnit.MINUTES)).isTrue();
            for (int tries = 0; scene.node.status == null; tries++) {
                assertThat(tries).isLessThan(12_000);
                Thread.sleep(10);
            }
        } finally {
            thread.interrupt();
            thread.join();
        }
        scene.assertRestoresLatest();
    }

    private boolean isArchived(Instant time) {
        BackupStatus status = scene.node.status;
        Instant archive = status == null ? null : status.archive();
        return archive != null && archive.isAfter(time);
    }
}
