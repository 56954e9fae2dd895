package dev.varve.sequencer;

import dev.varve.sequencer.collections.Thresholds;
import dev.varve.sequencer.operations.ValueLimits;
import dev.varve.sequencer.users.Right;
import dev.varve.storage.CollectionChanges;
import dev.varve.storage.Durability;
import dev.varve.storage.Entry;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Lookup;
import dev.varve.storage.Mutation;
import dev.varve.storage.Order;
import dev.varve.storage.PreparedWrite;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.WriteCallback;
import dev.varve.storage.format.DeadlineRow;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RowKeys;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiPredicate;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A log and the state above it, controlled by the test. The test applies, reports and fails writes step by step. Keeps
 * only the promises of {@link Proposer}.
 */
final class FakeLog implements StateReader, StoredKeys, Proposer {

    private record Accepted(WriteBatch batch, @Nullable SystemRows rows, WriteCallback callback) {}

    private record Applied(WriteCallback callback, long revision) {}

    /** Runs before a call returns that may be made under the sequencer's lock. */
    Runnable underLock = () -> {};
    /** Runs when a write has become visible. */
    Runnable whenApplied = () -> {};

    /** Runs while a write is encoded. */
    Runnable whilePreparing = () -> {};
    /** Thrown when a write is encoded. */
    @Nullable
    StoreException neverTaken;
    /** Runs after a read from disk has found its result, and before it returns. */
    Runnable whileReading = () -> {};
    /** Refuses the next write within its submission. */
    @Nullable
    StoreException refuseNext;
    /** Thrown by reads from disk. */
    @Nullable
    StoreException readFailure;

    /** How often the sequencer has read a value. */
    int valueReads;

    /** How often it has read a row, or begun a scan of rows. */
    int rowReads;

    /** The keys in the ranges of all cursors. */
    int scannedKeys;

    /** The end of the last scan of rows. */
    byte[] scannedTo = {};

    /** Encodes a batch as a store does. Without it, the rows of collections are not applied. */
    @Nullable
    Function<WriteBatch, FrameEncoder> encoder;

    /** The batch that was applied last. */
    @Nullable
    WriteBatch lastBatch;

    /** True while the test itself reads. Nothing fails or happens meanwhile. */
    boolean quiet;

    /** The frames of the last batch that was applied with the encoder. */
    @Nullable
    FrameEncoder lastFrames;

    Thresholds thresholds = Thresholds.DEFAULTS;

    /** The time that has passed in reads from disk. */
    long nanos;

    /** The applied rows of collections. */
    final TreeMap<byte[], byte[]> rows = new TreeMap<>(Arrays::compareUnsigned);

    private final TreeSet<byte[]> heads = new TreeSet<>(Arrays::compareUnsigned);
    /** The keys whose last put had an indexed deadline. */
    private final TreeSet<byte[]> indexed = new TreeSet<>(Arrays::compareUnsigned);

    private final RandomGenerator random = new SplittableRandom(1);

    private final ArrayDeque<Accepted> accepted = new ArrayDeque<>();
    private final ArrayDeque<Applied> applied = new ArrayDeque<>();
    private final ArrayDeque<WriteCallback> failing = new ArrayDeque<>();
    private @Nullable StoreException failure;
    private boolean dead;
    /** True during a callback. The next callback is called after it has returned. */
    private boolean reporting;

    private final TreeMap<byte[], Entry> state = new TreeMap<>(Arrays::compareUnsigned);
    private final TreeMap<byte[], Boolean> cold = new TreeMap<>(Arrays::compareUnsigned);
    private final TreeMap<byte[], Long> deadlines = new TreeMap<>(Arrays::compareUnsigned);
    private final TreeMap<byte[], Entry> notes = new TreeMap<>(Arrays::compareUnsigned);

    /** The revision of the last delete of each key or range. */
    private final Map<KeyRange, Long> deletes = new HashMap<>();

    /** Whether the rows of remembered requests must be read from disk. */
    boolean coldNotes;

    /** Why rows of remembered requests cannot be counted, or null. */
    @Nullable
    StoreException countFailure;

    /** The revision of the last change of users. */
    long usersRevision;

    /** The user who may write nothing, according to the last change of users that was applied. */
    String refused = "";

    /** The same for the next change that is applied. */
    String refusedNext = "";

    /** The keys that have ended, with the revision and the deadline at which they did. */
    final List<Ended> ended = new ArrayList<>();

    /** The end of a key. */
    record Ended(byte[] key, long revision, long deadlineMicros) {}

    ValueLimits limits = ValueLimits.of(StoreOptions.defaults());

    /** The accesses that no sender may make. */
    BiPredicate<Right.Kind, byte[]> forbidden = (right, key) -> false;

    Predicate<KeyRange> forbiddenRanges = range -> false;

