package dev.varve.service.journal;

import static dev.varve.service.journal.StatusMerge.reported;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.protocol.BackupOverview;
import dev.varve.protocol.BackupProgress;
import dev.varve.protocol.RepositoryStatus;
import dev.varve.protocol.RepositoryStatus.Drill;
import dev.varve.protocol.RepositoryStatus.Place;
import dev.varve.service.ServiceException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The status of each repository of backups. Its changes become events. Nothing blocks. Thread-safe. */
public final class Repositories implements Part {

    static final int REPOSITORIES_MAX = 16;
    private static final int DROPPED_MAX = 64;
    private static final String DROPPED = "@dropped";

    private static final Comparator<Entry> BY_TEXT = Comparator.comparing(Entry::line);
    private static final Comparator<Entry> BY_REPORT = Comparator.<Entry, Instant>comparing(
                    entry -> reported(entry.status))
            .thenComparing(BY_TEXT);
    private static final Comparator<Entry> OLDEST_FIRST =
            Comparator.comparing(Entry::added).thenComparing(BY_TEXT);

    /**
     * A repository, or the mark that it was dropped. The mark stops other nodes from bringing older reports back.
     *
     * @param owner the user who reported it first; {@link #DROPPED} for a mark
     */
    private record Entry(Instant added, String owner, RepositoryStatus status) {

        String line() {
            return added + " " + owner + " " + status.toJson();
        }

        static Entry parse(String line) {
            String[] words = line.split(" ", 3);
            return new Entry(Instant.parse(words[0]), words[1], RepositoryStatus.parse(words[2]));
        }
    }

    private final Events events;
    private final FailureEvents failures;
    private final Runnable changed;

    /** Oldest first. Written under this. */
    private volatile List<Entry> entries = List.of();

    /** Newest first. Written under this. */
    private volatile List<Entry> dropped = List.of();

    @GuardedBy("this")
    private @Nullable Encoded encoded;

    /** @param changed called after a report or a drop has changed the {@link #essence} */
    Repositories(Events events, Runnable changed) {
        this.events = events;
        this.failures = new FailureEvents(events);
        this.changed = changed;
    }

    public BackupOverview overview() {
        return new BackupOverview(entries.stream().map(Entry::status).toList());
    }

    /**
     * Adds the report of a command.
     *
     * @throws ServiceException if it is about one repository too many
     */
    public synchronized void report(String user, RepositoryStatus report) {
        Object before = essence();
        List<Entry> known = matches(report);
        if (known.isEmpty()
                && report.progress().equals(BackupProgress.NONE)
                && report.failures().isEmpty()
                && report.drill() == null) {
            return; // A task has succeeded before the first backup.
        }
        RepositoryStatus old = known.isEmpty()
                ? RepositoryStatus.of(report.repository(), BackupProgress.NONE)
                : known.getLast().status;
        Instant now = nextTime(Stream.concat(known.stream(), marks(report)));
        RepositoryStatus stamped = new RepositoryStatus(
                report.repository(),
                report.progress().reportedAt(now),
                report.interval(),
                report.failures(),
                report.succeeded(),
                report.drill());
        // The first report is combined, too, which leaves out unknown and repeated tasks.
        Entry entry = put(new Entry(now, user, known.isEmpty() ? after(old, stamped) : stamped));
        if (entry == null) {
            throw new ServiceException(
                    ServiceException.Kind.INVALID_ARGUMENT,
                    "the server already keeps the status of " + REPOSITORIES_MAX + " repositories; drop one that is no"
                            + " longer used, with 'varve backup drop NAME'");
        }
        if (!before.equals(essence())) {
            recordChanges(user, old, entry.status);
            changed.run();
        }
        recordLastingFailures();
    }

    /** Called now and then, since an archiver that has failed may never report again. */
    synchronized void recordLastingFailures() {
        failures.look(entries.stream().collect(Collectors.toMap(Entry::status, Entry::owner, (one, _) -> one)));
    }

    /**
     * Forgets a repository until its next report.
     *
     * @throws ServiceException if no repository has this name
     */
    public synchronized void drop(String user, String name) {
        BackupOverview overview = overview();
        Entry entry = entries.stream()
                .filter(each -> overview.name(each.status).equals(name))
                .findFirst()
                .orElseThrow(() -> new ServiceException(
                        ServiceException.Kind.INVALID_ARGUMENT,
                        "the status has no repository of this name; 'varve backup status' lists the names"));
        Instant now = nextTime(Stream.of(entry));
        mark(new Entry(
                now, DROPPED, RepositoryStatus.of(entry.status.repository(), BackupProgress.NONE.reportedAt(now))));
        events.draft("backup", "dropped")
                .by(user)
                .about(name, null)
                .record("The repository " + name + " was dropped from the status.");
    }

    /** Forgets everything, because it is about another store. */
    synchronized void clear() {
        entries = List.of();
        dropped = List.of();
        encoded = null;
    }

    private RepositoryStatus after(RepositoryStatus old, RepositoryStatus later) {
        return StatusMerge.after(old, later, events.now());
    }

    /** Returns the present time, or a time after these entries if another node's clock is ahead. */
    private Instant nextTime(Stream<Entry> earlier) {
        return Stream.concat(earlier.map(entry -> reported(entry.status).plusMillis(1)), Stream.of(events.now()))
                .max(Comparator.naturalOrder())
                .orElseThrow();
    }

