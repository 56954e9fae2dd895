package dev.varve.backup.catalog;

import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.format.EntryMark;
import dev.varve.backup.format.ShardEnd;
import dev.varve.backup.format.Times;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.repository.Repository;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The names of a repository's backups, the order in which its incarnations have replaced each other, and the ends of a
 * shard. All come from one listing. Immutable.
 *
 * <p>An empty object {@code backups/accepted-NUMBER-INCARNATION} gives an incarnation its rank. Incarnations without
 * one come last, in the order of their newest backups: either there is only one, or an older version has accepted them.
 */
public final class Lineage {

    /** Clocks that differ by more than this cannot both be right. */
    static final Duration CLOCK_TOLERANCE = Duration.ofMinutes(1);

    private static final Pattern ACCEPTED = Pattern.compile("accepted-([1-9]\\d{0,8})-([0-9a-f]{16})");

    /** When each description was stored, by the repository's clock. */
    private final NavigableMap<BackupName, Instant> stored = new TreeMap<>();

    /** The highest number with which each incarnation was accepted. */
    private final Map<Long, Integer> numbers = new HashMap<>();

    /** Each incarnation replaces those before it. */
    private final List<Long> incarnations;

    private final List<ShardEnd> ends = new ArrayList<>();

    /** Takes a listing of the folder of descriptions. */
    public Lineage(List<Repository.Listed> listing) {
        for (Repository.Listed object : listing) {
            BackupName name = BackupName.parse(object.simpleName());
            ShardEnd end = ShardEnd.parse(object.simpleName());
            Matcher accepted = ACCEPTED.matcher(object.simpleName());
            if (name != null) {
                stored.put(name, object.modified());
            } else if (end != null) {
                ends.add(end);
            } else if (accepted.matches()) {
                numbers.merge(
                        HexFormat.fromHexDigitsToLong(accepted.group(2)),
                        Integer.valueOf(accepted.group(1)),
                        Math::max);
            }
        }
        Stream<Long> recorded = numbers.entrySet().stream()
                .sorted(Map.Entry.<Long, Integer>comparingByValue().thenComparing(Map.Entry.comparingByKey()))
                .map(Map.Entry::getKey);
        List<Long> newestFirst = stored.keySet().stream()
                .sorted(Comparator.comparing(this::time))
                .map(BackupName::incarnation)
                .toList()
                .reversed();
        List<Long> others = newestFirst.stream().distinct().toList().reversed();
        incarnations = Stream.concat(recorded, others.stream()).distinct().toList();
    }

    public static Lineage read(OpenRepository repository) throws IOException {
        return new Lineage(repository.objects().list(BackupName.FOLDER));
    }

    /** The names of the backups, ordered by the times in them. */
    public List<BackupName> names() {
        return List.copyOf(stored.keySet());
    }

    /** The merges that have retired this shard: at most one for each incarnation and epoch. */
    public List<ShardEnd> ends() {
        return List.copyOf(ends);
    }

    /** Returns the end of the history that has an entry; null if the repository has none. */
    public @Nullable ShardEnd end(long incarnation, EntryMark entry) {
        return ends.stream()
                .filter(end -> end.follows(incarnation, entry))
                .findAny()
                .orElse(null);
    }

    /** Returns the time of a backup, or the time at which it was stored if its node's clock was ahead. */
    public Instant time(BackupName name) {
        Instant modified = storedAt(name);
        return name.time().minus(CLOCK_TOLERANCE).isAfter(modified) ? modified : name.time();
    }

    Instant storedAt(BackupName name) {
        return stored.getOrDefault(name, name.time());
    }

    /** Returns a number that is higher for a later incarnation. An unknown one comes last. */
    public int rank(long incarnation) {
        int rank = incarnations.indexOf(incarnation);
        return rank < 0 ? incarnations.size() : rank;
    }

    /** The last incarnation that has a backup; empty if there is no backup. */
    public OptionalLong followed() {
        return stored.keySet().stream()
                .map(BackupName::incarnation)
                .distinct()
                .max(Comparator.comparingInt(this::rank))
                .map(OptionalLong::of)
                .orElse(OptionalLong.empty());
    }

    /** True if a later incarnation has a backup. */
    public boolean isReplaced(long incarnation) {
        return followed().stream().anyMatch(followed -> rank(incarnation) < rank(followed));
    }

    /** Returns the objects to write, in this order, so that an incarnation comes last; none if it does already. */
    public List<String> acceptance(long incarnation) {
        if (numbers.containsKey(incarnation) && incarnations.getLast() == incarnation) {
            return List.of();
        }
        int number = numbers.values().stream().max(Comparator.naturalOrder()).orElse(0);
        List<String> objects = new ArrayList<>();
        for (long earlier : incarnations) {
            if (!numbers.containsKey(earlier) && earlier != incarnation) {
                objects.add(object(++number, earlier));
            }
        }
        objects.add(object(number + 1, incarnation));
        return objects;
    }

    private static String object(int number, long incarnation) {
        return BackupName.FOLDER + "/accepted-" + number + "-" + BackupName.incarnationText(incarnation);
    }

    /** Returns the newest backup of the followed incarnation whose description can be read, or null. */
    public @Nullable Backup newestBackup(OpenRepository repository) throws IOException {
        return newestBackup(repository, followed());
    }

    /** Like the other method, for a shard. The root says which incarnation is followed. */
    public @Nullable Backup newestBackup(OpenRepository repository, OptionalLong followed) throws IOException {
        List<BackupName> names = stored.descendingKeySet().stream()
                .filter(name -> followed.equals(OptionalLong.of(name.incarnation())))
                .toList();
        List<BackupName> byRevision = names.stream()
                .sorted(Comparator.comparingLong(BackupName::revision).reversed())
                .toList();
        Backup furthest = firstReadable(repository, byRevision);
        if (furthest == null || furthest.name().equals(names.getFirst())) {
            return furthest;
        }
        Backup last = firstReadable(repository, names);
        return last != null && place(last).isAfter(place(furthest)) ? last : furthest;
    }

    private static @Nullable Backup firstReadable(OpenRepository repository, List<BackupName> names)
            throws IOException {
        for (BackupName name : names) {
            try {
                return repository.description(name).backup();
            } catch (DamagedObjectException e) {
                // Damage must not prevent further backups. 'backup list' and 'backup verify' report it.
            }
        }
        return null;
    }

    /** Returns the place of a backup in the history of its incarnation. */
    public Place place(Backup backup) {
        return new Place(backup.checkpoint(), time(backup.name()));
    }

    /** Returns when the last of some ordered backups was made, even if the clock of its node was wrong. */
    Instant lastTime(List<Backup> ordered) {
        BackupName last = ordered.getLast().name();
        Instant time = time(last);
        boolean behind = ordered.stream()
                .anyMatch(backup -> time(backup.name()).minus(CLOCK_TOLERANCE).isAfter(time));
        return behind ? Times.later(time, storedAt(last)) : time;
    }
}
