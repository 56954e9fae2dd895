package dev.varve.service.counts;

import dev.varve.storage.KeyRange;
import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * Tells where the keys of some ranges lie. It cuts all possible keys into up to 1,300 stretches, and has the number of
 * keys in each. Immutable.
 *
 * @param stretches in order. Each ends where the next one starts, and the first one also has all keys before it
 */
public record KeySpread(List<Stretch> stretches) {

    public static final KeySpread UNKNOWN = new KeySpread(List.of());

    private static final int BYTES_MAX = 64 << 10;

    /** The memory of a stretch besides its start. */
    private static final int STRETCH_BYTES = 48;

    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    public record Stretch(byte[] start, long keys) {}

    /** Returns a stretch, with a chance that is its share of the keys. Returns all keys if none are known. */
    public KeyRange draw(RandomGenerator random) {
        long keys = stretches.stream().mapToLong(Stretch::keys).sum();
        if (keys == 0) {
            return KeyRange.all();
        }
        int index = 0;
        for (long skipped = random.nextLong(keys); skipped >= stretches.get(index).keys; index++) {
            skipped -= stretches.get(index).keys;
        }
        return new KeyRange(
                index == 0 ? null : stretches.get(index).start,
                index == stretches.size() - 1 ? null : stretches.get(index + 1).start);
    }

    /** Takes keys in order. It joins neighbouring stretches when they need too much memory. Not thread-safe. */
    public static final class Builder {

        private final List<Stretch> closed = new ArrayList<>();
        private long closedBytes;

        /** A stretch ends when it has so many keys. */
        private long keysMin = 1;

        private byte[] start = {};
        private long keys;

        /** Adds so many keys. They lie from this key up to that of the next call. */
        public void add(byte[] key, long count) {
            append(key, count);
            while (closedBytes > BYTES_MAX) {
                List<Stretch> all = build().stretches;
                closed.clear();
                closedBytes = 0;
                keys = 0;
                keysMin += keysMin / 2 + 1;
                all.forEach(stretch -> append(stretch.start, stretch.keys));
            }
        }

        private void append(byte[] key, long count) {
            if (keys >= keysMin) {
                closed.add(new Stretch(start, keys));
                closedBytes += STRETCH_BYTES + start.length;
                keys = 0;
            }
            if (keys == 0) {
                start = key;
            }
            keys += count;
        }

        public KeySpread build() {
            List<Stretch> all = new ArrayList<>(closed);
            if (keys > 0) {
                all.add(new Stretch(start, keys));
            }
            return new KeySpread(List.copyOf(all));
        }
    }
}
