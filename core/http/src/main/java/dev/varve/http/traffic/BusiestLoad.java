package dev.varve.http.traffic;

import dev.varve.http.traffic.LoadWindow.Dimension;
import dev.varve.protocol.ShownKey;
import dev.varve.protocol.TopLoad;
import dev.varve.sequencer.operations.Database;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** The busiest keys, prefixes, users, clients and shards of a node. The keys are not hidden yet. Thread-safe. */
public final class BusiestLoad {

    /** The length of the short window. */
    public static final int RECENT_SECONDS = 10;

    /** The length of the long window. */
    public static final int LONGER_SECONDS = 300;

    /** Of a request with more keys, about so many are sampled. */
    private static final int KEYS_MAX = 16;

    private static final byte[] DATABASES = Database.PREFIX.getBytes(StandardCharsets.US_ASCII);

    private final LongSupplier ticker;
    private final long startNanos;
    private final RandomGenerator random;
    private final LoadWindow recent = new LoadWindow(RECENT_SECONDS);
    private final LoadWindow longer = new LoadWindow(LONGER_SECONDS);
    private RangeLoad ranges = RangeLoad.NONE;

    /** The present slices of both windows. */
    private record Slices(LoadWindow.Slice recent, LoadWindow.Slice longer) {

        void add(Dimension dimension, ShownKey name, Amounts amounts) {
            recent.add(dimension, name, amounts);
            longer.add(dimension, name, amounts);
        }
    }

    public BusiestLoad(LongSupplier ticker, RandomGenerator random) {
        this.ticker = ticker;
        this.startNanos = ticker.getAsLong();
        this.random = random;
    }

    /** Also divides the load among ranges of keys from now on. */
    public synchronized void divideBy(RangeLoad load) {
        ranges = load;
    }

    /** Adds a sample that stands for so many requests. */
    public synchronized void add(RequestFacts request, double weight, long nowNanos) {
        if (request.access() == RequestFacts.Access.UNCOUNTED) {
            return;
        }
        boolean writes = request.access() == RequestFacts.Access.WRITES;
        double bytes = (double) (writes ? request.bytes() : request.answerBytes());
        Amounts whole = Amounts.of(writes, bytes, weight);
        Slices slices = new Slices(recent.slice(nowNanos - startNanos), longer.slice(nowNanos - startNanos));
        slices.recent.addToTotal(whole);
        slices.longer.addToTotal(whole);
        slices.add(Dimension.CLIENT, ShownKey.of(request.client().address()), whole);
        String user = request.client().user();
        if (user != null) {
            slices.add(Dimension.USER, ShownKey.of(user), whole);
        }
        // Otherwise a user could test a guess of a hidden key: the count of its entry would rise.
        if (!request.allowed()) {
            return;
        }
        if (request.keys().size() == 1) {
            addKey(request.keys().getFirst(), whole, slices);
        } else if (!request.keys().isEmpty()) {
            addKeys(request.keys(), writes, bytes, weight, slices);
        }
        if (!request.keys().isEmpty()) {
            ranges.add(request.keys(), whole, nowNanos - startNanos, random);
        }
    }

    private static void addKey(byte[] key, Amounts amounts, Slices slices) {
        slices.add(Dimension.KEY, ShownKey.shortened(key), amounts);
        byte[] prefix = prefix(key);
        if (prefix != null) {
            slices.add(Dimension.PREFIX, ShownKey.shortened(prefix), amounts);
        }
    }

    /** A request counts once for each of its keys and prefixes. They share its bytes. */
    private void addKeys(List<byte[]> keys, boolean writes, double bytes, double weight, Slices slices) {
        int step = Math.ceilDiv(keys.size(), KEYS_MAX);
        Amounts ofKey = Amounts.of(writes, bytes / keys.size(), weight * step);
        Map<ShownKey, Integer> prefixes = new HashMap<>();
        for (int i = step == 1 ? 0 : random.nextInt(step); i < keys.size(); i += step) {
            slices.add(Dimension.KEY, ShownKey.shortened(keys.get(i)), ofKey);
            byte[] prefix = prefix(keys.get(i));
            if (prefix != null) {
                prefixes.merge(ShownKey.shortened(prefix), step, Integer::sum);
            }
        }
        prefixes.forEach((prefix, count) ->
                slices.add(Dimension.PREFIX, prefix, Amounts.of(writes, bytes * count / keys.size(), weight)));
    }

    /**
     * Returns a key up to its first slash or colon; null if it has none. A separator in the first byte does not count,
     * and neither does the prefix of a Redis database.
     */
    static byte @Nullable [] prefix(byte[] key) {
        boolean inDatabase = key.length > DATABASES.length
                && Arrays.equals(key, 0, DATABASES.length, DATABASES, 0, DATABASES.length);
        int start = inDatabase ? behindSeparator(key, DATABASES.length) : 0;
        int end = Math.max(start, behindSeparator(key, start + 1));
        return end == 0 ? null : Arrays.copyOf(key, end);
    }

    /** Returns the index behind the next separator; 0 if there is none. */
    private static int behindSeparator(byte[] key, int from) {
        for (int i = from; i < key.length; i++) {
            if (key[i] == '/' || key[i] == ':') {
                return i + 1;
            }
        }
        return 0;
    }

    public synchronized TopLoad report() {
        long nanos = ticker.getAsLong() - startNanos;
        return new TopLoad(
                List.of(ranges.addTo(recent.report(nanos), nanos), ranges.addTo(longer.report(nanos), nanos)));
    }
}
