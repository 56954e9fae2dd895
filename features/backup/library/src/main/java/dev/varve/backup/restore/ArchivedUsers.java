package dev.varve.backup.restore;

import dev.varve.backup.catalog.Catalog;
import dev.varve.backup.catalog.ClusterCatalog;
import dev.varve.backup.catalog.Period;
import dev.varve.backup.catalog.StoredPiece;
import dev.varve.backup.catalog.Timeline;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.format.Description;
import dev.varve.backup.format.PieceName;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.UserRows;
import dev.varve.storage.log.LogEntry;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Reads the last rows of users that a repository has after a restored moment.
 *
 * <p>A <em>history</em> is a sequence of periods that continue each other, with or without gaps. A restore, a recovery
 * and a reset to an old disk each begin a new one, which can lack a removal. So the end of each history is read: from
 * its newest readable backup, and the pieces after it. Each change is a whole row, so pieces count also after a gap.
 */
final class ArchivedUsers {

    private final Catalog catalog;
    private final ReplayedStore replayed;
    private final ProgressListener progress;
    private final List<SortedMap<byte[], byte[]>> ends = new ArrayList<>();
    private boolean complete = true;
    private boolean reading;

    /** An object that was skipped, although another attempt may read it. */
    private @Nullable DamagedObjectException unreadable;

    /** The rows after an entry, or after its first writes. */
    private static final class State {
        final SortedMap<byte[], byte[]> rows;
        final long startRevision;
        long index;

        State(SortedMap<byte[], byte[]> rows, long index, long revision) {
            this.rows = new TreeMap<>(rows);
            this.index = index;
            this.startRevision = revision;
        }
    }

    private ArchivedUsers(Catalog catalog, ReplayedStore replayed, ProgressListener progress) {
        this.catalog = catalog;
        this.replayed = replayed;
        this.progress = progress;
    }

    /**
     * @param catalog that of the root
     * @param period the period that has the moment
     * @param then the rows at the moment
     */
    static ArchivedUsers read(
            Catalog catalog,
            Period period,
            RestoredMoment moment,
            SortedMap<byte[], byte[]> then,
            ReplayedStore replayed,
            ProgressListener progress)
            throws IOException {
        ArchivedUsers users = new ArchivedUsers(catalog, replayed, progress);
        List<Period> all = catalog.periods();
        List<List<Period>> histories = histories(all.subList(all.indexOf(period), all.size()));
        for (int i = 0; i < histories.size(); i++) {
            State start = i == 0 ? new State(then, moment.index(), moment.revision()) : null;
            users.readEnd(histories.get(i), start);
        }
        for (DamagedObjectException damage : catalog.damage()) {
            BackupName name = BackupName.parse(damage.object().replaceFirst(".*/", ""));
            if (name != null && name.time().isAfter(all.getLast().to())) {
                users.complete = false;
                users.skip(damage);
            }
        }
        DamagedObjectException unreadable = users.unreadable;
        if (unreadable != null && !users.complete) {
            throw new BackupException(
                    unreadable.getMessage() + " It may have later removals of users and secrets. Repeat the command."
                            + " If the error stays, give --old-users to restore the users as they were.",
                    unreadable);
        }
        return users;
    }

    /** The rows at the end of each history, oldest first. */
    List<SortedMap<byte[], byte[]>> ends() {
        return ends;
    }

    /** False if a gap or damage may hide a change. */
    boolean isComplete() {
        return complete;
    }

    private static List<List<Period>> histories(List<Period> periods) {
        List<List<Period>> histories = new ArrayList<>();
        for (Period period : periods) {
            if (histories.isEmpty() || !continues(period, histories.getLast().getLast())) {
                histories.add(new ArrayList<>());
            }
            histories.getLast().add(period);
        }
        return histories;
    }

    private static boolean continues(Period period, Period earlier) {
        return period.incarnation() == earlier.incarnation()
                && epoch(period) == epoch(earlier)
                && period.lastIndex() >= earlier.lastIndex();
    }

    private static int epoch(Period period) {
        return period.backups().getLast().checkpoint().epoch();
    }