    /** Returns the entries about the repository of a status, in the order of their reports. */
    private List<Entry> matches(RepositoryStatus status) {
        List<Entry> same = select(known -> StatusMerge.isSame(known, status));
        // A command that cannot open its repository knows no id, and a container has another host name each time.
        List<Entry> namesakes =
                select(known -> StatusMerge.shareLocation(known, status) && !StatusMerge.isSame(known, status));
        boolean hasId = StatusMerge.hasId(status) || same.stream().anyMatch(entry -> StatusMerge.hasId(entry.status));
        boolean likely = namesakes.size() == 1 && !(hasId && StatusMerge.hasId(namesakes.getFirst().status));
        return Stream.of(same, likely ? namesakes : List.<Entry>of())
                .flatMap(List::stream)
                .sorted(BY_REPORT)
                .toList();
    }

    private List<Entry> select(Predicate<RepositoryStatus> test) {
        return entries.stream().filter(entry -> test.test(entry.status)).toList();
    }

    private Stream<Entry> marks(RepositoryStatus status) {
        return dropped.stream().filter(mark -> StatusMerge.isSame(mark.status, status));
    }

    private boolean isDropped(Entry entry) {
        return marks(entry.status).anyMatch(mark -> !mark.added.isBefore(reported(entry.status)));
    }

    /** Returns the entry that has the news now; null if they are outdated, or if there is no room for them. */
    @GuardedBy("this")
    private @Nullable Entry put(Entry news) {
        if (isDropped(news)) {
            return null;
        }
        List<Entry> known = matches(news.status);
        List<Entry> versions =
                Stream.concat(known.stream(), Stream.of(news)).sorted(BY_REPORT).toList();
        Entry first = versions.stream().min(OLDEST_FIRST).orElseThrow();
        Entry merged = new Entry(
                first.added,
                first.owner,
                versions.stream().map(Entry::status).reduce(this::after).orElseThrow());
        List<Entry> all = new ArrayList<>(entries);
        all.removeAll(known);
        all.add(merged);
        all.sort(OLDEST_FIRST);
        entries = Retention.keep(all, REPOSITORIES_MAX, Entry::owner);
        encoded = null;
        return entries.contains(merged) ? merged : null;
    }

    @GuardedBy("this")
    private void mark(Entry mark) {
        dropped = Stream.concat(dropped.stream(), Stream.of(mark))
                .distinct()
                .sorted(OLDEST_FIRST.reversed())
                .limit(DROPPED_MAX)
                .toList();
        entries = entries.stream().filter(entry -> !isDropped(entry)).toList();
        encoded = null;
    }

    private void recordChanges(String user, RepositoryStatus old, RepositoryStatus now) {
        Place place = now.repository();
        String name = place == null ? BackupOverview.UNNAMED : place.location();
        String where = place == null ? "" : " in " + name;
        Instant backup = now.progress().backup();
        Instant before = old.progress().backup();
        if (backup != null
                && (before == null
                        || backup.isAfter(before)
                        || (!backup.equals(before) && StatusMerge.isAhead(before, events.now())))) {
            List<BackupProgress.Backup> backups = now.progress().backups();
            events.draft("backup", "made")
                    .at(backup)
                    .by(user)
                    .about(name, backups.isEmpty() ? null : backups.getLast().name())
                    .record("A backup was made" + where + ".");
        }
        failures.changed(user, old, now);
        Drill drill = now.drill();
        if (drill != null && !drill.equals(old.drill())) {
            String error = drill.error();
            events.draft("backup", error == null ? "drill" : "drill-failed")
                    .at(drill.time())
                    .by(user)
                    .about(name, error)
                    .warningIf(error != null)
                    .record("A drill of the backups" + where + (error == null ? " succeeded." : " failed: " + error));
        }
    }

    @Override
    @SuppressWarnings("exports") // Only the journal calls it.
    public synchronized Encoded encoded() {
        if (encoded == null) {
            StringBuilder text = new StringBuilder();
            Stream.concat(dropped.stream(), entries.stream()).forEach(entry -> text.append(entry.line()));
            encoded = new Encoded(text.toString().getBytes(UTF_8));
        }
        return encoded;
    }

    @Override
    public void merge(byte[] bytes) {
        List<Entry> others = new String(bytes, UTF_8).lines().map(Entry::parse).toList();
        synchronized (this) {
            for (Entry other : others) {
                if (other.owner.equals(DROPPED)) {
                    mark(other);
                } else {
                    var _ = put(other);
                }
            }
        }
    }

    /** Leaves out the times that a running archiver advances with each report. */
    @Override
    public Object essence() {
        return List.of(
                dropped,
                entries.stream()
                        .map(Entry::status)
                        .map(status -> Arrays.asList(
                                status.repository(),
                                status.progress().backup(),
                                Objects.isNull(status.progress().archive()),
                                status.progress().verified(),
                                status.progress().periods().stream()
                                        .map(BackupProgress.Period::from)
                                        .toList(),
                                status.progress().backups(),
                                status.progress().damagedObjects(),
                                status.interval(),
                                status.failures(),
                                status.drill()))
                        .toList());
    }
}
