package dev.varve.backup.tasks;

import dev.varve.backup.catalog.ClusterCatalog;
import dev.varve.backup.catalog.Lineage;
import dev.varve.backup.catalog.Moments;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.IdleMark;
import dev.varve.backup.format.PieceName;
import dev.varve.backup.format.Times;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.source.Attempt;
import dev.varve.backup.source.BackupSource;
import dev.varve.backup.source.BackupStatus;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Archives the log, makes backups, prunes, and reports its status. Three jobs do that, each on its own thread, so that
 * neither a long backup nor a node that hangs delays the archive.
 *
 * <p>A job that fails is repeated for ever. Only a refusal before the first success ends the run, such as a wrong key,
 * a missing right or another incarnation. If the repository turns to a later incarnation, or another repository takes
 * its place, the run starts over. So the run of a replaced store ends.
 */
public final class BackupRun {

    /** The shortest time between two backups that begin a timeline. */
    private static final Duration GAP_BACKUPS = Duration.ofMinutes(10);

    /** The time between checks whether {@code backup verify} has recorded a result. */
    private static final Duration VERIFICATION_CHECKS = Duration.ofMinutes(5);

    /** The time between checks that the repository still has what the status says. */
    private static final Duration REPOSITORY_CHECKS = Duration.ofSeconds(30);

    /** The shortest time between two {@link IdleMark}s. */
    private static final Duration IDLE_MARKS = Duration.ofSeconds(1);

    private static final Duration RETRY_MAX = Duration.ofMinutes(10);
    private static final Duration STOP_WAIT = Duration.ofSeconds(5);

    /**
     * When the jobs run.
     *
     * @param every the time between backups
     * @param interval the time between requests for the log
     * @param keep how long every moment stays restorable; null if nothing is pruned
     * @param keepMayMeanMonths true if prunes must pass the {@link MinutesCheck}
     */
    public record Schedule(
            Duration every, Duration interval, @Nullable Duration keep, boolean keepMayMeanMonths) {

        public Schedule(Duration every, Duration interval, @Nullable Duration keep) {
            this(every, interval, keep, false);
        }
    }

    /**
     * What the last reading of the catalog showed.
     *
     * @param anchored the timeline of each group that was being archived, if a backup lies on them
     * @param growing true if no damage separates the newest period from the end of these timelines
     * @param backups the names of all backups; null if the repository is gone
     */
    private record Survey(
            BackupStatus status,
            @Nullable Map<Integer, BackupName> anchored,
            boolean growing,
            @Nullable List<BackupName> backups) {

        static final Survey GONE =
                new Survey(new BackupStatus(null, null, null, List.of(), List.of(), 0), null, false, null);
    }

    private final Destination destination;
    private final Nodes nodes;
    private final Schedule schedule;
    private final Path workDirectory;
    private final TaskContext context;
    private final Job archiving;
    private final Job backingUp;
    private final Job pruning;
    private final Job checking;
    private final Job reporting;
    private final Loop archiveLoop = new Loop("varve-backup-log", this::archive);
    private final Loop reportLoop = new Loop("varve-backup-status", this::report);

    /** Null until the repository exists and is open. */
    private volatile @Nullable Opened opened;

    private volatile @Nullable Survey survey;

    private volatile boolean held;

    /** Elapsed times; null means now. Only {@link #maintain} uses them. */
    private @Nullable Duration backupDue;

    private @Nullable Duration gapBackupDue;
    private @Nullable Duration pruneDue;
    private @Nullable Duration retryDue;
    private long archivedIndex;
    private int failures;

    private volatile @Nullable Duration verificationCheckDue;
    private volatile @Nullable Duration idleMarkDue;
    private volatile boolean surveyDue;

    /** Only {@link #check} uses these: when it is due, and the piece that its next round looks for. */
    private @Nullable Duration checkDue;

    private @Nullable PieceName expectedPiece;
    private @Nullable PieceName missingPiece;

    private record Opened(OpenRepository repository, ClusterArchiver archiver) {}

    public BackupRun(
            Destination destination,
            List<? extends BackupSource> sources,
            Schedule schedule,
            Path workDirectory,
            TaskContext context) {
        this.destination = destination;
        this.nodes = new Nodes(sources, context);
        this.schedule = schedule;
        this.workDirectory = workDirectory;
        this.context = context;
        this.archiving = new Job("Archiving the log", context);
        this.backingUp = new Job("The backup", context);
        this.pruning = new Job("Pruning", context);
        this.checking = new Job("Checking the repository", context);
        this.reporting = new Job("Reporting the status", context);
    }

