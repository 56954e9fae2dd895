package dev.varve.backup.restore;

import dev.varve.backup.catalog.Track;
import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.format.ShardEnd;
import dev.varve.protocol.ShownKey;
import dev.varve.sequencer.copy.RangeCopy;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sequencer.shards.RestoredRow;
import dev.varve.sequencer.shards.Trim;
import dev.varve.storage.KeyRange;
import dev.varve.storage.engine.StoreRestore;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.Frames;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Builds the store of a shard that is younger than the archive, from the groups that had its keys then. Any number of
 * splits and merges may lie in between.
 *
 * <p>The archive that ends first becomes the store, and gives it its time. The others are replayed one at a time, and
 * their keys are copied. So the later archive wins where two have a key. Used once.
 */
final class ShardAssembly {

    private final ShardArchives archives;
    private final Descriptor wanted;
    private final int level;

    /** The groups that have an archive. */
    private final Set<Integer> archived;

    private final SortedSet<Integer> used = new TreeSet<>();
    private List<KeyRange> missing;

    /** @param level that of the cluster */
    ShardAssembly(ShardArchives archives, Descriptor wanted, int level) {
        this.archives = archives;
        this.wanted = wanted;
        this.level = level;
        this.archived = archives.newest().stream().map(Track::shard).collect(Collectors.toSet());
        this.missing = List.of(wanted.range());
    }

    /** Returns the groups from which {@link #stage} has taken keys. */
    List<Integer> used() {
        return List.copyOf(used);
    }

    /**
     * Stages the store, and returns the earliest end of its archives.
     *
     * @param present the shards that the cluster has now
     * @throws BackupException if no archive has a part of the range
     */
    RestoredMoment stage(List<Descriptor> present) throws IOException {
        Deque<Integer> groups = new ArrayDeque<>(candidates(present));
        while (!groups.isEmpty()) {
            int group = groups.removeFirst();
            try (ReplayedStore first = archives.replay(group)) {
                StoreRestore store = first.store();
                KeyRange keys = take(group, store);
                if (keys != null) {
                    RestoredMoment end = archives.end(group, store);
                    adopt(store, keys);
                    for (int other : groups) {
                        copy(other, store);
                    }
                    if (!missing.isEmpty()) {
                        throw incomplete();
                    }
                    archives.stage(store, wanted.id());
                    return end;
                }
            }
            archives.discard(group);
        }
        throw incomplete();
    }

    /** Returns the groups that may have wanted keys, by the ends of their archives. Only a replay tells for certain. */
    private List<Integer> candidates(List<Descriptor> present) throws IOException {
        if (archived.size() == 1) { // The archive ends before shards were enabled.
            return List.of(Descriptor.ROOT);
        }
        List<Integer> shards = archives.newest().stream()
                .filter(track -> track.shard() != Descriptor.ROOT && !isContinued(track))
                .sorted(Comparator.comparingLong(Track::settledRevision))
                .map(Track::shard)
                .toList();
        Map<Integer, Descriptor> known = new HashMap<>();
        present.forEach(shard -> known.put(shard.id(), shard));
        if (!known.keySet().containsAll(shards)) {
            formerShards().forEach(shard -> known.putIfAbsent(shard.id(), shard));
        }
        return shards.stream().filter(shard -> mayHaveKeys(known.get(shard))).toList();
    }

    private boolean isContinued(Track track) {
        ShardEnd end = track.catalog()
                .lineage()
                .end(track.first().incarnation(), track.first().checkpoint());
        return end != null && archived.contains(end.merged());
    }

    /** Returns the shards in the archive of the root. They only save downloads, so damage there costs no key. */
    private List<Descriptor> formerShards() throws IOException {
        List<byte[]> rows = List.of();
        try (ReplayedStore root = archives.replay(Descriptor.ROOT)) {
            rows = SystemTable.SHARDS.values(root.store().state());
        } catch (DamagedObjectException e) {
            archives.progress().note("Warning: " + e.getMessage() + " The restore looks for the keys in more shards.");
        }
        archives.discard(Descriptor.ROOT);
        return rows.stream().map(RestoredRow::descriptorIn).toList();
    }

    /** The descriptor may be newer than the archive, which then still has the keys of the last children. */
    private boolean mayHaveKeys(@Nullable Descriptor shard) {
        return shard == null
                || shard.lastRange().overlaps(wanted.range())
                || shard.children().stream()
                        .anyMatch(child ->
                                !archived.contains(child.id()) && child.range().overlaps(wanted.range()));
    }

    /** Returns the wanted keys of a replayed group, or null. The store of a retired shard still has its keys. */
    private @Nullable KeyRange take(int group, StoreRestore store) throws IOException {
        Descriptor own = ShardArchives.own(group, store);
        Merge merge = own.mergedInto();
        KeyRange keys = wanted.clip(own.lastRange());
        if (keys.isEmpty() || (merge != null && archived.contains(merge.merged()))) {
            return null;
        }
        used.add(group);
        missing = missing.stream()
                .flatMap(part -> Descriptor.difference(part, keys).stream())
                .toList();
        return keys;
    }

    /** Turns the store of another group into that of the wanted shard. */
    private void adopt(StoreRestore store, KeyRange keys) throws IOException {
        // The store may still have the rows of the root, so it is trimmed like the first shard.
        FrameEncoder frames =
                Trim.addTo(new FrameEncoder(0), new Descriptor(wanted.id(), 0, keys, Descriptor.ROOT, List.of()));
        // These writes have ended before the shard began. The row of a frozen source would freeze it.
        SystemTable.PREPARED.delete(frames);
        // Feeds take the revision of the parent's row for the start of the shard. A copy could lift it beyond that.
        if (wanted.parent() > Descriptor.ROOT
                && store.state().entry(Frames.SYSTEM, Descriptor.key(wanted.parent()), false) == null) {
            Descriptor.unknown(wanted.parent()).addTo(frames);
        }
        store.amend(Descriptor.standIn(wanted.id(), wanted.range()).addTo(frames));
    }

    private void copy(int group, StoreRestore target) throws IOException {
        try (ReplayedStore source = archives.replay(group)) {
            KeyRange keys = take(group, source.store());
            if (keys != null) {
                archives.progress().note("Copying the keys of shard " + group + ".");
                RangeCopy.run(source.store().state(), keys, target, level);
            }
        }
        archives.discard(group);
    }

    private BackupException incomplete() {
        String ranges = missing.stream().map(ShardAssembly::describe).collect(Collectors.joining(", and "));
        return new BackupException("No archive has the keys of shard " + archives.shard() + " " + ranges
                + ". If the record of a split or merge is lost, 'varve backup verify' recreates it. Otherwise run 'varve"
                + " shards recover " + archives.shard() + " --from NODE --empty', and put the keys of an earlier moment"
                + " back with 'varve restore --into'.");
    }

    private static String describe(KeyRange keys) {
        byte[] start = Descriptor.start(keys);
        byte[] end = keys.end();
        return "from " + (start.length == 0 ? "the first key" : quoted(start))
                + (end == null ? " on" : " to below " + quoted(end));
    }

    private static String quoted(byte[] key) {
        return "'" + ShownKey.shortened(key).toString().replaceAll("\\p{C}", "?") + "'";
    }
}
