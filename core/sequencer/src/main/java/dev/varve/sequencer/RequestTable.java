package dev.varve.sequencer;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.storage.StoreException;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SequencedMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates the rows of named commands, and limits how many requests of each user are remembered. A user at the limit is
 * refused further rows, and none is forgotten early. Other users are not affected. Rows of nodes need no limit, because
 * each node has a fixed number of slots.
 *
 * <p>Existing rows are counted once in each epoch, on the cold-read executor. Until the count is complete, only rows
 * added since then are known. A row that is added during the count may count twice, and one that is in flight when the
 * count begins may not count. A count that fails is repeated.
 *
 * <h2>Named requests</h2>
 *
 * A command with a {@link RequestId} has an additional condition: no request of this name was answered before. It also
 * has an additional effect: a row with its outcome ({@link RequestRecord}). So a repetition finds the first request and
 * gets its answer, even if another leader processed it. If the first request is still in flight, the repetition waits
 * for its commit. A failed condition of a named command is remembered as well, by a write that contains only the row.
 *
 * <p>Requests in a {@link ClientSlot} share one condition for the whole slot: neither this request nor a later one was
 * answered before. The row of the newest request replaces the previous row.
 *
 * <p>Thread-safe.
 */
final class RequestTable {

    private static final Logger logger = LoggerFactory.getLogger(RequestTable.class);
    /** Pause after a failed count. */
    private static final long COUNT_AGAIN_MICROS = TimeUnit.MINUTES.toMicros(1);

    private static final int ORIGIN = RequestId.Origin.CLIENT.number();

    private final StateReader state;
    private final Executor coldReads;
    private final int capacity;
    private final IntSupplier slotsKnown;

    @GuardedBy("this")
    private RequestCounts counts = new RequestCounts();

    /** When the rows in the store are to be counted, or {@link Long#MAX_VALUE} if they are, or are being counted. */
    @GuardedBy("this")
    private long countFromMicros;

    /** Rows of generations before this one are deleted, as far as this epoch has written that. */
    @GuardedBy("this")
    private long forgotten;

    /** The number of the current epoch. */
    @GuardedBy("this")
    private int epoch;

    /** The newest request of each recently used slot, by the common prefix of its request names. */
    @GuardedBy("this")
    private final SequencedMap<String, ClientSlot.Newest> slots = new LinkedHashMap<>(16, 0.75F, true);

    /** @param slotsKnown returns how many slots stay in memory. Any other slot is read from the store */
    RequestTable(StateReader state, Executor coldReads, int capacity, IntSupplier slotsKnown) {
        this.slotsKnown = slotsKnown;
        this.state = state;
        this.coldReads = coldReads;
        this.capacity = capacity;
    }

    /**
     * Starts another epoch. Other leaders may have written rows in the meantime, so all counts and slots are dropped.
     */
    synchronized void reset() {
        counts = new RequestCounts();
        countFromMicros = 0;
        forgotten = 0;
        epoch++;
        slots.clear();
    }

    synchronized int epoch() {
        return epoch;
    }

    /** Returns the newest request of a slot, or null if the slot is not in memory. */
    synchronized ClientSlot.@Nullable Newest newest(ClientSlot slot) {
        return slots.get(slot.prefix());
    }

    /** Records the row of a committed write. */
    void remember(PendingCommand write) {
        RequestRecord note = write.effects().note();
        ClientSlot slot = note == null ? null : note.slot();
        if (note == null || slot == null) {
            return;
        }
        synchronized (this) {
            if (write.epoch == epoch) {
                slots.put(
                        slot.prefix(), new ClientSlot.Newest(note.key(), slot.number(), note.value(), write.revision));
                while (slots.size() > slotsKnown.getAsInt()) {
                    slots.pollFirstEntry();
                }
            }
        }
    }

    /** Returns the present generation. It never returns, even if the clock goes back. */
    synchronized long generation() {
        return Math.max(RequestRecord.generation(state.timeMicros()), forgotten + 1);
    }

