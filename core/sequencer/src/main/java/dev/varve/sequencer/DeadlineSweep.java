package dev.varve.sequencer;

import dev.varve.storage.StoreException;
import dev.varve.storage.format.DeadlineRow;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Finds the deadline rows that no key needs. A plain put or delete reads nothing, so it leaves the row of its key in
 * place, perhaps for a year. The sweep walks all rows piece by piece, and counts those that are needed. It takes at
 * most a fiftieth of the time of one thread, but half of that time where many rows are stale. It also hurries for a
 * while in a quiet store, which can then rest and return its memory. Used by the thread of {@link KeyExpiry}.
 */
final class DeadlineSweep {

    /** The least time from the end of one pass to the next. A pass begins only if something was written. */
    static final long PASS_MICROS = 10_000_000;

    private static final int IDLE_FACTOR = 50;

    /** The same while the store is in use, and the pass has found no stale row. */
    private static final int BUSY_FACTOR = 250;

    /** After a pass without stale rows, a store in use gets the next one after so many times its work. */
    private static final int REST_FACTOR = 500;

    private static final long REST_MICROS_MAX = 600_000_000;

    /** The sweep hurries if one in so many rows is stale. */
    private static final int HURRY_DIVISOR = 8;

    private static final long PAUSE_MICROS_MAX = 5_000_000;

    /** The most work that the sweep does at once in a quiet store. It saves up for that in a fiftieth of its time. */
    private static final long AHEAD_MICROS_MAX = 10_000_000;

    private final StateReader state;
    private final Predicate<byte[]> foreign;
    private final Predicate<byte[]> copied;

    /** The next row to look at; null between passes. */
    private byte @Nullable [] from;

    /** The revision at which the last pass began. */
    private long revision = -1;

    private long counted;

    /** The time that the steps of this pass took, and whether they found a stale row. */
    private long workMicros;

    private boolean found;

    /** The cluster time before which a pass begins only in a quiet store. */
    private long restsToMicros;

    private long dueMicros;

    /** The cluster time up to which the savings for a quiet store are spent. */
    private long spentToMicros;

    /** The keys with a row that the last complete pass has found, and about those with an indexed deadline; or -1. */
    private volatile long keys = -1;

    DeadlineSweep(StateReader state) {
        this(state, _ -> false, _ -> false);
    }

    /**
     * @param foreign accepts the keys of other shards, which count as absent
     * @param copied accepts those of them that the shard copies for a merge. Their rows stay
     */
    DeadlineSweep(StateReader state, Predicate<byte[]> foreign, Predicate<byte[]> copied) {
        this.state = state;
        this.foreign = foreign;
        this.copied = copied;
    }

    long keys() {
        return keys;
    }

    /** Returns the cluster time at which {@link #step} is due. */
    long dueMicros() {
        return dueMicros;
    }

    /** Forgets all that it knows, since the store has no rows or this node does not lead. */
    void reset(boolean leads) {
        from = null;
        revision = -1;
        keys = leads ? 0 : -1;
        dueMicros = 0;
        restsToMicros = 0;
    }

    /** Looks at the next rows, and returns the stale ones. May read the disk. */
    List<byte[]> step(int rowsMax) {
        long begin = state.clusterMicros();
        boolean waits = dueMicros == 0 || (from == null && (revision == state.revision() || rests(begin)));
        keys = dueMicros == 0 ? -1 : keys;
        dueMicros = begin + PASS_MICROS;
        if (waits) {
            return List.of();
        }
        if (from == null) {
            from = DeadlineRow.of(begin);
            revision = state.revision();
            counted = 0;
            workMicros = 0;
            found = false;
        }
        List<byte[]> rows = state.noteKeys(from, DeadlineRow.end(), rowsMax);
        List<byte[]> ofNoKey = rows.stream().filter(this::isStale).toList();
        List<byte[]> stale = ofNoKey.stream()
                .filter(row -> !copied.test(DeadlineRow.key(row)) && !isForFields(row))
                .toList();
        counted += rows.size() - ofNoKey.size();
        long indexedKeys = rows.size() < rowsMax ? state.indexedKeyCount() : 0;
        long now = state.clusterMicros();
        workMicros += now - begin;
        found |= !stale.isEmpty();
        if (rows.size() < rowsMax) {
            from = null;
            keys = counted + indexedKeys;
            restsToMicros = found ? 0 : now + Math.min(REST_MICROS_MAX, REST_FACTOR * workMicros);
        } else {
            from = DeadlineRow.after(rows.getLast());
            boolean hurries = stale.size() >= rowsMax / HURRY_DIVISOR || worksAhead(begin, now);
            int factor = found || state.isQuiet() ? IDLE_FACTOR : BUSY_FACTOR;
            dueMicros = now + Math.min(PAUSE_MICROS_MAX, (hurries ? 1 : factor) * (now - begin));
        }
        return stale;
    }

    private boolean rests(long now) {
        return now < restsToMicros && !state.isQuiet();
    }

    /** Returns whether a step needs no pause, since the store is quiet and the sweep has saved up time. */
    private boolean worksAhead(long begin, long now) {
        long spentTo = Math.max(spentToMicros, now - IDLE_FACTOR * AHEAD_MICROS_MAX) + IDLE_FACTOR * (now - begin);
        if (spentTo > now || !state.isQuiet()) {
            return false;
        }
        spentToMicros = spentTo;
        return true;
    }

    private boolean isForFields(byte[] row) {
        try {
            byte[] key = DeadlineRow.key(row);
            return !foreign.test(key) && EndFields.isFor(row, state.keys().key(key, -1, false));
        } catch (StoreException e) {
            return false; // The sequencer checks the row again.
        }
    }

    private boolean isStale(byte[] row) {
        try {
            // A client may have given the key another deadline since the row was read, and so deleted the row.
            byte[] key = DeadlineRow.key(row);
            return (foreign.test(key) || state.peekDeadline(key) != DeadlineRow.deadlineMicros(row))
                    && state.lookupNote(row, false).entry() != null;
        } catch (StoreException e) {
            return false; // Damage is reported elsewhere, and must not stop the sweep.
        }
    }
}
