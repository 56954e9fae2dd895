package dev.varve.service.counts;

import static java.util.Objects.requireNonNull;

import dev.varve.sequencer.users.ReadableRanges;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import java.util.Arrays;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Counts keys in stretches of a few hundred. It reads only those stretches again in which a key has changed or a
 * deadline has passed. When the stretches need too much memory, it joins neighbours, for which it reads nothing.
 */
final class ExactCount implements Count {

    private static final int STRETCH_KEYS = 256;

    /** The memory of a stretch besides its first key. */
    private static final int STRETCH_BYTES = 96;

    /** So many stretches may remain, however long their keys are. */
    private static final int STRETCHES_MIN = 3;

    private static final byte[] FIRST = {};

    /** The keys up to the start of the next stretch. */
    private static final class Stretch {
        int keys;
        int expires;
        long earliestMicros = Long.MAX_VALUE;
        boolean isStale;
    }

    private final List<KeyRange> ranges;

    /** The count gives up beyond this number. */
    private final long keysMax;

    /** By their start. One of them starts at {@link #FIRST}. */
    private final NavigableMap<byte[], Stretch> stretches = new TreeMap<>(Arrays::compareUnsigned);

    /** The keys of the stretches that are not stale. */
    private long keys;

    /** The memory of the stretches, and its limit. */
    private long bytes;

    private long bytesMax = Tally.SMALL_BYTES;

    /** A stretch is full with so many keys. */
    private long stretchKeys = STRETCH_KEYS;

    private @Nullable StoredKeys stored;
    private long nowMicros;

    /** No stretch before this key is stale; null if none is. */
    private byte @Nullable [] position;

    /** The rest of the stale stretches that are being read, and the stretch that takes their keys. */
    private Iterator<KeyRange> parts = Collections.emptyIterator();

    private @Nullable StoredCursor cursor;
    private Stretch open = new Stretch();

    ExactCount(List<KeyRange> ranges, long keysMax) {
        this.keysMax = keysMax;
        this.ranges = ranges;
        changedAll();
    }

    @Override
    public void changed(byte[] key) {
        markStale(stretches.floorEntry(key).getValue());
    }

    @Override
    public void deleted(KeyRange range) {
        byte[] from = stretches.floorKey(range.start() == null ? FIRST : range.start());
        byte[] to = range.end();
        (to == null ? stretches.tailMap(from) : stretches.subMap(from, to))
                .values()
                .forEach(this::markStale);
    }

    @Override
    public void changedAll() {
        stretches.clear();
        keys = 0;
        bytes = 0;
        startAt(FIRST).isStale = true;
    }

    private Stretch startAt(byte[] key) {
        Stretch added = new Stretch();
        stretches.put(key, added);
        bytes += bytesOf(key);
        return added;
    }

    private static long bytesOf(byte[] start) {
        return (long) STRETCH_BYTES + start.length;
    }

    private void markStale(Stretch stretch) {
        keys -= stretch.isStale ? 0 : stretch.keys;
        stretch.isStale = true;
    }

    @Override
    public boolean wantsChanges() {
        return keys > 0;
    }

    @Override
    public void begin(StoredKeys now, long micros) {
        stored = now;
        nowMicros = micros;
        position = FIRST;
        stretchKeys = bytes < bytesMax / 4 ? Math.max(STRETCH_KEYS, stretchKeys / 2) : stretchKeys;
        for (Stretch stretch : stretches.values()) {
            if (stretch.earliestMicros <= micros) {
                markStale(stretch);
            }
        }
    }

    @Override
    public boolean step() {
        for (int i = 0; i < STEP_ENTRIES; i++) {
            if (cursor != null && cursor.next()) {
                add(cursor);
                if (hasGivenUp()) {
                    return false;
                }
                continue;
            }
            closeCursor();
            if (parts.hasNext()) {
                cursor = requireNonNull(stored).keys(parts.next(), Order.ASCENDING, false);
            } else if (!openStale()) {
                return false;
            }
        }
        return true;
    }

    boolean hasGivenUp() {
        return keys > keysMax;
    }

    /** Removes the next stale stretches that adjoin, and prepares to read their keys. Returns false at the end. */
    private boolean openStale() {
        byte[] from = null;
        byte[] to = null;
        if (position != null) {
            for (var all = stretches.tailMap(position).entrySet().iterator(); to == null && all.hasNext(); ) {
                Map.Entry<byte[], Stretch> entry = all.next();
                if (entry.getValue().isStale) {
                    from = from == null ? entry.getKey() : from;
                    bytes -= bytesOf(entry.getKey());
                    all.remove();
                } else if (from != null) {
                    to = entry.getKey();
                }
            }
        }
        position = to;
        if (from == null) {
            return false;
        }
        Map.Entry<byte[], Stretch> before = stretches.floorEntry(from); // That stretch is filled up first.
        open = before == null ? startAt(FIRST) : before.getValue();
        KeyRange stale = new KeyRange(from, to);
        parts = ranges.stream()
                .filter(stale::overlaps)
                .map(range -> ReadableRanges.intersection(stale, range))
                .iterator();
        return true;
    }

    private void add(StoredCursor at) {
        if (open.keys >= stretchKeys && open.keys >= 2 * at.key().length) { // Long keys get longer stretches.
            open = startAt(at.key());
            limitTo(bytesMax);
        }
        keys++;
        open.keys++;
        long deadline = at.deadlineMicros();
        open.expires += deadline == 0 ? 0 : 1;
        if (deadline > nowMicros) {
            open.earliestMicros = Math.min(open.earliestMicros, deadline);
        }
    }

    @Override
    public long sizeBytes() {
        return bytes;
    }

    @Override
    public void limitTo(long limit) {
        bytesMax = limit;
        if (bytes > limit) {
            joinNeighbours(); // Deletes leave small stretches behind.
            while (bytes > limit / 4 * 3 && stretches.size() > STRETCHES_MIN) {
                stretchKeys *= 2;
                joinNeighbours();
            }
        }
    }

    /** Joins the stretches that fit into one. The open one takes no later stretch, since unread keys lie between. */
    @SuppressWarnings("ReferenceEquality") // A stretch is one object.
    private void joinNeighbours() {
        Stretch before = null;
        for (var all = stretches.entrySet().iterator(); all.hasNext(); ) {
            Map.Entry<byte[], Stretch> entry = all.next();
            Stretch next = entry.getValue();
            if (before == null || before == open || before.keys + next.keys > stretchKeys) {
                before = next;
                continue;
            } else if (before.isStale || next.isStale) {
                markStale(before);
                markStale(next);
            }
            before.keys += next.keys;
            before.expires += next.expires;
            before.earliestMicros = Math.min(before.earliestMicros, next.earliestMicros);
            open = next == open ? before : open;
            bytes -= bytesOf(entry.getKey());
            all.remove();
        }
    }

    @Override
    public KeyCount result() {
        return new KeyCount(
                keys,
                stretches.values().stream().mapToLong(each -> each.expires).sum());
    }

    @Override
    public KeySpread spread() {
        KeySpread.Builder spread = new KeySpread.Builder();
        byte[] first = ranges.getFirst().start(); // The first stretch must not reach into the shard before this one.
        stretches.forEach((start, stretch) ->
                spread.add(first != null && Arrays.compareUnsigned(start, first) < 0 ? first : start, stretch.keys));
        return spread.build();
    }

    private void closeCursor() {
        if (cursor != null) {
            cursor.close();
            cursor = null;
        }
    }

    @Override
    public void close() {
        closeCursor();
        stored = null;
        open = new Stretch();
    }
}