    /** Runs until the thread is interrupted, and then throws {@link InterruptedIOException}. Called once. */
    public void run() throws IOException {
        archive(); // Before any backup, so that it can find a gap or a refusal.
        List<Loop> loops = List.of(archiveLoop, reportLoop);
        try {
            loops.forEach(Loop::start);
            while (true) {
                maintain();
                for (Loop loop : loops) {
                    loop.check();
                }
                context.pause()
                        .sleep(Duration.ofMillis(
                                Math.min(1_000, schedule.interval().toMillis())));
            }
        } finally {
            loops.forEach(loop -> loop.stop(STOP_WAIT));
        }
    }

    /**
     * Archives the writes that were acknowledged before this call. Called after {@link #run} has ended.
     *
     * @return the time before which all writes can be restored
     */
    public Instant finish() throws IOException {
        archiveLoop.join();
        open();
        Opened open = opened;
        Instant end = open == null ? null : open.archiver().catchUp();
        if (open != null) {
            open.repository().requireExists();
        }
        if (end != null && !isAnchored()) {
            survey();
        }
        if (open == null || end == null || !isAnchored()) {
            throw new BackupException("The log archive does not continue a complete backup.");
        }
        markIdle(open);
        return end;
    }

    private synchronized void open() throws IOException {
        OpenRepository repository = opened == null ? destination.find() : null;
        if (repository != null) {
            opened = resume(repository);
        }
    }

    private Opened resume(OpenRepository repository) throws IOException {
        return new Opened(repository, ClusterArchiver.resume(repository, destination, nodes, context));
    }

    /** True once a node has accepted the command, and the repository has accepted the node. */
    private boolean isAccepted() {
        Opened open = opened;
        return held || (open != null && open.archiver().root().hasContinued());
    }

    /** Archives one answer of each leader, and returns the time until the next one. */
    public Duration archive() throws IOException {
        if (opened == null) {
            archiving.attempt(this::open, () -> !isAccepted());
        }
        Opened open = opened;
        if (open == null || !open.archiver().hasTimeline()) {
            return schedule.interval();
        }
        archiving.attempt(() -> step(open), () -> !isAccepted());
        return open.archiver().isBehind() ? Duration.ZERO : schedule.interval();
    }

    private void step(Opened open) throws IOException {
        ClusterArchiver archiver = open.archiver();
        Long settled = archiver.settledRevision();
        archiver.step(schedule.interval());
        if (Objects.equals(settled, archiver.settledRevision()) && isDue(idleMarkDue)) {
            markIdle(open);
        }
    }

    /** Lets a restore reach the time since the last archived write. */
    private void markIdle(Opened open) throws IOException {
        ClusterArchiver archiver = open.archiver();
        Instant until = archiver.until();
        Long revision = archiver.settledRevision(); // Read second, so that it includes all writes before that time.
        Long incarnation = archiver.root().incarnation();
        if (until != null && revision != null && incarnation != null && isAnchored()) {
            open.repository().write(IdleMark.OBJECT, new IdleMark(incarnation, revision, until)::writeTo);
            idleMarkDue = after(IDLE_MARKS);
        }
    }

    /** Reports the status to the nodes, and returns the time until the next report. */
    public Duration report() throws IOException {
        boolean checked = checking.attempt(this::check, () -> false);
        Survey last = survey;
        boolean accepted = isAccepted();
        List<Attempt> attempts = Stream.of(
                        checking.lastAttempt(Attempt.Task.ARCHIVE),
                        archiving.lastAttempt(Attempt.Task.ARCHIVE),
                        backingUp.lastAttempt(Attempt.Task.BACKUP),
                        pruning.lastAttempt(Attempt.Task.PRUNE))
                .flatMap(attempt -> attempt)
                .filter(attempt -> accepted || attempt.error() != null)
                .toList();
        BackupStatus status = last != null && accepted
                ? (checked ? status(last) : last.status()).withArchivedRevision(archivedRevision(last))
                : null;
        reporting.attempt(() -> StatusReport.send(status, attempts, nodes), () -> false);
        return Collections.min(List.of(schedule.interval(), REPOSITORY_CHECKS));
    }

