package dev.varve.backup.tasks;

import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.format.DrillRecord;
import dev.varve.backup.format.Times;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.restore.Restore;
import dev.varve.backup.restore.RestoreResult;
import dev.varve.backup.restore.RestoredMoment;
import dev.varve.backup.source.BackupStatus;
import dev.varve.storage.ScrubStatus;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.files.NodeRestore;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import org.jspecify.annotations.Nullable;

/** A trial restore: restores the newest moment, opens the store and scrubs it. The repository keeps the outcome. */
public final class Drill {

    /** The store takes no writes and no reads of clients, and must fit in the heap of a command. */
    private static final StoreOptions OPTIONS =
            StoreOptions.defaults().withMemtableBytes(8 << 20).withCacheBytes(8 << 20);

    private static final Duration SCRUB_CHECKS = Duration.ofMillis(50);

    /**
     * The outcome of a drill.
     *
     * @param restored null if the restore failed
     * @param untilOpen how long it took until the store was open; null if it never was
     * @param scrub null unless the scrub has ended
     */
    public record Result(
            BackupStatus.Drill summary,
            @Nullable RestoredMoment restored,
            @Nullable Duration untilOpen,
            @Nullable ScrubStatus scrub) {}

    private final TaskContext context;
    private final Duration began;

    private @Nullable RestoredMoment restored;
    private @Nullable Duration untilOpen;
    private @Nullable ScrubStatus scrub;

    private Drill(TaskContext context) {
        this.context = context;
        this.began = context.elapsed();
    }

    /**
     * Runs a drill, and tries to record it in the repository, also if it fails.
     *
     * @param directory an empty directory, which the caller removes afterwards
     * @throws java.io.InterruptedIOException if the thread is interrupted; nothing is recorded then
     */
    public static Result run(OpenRepository repository, Path directory, TaskContext context) throws IOException {
        Drill drill = new Drill(context);
        String error = null;
        try {
            drill.restoreAndScrub(repository, directory);
        } catch (IOException e) {
            error = TaskContext.sentence(e);
        } catch (StoreException e) {
            error = "The restored store cannot be used: " + e.getMessage();
        } finally {
            context.progress().end();
        }
        Pause.checkInterrupt();
        RestoredMoment restored = drill.restored;
        DrillRecord record = new DrillRecord(
                toMicros(context.environment().wallClock().instant()),
                drill.sinceStart(),
                restored == null ? null : toMicros(restored.time()),
                error);
        try {
            repository.write(DrillRecord.OBJECT, record::writeTo);
        } catch (IOException e) {
            context.progress().note("Cannot record the drill in the repository: " + TaskContext.sentence(e));
        }
        return new Result(summary(record), restored, drill.untilOpen, drill.scrub);
    }

    /** Returns the last recorded drill; null if there is none, or its record is damaged. */
    public static BackupStatus.@Nullable Drill last(OpenRepository repository) throws IOException {
        try (InputStream in = repository.read(DrillRecord.OBJECT)) {
            return summary(DrillRecord.read(in));
        } catch (DamagedObjectException e) {
            return null;
        }
    }

    private static BackupStatus.Drill summary(DrillRecord record) {
        return new BackupStatus.Drill(record.time(), record.duration(), record.moment(), record.error());
    }

    private static Instant toMicros(Instant time) {
        return Times.ofMicros(Times.micros(time));
    }

    private Duration sinceStart() {
        return context.elapsed().minus(began).truncatedTo(ChronoUnit.MILLIS);
    }

    private void restoreAndScrub(OpenRepository repository, Path directory) throws IOException {
        Environment environment = context.environment();
        RestoreResult result = Restore.forDrill(repository, environment, directory, context.progress());
        RestoredMoment moment = result.moment();
        restored = moment;
        if (result.share() != null) {
            for (Path replica : NodeRestore.stores(environment, directory)) {
                try (Store store = Store.member(replica, OPTIONS, environment, () -> {
                    throw new BackupException("The restored store " + replica + " is missing.");
                })) {
                    check(store);
                }
            }
            return;
        }
        try (Store store = Store.open(directory, OPTIONS, environment)) {
            if (store.revision() < moment.revision()) {
                throw new BackupException("The restored store opens at revision " + store.revision()
                        + ", but must have revision " + moment.revision() + ".");
            }
            check(store);
        }
    }

    /** Scrubs a store, and adds its files to those of the stores before. */
    private void check(Store store) throws IOException {
        untilOpen = untilOpen == null ? sinceStart() : untilOpen;
        ScrubStatus status = scrub(store);
        ScrubStatus before = scrub;
        scrub = before == null
                ? status
                : new ScrubStatus(
                        false,
                        status.passes(),
                        before.files() + status.files(),
                        before.bytes() + status.bytes(),
                        status.found(),
                        status.repaired(),
                        status.damages());
        if (status.found() > 0) {
            throw new BackupException("The scrub of the restored store has found damage"
                    + (status.damages().isEmpty()
                            ? ""
                            : " in " + status.damages().getFirst()) + ".");
        }
    }

    /** {@link Store#scrub} would show no progress, and ignore an interrupt. */
    private ScrubStatus scrub(Store store) throws IOException {
        context.progress().begin("Scrubbing", -1, ProgressListener.Unit.BYTES);
        long passes = store.scrubStatus().passes();
        store.beginScrub();
        for (long shown = 0; ; context.pause().sleep(SCRUB_CHECKS)) {
            ScrubStatus status = store.scrubStatus();
            if (status.passes() > passes) {
                return status;
            }
            context.progress().advance(Math.max(0, status.bytes() - shown));
            shown = Math.max(shown, status.bytes());
        }
    }
}
