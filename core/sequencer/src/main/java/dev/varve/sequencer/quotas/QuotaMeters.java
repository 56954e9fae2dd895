package dev.varve.sequencer.quotas;

import dev.varve.storage.KeyRange;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The meters of all quotas at one moment. A request fetches this object once. Immutable. */
public final class QuotaMeters {

    public static final QuotaMeters NONE = new QuotaMeters(List.of());

    private final List<QuotaMeter> meters;
    private final byte[][] prefixes;

    /** @param meters in the order of their prefixes */
    QuotaMeters(List<QuotaMeter> meters) {
        this.meters = List.copyOf(meters);
        this.prefixes = meters.stream().map(meter -> meter.quota().prefix()).toArray(byte[][]::new);
    }

    public boolean isEmpty() {
        return prefixes.length == 0;
    }

    /** Returns the meters in the order of their prefixes. */
    public List<QuotaMeter> all() {
        return meters;
    }

    /** Returns the meter of the quota that covers a key, or null. */
    public @Nullable QuotaMeter of(byte[] key) {
        int at = floor(key);
        return at >= 0 && meters.get(at).quota().covers(key) ? meters.get(at) : null;
    }

    /** Returns the meters of the quotas that may cover a key of a range. */
    public List<QuotaMeter> in(KeyRange range) {
        int from = range.start() == null ? 0 : Math.max(0, floor(range.start()));
        int to = range.end() == null ? prefixes.length : floor(range.end()) + 1;
        return meters.subList(from, Math.max(from, to));
    }

    /** Notes that a client reads a key at a revision of its store, so that it is evicted later. */
    public void noteRead(byte[] key, long revision) {
        QuotaMeter meter = isEmpty() ? null : of(key);
        if (meter != null) {
            meter.noteRead(key, revision);
        }
    }

    /** Returns the index of the last prefix that is not above a key, or -1. */
    private int floor(byte[] key) {
        int at = Arrays.binarySearch(prefixes, key, Arrays::compareUnsigned);
        return at >= 0 ? at : -at - 2;
    }
}