    /** Creates the row for a command, or returns null if the command has no name. */
    synchronized @Nullable RequestRecord note(Command command) {
        RequestId id = command.request();
        if (id == null) {
            return null;
        }
        long now = generation();
        boolean forgets = now - 1 > forgotten;
        if (forgets) {
            forgotten = now - 1;
        }
        RequestRecord note = RequestRecord.committed(id, now, forgets ? forgotten : -1);
        ClientSlot slot = note.slot();
        ClientSlot.Newest newest = slot == null ? null : slots.get(slot.prefix());
        return newest == null ? note : note.replacing(newest.key());
    }

    /**
     * Returns whether the generation of a row is no longer the current one. A repetition of its request may then have
     * been answered in the newer generation, which the conditions of this command do not search. If an epoch has ended
     * in the meantime, nobody might search the generation of this row.
     */
    synchronized boolean isPast(RequestRecord note) {
        return note.generation() - 1 != forgotten;
    }

    /** Reserves room for the row of a client request. Returns the failure if its user has none left, or null. */
    synchronized @Nullable StoreException admit(RequestRecord note) {
        counts.enter(note.generation());
        long due = countFromMicros;
        if (state.timeMicros() >= due) {
            countFromMicros = Long.MAX_VALUE;
            int countedIn = epoch;
            try {
                coldReads.execute(() -> count(countedIn));
            } catch (RejectedExecutionException e) {
                countFromMicros = due;
            }
        }
        String user = RequestRecord.user(note.key());
        if (note.former() != null) {
            if (note.movesUp()) {
                counts.add(note.generation(), user, 1);
                counts.add(note.generation() - 1, user, -1);
            }
            return null;
        }
        if (counts.of(user) >= capacity) {
            return new StoreException(
                    StoreException.Kind.REQUEST_TABLE_FULL,
                    "user '" + user + "' has " + counts.of(user)
                            + " remembered requests with an Idempotency-Key, and the limit for each user is " + capacity
                            + "; each is forgotten after one to two hours");
        }
        counts.add(note.generation(), user, 1);
        return null;
    }

    /** Releases the room of a row that was not written after all. It may have been reserved in an earlier epoch. */
    synchronized void giveBack(PendingCommand write) {
        RequestRecord note = write.effects().note();
        if (note != null && note.former() == null) {
            counts.add(note.generation(), RequestRecord.user(note.key()), -1);
        }
    }

    private void count(int countedIn) {
        long present;
        Map<String, Long> known;
        Map<String, Long> knownBefore;
        synchronized (this) {
            present = counts.generation();
            known = counts.copy(present);
            knownBefore = counts.copy(present - 1);
        }
        try {
            Map<String, Long> more = unknownRows(present, known);
            Map<String, Long> moreBefore = unknownRows(present - 1, knownBefore);
            found(countedIn, present, more);
            found(countedIn, present - 1, moreBefore);
        } catch (StoreException e) {
            logger.warn(
                    "cannot count the requests remembered so far, so their limit does not include them; trying again in"
                            + " a minute",
                    e);
            countAgain(countedIn);
        }
    }

    /** Returns for each user the number of rows that the store has for a generation, less the known ones. */
    private Map<String, Long> unknownRows(long generation, Map<String, Long> known) {
        Map<String, Long> rows = new HashMap<>();
        known.forEach((user, count) -> rows.put(user, -count));
        state.forEachNote(
                RequestRecord.bound(generation, ORIGIN),
                RequestRecord.bound(generation, ORIGIN + 1),
                row -> rows.merge(RequestRecord.user(row.key()), 1L, Long::sum));
        return rows;
    }

    private synchronized void found(int countedIn, long generation, Map<String, Long> more) {
        if (countedIn == epoch) {
            for (Map.Entry<String, Long> each : more.entrySet()) {
                counts.add(generation, each.getKey(), each.getValue());
            }
        }
    }

    private synchronized void countAgain(int countedIn) {
        if (countedIn == epoch) {
            countFromMicros = state.timeMicros() + COUNT_AGAIN_MICROS;
        }
    }
}
