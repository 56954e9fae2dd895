package dev.varve.service.counts;

import static java.util.Objects.requireNonNull;

import dev.varve.commands.users.ReadableRanges;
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
 * deadline has passed. It gives up when it has more than {@link #EXACT_KEYS_MAX} keys.
 */
final class ExactCount implements Count {

    private static final int STRETCH_KEYS = 256;

    /** The memory of a stretch besides its first key. */
    private static final int STRETCH_BYTES = 96;

    /** Deletes leave small stretches behind. At this size all keys are counted again, which takes at most 90 KiB. */
    private static final int BYTES_MAX = 128 << 10;

    private static final byte[] FIRST = {};

    /** The keys up to the start of the next stretch. */
    private static final class Stretch {
        int keys;
        int expires;
        long earliestMicros = Long.MAX_VALUE;
        boolean isStale;
    }

    private final List<KeyRange> ranges;

    /** By their start. One of them starts at {@link #FIRST}. */
    private final NavigableMap<byte[], Stretch> stretches = new TreeMap<>(Arrays::compareUnsigned);

    /** The keys of the stretches that are not stale. */
    private long keys;

    private @Nullable StoredKeys stored;
    private long nowMicros;

    /** No stretch before this key is stale; null if none is. */
    private byte @Nullable [] position;

    /** The rest of the stale stretches that are being read, and the stretch that takes their keys. */
    private Iterator<KeyRange> parts = Collections.emptyIterator();

    private @Nullable StoredCursor cursor;
    private Stretch open = new Stretch();

    ExactCount(List<KeyRange> ranges) {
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
        Stretch all = new Stretch();
        all.isStale = true;
        stretches.clear();
        stretches.put(FIRST, all);
        keys = 0;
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
        long bytes = 0;
        for (Map.Entry<byte[], Stretch> entry : stretches.entrySet()) {
            bytes += STRETCH_BYTES + entry.getKey().length;
            if (entry.getValue().earliestMicros <= micros) {
                markStale(entry.getValue());
            }
        }
        if (bytes > BYTES_MAX) {
            changedAll();
        }
    }

    @Override
    public boolean step() {
        for (int i = 0; i < STEP_ENTRIES; i++) {
            if (cursor != null && cursor.next()) {
                add(cursor);
                if (keys > EXACT_KEYS_MAX) {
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

    /** Removes the next stale stretches that adjoin, and prepares to read their keys. Returns false at the end. */
    private boolean openStale() {
        byte[] from = null;
        byte[] to = null;
        if (position != null) {
            for (var all = stretches.tailMap(position).entrySet().iterator(); to == null && all.hasNext(); ) {
                Map.Entry<byte[], Stretch> entry = all.next();
                if (entry.getValue().isStale) {
                    from = from == null ? entry.getKey() : from;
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
        stretches.computeIfAbsent(FIRST, _ -> new Stretch());
        open = stretches.floorEntry(from).getValue(); // The stretch before them is filled up first.
        KeyRange stale = new KeyRange(from, to);
        parts = ranges.stream()
                .filter(stale::overlaps)
                .map(range -> ReadableRanges.intersection(stale, range))
                .iterator();
        return true;
    }

    private void add(StoredCursor at) {
        if (open.keys >= STRETCH_KEYS && open.keys >= 2 * at.key().length) { // Long keys get longer stretches.
            open = new Stretch();
            stretches.put(at.key(), open);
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
    }
}
