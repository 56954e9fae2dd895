package dev.varve.redis;

import dev.varve.redis.streams.Group;
import dev.varve.redis.streams.Pending;
import dev.varve.redis.streams.Stream;
import dev.varve.redis.streams.StreamId;
import dev.varve.sequencer.operations.KeyView;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The groups of a stream, for a command that deletes entries which they may still need. */
final class StreamReferences {

    /** What a deletion does about the groups. */
    enum Rule {
        /** Deletes the entry. It stays pending in the groups. */
        KEEPREF,
        /** Deletes the entry, also from the pending entries of all groups. */
        DELREF,
        /** Deletes the entry only if every group has read and acknowledged it. */
        ACKED;

        private static final Rule[] ALL = values();

        /** Returns the rule that an argument names, or null. */
        static @Nullable Rule named(Arguments arguments, int index) {
            for (Rule rule : ALL) {
                if (arguments.is(index, rule.name())) {
                    return rule;
                }
            }
            return null;
        }
    }

    /** So many pending entries are collected at a time. */
    private static final int BATCH_ENTRIES = 256;

    private static final int GROUP_BYTES = 400;

    private final KeyView view;
    private final Stream stream;
    private final List<Group> groups = new ArrayList<>();
    private StreamId readByAll = StreamId.MAX;
    private long heldBytes;

    /** Reads all groups, unless the rule ignores them. */
    StreamReferences(KeyView view, Stream stream, Rule rule) {
        this.view = view;
        this.stream = stream;
        if (rule != Rule.KEEPREF) {
            Group.forEach(stream, this::add);
        }
    }

    private void add(Group group) {
        view.spend(1);
        readByAll = readByAll.atMost(group.lastDelivered());
        if (group.pendingCount() > 0) {
            long bytes = GROUP_BYTES + 3L * group.name().length;
            view.hold(bytes);
            heldBytes += bytes;
            groups.add(group);
        }
    }

    /** Returns the last id that every group has passed. */
    StreamId readByAll() {
        return readByAll;
    }

    /** Returns whether a group has yet to read an id, or to acknowledge it. */
    boolean isNeeded(StreamId id) {
        view.spend(1 + groups.size());
        return id.isAfter(readByAll) || groups.stream().anyMatch(group -> group.pending(id) != null);
    }

    /** Removes an id from the pending entries of all groups. */
    void forget(StreamId id) {
        view.spend(1 + groups.size());
        for (Group group : groups) {
            group.acknowledge(id);
        }
    }

    /** Does that for the entries between two ids, both inclusive. Entries that were deleted earlier stay pending. */
    void forgetEntries(StreamId from, StreamId to) {
        Gathered<Pending> found = new Gathered<>(view);
        for (Group group : groups) {
            StreamId[] last = {from};
            boolean isFull;
            do {
                group.scanPending(last[0], to, null, pending -> {
                    view.spend(1);
                    last[0] = pending.id();
                    if (stream.has(pending.id())) {
                        found.add(pending, pending.sizeBytes());
                    }
                    return found.size() < BATCH_ENTRIES;
                });
                isFull = found.size() == BATCH_ENTRIES;
                found.drain(group::acknowledge);
            } while (isFull);
        }
    }

    /** Writes the groups that have changed, and frees all. */
    void save() {
        groups.forEach(Group::save);
        view.hold(-heldBytes);
    }
}