    /** @param moment null unless the history begins with the restored moment */
    private void readEnd(List<Period> history, @Nullable State moment) throws IOException {
        for (int i = history.size() - 1; i >= 0; i--) {
            for (Backup backup : history.get(i).backups().reversed()) {
                State state = moment == null || backup.checkpoint().index() > moment.index ? stateOf(backup) : null;
                if (state != null) {
                    follow(history.subList(i, history.size()), state);
                    return;
                }
            }
        }
        if (moment == null) {
            complete = false;
        } else {
            follow(history, moment);
        }
    }

    /** Returns null if the backup is damaged. */
    private @Nullable State stateOf(Backup backup) throws IOException {
        begin();
        try {
            Description description = catalog.repository().description(backup.name());
            return new State(
                    replayed.rowsOf(catalog.repository(), description, SystemTable.USERS, progress),
                    backup.checkpoint().index(),
                    backup.revision());
        } catch (DamagedObjectException e) {
            skip(e);
            return null;
        }
    }

    private void skip(DamagedObjectException damage) {
        if (damage.isUnreadable()) {
            unreadable = damage;
        }
    }

    /** Applies the pieces of some periods, and those of later timelines whose backup is lost or was not finished. */
    private void follow(List<Period> periods, State state) throws IOException {
        Period last = periods.getLast();
        for (BackupName name : timelines(periods)) {
            follow(new Timeline(catalog.repository().objects(), name), null, state);
        }
        complete &= state.index >= last.lastIndex();
        if (last.equals(catalog.periods().getLast())) {
            Set<BackupName> anchored = timelines(catalog.periods());
            boolean wasComplete = complete;
            for (Timeline timeline : Timeline.list(catalog.repository().objects())) {
                if (timeline.name().incarnation() == last.incarnation() && !anchored.contains(timeline.name())) {
                    follow(timeline, last, state);
                }
            }
            // With shards each backup stores a short timeline first. An unfinished one does not extend the repository.
            complete |= wasComplete && ClusterCatalog.hasShards(catalog.repository());
        }
        ends.add(state.rows);
    }

    private static Set<BackupName> timelines(List<Period> periods) {
        return periods.stream()
                .map(Period::timeline)
                .filter(Objects::nonNull)
                .collect(Collectors.toCollection(LinkedHashSet::new));
    }

    /** @param after if it is given, only pieces that end later count. Others may be of an abandoned history */
    private void follow(Timeline timeline, @Nullable Period after, State state) throws IOException {
        List<Long> groups = timeline.groups();
        for (int i = 0; i < groups.size(); i++) {
            if (i + 1 < groups.size() && groups.get(i + 1) <= state.index) {
                continue;
            }
            for (StoredPiece piece : timeline.pieces(groups.get(i))) {
                PieceName name = piece.name();
                boolean isNew = name.lastIndex() > state.index // A restore can end within an entry.
                        || (name.lastIndex() == state.index && name.lastRevision() > state.startRevision);
                if (isNew && (after == null || name.until().isAfter(after.to()))) {
                    apply(piece, state);
                }
            }
        }
    }

    private void apply(StoredPiece piece, State state) throws IOException {
        PieceName name = piece.name();
        ClusterLevel.check(name.level(), "the archived log");
        begin();
        try {
            for (LogEntry entry : catalog.repository().piece(name).entries()) {
                apply(entry, state);
            }
            complete &= name.firstIndex() <= state.index + 1;
            state.index = name.lastIndex();
        } catch (DamagedObjectException e) {
            complete = false;
            skip(e);
        }
        progress.advance(piece.sizeBytes());
    }

    private static void apply(LogEntry entry, State state) throws IOException {
        long revision = entry.firstRevision() - 1;
        FrameCursor frames = FrameCursor.plain(entry.payload());
        while (frames.next()) {
            revision = frames.revisionAfter(revision);
            if (revision <= state.startRevision || !UserRows.changedBy(frames)) {
                continue;
            }
            byte[] key = frames.key();
            byte[] value = frames.originalValue();
            switch (frames.kind()) {
                case FrameKind.PUT -> state.rows.put(key, value);
                case FrameKind.DELETE -> state.rows.remove(key);
                default ->
                    state.rows
                            .tailMap(key)
                            .keySet()
                            .removeIf(row -> value.length == 0 || Arrays.compareUnsigned(row, value) < 0);
            }
        }
    }

    private void begin() throws IOException {
        Pause.checkInterrupt();
        if (!reading) {
            reading = true;
            progress.begin("Looking for later changes of users", -1, ProgressListener.Unit.BYTES);
        }
    }
}
