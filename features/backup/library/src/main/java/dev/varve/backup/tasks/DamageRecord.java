package dev.varve.backup.tasks;

import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.format.PieceName;
import dev.varve.backup.format.ShardFolder;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.repository.Repository;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The objects that a verification has found damaged or missing. Each has a mark: an empty object whose name says which
 * one it is. So commands that run at the same time cannot overwrite each other's changes of other marks.
 */
public final class DamageRecord {

    /** Stands for the unknown parts in the name of a gap, {@code log/TIMELINE/any/FIRST-LAST-any}. */
    static final String ANY = "any";

    private static final Pattern GAP = Pattern.compile("(.+)/" + ANY + "/\\d+-(\\d{1,18})-" + ANY);

    private DamageRecord() {}

    /** Returns the names of the marked objects. */
    public static Set<String> read(Repository repository) throws IOException {
        Set<String> objects = new TreeSet<>();
        for (Repository.Listed mark : repository.list(Repository.DAMAGED)) {
            if (mark.simpleName().matches("(files|backups|log)_[\\w.-]+")) {
                objects.add(mark.simpleName().replace('_', '/'));
            }
        }
        return objects;
    }

    /** Returns the whole names of the marked objects of all groups. */
    public static Set<String> readAll(OpenRepository repository) throws IOException {
        Set<String> paths = read(repository.objects());
        for (int shard : repository.shards()) {
            read(repository.shard(shard).objects()).forEach(object -> paths.add(ShardFolder.path(shard, object)));
        }
        return paths;
    }

    /** Returns the backups that need one of these objects, or whose shards do, oldest first. */
    public static List<BackupName> spoiled(OpenRepository repository, Set<String> paths) throws IOException {
        Set<BackupName> spoiled = new TreeSet<>(spoiledInGroup(repository, ShardFolder.objects(0, paths)));
        Map<Integer, List<BackupName>> ofShards = new HashMap<>();
        for (int shard : paths.isEmpty() ? List.<Integer>of() : repository.shards()) {
            ofShards.put(shard, spoiledInGroup(repository.shard(shard), ShardFolder.objects(shard, paths)));
        }
        for (BackupName name : ofShards.isEmpty() ? List.<BackupName>of() : repository.backupNames()) {
            try {
                repository.description(name).backup().shards().forEach((shard, part) -> {
                    if (paths.contains(ShardFolder.path(shard, part.object()))
                            || ofShards.getOrDefault(shard, List.of()).contains(part)) {
                        spoiled.add(name);
                    }
                });
            } catch (DamagedObjectException e) {
                // It is spoiled already, or a prune has just deleted it.
            }
        }
        return List.copyOf(spoiled);
    }

    private static List<BackupName> spoiledInGroup(OpenRepository repository, Set<String> objects) throws IOException {
        List<BackupName> spoiled = new ArrayList<>();
        for (BackupName name : objects.isEmpty() ? List.<BackupName>of() : repository.backupNames()) {
            try {
                if (objects.contains(name.object())
                        || repository.description(name).files().stream()
                                .anyMatch(file -> objects.contains(file.object()))) {
                    spoiled.add(name);
                }
            } catch (DamagedObjectException e) {
                if (!e.isMissing()) { // Otherwise a prune has just deleted it.
                    spoiled.add(name);
                }
            }
        }
        return spoiled;
    }

    /** Returns those of these objects that are gaps of a timeline, and end at or before an index. */
    static List<String> gaps(Set<String> objects, BackupName timeline, long lastIndex) {
        return objects.stream()
                .map(GAP::matcher)
                .filter(gap -> gap.matches()
                        && gap.group(1).equals(PieceName.folder(timeline))
                        && Long.parseLong(gap.group(2)) <= lastIndex)
                .map(Matcher::group)
                .toList();
    }

    /** Marks exactly these objects. */
    static void replace(Repository repository, Set<String> objects) throws IOException {
        Set<String> old = read(repository);
        for (String object : objects) {
            if (!old.remove(object)) {
                repository.put(mark(object), out -> {});
            }
        }
        remove(repository, old);
    }

    /** Deletes the marks of these objects. */
    static void remove(Repository repository, Collection<String> objects) throws IOException {
        if (!objects.isEmpty()) {
            repository.deleteAll(objects.stream().map(DamageRecord::mark).toList());
        }
    }

    private static String mark(String object) {
        return Repository.DAMAGED + "/" + object.replace('/', '_');
    }
}
