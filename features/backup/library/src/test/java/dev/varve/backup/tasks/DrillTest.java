package dev.varve.backup.tasks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.backup.format.DrillRecord;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.source.BackupStatus;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class DrillTest {

    private static final Path SCRATCH = Scene.WORK.resolve("drill");

    private final Scene scene;
    private final BackupRun run;

    DrillTest() throws IOException {
        scene = new Scene(1);
        scene.server.write(30);
        run = scene.startRun();
        scene.archive(run, 2, 3);
    }

    @AfterEach
    void close() {
        scene.close();
    }

    private Drill.Result drill(Repository objects) throws IOException {
        return Drill.run(scene.open(objects), SCRATCH, scene.context(Pause.REAL));
    }

    /** Runs a drill, and an action when its scrub begins. */
    private Drill.Result drillWith(Runnable action) throws IOException {
        ProgressListener progress = new ProgressListener() {
            @Override
            public void begin(String task, long total, Unit unit) {
                if (task.equals("Scrubbing")) {
                    action.run();
                }
            }
        };
        return Drill.run(scene.open(), SCRATCH, new TaskContext(scene.machine.environment(), Pause.REAL, progress));
    }

    @Test
    void theNewestMomentIsRestoredScrubbedRecordedAndReportedByARun() throws IOException {
        assertThat(Drill.last(scene.open())).isNull();
        Drill.Result result = drill(scene.repository);

        assertThat(result.summary().error()).isNull();
        assertThat(Objects.requireNonNull(result.restored()).revision()).isEqualTo(36);
        assertThat(Objects.requireNonNull(result.scrub()).files()).isPositive();
        assertThat(Drill.last(scene.open())).isEqualTo(result.summary());
        assertThat(scene.verify().passed()).isTrue();
        scene.repository.delete("verified"); // The run must notice the drill by itself.

        scene.clock.advance(Duration.ofMinutes(5));
        scene.archive(run, 2, 1);
        BackupStatus status = Objects.requireNonNull(scene.node.status);
        assertThat(status.archive()).isNotNull();
        assertThat(status.drill()).isEqualTo(result.summary());
    }

    @Test
    void aRestoreThatFailsIsRecorded() throws IOException {
        scene.flipBit(scene.objects("log/").getLast(), 400);
        BackupStatus.Drill drill = drill(scene.repository).summary();
        assertThat(drill.error()).contains("is damaged");
        assertThat(drill.moment()).isNull();
        assertThat(StatusReport.of(scene.open()).drill()).isEqualTo(drill);
    }

    @Test
    void damageInTheRestoredStoreFailsTheDrill() throws IOException {
        Drill.Result result = drillWith(() -> {
            try {
                for (String name : scene.machine.files().list(SCRATCH)) {
                    if (name.endsWith(".table")) {
                        scene.machine.files().disk().flipBit(SCRATCH.resolve(name), 8 * 100);
                    }
                }
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        });
        assertThat(result.summary().error()).contains("has found damage");
    }

    @Test
    void anInterruptedDrillClosesTheStoreAndRecordsNothing() throws IOException {
        try {
            assertThatThrownBy(() -> drillWith(Thread.currentThread()::interrupt))
                    .isInstanceOf(InterruptedIOException.class);
        } finally {
            var _ = Thread.interrupted();
        }
        assertThat(Drill.last(scene.open())).isNull();
        assertThat(scene.machine.files().openFiles()).isEmpty();
    }

    @Test
    void aRecordThatCannotBeWrittenOrReadFailsNothing() throws IOException {
        Repository readOnly = scene.repository.watchedBy(call -> {
            if (call.startsWith("put ")) {
                throw new IOException("read-only");
            }
        });
        assertThat(drill(readOnly).summary().error()).isNull();
        assertThat(scene.notes).contains("Cannot record the drill in the repository: read-only.");

        scene.repository.put(DrillRecord.OBJECT, out -> out.write(new byte[100]));
        assertThat(StatusReport.of(scene.open()).drill()).isNull();
    }
}
