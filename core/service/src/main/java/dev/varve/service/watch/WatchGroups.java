package dev.varve.service.watch;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.Change;
import dev.varve.storage.Event;
import dev.varve.storage.KeyRange;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentNavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The watches that keep up, by their prefixes or keys. Finding those of a key takes a search for each prefix of the key
 * that is watched, however many others there are.
 *
 * <p>Thread safety: watches are added and removed one at a time; any thread may search meanwhile.
 */
final class WatchGroups {

    private final ConcurrentNavigableMap<byte[], Group> ofPrefixes =
            new ConcurrentSkipListMap<>(Arrays::compareUnsigned);
    private final Map<byte[], Group> ofKeys = new ConcurrentSkipListMap<>(Arrays::compareUnsigned);
    private final AtomicInteger count = new AtomicInteger();

    /** The number of watches of each tenant. */
    private final Map<Tenant, Integer> tenants = new ConcurrentHashMap<>();

    /** The watches of one prefix, or of one key. */
    static final class Group {

        private final KeyRange keys;
        private final Set<Watch> watches = ConcurrentHashMap.newKeySet(1);

        /** The group gets the writes that have a higher commit revision. For the feeder's thread. */
        long from;

        private Group(KeyRange keys) {
            this.keys = keys;
        }

        KeyRange keys() {
            return keys;
        }

        Set<Watch> watches() {
            return watches;
        }
    }

    /** Returns the group that has the keys of a watch, or null. */
    @Nullable
    Group of(Watch watch) {
        return groupsLike(watch).get(Descriptor.start(watch.keys()));
    }

    private Map<byte[], Group> groupsLike(Watch watch) {
        return watch.keys().isOneKey() ? ofKeys : ofPrefixes;
    }

    private Stream<Group> groups() {
        return Stream.concat(ofPrefixes.values().stream(), ofKeys.values().stream());
    }

    /** Returns the keys of all groups. */
    Stream<KeyRange> keys() {
        return groups().map(Group::keys);
    }

    Group add(Watch watch) {
        Group group = groupsLike(watch).computeIfAbsent(Descriptor.start(watch.keys()), _ -> new Group(watch.keys()));
        if (group.watches.add(watch)) {
            count.incrementAndGet();
            tenants.merge(watch.tenant(), 1, Integer::sum);
        }
        return group;
    }

    void remove(Watch watch) {
        Group group = of(watch);
        if (group != null && group.watches.remove(watch)) {
            count.decrementAndGet();
            tenants.computeIfPresent(watch.tenant(), (tenant, watches) -> watches == 1 ? null : watches - 1);
            if (group.watches.isEmpty()) {
                groupsLike(watch).remove(Descriptor.start(watch.keys()));
            }
        }
    }

    int count() {
        return count.get();
    }

    /** The number of tenants who have a watch here. */
    int tenants() {
        return tenants.size();
    }

    List<Watch> all() {
        List<Watch> all = new ArrayList<>();
        groups().forEach(group -> all.addAll(group.watches));
        return all;
    }

    /** True if a watch reports the changes of a key. */
    boolean isWatched(byte[] key) {
        boolean[] found = new boolean[1];
        forEachOf(key, group -> found[0] = true);
        return found[0];
    }

    /** Finds the groups that some changes concern, each once. */
    void forEach(List<Event> changes, Consumer<Group> found) {
        if (changes.size() == 1) {
            forEachOf(changes.getFirst(), found);
            return;
        }
        Set<Group> all = new LinkedHashSet<>();
        changes.forEach(change -> forEachOf(change, all::add));
        all.forEach(found);
    }

    /** Finds the groups that a change concerns. */
    void forEachOf(Event event, Consumer<Group> found) {
        switch (event) {
            case Event.Plain plain -> forEachOf(plain.change(), found);
            case Event.Head head -> forEachOf(head.key(), found);
            case Event.Message _ -> {}
        }
    }

    private void forEachOf(Change change, Consumer<Group> found) {
        switch (change) {
            case Change.Put put -> forEachOf(put.key(), found);
            case Change.Delete delete -> forEachOf(delete.key(), found);
            case Change.Expire expire -> forEachOf(expire.key(), found);
            case Change.DeleteRange deleted ->
                groups().filter(group -> group.keys.overlaps(deleted.range())).forEach(found);
        }
    }

    /**
     * Finds the group of the key, and those whose prefix begins it, the longest first. All prefixes of the key that are
     * watched lie before it, and each begins whatever lies between it and the key.
     */
    private void forEachOf(byte[] key, Consumer<Group> found) {
        Group own = ofKeys.get(key);
        if (own != null) {
            found.accept(own);
        }
        Map.Entry<byte[], Group> entry = ofPrefixes.floorEntry(key);
        while (entry != null) {
            byte[] prefix = entry.getKey();
            int common = Arrays.mismatch(key, prefix);
            if (common < 0 || common == prefix.length) {
                found.accept(entry.getValue());
                entry = ofPrefixes.lowerEntry(prefix);
            } else {
                entry = ofPrefixes.floorEntry(Arrays.copyOf(key, common));
            }
        }
    }
}