    /** Notices what others have done to the repository. A failed check is repeated before each report. */
    private void check() throws IOException {
        Opened open = opened;
        if (open == null || !isDue(checkDue)) {
            return;
        }
        Duration next = after(REPOSITORY_CHECKS);
        if (!open.repository().exists()) {
            forget();
            if (OpenRepository.find(destination.repository(), destination.cipher()) == null) {
                open.repository().requireExists();
            }
        }
        Lineage lineage = Lineage.read(open.repository());
        Survey last = survey;
        PieceName expected = expectedPiece;
        PieceName newest = open.archiver().root().lastPiece();
        if (open.archiver().root().isReplaced(lineage)
                || (Survey.GONE.equals(last) && !open.repository().exists())) {
            startOver();
        } else if (last != null && !lineage.names().equals(last.backups())) {
            survey();
        } else if (last != null
                && expected != null
                && !expected.equals(missingPiece)
                && !open.repository().objects().isListed(expected.object())) {
            survey();
            missingPiece = expected; // A prune deletes the last piece of an idle server.
        }
        expectedPiece = newest;
        checkDue = next;
    }

    private synchronized void forget() {
        survey = Survey.GONE;
    }

    /** Continues as a new run would. */
    private synchronized void startOver() throws IOException {
        OpenRepository repository = OpenRepository.open(destination.repository(), destination.cipher());
        Opened next = resume(repository);
        held = false;
        survey = null;
        opened = next;
    }

    /** Extends the surveyed status by what was archived since. Entries that no backup precedes restore nothing. */
    private BackupStatus status(Survey last) {
        BackupStatus status = last.status();
        Opened open = opened;
        Instant until = open == null ? null : open.archiver().until();
        if (until == null || !isAnchored(last)) {
            return status;
        }
        List<BackupStatus.Span> periods = new ArrayList<>(status.periods());
        if (last.growing()) {
            BackupStatus.Span newest = periods.removeLast();
            periods.add(new BackupStatus.Span(newest.from(), Times.later(newest.to(), until)));
        }
        return new BackupStatus(
                status.backup(),
                until,
                status.verified(),
                periods,
                status.backups(),
                status.damagedObjects(),
                status.drill(),
                null);
    }

    /** Is also reported while the repository fails, so that the nodes keep the retired shards that it lacks. */
    private @Nullable Long archivedRevision(Survey last) {
        Opened open = opened;
        return open == null || Survey.GONE.equals(last) ? null : open.archiver().settledRevision();
    }

    private @Nullable TimelineEnd position() {
        Opened open = opened;
        return open == null ? null : open.archiver().root().position();
    }

    /** Makes a backup and prunes, if they are due. */
    public void maintain() throws IOException {
        if (isDue(retryDue) && !backingUp.attempt(this::backUpIfDue, () -> !isAccepted())) {
            Duration wait = schedule.interval().multipliedBy(1L << Math.min(failures++, 16));
            retryDue = after(Collections.min(List.of(wait, RETRY_MAX, schedule.every())));
        }
        Duration keep = schedule.keep();
        Opened open = opened;
        // Pruning goes on while backups fail, since the cause may be a full repository.
        if (keep != null && open != null && isAccepted() && isDue(pruneDue)) {
            boolean pruned = pruning.attempt(() -> prune(open, keep), () -> false);
            pruneDue = after(pruned ? schedule.every() : Collections.min(List.of(RETRY_MAX, schedule.every())));
        }
    }

    private void backUpIfDue() throws IOException {
        open();
        if (survey == null) {
            survey();
            backupDue = firstBackupDue();
        } else if (surveyDue || wasVerified()) {
            survey();
        }
        boolean gap = !isAnchored() && isDue(gapBackupDue);
        if (gap) {
            survey(); // The archive may have reached a backup meanwhile.
            gap = !isAnchored();
        }
        if (gap || isDue(backupDue)) {
            backUp(gap && opened != null);
        }
        failures = 0;
    }

    /**
     * Returns whether a verification has changed its records since the last survey. Looks only now and then, and only
     * if the archive grows, because an idle server should cause few requests to the repository.
     */
    private boolean wasVerified() throws IOException {
        Opened open = opened;
        Survey last = survey;
        TimelineEnd position = position();
        long before = archivedIndex;
        archivedIndex = position == null ? before : position.last().index();
        if (open == null || last == null || archivedIndex == before || !isDue(verificationCheckDue)) {
            return false;
        }
        verificationCheckDue = after(VERIFICATION_CHECKS);
        Repository objects = open.repository().objects();
        return !Objects.equals(Verification.lastTime(objects), last.status().verified())
                || !Objects.equals(Drill.last(open.repository()), last.status().drill())
                || DamageRecord.readAll(open.repository()).size()
                        != last.status().damagedObjects();
    }