    Function<KeyRange, List<KeyRange>> readable = List::of;

    long wallAheadMicros;

    /** The time of the log. */
    long timeMicros;

    private long revision;

    @Override
    public PreparedWrite prepare(
            WriteBatch batch, @Nullable SystemRows rows, Durability durability, WriteCallback callback) {
        whilePreparing.run();
        if (neverTaken != null) {
            throw neverTaken;
        }
        return () -> submit(batch, rows, callback);
    }

    private void submit(WriteBatch batch, @Nullable SystemRows rows, WriteCallback callback) {
        StoreException refusal = refuseNext != null ? refuseNext : failure;
        refuseNext = null;
        if (refusal != null) {
            callback.completed(-1, refusal);
        } else {
            accepted.add(new Accepted(batch, rows, callback));
            underLock.run();
        }
    }

    @Override
    public ValueLimits limits() {
        return limits;
    }

    @Override
    public long usersRevision() {
        return usersRevision;
    }

    @Override
    public @Nullable StoreException refusal(Command command) {
        if (command.ranges().stream().anyMatch(forbiddenRanges)) {
            return new StoreException(StoreException.Kind.NOT_ALLOWED, "may not delete the range");
        }
        return command.sender().user().equals(refused)
                ? new StoreException(StoreException.Kind.NOT_ALLOWED, refused + " may not write")
                : null;
    }

    @Override
    public @Nullable StoreException refusal(Sender sender, Right.Kind right, byte[] key) {
        return forbidden.test(right, key)
                ? new StoreException(StoreException.Kind.NOT_ALLOWED, "may not " + right)
                : null;
    }

    @Override
    public List<KeyRange> readable(Sender sender, KeyRange range) {
        return readable.apply(range);
    }

    @Override
    public long wallMicros() {
        return timeMicros + wallAheadMicros;
    }

    @Override
    public long nanos() {
        return nanos;
    }

    @Override
    public RandomGenerator random() {
        return random;
    }

    @Override
    public Thresholds thresholds() {
        return thresholds;
    }

    @Override
    public StoredKeys keys() {
        return this;
    }

    @Override
    public @Nullable Stored key(byte[] key, int lengthMax, boolean resident) {
        return read(key, true, lengthMax, resident);
    }

    @Override
    public @Nullable Stored find(byte[] key, boolean resident) {
        return read(key, false, -1, resident);
    }

    private @Nullable Stored read(byte[] key, boolean withHead, int lengthMax, boolean resident) {
        if (resident && isCold(key)) {
            return Stored.COLD;
        }
        Stored found = stored(key);
        if (found != null && (found.length() <= lengthMax || (withHead && found.isHead()))) {
            valueReads++;
            if (isCold(key) && found.value() != null) { // A value from the disk is a new array.
                byte[] copy = found.value().clone();
                return new Stored(found.revision(), found.deadlineMicros(), found.isHead(), found.length(), copy);
            }
        } else if (found != null) {
            found = new Stored(found.revision(), found.deadlineMicros(), found.isHead(), found.length(), null);
        }
        if (!resident) {
            read();
        }
        return found;
    }

    /** Returns an applied key with its value, for the test itself. */
    @Nullable
    Stored stored(byte[] key) {
        Entry entry = state.get(key);
        return entry == null
                ? null
                : new Stored(entry.revision(), deadline(key), heads.contains(key), entry.value().length, entry.value());
    }

    @Override
    public @Nullable Stored row(byte[] rowKey, int lengthMax, boolean resident) {
        if (resident && isCold(RowKeys.key(rowKey))) {
            return Stored.COLD;
        }
        rowReads++;
        byte[] value = rows.get(rowKey);
        if (!resident) {
            read();
        }
        return value == null ? null : new Stored(1, 0, false, value.length, value.length <= lengthMax ? value : null);
    }

    @Override
    public StoredCursor keys(KeyRange range, Order order, boolean readAhead) {
        List<byte[]> keys = state.keySet().stream().filter(range::contains).toList();
        scannedKeys += keys.size();
        return cursor(keys.stream(), this::stored, order);
    }

    @Override
    public StoredCursor rows(byte[] from, byte[] to, Order order, boolean readAhead) {
        rowReads++;
        scannedTo = to;
        Function<byte[], @Nullable Stored> row = key -> {
            byte[] value = Objects.requireNonNull(rows.get(key));
            return new Stored(1, 0, false, value.length, value);
        };
        return cursor(rows.subMap(from, to).keySet().stream(), row, order);
    }

    private StoredCursor cursor(Stream<byte[]> keys, Function<byte[], @Nullable Stored> stored, Order order) {
        List<Map.Entry<byte[], Stored>> entries = keys.map(
                        key -> Map.entry(key, Objects.requireNonNull(stored.apply(key))))
                .toList();
        return new ListCursor(order == Order.ASCENDING ? entries : entries.reversed(), indexed::contains, this::read);
    }

