package dev.varve.sequencer.users;

import dev.varve.storage.KeyRange;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.TreeSet;

/**
 * Cuts a range down to the keys that a user may read. A scan opens only these parts, so that other keys count against
 * none of its limits and take none of its time.
 */
public final class ReadableRanges {

    private ReadableRanges() {}

    /** Returns the parts of a range that a user may read, in order and without overlaps. */
    public static List<KeyRange> of(User user, KeyRange range) {
        return prefixes(user).stream()
                .map(prefix -> intersection(range, KeyRange.prefix(prefix)))
                .filter(common -> !common.isEmpty())
                .toList();
    }

    /** Returns the prefixes of the user's rights, in order and without overlaps. */
    private static List<byte[]> prefixes(User user) {
        TreeSet<byte[]> all = new TreeSet<>(Arrays::compareUnsigned);
        for (Right right : user.rights()) {
            if (right.kind() != Right.Kind.MONITOR) {
                all.add(right.prefix());
            }
        }
        List<byte[]> found = new ArrayList<>();
        for (byte[] prefix : all) {
            if (!user.disabled()
                    && (found.isEmpty() || !KeyRange.prefix(found.getLast()).contains(prefix))) {
                found.add(prefix);
            }
        }
        return found;
    }

    /** Returns the keys that are in both ranges. */
    public static KeyRange intersection(KeyRange one, KeyRange other) {
        byte[] start = Arrays.compareUnsigned(one.start(), other.start()) >= 0 ? one.start() : other.start();
        byte[] end = other.end();
        KeyRange from = new KeyRange(start, one.end());
        return end == null ? from : from.before(end);
    }
}
