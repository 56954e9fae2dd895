package dev.varve.database;

import dev.varve.database.Backend.Condition;
import dev.varve.database.Backend.Item;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The reads of one attempt of a transaction. Each request shows a moment of its own, and leaves the condition that what
 * it has covered is unchanged since. If all conditions hold at one later moment, all reads were true then. For one
 * thread.
 */
final class ReadSet {

    // These fit the limits of a server for one request.
    private static final int REQUEST_KEYS_MAX = 10_000;
    private static final int REQUEST_KEY_BYTES_MAX = 512 << 10;
    private static final int COMMIT_CONDITIONS_MAX = 65_535;
    private static final int COMMIT_RANGES_MAX = 8_192;

    /** So many fit the memory for locks across shards, also on a small server. */
    private static final int CHECKED_READS_MAX = 4_096;

    private final Backend backend;
    private final List<Condition> conditions = new ArrayList<>();

    /** The keys that were read by name, with null for a missing one. */
    private final Map<byte[], @Nullable Item> known = new TreeMap<>(Arrays::compareUnsigned);

    /** The index of the first condition of the last request. */
    private int lastRequest;

    ReadSet(Backend backend) {
        this.backend = backend;
    }

    /** Reads those of the keys that have not been read yet. */
    void fetch(List<byte[]> keys) {
        List<byte[]> missing = new ArrayList<>();
        int bytes = 0;
        for (byte[] key : keys) {
            if (known.containsKey(key)) {
                continue;
            } else if (missing.size() == REQUEST_KEYS_MAX || bytes + key.length > REQUEST_KEY_BYTES_MAX) {
                request(missing);
                missing = new ArrayList<>();
                bytes = 0;
            }
            missing.add(key);
            bytes += key.length;
        }
        request(missing);
    }

    private void request(List<byte[]> keys) {
        if (keys.isEmpty()) {
            return;
        }
        Backend.Lookup found = backend.get(keys);
        lastRequest = conditions.size();
        for (int i = 0; i < keys.size(); i++) {
            if (!known.containsKey(keys.get(i))) {
                known.put(keys.get(i), found.items().get(i));
                conditions.add(new Condition.KeyUnchanged(keys.get(i), found.revision()));
            }
        }
    }

    /** Returns a key that was {@linkplain #fetch fetched}, or null. */
    @Nullable
    Item get(byte[] key) {
        return known.get(key);
    }

    /** The stored items from {@code start} to {@code end}. */
    record Part(byte[] start, byte[] end, List<Item> items) {}

    /** Reads the first items of a range that is not empty. The condition covers only the part that they span. */
    Part scan(byte[] start, byte[] end, boolean reverse, int limit) {
        Backend.Scan found = backend.scan(start, end, reverse, limit);
        byte[] from = found.more() && reverse ? found.items().getLast().key() : start;
        byte[] to = found.more() && !reverse
                ? Range.successor(found.items().getLast().key())
                : end;
        lastRequest = conditions.size();
        conditions.add(new Condition.RangeUnchanged(from, to, found.revision()));
        return new Part(from, to, found.items());
    }

    /**
     * Returns the conditions under which all reads are still true.
     *
     * @param others the number of further conditions of the commit
     * @throws DatabaseException if a server would not take them. An embedded store has the same limit, so that a
     *     program's tests meet it
     */
    List<Condition> stillTrue(int others) {
        long pages = conditions.stream()
                .filter(Condition.RangeUnchanged.class::isInstance)
                .count();
        if (conditions.size() + others > COMMIT_CONDITIONS_MAX || pages > COMMIT_RANGES_MAX) {
            throw new DatabaseException(
                    DatabaseException.Kind.REFUSED,
                    "a transaction that writes can have " + COMMIT_CONDITIONS_MAX + " reads, of which "
                            + COMMIT_RANGES_MAX + " may be pages, but this one has read " + (conditions.size() - pages)
                            + " keys and " + pages + " pages; read ranges in large pages, or split the transaction",
                    null);
        }
        return conditions;
    }

    /**
     * Returns the conditions under which all reads were true at the moment of the last request, in parts that each fit
     * a request. A condition that holds later has held then, so the parts may be checked one after the other.
     */
    List<List<Condition>> ofOneMoment() {
        List<List<Condition>> parts = new ArrayList<>();
        int from = 0;
        long bytes = 0;
        for (int i = 0; i < lastRequest; i++) {
            bytes += keyBytes(conditions.get(i));
            if (i + 1 == lastRequest || i + 1 - from == CHECKED_READS_MAX || bytes >= REQUEST_KEY_BYTES_MAX) {
                parts.add(conditions.subList(from, i + 1));
                from = i + 1;
                bytes = 0;
            }
        }
        return parts;
    }

    private static int keyBytes(Condition read) {
        return read instanceof Condition.RangeUnchanged range
                ? range.start().length + range.end().length
                : ((Condition.KeyUnchanged) read).key().length;
    }
}
