package dev.varve.embedded;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.testkit.StoredEntry;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * A model of the store with all commands, written as simply as possible: a sorted map, and a list of what each write
 * replaced, so that the last writes can be taken back. Not thread-safe.
 */
final class CommandModel {

    /**
     * When a key ends. The store reads its clock at some time during the call, so the exact deadline is known only once
     * the store has been asked.
     */
    static final class Deadline {

        private final long number;
        private final long sentMicros;
        private final long lifetimeMicros;
        private long earliest;
        private long latest = Long.MAX_VALUE;

        /** @param number differs between deadlines */
        Deadline(long number, long sentMicros, Duration timeToLive) {
            this.number = number;
            this.sentMicros = sentMicros;
            this.lifetimeMicros = timeToLive.toNanos() / 1_000;
            this.earliest = sentMicros + lifetimeMicros;
        }

        /** Bounds the deadline when the write has ended. */
        void ended(long micros) {
            latest = Math.min(latest, micros + lifetimeMicros);
        }

        long earliest() {
            return earliest;
        }

        long latest() {
            return latest;
        }

        private void found(long micros) {
            assertThat(micros).as("deadline").isBetween(earliest, latest);
            earliest = micros;
            latest = micros;
        }
    }

    /** The state of a key. */
    record Value(byte[] bytes, long revision, @Nullable Deadline deadline) {}

    private final NavigableMap<byte[], Value> keys = new TreeMap<>(Arrays::compareUnsigned);

    /** The store also remembers deadlines that a later put or delete has made superfluous, and forgets them in time. */
    private final NavigableSet<Deadline> deadlines =
            new TreeSet<>(Comparator.<Deadline>comparingLong(each -> each.sentMicros + each.lifetimeMicros)
                    .thenComparingLong(each -> each.number));

    /** For each write, what takes it back. */
    private final Deque<List<Runnable>> undo = new ArrayDeque<>();

    private final LongUnaryOperator following;
    private long revision;

    /** @param following returns the revision of the write that follows another one */
    CommandModel(LongUnaryOperator following) {
        this.following = following;
    }

    long revision() {
        return revision;
    }

    /** Returns the number of writes. */
    int writes() {
        return undo.size();
    }

    @Nullable
    Value get(byte[] key) {
        return keys.get(key);
    }

    NavigableMap<byte[], Value> keys() {
        return keys;
    }

    /** Returns all deadlines that the store remembers, the earliest first. */
    NavigableSet<Deadline> deadlines() {
        return deadlines;
    }

    /** Begins a write. The changes that follow belong to it. Returns its revision. */
    long begin() {
        long before = revision;
        undo.addLast(new ArrayList<>(List.of(() -> revision = before)));
        revision = following.applyAsLong(before);
        return revision;
    }

    void put(byte[] key, byte[] value, @Nullable Deadline deadline) {
        Value before = set(key, new Value(value, revision, deadline));
        Deadline former = before == null ? null : before.deadline;
        if (deadline != null && deadline != former) { // Another deadline takes the place of the former one.
            deadlines.add(deadline);
            undo.getLast().add(() -> deadlines.remove(deadline));
            if (former != null) {
                forget(former);
            }
        }
    }

    void delete(byte[] key) {
        set(key, null);
    }

    /** Forgets a deadline that has passed, or that another one has replaced. */
    void forget(Deadline deadline) {
        if (deadlines.remove(deadline)) {
            undo.getLast().add(() -> deadlines.add(deadline));
        }
    }

    private @Nullable Value set(byte[] key, @Nullable Value value) {
        Value before = value == null ? keys.remove(key) : keys.put(key, value);
        undo.getLast().add(() -> {
            if (before == null) {
                keys.remove(key);
            } else {
                keys.put(key, before);
            }
        });
        return before;
    }

    void deleteRange(KeyRange range) {
        keys.keySet().stream().filter(range::contains).toList().forEach(this::delete);
    }

    /** Takes back all writes behind a revision. */
    void truncate(long kept) {
        while (revision > kept) {
            undo.removeLast().reversed().forEach(Runnable::run);
        }
    }

    /** Returns the counter after an increment; fails as the store does. */
    long sum(byte[] key, long by) {
        Value present = keys.get(key);
        long number = 0;
        if (present != null) {
            String text = new String(present.bytes, ISO_8859_1);
            try {
                number = Long.parseLong(text);
            } catch (NumberFormatException e) {
                throw new StoreException(StoreException.Kind.NOT_A_NUMBER, text);
            }
            if (!Long.toString(number).equals(text)) { // Such as a leading zero.
                throw new StoreException(StoreException.Kind.NOT_A_NUMBER, text);
            }
        }
        try {
            return Math.addExact(number, by);
        } catch (ArithmeticException e) {
            throw new StoreException(StoreException.Kind.OUT_OF_RANGE, "");
        }
    }

    /** Compares everything with what the store has. */
    void compare(List<StoredEntry> found) {
        assertThat(found).as("number of keys").hasSameSizeAs(keys.keySet());
        var expected = keys.entrySet().iterator();
        for (StoredEntry entry : found) {
            var next = expected.next();
            assertThat(entry.key()).isEqualTo(next.getKey());
            compare(entry, next.getValue());
        }
    }

    static void compare(@Nullable StoredEntry entry, @Nullable Value value) {
        if (entry == null || value == null) {
            assertThat(entry == null).as("the key is missing").isEqualTo(value == null);
            return;
        }
        assertThat(entry.revision()).isEqualTo(value.revision);
        assertThat(Arrays.equals(entry.value(), value.bytes))
                .as("the same value")
                .isTrue();
        if (value.deadline == null) {
            assertThat(entry.deadlineMicros()).isZero();
        } else {
            value.deadline.found(entry.deadlineMicros());
        }
    }
}
