package dev.varve.backup.catalog;

import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.format.EntryMark;
import dev.varve.backup.format.Piece;
import dev.varve.backup.format.PieceName;
import dev.varve.backup.repository.OpenRepository;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** Joins backups and pieces to periods, in one pass over the names of each timeline. */
final class PeriodSearch {

    private static final Comparator<Backup> BY_INDEX = Comparator.comparingLong(
                    (Backup backup) -> backup.checkpoint().index())
            .thenComparing(Backup::name);

    private final OpenRepository repository;
    private final Set<String> without;
    private final List<DamagedObjectException> damage;
    private final List<Period> periods = new ArrayList<>();

    /** The periods before each backup was given to one timeline. */
    private final List<Period> overlapping = new ArrayList<>();

    /** The pieces since the last gap. */
    private final List<PieceGroup> groups = new ArrayList<>();

    /** The backups that lie on these pieces. */
    private final List<Backup> joined = new ArrayList<>();

    private final Set<Backup> unplaced = new LinkedHashSet<>();

    /**
     * @param without objects to ignore
     * @param damage receives the damaged pieces
     */
    PeriodSearch(OpenRepository repository, Set<String> without, List<DamagedObjectException> damage) {
        this.repository = repository;
        this.without = without;
        this.damage = damage;
    }

    /** Returns the periods, in any order. Called once. */
    List<Period> find(List<Backup> backups) throws IOException {
        // After a reset to an old copy, or with two archivers, a backup can lie on two timelines. It belongs to the
        // newest one that had begun when it was made. Only if there is none does it join a later one.
        Set<Backup> free = new LinkedHashSet<>(backups);
        Map<Period, List<Backup>> owned = new HashMap<>();
        for (Timeline timeline : Timeline.list(repository.objects()).reversed()) {
            int known = periods.size();
            scan(timeline, backups);
            for (Period period : periods.subList(known, periods.size())) {
                List<Backup> own =
                        madeSinceStart(period).stream().filter(free::contains).toList();
                own.forEach(free::remove);
                owned.put(period, own);
            }
        }
        overlapping.addAll(periods);
        periods.replaceAll(period -> withoutOthers(period, Set.copyOf(owned.getOrDefault(period, List.of())), free));
        periods.forEach(period -> period.backups().forEach(free::remove));
        Map<List<Object>, List<Backup>> sameState = free.stream()
                .collect(Collectors.groupingBy(
                        backup -> List.of(backup.incarnation(), backup.checkpoint()),
                        LinkedHashMap::new,
                        Collectors.toList()));
        for (List<Backup> same : sameState.values()) {
            periods.add(new Period(same, List.of()));
            overlapping.add(periods.getLast());
        }
        return periods;
    }

    /** The same periods, each with all backups that lie on it. */
    List<Period> overlapping() {
        return overlapping;
    }

    /** The backups whose checkpoint is in a piece that could not be read. */
    List<Backup> unplaced() {
        return List.copyOf(unplaced);
    }

    /** Returns the backups of a period that were made since its timeline began. */
    private static List<Backup> madeSinceStart(Period period) {
        BackupName timeline = Objects.requireNonNull(period.timeline());
        return period.backups().stream()
                .filter(backup -> backup.name().compareTo(timeline) >= 0)
                .toList();
    }

    /** Leaves out the backups that belong to another timeline, unless the period would begin later without them. */
    private static Period withoutOthers(Period period, Set<Backup> own, Set<Backup> free) {
        Predicate<Backup> belongs = backup -> own.contains(backup) || free.contains(backup);
        long start = period.backups().stream()
                .filter(belongs)
                .mapToLong(backup -> backup.checkpoint().index())
                .min()
                .orElse(Long.MAX_VALUE);
        return new Period(
                period.backups().stream()
                        .filter(belongs.or(backup -> backup.checkpoint().index() < start))
                        .toList(),
                period.groups());
    }

    private void scan(Timeline timeline, List<Backup> backups) throws IOException {
        Deque<Backup> ahead = backups.stream()
                .filter(backup -> backup.incarnation() == timeline.name().incarnation())
                .sorted(BY_INDEX)
                .collect(Collectors.toCollection(ArrayDeque::new));
        for (long group : timeline.groups()) {
            for (StoredPiece piece : timeline.pieces(group)) {
                if ((without.isEmpty() || !without.contains(piece.name().object())) && add(piece)) {
                    join(piece.name(), ahead);
                }
            }
        }
        endPeriod();
    }

    /** Returns false if the piece only repeats entries. */
    private boolean add(StoredPiece piece) {
        PieceName name = piece.name();
        if (!groups.isEmpty()) {
            PieceGroup last = groups.getLast();
            if (name.lastIndex() <= last.last().lastIndex()) {
                return false;
            }
            if (name.firstIndex() > last.last().lastIndex() + 1) {
                endPeriod();
            } else if (name.group() == last.last().group()) {
                groups.set(
                        groups.size() - 1,
                        new PieceGroup(
                                last.firstIndex(), name, last.count() + 1, last.sizeBytes() + piece.sizeBytes()));
                return true;
            }
        }
        groups.add(new PieceGroup(name.firstIndex(), name, 1, piece.sizeBytes()));
        return true;
    }

    /** Takes the backups up to the end of a piece from the queue, and keeps those that the piece continues. */
    private void join(PieceName name, Deque<Backup> ahead) throws IOException {
        Piece piece = null;
        while (!ahead.isEmpty() && ahead.getFirst().checkpoint().index() <= name.lastIndex()) {
            Backup backup = ahead.removeFirst();
            EntryMark checkpoint = backup.checkpoint();
            if (checkpoint.index() < name.firstIndex() - 1) {
                continue;
            }
            try {
                piece = piece == null ? repository.piece(name) : piece;
            } catch (DamagedObjectException e) {
                if (!e.isMissing()
                        && damage.stream().noneMatch(known -> known.object().equals(e.object()))) {
                    damage.add(e);
                }
                unplaced.add(backup);
                if (checkpoint.index() == name.lastIndex()) { // The next piece has the same mark.
                    ahead.addFirst(backup);
                    return;
                }
                continue;
            }
            if (piece.mark(checkpoint.index()).matches(checkpoint)) {
                joined.add(backup);
            }
        }
    }

    private void endPeriod() {
        if (!joined.isEmpty()) {
            periods.add(new Period(joined, groups));
        }
        joined.clear();
        groups.clear();
    }
}
