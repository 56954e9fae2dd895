package dev.varve.replication.scans;

import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.SequencedSet;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The positions of unfinished scans. A cursor is a number, which has no room for a key. So the node that gives a cursor
 * remembers the key for {@value #MINUTES} minutes. Other nodes ask it. Thread-safe.
 *
 * <p>When the memory for cursors is full, those go first from which their scan has continued. So a scan of any length
 * needs one place. If there are none, the oldest cursor of the user with the most memory goes.
 *
 * <p>The upper half of a cursor is a hash of the member that gave it, the lower half a number that each new cursor
 * raises. The hash is short: some clients keep a cursor as a floating-point number of 53 bits. In a cursor for a script
 * it is shorter still, since Lua prints only 14 digits of a number.
 */
public final class ScanCursors {

    private static final int MINUTES = 10;
    private static final int BYTES_MAX = 4 << 20;

    /** The memory of a cursor besides its key. */
    private static final int CURSOR_BYTES = 200;

    private static final long MAX_AGE_NANOS = TimeUnit.MINUTES.toNanos(MINUTES);
    private static final int HASH_MASK = (1 << 21) - 1;
    private static final int SHORT_HASH_MASK = (1 << 14) - 1;

    /** So many of the {@link #looped} cursors stay as long as the {@link #passed} ones. */
    private static final int LOOPED_KEPT = 1000;

    private record Position(String user, byte[] key, long givenNanos) {
        int bytes() {
            return CURSOR_BYTES + key.length;
        }
    }

    /** The cursors of one user from which no scan has continued yet, oldest first. */
    private static final class Open {
        final SequencedSet<Long> cursors = new LinkedHashSet<>();
        long bytes;
    }

    /** Asks the other members for keys. */
    @FunctionalInterface
    public interface Others {

        /**
         * Asks the member that has given a cursor.
         *
         * @param giver the upper half of the cursor; see {@link #isGiver}
         * @param callback receives the key, or null if that member does not know it or does not answer
         */
        void ask(int giver, String user, long cursor, long deadlineNanos, Consumer<byte @Nullable []> callback);
    }

    private final Ticker ticker;
    private final int giver;
    private final Others others;

    /** Oldest first. */
    private final SequencedMap<Long, Position> positions = new LinkedHashMap<>();

    /** The cursors from which their scan has continued, oldest first. A client may use one again. */
    private final SequencedSet<Long> passed = new LinkedHashSet<>();

    /**
     * The passed cursors that one run of a script has both got and continued from. They go first: the run may be
     * repeated, and then needs the cursor with which it began.
     */
    private final SequencedSet<Long> looped = new LinkedHashSet<>();

    /** By the name of the user. */
    private final Map<String, Open> open = new HashMap<>();

    private long bytes;

    /** Starts anywhere, so that a restarted node does not take an old cursor for one of its own. */
    private int last;

    /** @param member the id of this node as a member; the name of a single server */
    public ScanCursors(String member, Environment environment, Others others) {
        this.ticker = environment.ticker();
        this.giver = hash(member);
        this.others = others;
        this.last = environment.random().nextInt();
    }

    /** Returns the number by which cursors name the member that gave them. */
    static int hash(String member) {
        CRC32C crc = new CRC32C();
        crc.update(member.getBytes(StandardCharsets.UTF_8));
        return (int) crc.getValue() & HASH_MASK;
    }

    /** Returns whether the upper half of a cursor names the member with this {@link #hash}. */
    static boolean isGiver(int hash, int upperHalf) {
        return upperHalf == hash || upperHalf == (hash & SHORT_HASH_MASK);
    }

    /**
     * Returns the next cursor of a scan.
     *
     * @param former the cursor with which the scan has come so far; 0 at its start
     * @param key the scan continues after this key; null if it is complete
     * @return 0 if and only if the scan is complete
     */
    public synchronized long advance(String user, long former, byte @Nullable [] key) {
        pass(user, former, passed);
        return give(user, giver, key);
    }

    /**
     * Like {@link #advance}, for a transaction or script. The cursor has at most 14 digits.
     *
     * @param isOfSameRun whether the same run has got the former cursor
     */
    public synchronized long advanceInRun(String user, long former, boolean isOfSameRun, byte @Nullable [] key) {
        pass(user, former, isOfSameRun ? looped : passed);
        return give(user, giver & SHORT_HASH_MASK, key);
    }

    private long give(String user, int upperHalf, byte @Nullable [] key) {
        if (key == null) {
            return 0;
        }
        long now = ticker.nanos();
        while (!positions.isEmpty() && now - positions.firstEntry().getValue().givenNanos > MAX_AGE_NANOS) {
            forget(positions.firstEntry().getKey());
        }
        last = last == -1 ? 1 : last + 1;
        long cursor = ((long) upperHalf << Integer.SIZE) | Integer.toUnsignedLong(last);
        Position position = new Position(user, key, now);
        positions.put(cursor, position);
        bytes += position.bytes();
        Open own = open.computeIfAbsent(user, name -> new Open());
        own.cursors.add(cursor);
        own.bytes += position.bytes();
        while (bytes > BYTES_MAX) {
            SequencedSet<Long> used = looped.size() > LOOPED_KEPT || passed.isEmpty() ? looped : passed;
            SequencedSet<Long> first = !used.isEmpty()
                    ? used
                    : Collections.max(open.values(), Comparator.comparingLong(each -> each.bytes)).cursors;
            forget(first.getFirst());
        }
        return cursor;
    }

    /** Records that a user's scan has continued from a cursor, perhaps on another node. */
    synchronized void pass(String user, long cursor) {
        pass(user, cursor, passed);
    }

    private void pass(String user, long cursor, SequencedSet<Long> used) {
        Position left = positions.get(cursor);
        if (left != null && left.user.equals(user) && close(cursor, left)) {
            used.add(cursor);
        }
    }

    /** Takes a cursor from the open ones of its user. Returns false if it is not among them. */
    private boolean close(long cursor, Position position) {
        Open own = open.get(position.user);
        if (own == null || !own.cursors.remove(cursor)) {
            return false;
        }
        own.bytes -= position.bytes();
        if (own.cursors.isEmpty()) {
            open.remove(position.user);
        }
        return true;
    }

    private void forget(long cursor) {
        Position position = Objects.requireNonNull(positions.remove(cursor));
        bytes -= position.bytes();
        if (!close(cursor, position) && !looped.remove(cursor)) {
            passed.remove(cursor);
        }
    }

    /** Returns the key behind which a scan continues, or null if this node did not give the cursor or forgot it. */
    synchronized byte @Nullable [] given(long cursor) {
        Position position = positions.get(cursor);
        return position == null || ticker.nanos() - position.givenNanos > MAX_AGE_NANOS ? null : position.key;
    }

    /**
     * Finds the key behind which a scan continues, on whatever node gave the cursor. Never blocks.
     *
     * @param callback receives the key, or null if no node knows the cursor; perhaps before this call returns
     */
    public void find(String user, long cursor, long deadlineNanos, Consumer<byte @Nullable []> callback) {
        byte[] own = given(cursor);
        int from = (int) (cursor >>> Integer.SIZE);
        if (own != null || isGiver(giver, from)) {
            callback.accept(own);
        } else {
            others.ask(from, user, cursor, deadlineNanos, callback);
        }
    }
}