    /** Whether clients hardly use the store. */
    boolean unused;

    /** The time that each look at a deadline takes. */
    long peekMicros;

    Runnable beforePeek = () -> {};

    @Override
    public boolean isQuiet() {
        return unused;
    }

    @Override
    public long peekDeadline(byte[] key) {
        timeMicros += peekMicros;
        beforePeek.run();
        return StateReader.super.peekDeadline(key);
    }

    @Override
    public long clusterMicros() {
        return timeMicros;
    }

    @Override
    public void advanceClock(long micros) {
        timeMicros = Math.max(timeMicros, micros);
    }

    @Override
    public Lookup lookupNote(byte[] key, boolean resident) {
        Entry entry = notes.get(key);
        return coldNotes && resident ? Lookup.COLD : entry == null ? Lookup.ABSENT : Lookup.found(entry);
    }

    long countNotes(byte[] from, byte[] to) {
        return notes.subMap(from, to).size();
    }

    @Override
    public List<byte[]> noteKeys(byte[] from, byte[] to, int limit) {
        return notes.subMap(from, to).keySet().stream().limit(limit).toList();
    }

    @Override
    public void forEachNote(byte[] from, byte[] to, Consumer<Entry> rows) {
        if (countFailure != null) {
            throw countFailure;
        }
        notes.subMap(from, to).values().forEach(rows);
    }

    @Override
    public long timeMicros() {
        return timeMicros;
    }

    private boolean isCold(byte[] key) {
        if (quiet) {
            return false;
        }
        underLock.run();
        Boolean staysCold = cold.get(key);
        if (staysCold != null && !staysCold) {
            cold.remove(key);
        }
        return staysCold != null;
    }

    private void read() {
        if (quiet) {
            return;
        }
        if (readFailure != null) {
            throw readFailure;
        }
        nanos += 1000;
        whileReading.run();
    }

    /** Makes the next accepted write visible. */
    boolean apply() {
        Accepted next = accepted.poll();
        if (next == null) {
            return false;
        }
        revision++;
        lastBatch = next.batch;
        for (int i = 0; i < next.batch.size(); i++) {
            switch (next.batch.mutations().get(i)) {
                case Mutation.OfValue put -> {
                    state.put(put.key(), new Entry(put.key(), put.value(), revision));
                    deadlines.put(put.key(), put.deadlineMicros());
                    heads.remove(put.key());
                    indexed.remove(put.key());
                    if (CollectionChanges.isIndexed(next.batch, i)) {
                        indexed.add(put.key());
                    }
                    if (CollectionChanges.isHead(next.batch, put)) {
                        heads.add(put.key());
                    }
                }
                case Mutation.Delete delete -> delete(delete.key());
                case Mutation.DeleteRange delete -> {
                    deletes.put(delete.range(), revision);
                    state.keySet().removeIf(delete.range()::contains);
                    rows.keySet().removeIf(row -> delete.range().contains(RowKeys.key(row)));
                }
            }
        }
        if (encoder != null && !next.batch.isEmpty()) {
            lastFrames = encoder.apply(next.batch);
            applyCollectionRows(lastFrames);
        }
        if (next.rows != null && !applyRows(next.rows) && next.batch.isEmpty()) {
            usersRevision = revision;
            refused = refusedNext;
        }

        applied.add(new Applied(next.callback, revision));
        whenApplied.run();
        return true;
    }

    private void delete(byte[] key) {
        state.remove(key);
        deletes.put(KeyRange.closed(key, key), revision);
    }

    @Override
    public boolean mayHaveDeleted(KeyRange range, long after, Runnable beforePage) {
        return deletes.entrySet().stream()
                .anyMatch(delete -> delete.getValue() > after && delete.getKey().overlaps(range));
    }

