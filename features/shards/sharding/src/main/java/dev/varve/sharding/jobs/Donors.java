package dev.varve.sharding.jobs;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sharding.replicas.Survivor;
import dev.varve.storage.KeyRange;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;

/**
 * The replicas of older shards that have keys of one range. The shards that have had a key have ascending ids, so the
 * choice among them needs no history of splits and merges. Not thread-safe.
 */
final class Donors {

    /** Some keys, and the replica with their latest state. */
    record Part(KeyRange keys, Survivor donor) {}

    /** @param rank higher for a later state of the keys */
    private record Offer(KeyRange keys, Survivor replica, long rank) {}

    private final KeyRange keys;
    private final Comparator<Offer> bestFirst;
    private final List<Offer> offers = new ArrayList<>();

    /** @param preferred the node that is chosen if several have equal logs */
    Donors(KeyRange keys, String preferred) {
        this.keys = keys;
        this.bestFirst = Comparator.comparingLong(Offer::rank)
                .thenComparing(Offer::replica, Survivor.BY_LOG)
                .thenComparing(offer -> offer.replica.node().equals(preferred))
                .reversed();
    }

    /** Adds a replica with its own keys. Those that an unapplied split gives away are as of that split. */
    void add(Survivor replica) {
        long rank = 2L * replica.descriptor().id();
        offer(replica.last().lastRange(), replica, rank);
        Merge merge = replica.last().mergedInto();
        for (Descriptor.Child child : replica.last().children()) { // Each split ends the writes of other keys.
            if (replica.unappliedChildren().contains(child.id())
                    && replica.descriptor().has(child.range())
                    && (merge == null || merge.merged() != child.id())) {
                offer(child.range(), replica, rank);
            }
        }
        offer(replica.descriptor().lastRange(), replica, rank);
    }

    /** Adds the target of a merge with the keys of both partners. Only the merged shard has later writes. */
    void addTarget(Survivor replica, int merged) {
        offer(replica.last().storedRange(), replica, 2L * merged - 1);
    }

    private void offer(KeyRange range, Survivor replica, long rank) {
        if (range.overlaps(keys)) {
            offers.add(new Offer(Descriptor.intersection(keys, range), replica, rank));
            offers.sort(bestFirst); // Stable, so the end of a log goes before its start.
        }
    }

    /** Returns the parts of the range that have a donor, in the order of keys. */
    List<Part> parts() {
        List<Part> parts = new ArrayList<>();
        List<KeyRange> open = List.of(keys);
        for (Offer offer : offers) {
            for (KeyRange range : open) {
                if (range.overlaps(offer.keys)) {
                    parts.add(new Part(Descriptor.intersection(range, offer.keys), offer.replica));
                }
            }
            open = without(open, offer.keys);
        }
        parts.sort(Comparator.comparing(part -> Descriptor.start(part.keys), Arrays::compareUnsigned));
        return parts;
    }

    /** Returns whether each key has a donor. */
    boolean haveAll() {
        List<KeyRange> open = List.of(keys);
        for (Offer offer : offers) {
            open = without(open, offer.keys);
        }
        return open.isEmpty();
    }

    static List<KeyRange> without(List<KeyRange> ranges, KeyRange taken) {
        return ranges.stream()
                .flatMap(range -> Descriptor.difference(range, taken).stream())
                .toList();
    }

    /** Returns the donors of all parts, by ascending ids of their shards. */
    List<Survivor> replicas() {
        return parts().stream()
                .map(Part::donor)
                .distinct()
                .sorted(Comparator.comparingInt(replica -> replica.descriptor().id()))
                .toList();
    }
}
