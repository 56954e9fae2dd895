package dev.varve.sequencer.collections;

import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Rows;
import dev.varve.sequencer.operations.Times;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.LongPredicate;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The fields of a hash at one time. It hides the fields whose deadline has passed, and the two further rows that a
 * field with a deadline has. Setting or deleting a field removes its deadline. The view of a command
 * {@linkplain KeyView#hasPassed says} which of the stored deadlines have passed. Not thread-safe.
 *
 * <pre>
 * field      01 name                 value
 * deadline   02 name                 micros:u64 wall-millis:u64
 * by time    03 micros:u64 name
 * head       expiring:u64 earliest:u64 due:u64        empty if no field has a deadline
 * </pre>
 */
public final class HashRows implements Rows {

    private static final byte FIELD = 1;
    private static final byte DEADLINE = 2;
    private static final byte BY_TIME = 3;
    private static final byte[] NOTHING = {};
    private static final long NEAR_MICROS = 1_000_000;

    /**
     * When a field expires.
     *
     * @param micros in cluster time, which decides
     * @param wallMillis the same moment since 1970, by the leader's clock when it was set. Clients and exports get this
     */
    public record Deadline(long micros, long wallMillis) {

        /** The limit of Redis, in the year 4199. */
        public static final long WALL_MILLIS_MAX = (1L << 46) - 1;

        /** Returns the deadline at a time of the wall clock. A later time than the limit counts as the limit. */
        public static Deadline at(long wallMillis, Times now) {
            long millis = Math.clamp(wallMillis, 0, WALL_MILLIS_MAX);
            return new Deadline(now.clusterMicros() + (1000 * millis - now.wallMicros()), millis);
        }
    }

    private final Rows rows;
    private final Times now;
    private final LongPredicate passed;

    /** The number of fields with a deadline, overdue or not. */
    private long expiring;

    /** Invariant: no field has an earlier deadline. */
    private long earliestMicros = Long.MAX_VALUE;

    /** When the leader next deletes overdue fields. Invariant: the key has a deadline row with this time. */
    private long dueMicros = Long.MAX_VALUE;

    /** The number of overdue fields; -1 until they are counted. */
    private long overdue = -1;

    /** The field that was asked about last, since a command asks about each field several times. Null if none. */
    private byte @Nullable [] lastSuffix;

    /** Invariant: it is the stored deadline of that field. */
    private @Nullable Deadline lastDeadline;

    private HashRows(Rows rows, Times now, LongPredicate passed) {
        this.passed = passed;
        this.rows = rows;
        this.now = now;
        if (rows.fields().length > 0) {
            ByteBuffer head = ByteBuffer.wrap(rows.fields());
            expiring = head.getLong();
            earliestMicros = head.getLong();
            dueMicros = head.getLong();
        }
    }

    /** Returns the rows of a hash in a form that can take deadlines. A time decides which fields are overdue. */
    public static HashRows of(Rows rows, Times now) {
        return rows instanceof HashRows hash ? hash : new HashRows(rows, now, micros -> micros <= now.clusterMicros());
    }

    /** Like the other method, for a hash whose overdue fields are those of a view. */
    public static HashRows of(byte[] key, Rows rows, KeyView view) {
        return new HashRows(rows, view.times(), micros -> view.hasPassed(key, micros));
    }

    /** Returns what clients see of any collection. Only a hash with deadlines costs anything. */
    public static Rows visible(Rows rows, Supplier<Times> now) {
        return hasDeadlines(rows.type(), rows.fields()) ? of(rows, now.get()) : rows;
    }

    /** Like the other method, with a test whether a deadline has passed. */
    public static Rows visible(Rows rows, Supplier<Times> now, LongPredicate passed) {
        return hasDeadlines(rows.type(), rows.fields()) ? new HashRows(rows, now.get(), passed) : rows;
    }

    public static boolean hasDeadlines(KeyType type, byte[] fields) {
        return type == KeyType.HASH && fields.length > 0;
    }

    /** Returns when the leader next deletes overdue fields of a collection with this head; 0 for never. */
    public static long dueMicros(KeyType type, byte[] fields) {
        return hasDeadlines(type, fields) ? ByteBuffer.wrap(fields).getLong(2 * Long.BYTES) : 0;
    }

    /** Returns the number of fields that a head counts, overdue or not. */
    static long size(long rowCount, byte[] fields) {
        return fields.length == 0
                ? rowCount
                : rowCount - 2 * ByteBuffer.wrap(fields).getLong();
    }

    /** Returns the deadline at a time of the wall clock. */
    public Deadline deadlineAt(long wallMillis) {
        return Deadline.at(wallMillis, now);
    }

    // ---- Deadlines ----

    /** Returns the deadline of a field, or null. */
    public @Nullable Deadline deadline(byte[] suffix) {
        Deadline deadline = stored(suffix);
        return hasPassed(deadline) ? null : deadline;
    }

    private @Nullable Deadline stored(byte[] suffix) {
        if (expiring == 0) {
            return null;
        } else if (!Arrays.equals(suffix, lastSuffix)) {
            byte[] value = rows.get(deadlineSuffix(suffix));
            ByteBuffer in = value == null ? null : ByteBuffer.wrap(value);
            remember(suffix, in == null ? null : new Deadline(in.getLong(), in.getLong()));
        }
        return lastDeadline;
    }

    private void remember(byte[] suffix, @Nullable Deadline deadline) {
        lastSuffix = suffix;
        lastDeadline = deadline;
    }

    /** Returns the suffix of the row that has the deadline of a field. */
    public static byte[] deadlineSuffix(byte[] suffix) {
        return ofKind(DEADLINE, suffix, 1);
    }

    /**
     * Changes the deadline of a field that exists. Returns false if that has passed, and the field is deleted.
     *
     * @param deadline null for none
     */
    public boolean setDeadline(byte[] suffix, @Nullable Deadline deadline) {
        removeDeadline(suffix);
        if (deadline != null && deadline.micros <= now.clusterMicros()) {
            rows.delete(suffix);
            return false;
        } else if (deadline != null) {
            ByteBuffer value = ByteBuffer.allocate(2 * Long.BYTES);
            rows.add(
                    deadlineSuffix(suffix),
                    value.putLong(deadline.micros).putLong(deadline.wallMillis).array());
            rows.add(byTime(deadline.micros, suffix), NOTHING);
            remember(suffix, deadline);
            expiring++;
            earliestMicros = Math.min(earliestMicros, deadline.micros);
            dueMicros = Math.min(dueMicros, deadline.micros);
            save();
        }
        return true;
    }

    /** Returns whether the field was overdue. */
    private boolean removeDeadline(byte[] suffix) {
        Deadline former = stored(suffix);
        if (former != null) {
            removeDeadline(suffix, former.micros);
            save();
        }
        return hasPassed(former);
    }

    private void removeDeadline(byte[] suffix, long micros) {
        rows.remove(deadlineSuffix(suffix), 2 * Long.BYTES);
        rows.remove(byTime(micros, suffix), 0);
        remember(suffix, null);
        expiring--;
        overdue = -1;
    }

    /** Deletes up to so many overdue fields. If more are left, the hash is due again at once. */
    public void deleteOverdue(int fieldsMax) {
        List<byte[]> first = new ArrayList<>();
        rows.scan(
                byTime(earliestMicros),
                new byte[] {BY_TIME + 1},
                false,
                row -> first.add(row.suffix()) && first.size() <= fieldsMax && hasPassed(microsOf(row.suffix())));
        for (int i = 0; i < first.size(); i++) {
            earliestMicros = microsOf(first.get(i));
            if (i < fieldsMax && hasPassed(earliestMicros)) {
                byte[] suffix = ofKind(FIELD, first.get(i), 1 + Long.BYTES);
                rows.delete(suffix);
                removeDeadline(suffix, earliestMicros);
            }
        }
        dueMicros = Math.max(earliestMicros, now.clusterMicros() + 1);
        save();
    }

    private void save() {
        if (expiring == 0) {
            earliestMicros = Long.MAX_VALUE;
            dueMicros = Long.MAX_VALUE;
            rows.setFields(NOTHING);
        } else {
            ByteBuffer head = ByteBuffer.allocate(3 * Long.BYTES);
            rows.setFields(head.putLong(expiring)
                    .putLong(earliestMicros)
                    .putLong(dueMicros)
                    .array());
        }
    }

    private boolean hasPassed(@Nullable Deadline deadline) {
        return deadline != null && hasPassed(deadline.micros);
    }

    private boolean hasPassed(long micros) {
        return micros != Long.MAX_VALUE && passed.test(micros);
    }

    private boolean isOverdue(byte[] suffix) {
        return mayHaveOverdue() && hasPassed(stored(suffix));
    }

    /** A command is repeated if a deadline passes that it has asked about. So it does not ask about a near bound. */
    private boolean mayHaveOverdue() {
        return earliestMicros <= now.clusterMicros() + NEAR_MICROS || hasPassed(earliestMicros);
    }

    /** Returns the suffix of a kind for the name that begins at an offset of another suffix. */
    private static byte[] ofKind(byte kind, byte[] other, int nameOffset) {
        byte[] suffix = Arrays.copyOfRange(other, nameOffset - 1, other.length);
        suffix[0] = kind;
        return suffix;
    }

    private static byte[] byTime(long micros) {
        return byTime(micros, new byte[] {FIELD});
    }

    private static byte[] byTime(long micros, byte[] suffix) {
        return ByteBuffer.allocate(Long.BYTES + suffix.length)
                .put(BY_TIME)
                .putLong(micros)
                .put(suffix, 1, suffix.length - 1)
                .array();
    }

    private static long microsOf(byte[] byTime) {
        return ByteBuffer.wrap(byTime).getLong(1);
    }

    // ---- Reading ----

    /** Returns whether all fields are overdue. Unlike {@link #count}, it reads at most one row. */
    public boolean isEmpty() {
        if (rows.count() > 3 * expiring || !mayHaveOverdue()) {
            return rows.count() == 0;
        }
        boolean[] isEmpty = {true};
        rows.scan(byTime(earliestMicros), new byte[] {BY_TIME + 1}, true, latest -> {
            isEmpty[0] = hasPassed(microsOf(latest.suffix()));
            return false;
        });
        return isEmpty[0];
    }

    @Override
    public long count() {
        if (overdue < 0) {
            overdue = 0;
            if (mayHaveOverdue()) {
                rows.scan(
                        byTime(earliestMicros),
                        new byte[] {BY_TIME + 1},
                        false,
                        row -> hasPassed(microsOf(row.suffix())) && ++overdue > 0);
            }
        }
        return rows.count() - 2 * expiring - overdue;
    }

    @Override
    public byte @Nullable [] get(byte[] suffix) {
        return isOverdue(suffix) ? null : rows.get(suffix);
    }

    @Override
    public int length(byte[] suffix) {
        return isOverdue(suffix) ? -1 : rows.length(suffix);
    }

    @Override
    public void scan(byte[] from, byte[] to, boolean descending, Visitor visitor) {
        byte[] end = {FIELD + 1};
        rows.scan(from, Arrays.compareUnsigned(to, end) < 0 ? to : end, descending, ofFields(visitor));
    }

    @Override
    public void forEach(Visitor visitor) {
        if (isSmall()) {
            rows.forEach(ofFields(visitor));
        } else {
            scan(new byte[] {FIELD}, new byte[] {FIELD + 1}, false, visitor);
        }
    }

    /**
     * Returns the suffix of a field, each with the same chance. The counts for ranks include overdue fields, so it
     * draws again after one of these. The hash must not be {@linkplain #isEmpty empty}.
     *
     * @param from with {@code to}, a range around all fields
     */
    public byte[] fieldAtRandom(byte[] from, byte[] to, RandomGenerator random) {
        while (true) {
            long rank = random.nextLong(rows.count() - 2 * expiring);
            byte[] suffix = Objects.requireNonNull(rows.suffixAt(from, to, false, rank), "a field is missing");
            if (!isOverdue(suffix)) {
                return suffix;
            }
        }
    }

    private Visitor ofFields(Visitor visitor) {
        return row -> row.suffix()[0] != FIELD || isOverdue(row.suffix()) || visitor.visit(row);
    }

    @Override
    public KeyType type() {
        return rows.type();
    }

    @Override
    public long sizeBytes() {
        return rows.sizeBytes();
    }

    @Override
    public byte[] fields() {
        return rows.fields();
    }

    @Override
    public boolean isSmall() {
        return rows.isSmall();
    }

    // ---- Changing ----

    @Override
    public boolean put(byte[] suffix, byte[] value) {
        boolean wasOverdue = removeDeadline(suffix);
        return rows.put(suffix, value) || wasOverdue;
    }

    /** Like {@link #put}, but a field that exists keeps its deadline. */
    public boolean update(byte[] suffix, byte[] value) {
        return isOverdue(suffix) ? put(suffix, value) : rows.put(suffix, value);
    }

    @Override
    public void add(byte[] suffix, byte[] value) {
        put(suffix, value);
    }

    @Override
    public boolean delete(byte[] suffix) {
        boolean wasOverdue = removeDeadline(suffix);
        return rows.delete(suffix) && !wasOverdue;
    }

    @Override
    public void remove(byte[] suffix, int length) {
        delete(suffix);
    }

    @Override
    public long deleteRange(byte[] from, byte[] to) {
        throw new UnsupportedOperationException("the fields of a hash have no order");
    }

    @Override
    public void setFields(byte[] fields) {
        throw new UnsupportedOperationException("the head of a hash describes its deadlines");
    }
}