    private void applyCollectionRows(FrameEncoder frames) {
        FrameCursor frame = FrameCursor.trusted(frames.payload());
        try {
            while (frame.next()) {
                if (frame.keyspace() != Frames.ROWS || frame.kind() == FrameKind.MESSAGE) {
                    continue;
                }
                switch (frame.kind()) {
                    case FrameKind.PUT -> rows.put(frame.key(), frame.value());
                    case FrameKind.DELETE -> rows.remove(frame.key());
                    default -> rows.subMap(frame.key(), frame.value()).clear();
                }
            }
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }

    /** Applies the frames of some rows. Returns false if there are none, as in these tests for changes of users. */
    private boolean applyRows(SystemRows rows) {
        FrameCursor frame = FrameCursor.trusted(rows.addTo(new FrameEncoder(0)).payload());
        boolean any = false;
        try {
            for (; frame.next(); any = true) {
                byte[] key = frame.key();
                if (frame.keyspace() == Frames.USER) {
                    ended.add(new Ended(key, revision, frame.deadlineMicros()));
                    delete(key);
                } else if (frame.kind() == FrameKind.PUT) {
                    notes.put(key, new Entry(key, frame.value(), revision));
                } else if (frame.kind() == FrameKind.DELETE) {
                    notes.remove(key);
                } else {
                    notes.subMap(key, frame.value()).clear();
                }
            }
        } catch (IOException e) {
            throw new AssertionError(e);
        }
        return any;
    }

    @Override
    public Boolean isIndexed(byte[] key, long deadlineMicros, boolean resident) {
        return indexed.contains(key) && deadline(key) == deadlineMicros;
    }

    /** Returns the keys with an indexed deadline up to a time, as deadline rows in their order. */
    List<byte[]> indexedUntil(long micros) {
        return indexed.stream()
                .filter(key -> deadline(key) != 0 && deadline(key) <= micros)
                .map(key -> DeadlineRow.of(deadline(key), key))
                .sorted(Arrays::compareUnsigned)
                .toList();
    }

    /** Returns the command that ends the due keys with a row, or else those of the index; null if none is due. */
    @Nullable
    Command expireDue() {
        List<byte[]> rows = noteKeys(DeadlineRow.of(0), DeadlineRow.of(timeMicros + 1), Integer.MAX_VALUE);
        EndKeys end =
                rows.isEmpty() ? new EndKeys(indexedUntil(timeMicros), false, revision) : new EndKeys(rows, false);
        return end.rows().isEmpty() ? null : Commands.of(List.of(end)).by(Sender.SYSTEM);
    }

    /** Returns the time up to which the applied log says that deadlines have passed. */
    long passedMicros() {
        return ExpiryTime.of(notes.get(ExpiryTime.KEY));
    }

    /** Returns the deadline of an applied key, or 0. */
    long deadline(byte[] key) {
        return state.containsKey(key) ? deadlines.getOrDefault(key, 0L) : 0;
    }

    /** Reports the next visible write. */
    boolean report() {
        Applied next = reporting ? null : applied.poll();
        if (next == null) {
            return false;
        }
        reporting = true;
        next.callback.completed(next.revision, null);
        reporting = false;
        return true;
    }

    /** Applies and reports everything. */
    void commitAll() {
        boolean more = true;
        while (more) {
            more = apply() || report();
        }
    }

    /**
     * Fails all writes that are not applied yet. Accepts no further write until all failures are reported, or never
     * again if {@code forEver} is true.
     */
    void fail(StoreException reason, boolean forEver) {
        if (failure != null) {
            return;
        }
        failure = reason;
        dead = forEver;
        accepted.forEach(write -> failing.add(write.callback));
        accepted.clear();
        resumeIfReported();
    }

    /** Reports the next failure, after all earlier commits. */
    boolean reportFailure() {
        WriteCallback next = applied.isEmpty() && !reporting ? failing.peek() : null;
        if (next == null || failure == null) {
            return false;
        }
        reporting = true;
        next.completed(-1, failure);
        reporting = false;
        failing.remove();
        resumeIfReported();
        return true;
    }

    /** Reports all failures. */
    void reportFailures() {
        boolean more = true;
        while (more) {
            more = reportFailure();
        }
    }

    private void resumeIfReported() {
        if (failing.isEmpty() && !dead) {
            failure = null;
        }
    }

    /**
     * Makes the next lookup of a key require the disk, but no later one, as if another thread had read the key in the
     * meantime.
     */
    void setColdOnce(byte[] key) {
        cold.put(key, false);
    }

    /** Sets whether a read of a key requires the disk. */
    void setCold(byte[] key, boolean isCold) {
        if (isCold) {
            cold.put(key, true);
        } else {
            cold.remove(key);
        }
    }

    /** Writes without the sequencer, while it is suspended or not used yet. */
    long preload(byte[] key, byte[] value) {
        revision++;
        deadlines.remove(key);
        indexed.remove(key);
        heads.remove(key);
        state.put(key, new Entry(key, value, revision));
        return revision;
    }

    /** Like {@link #preload}, for a string whose deadline has a row, as stores below level 8 have them. */
    void preloadWithRow(byte[] key, byte[] value, long deadlineMicros) {
        preload(key, value);
        deadlines.put(key, deadlineMicros);
        byte[] row = DeadlineRow.of(deadlineMicros, key);
        notes.put(row, new Entry(row, new byte[0], revision));
    }

    /** Returns all applied keys. */
    Collection<Entry> entries() {
        return state.values();
    }

    /** Returns the current entry of a key, for the test itself. */
    @Nullable
    Entry applied(byte[] key) {
        return state.get(key);
    }

    @Override
    public long revision() {
        return revision;
    }

    int pending() {
        return accepted.size();
    }
}
