package dev.varve.service.watch;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.storage.Event;
import dev.varve.storage.KeyRange;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Orders the writes of some ranges by their commit revisions, and joins those with the same one. It takes them in the
 * order of each log, and hands a revision out when all ranges have settled it.
 *
 * <p>Its memory is limited. If the waiting writes need more, it drops the latest ones, and everything from their
 * revision on. Once it has handed out the rest it {@linkplain #isExhausted is exhausted}, and the logs must be read
 * again.
 *
 * <p>It does no I/O, and is not thread-safe.
 */
final class MergedWatch {

    /** The memory of a part besides its changes. */
    private static final int PART_BYTES = 160;

    private static final Comparator<Part> BY_KEYS =
            Comparator.comparing(part -> Descriptor.start(part.source.keys), Arrays::compareUnsigned);

    /** The log of a range, as far as it concerns some keys. */
    record Source(int range, KeyRange keys) {}

    /**
     * The changes of a write in one range.
     *
     * @param revision the revision of the write in that range
     * @param events null if they are too large, and must be read again
     * @param bytes the memory of the changes; in a write of several records, of those in the first that has any
     * @param needsPreparing false if the changes are in one record, and need no value of a chunked string
     */
    record Part(
            Source source,
            long commitRevision,
            long revision,
            @Nullable List<Event> events,
            long bytes,
            boolean needsPreparing) {

        private long heldBytes() {
            return PART_BYTES + (events == null ? 0 : bytes);
        }
    }

    /** Up to a commit revision, no write of a source has a revision that exceeds its commit revision by more. */
    private record Lateness(long upTo, long most) {}

    private final long bytesMax;
    private final NavigableMap<Long, List<Part>> waiting = new TreeMap<>();
    private long bytes;

    /** Everything up to this commit revision was handed out. */
    private long position;

    /** Writes with higher commit revisions are dropped. */
    private long horizon = Long.MAX_VALUE;

    /** For each range, the greatest lateness of the writes that were dropped since the last {@link #restart}. */
    private final Map<Integer, Long> dropped = new HashMap<>();

    private final Map<Source, Lateness> known = new HashMap<>();

    /** Creates a merge of the writes that follow a commit revision. One revision may exceed the limit. */
    MergedWatch(long position, long bytesMax) {
        this.position = position;
        this.bytesMax = bytesMax;
    }

    long position() {
        return position;
    }

    /** The memory of the writes that wait. */
    long bytes() {
        return bytes;
    }

    boolean isEmpty() {
        return waiting.isEmpty();
    }

    /** Returns the revision that must be settled before this merge can go on, or the largest number. */
    long needed() {
        return waiting.isEmpty() ? horizon : waiting.firstKey();
    }

    /** Returns the highest revision that waits to be settled, or 0. */
    long highest() {
        return hasDropped() ? horizon : waiting.isEmpty() ? 0 : waiting.lastKey();
    }

    boolean hasDropped() {
        return horizon != Long.MAX_VALUE;
    }

    void add(Part part) {
        if (part.commitRevision > horizon) {
            noteDropped(part);
        } else if (part.commitRevision > position) {
            waiting.computeIfAbsent(part.commitRevision, absent -> new ArrayList<>(1))
                    .add(part);
            bytes += part.heldBytes();
        }
        while (bytes > bytesMax && waiting.size() > 1) {
            horizon = waiting.lastKey() - 1;
            remove(horizon + 1).forEach(this::noteDropped);
        }
    }

    private void noteDropped(Part part) {
        dropped.merge(part.source.range, part.revision - part.commitRevision, Math::max);
    }

    private List<Part> remove(long commitRevision) {
        List<Part> parts = waiting.remove(commitRevision);
        if (parts == null) {
            return List.of();
        }
        parts.forEach(part -> bytes -= part.heldBytes());
        return parts;
    }

    /**
     * Returns the parts of the next revision in the order of their keys, or none if that is not settled yet.
     *
     * @param settled the lowest {@link #settled} revision of all sources
     */
    List<Part> poll(long settled) {
        if (waiting.isEmpty() || waiting.firstKey() > settled) {
            position = Math.max(position, Math.min(settled, horizon));
            return List.of();
        }
        position = waiting.firstKey();
        List<Part> parts = remove(position);
        parts.sort(BY_KEYS);
        return parts;
    }

    /**
     * Returns up to which commit revision a source has given all its writes. A write that stays prepared for long holds
     * the settled revision of its log back. So a reader that has passed this part of the log before knows a higher
     * bound, and need not read to that finish again.
     *
     * @param position up to which revision the log was read
     * @param settled what the log has settled there
     */
    long settled(Source source, long position, long settled) {
        Lateness lateness = known.isEmpty() ? null : known.get(source);
        return lateness == null ? settled : Math.max(settled, Math.min(lateness.upTo, position - lateness.most));
    }

    /** Returns whether all was handed out that is not dropped. */
    boolean isExhausted() {
        return position >= horizon;
    }

    /**
     * Prepares an exhausted merge for the writes after its position.
     *
     * @param settled what the log of each source had settled where it was read last
     */
    void restart(Map<Source, Long> settled) {
        known.keySet().retainAll(settled.keySet());
        settled.forEach((source, upTo) -> known.merge(
                source,
                new Lateness(upTo, dropped.getOrDefault(source.range, 0L)),
                (before, now) -> now.upTo >= before.upTo ? now : before));
        dropped.clear();
        horizon = Long.MAX_VALUE;
    }
}