    private @Nullable Duration firstBackupDue() {
        Survey last = survey;
        Instant newest = last == null ? null : last.status().backup();
        if (newest == null) {
            return null;
        }
        Duration age =
                Duration.between(newest, context.environment().wallClock().instant());
        return after(age.isNegative() ? schedule.every() : schedule.every().minus(age));
    }

    /** @param gap true if the backup begins a timeline, and is not the first of the repository */
    private void backUp(boolean gap) throws IOException {
        Duration next = after(schedule.every());
        Opened open = opened;
        if (open != null) { // An empty place may be the mount point of a lost disk, so only a new run creates one.
            open.repository().requireExists();
        }
        BackupCreation.Result result =
                BackupCreation.create(destination, nodes.all(), workDirectory, context, this::held);
        backupDue = next;
        gapBackupDue = gap ? after(GAP_BACKUPS) : gapBackupDue;
        pruneDue = null;
        Backup backup = result.backup();
        context.progress()
                .note(String.format(
                        Locale.ROOT,
                        "Made the backup %s on %s. Copied %,d of its %,d files, %,d of %,d bytes.",
                        backup.name(),
                        backup.address(),
                        result.copiedFiles(),
                        backup.clusterFileCount(),
                        result.copiedBytes(),
                        backup.clusterSizeBytes()));
        survey();
    }

    private void held(Map<Integer, Backup> backups) throws IOException {
        open();
        Opened open = opened;
        if (open == null || !open.repository().exists()) {
            startOver();
        }
        begin(backups);
        held = true;
        // A single server keeps its log only once it is asked for it. A busy one would drop it within an interval.
        archiveLoop.wake();
    }

    private synchronized void begin(Map<Integer, Backup> backups) {
        boolean givenUp = Objects.requireNonNull(opened).archiver().begin(backups, isAnchored());
        Survey last = survey;
        if (givenUp && last != null && last.anchored() != null) {
            survey = new Survey(last.status(), null, false, last.backups());
            surveyDue = true;
        }
    }

    private void prune(Opened open, Duration keep) throws IOException {
        if (schedule.keepMayMeanMonths()) {
            MinutesCheck.check(open.repository(), keep, context);
        }
        Prune.Result result = Prune.delete(open.repository(), keep, context);
        if (!result.isEmpty()) {
            context.progress()
                    .note("The prune deleted " + count(result.backups().size(), "backup") + ", "
                            + count(result.files(), "file") + " and " + count(result.pieces(), "piece")
                            + " of the log. That freed " + count(result.sizeBytes(), "byte") + ".");
            survey();
        }
    }

    private static String count(long number, String noun) {
        return String.format(Locale.ROOT, "%,d %s%s", number, noun, number == 1 ? "" : "s");
    }

    /** Reads the catalog. That lists every piece, so it is done only when the repository has changed. */
    private synchronized void survey() throws IOException {
        Opened open = opened;
        if (open == null) {
            return;
        }
        surveyDue = true;
        Map<Integer, TimelineEnd> positions = open.archiver().positions();
        ClusterCatalog catalog = ClusterCatalog.read(open.repository());
        Restorable restorable = Restorable.of(catalog, DamageRecord.readAll(open.repository()));
        BackupStatus status = StatusReport.of(catalog, restorable);
        open.repository().requireExists();
        List<Moments> periods = restorable.periods();
        ArchiveEnds ends = new ArchiveEnds(positions);
        survey = new Survey(
                status,
                catalog.periods().stream().anyMatch(ends::extend) ? ends.timelines() : null,
                !periods.isEmpty() && ends.extend(periods.getLast()),
                catalog.root().lineage().names());
        verificationCheckDue = after(VERIFICATION_CHECKS);
        surveyDue = false;
        reportLoop.wake();
    }

    /** True if all logs are being archived, and a backup lies on their timelines. */
    private boolean isAnchored() {
        Survey last = survey;
        return last != null && isAnchored(last);
    }

    private boolean isAnchored(Survey last) {
        Opened open = opened;
        Map<Integer, BackupName> anchored = last.anchored();
        return open != null && anchored != null && open.archiver().continues(anchored);
    }

    private Duration after(Duration duration) {
        return context.elapsed().plus(duration);
    }

    private boolean isDue(@Nullable Duration due) {
        return due == null || context.hasPassed(Duration.ZERO, due);
    }
}
