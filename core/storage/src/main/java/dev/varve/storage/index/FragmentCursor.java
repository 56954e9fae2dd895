package dev.varve.storage.index;

import static dev.varve.storage.index.RangeTombstones.earlier;
import static dev.varve.storage.index.RangeTombstones.later;

import dev.varve.storage.index.RangeTombstones.Fragment;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Finds the fragments of a {@link FragmentSource}. It accepts keys in any order, and is fastest if they ascend. Not
 * thread-safe.
 */
public abstract class FragmentCursor {

    /** The key of the last search; null before the first one. */
    private byte @Nullable [] searched;

    /** The result of that search. It holds for all keys from there to its end. */
    private @Nullable Fragment found;

    FragmentCursor() {}

    /** Searches for the result of {@link #from}. */
    abstract @Nullable Fragment find(byte[] key) throws IOException;

    /** The first fragment that ends after a key, or null. It may lack its part before the key. */
    final @Nullable Fragment from(byte[] key) throws IOException {
        return from(key, key.length);
    }

    private @Nullable Fragment from(byte[] key, int length) throws IOException {
        if (searched == null
                || isBelow(key, length, searched)
                || (found != null && !isBelow(key, length, found.end()))) {
            byte[] copy = Arrays.copyOf(key, length);
            found = find(copy);
            searched = copy;
        }
        return found;
    }

    private static boolean isBelow(byte[] key, int length, byte[] bound) {
        return Arrays.compareUnsigned(key, 0, length, bound, 0, bound.length) < 0;
    }

    /** Like {@link RangeTombstones#covering}. */
    public final long covering(byte[] key, int length, long maxRevision) throws IOException {
        Fragment fragment = from(key, length);
        return fragment == null || isBelow(key, length, fragment.start()) ? 0 : fragment.newest(maxRevision);
    }

    /**
     * The first fragment in a range, or null. It is cut at the bounds, and joined with the following fragments that
     * have the same revisions.
     *
     * @param start first index key
     * @param end end of the range, exclusive, or null for no bound
     */
    public final @Nullable Fragment first(byte[] start, byte @Nullable [] end) throws IOException {
        Fragment first = isWithin(start, end) ? from(start) : null;
        if (first == null || !isWithin(first.start(), end)) {
            return null;
        }
        byte[] to = first.end();
        while (isWithin(to, end)) {
            Fragment next = from(to);
            if (next == null || isWithin(to, next.start()) || !Arrays.equals(next.revisions(), first.revisions())) {
                break;
            }
            to = next.end();
        }
        return new Fragment(later(first.start(), start), end == null ? to : earlier(to, end), first.revisions());
    }

    private static boolean isWithin(byte[] key, byte @Nullable [] end) {
        return end == null || isBelow(key, key.length, end);
    }

    /** A cursor over the range tombstones of all given ones. */
    public static FragmentCursor union(List<FragmentCursor> cursors) {
        return cursors.size() == 1 ? cursors.getFirst() : new Union(cursors);
    }

    private static final class Union extends FragmentCursor {

        private final List<FragmentCursor> cursors;

        Union(List<FragmentCursor> cursors) {
            this.cursors = cursors;
        }

        @Override
        @Nullable
        Fragment find(byte[] key) throws IOException {
            Fragment first = null;
            for (FragmentCursor cursor : cursors) {
                Fragment next = cursor.from(key);
                if (next != null) {
                    Fragment cut = next.from(key);
                    first = first == null ? cut : Fragment.firstOf(first, cut);
                }
            }
            return first;
        }
    }
}
