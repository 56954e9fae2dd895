package dev.varve.sequencer;

import dev.varve.storage.engine.DeadlineIndex;
import dev.varve.storage.format.DeadlineRow;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A page of the keys whose deadlines are before a time. Each is named by a {@link DeadlineRow}.
 *
 * @param rows the rows that are stored, in order. Their keys may be gone, or have another deadline
 * @param indexed the keys of the {@link DeadlineIndex}, in order
 * @param revision the revision at which these were live
 * @param next no later key is before this row; null if there is none
 * @param passed how many keys of the index were looked at, hidden versions included
 * @param unreadMicros from this deadline on, keys may be missing because of damage; or the largest number
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
record DueKeys(
        List<byte[]> rows, List<byte[]> indexed, long revision, byte @Nullable [] next, int passed, long unreadMicros) {

    /** Reads stored rows from one key (inclusive) to another. */
    interface Rows {
        List<byte[]> read(byte[] from, byte[] to, int limit);
    }

    /**
     * Reads a page from a row on. May wait for the disk.
     *
     * @param limit the most keys of either kind
     * @param onlyLive false to spare lookups, and get hidden versions of indexed keys too
     */
    static DueKeys read(StateReader state, byte[] from, long toMicros, int limit, boolean onlyLive) {
        return of(state.indexedKeys(from, toMicros, limit, onlyLive), state::noteKeys, from, toMicros, limit);
    }

    /** Adds the stored rows to a page of the index, and ends both at the same place. */
    static DueKeys of(DeadlineIndex.Page page, Rows stored, byte[] from, long toMicros, int limit) {
        byte[] to = DeadlineRow.of(toMicros);
        byte[] next = page.next();
        boolean endsEarly = next != null && isBefore(next, to);
        List<byte[]> rows = stored.read(from, next != null && endsEarly ? next : to, limit);
        if (rows.size() == limit) {
            next = DeadlineRow.after(rows.getLast());
        } else if (!endsEarly) {
            for (byte[] later : stored.read(to, DeadlineRow.end(), 1)) {
                next = next == null || isBefore(later, next) ? later : next;
            }
        }
        byte[] end = next;
        List<byte[]> indexed = page.keys().stream()
                .filter(key -> end == null || isBefore(key, end))
                .toList();
        return new DueKeys(rows, indexed, page.revision(), next, page.passed(), page.unreadMicros());
    }

    private static boolean isBefore(byte[] row, byte[] other) {
        return Arrays.compareUnsigned(row, other) < 0;
    }

    /** Leaves out the rows whose keys cannot be read. Each attempt at these would pass all later keys again. */
    DueKeys withReadableRows(Predicate<byte[]> isReadable) {
        Map<Boolean, List<byte[]>> parts = rows.stream().collect(Collectors.partitioningBy(isReadable));
        long unread = parts.getOrDefault(false, List.of()).stream()
                .mapToLong(DeadlineRow::deadlineMicros)
                .reduce(unreadMicros, Math::min);
        return new DueKeys(parts.getOrDefault(true, List.of()), indexed, revision, next, passed, unread);
    }

    /** Returns the keys of both kinds. */
    Stream<byte[]> all() {
        return Stream.concat(rows.stream(), indexed.stream());
    }

    /** Returns when to look for the keys behind this page, or the largest number if there are none. */
    long nextMicros() {
        return next == null ? Long.MAX_VALUE : KeyExpiry.due(DeadlineRow.deadlineMicros(next));
    }

    /** Returns the first deadline of this page, or else {@link #nextMicros}. */
    long firstMicros() {
        return all().mapToLong(DeadlineRow::deadlineMicros).min().orElseGet(this::nextMicros);
    }

    /** Returns the row at which the next page begins, or null if no further key is before the time. */
    byte @Nullable [] nextBefore(long toMicros) {
        return next != null && DeadlineRow.deadlineMicros(next) < toMicros ? next : null;
    }
}
