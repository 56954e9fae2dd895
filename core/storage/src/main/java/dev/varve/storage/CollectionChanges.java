package dev.varve.storage;

import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RowKeys;
import dev.varve.storage.format.ScopedChannel;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The part of a {@link WriteBatch} that only the server writes: heads and rows of collections, messages, indexed
 * deadlines, origins, and {@linkplain #endStep steps}. If several changes of a step concern a row, the last one counts.
 * Arrays are not copied. Not thread-safe.
 *
 * @hidden
 */
@SuppressWarnings("InvalidBlockTag") // Javadoc takes @hidden on types.
public final class CollectionChanges {

    private static final int FRAME_KEY_BYTES_MAX = 0xffff;
    private static final byte[] NOTHING = {};
    private static final long[] NO_ORIGINS = {};
    private static final int[] NO_STEPS = {};

    private final WriteBatch batch;

    /** The {@link Frames#MARKS} of the first mutations of the batch. The others have none. */
    private byte[] marks = NOTHING;

    /** The origins of the first mutations of the batch, or 0. */
    private long[] origins = NO_ORIGINS;

    private final NavigableMap<byte[], Frame> rows = new TreeMap<>(Arrays::compareUnsigned);

    /** Range deletes of rows, messages and events; and the rows of the steps that have ended. */
    private final List<Frame> others = new ArrayList<>(0);

    private long earliestIndexedMicros = Long.MAX_VALUE;
    private long sizeBytes;

    /** The number of events and system rows among the {@link #others}. They do not count as changes. */
    private int uncounted;

    /** For each step that has ended: the number of mutations up to its end, and the number of {@link #others}. */
    private int[] stepEnds = NO_STEPS;

    private int endedSteps;
    private long eventBytes;
    private boolean listsEvents;
    private boolean shrinks;
    private boolean distinct;

    /** The size of the frames that the server adds to a write in parts; negative if the write is one record. */
    private long bytesBesideParts = -1;

    private sealed interface Frame {

        byte kind();

        int keyspace();

        byte[] key();

        byte[] value();

        default long sizeBytes() {
            return (long) StoreOptions.CHANGE_BYTES + key().length + value().length;
        }
    }

    private record Plain(byte kind, int keyspace, byte[] key, byte[] value) implements Frame {}

    /** The put of a row with an origin. It is a type of its own, so that other rows take no memory for the origin. */
    private record Copy(byte kind, int keyspace, byte[] key, byte[] value, long origin) implements Frame {}

    private CollectionChanges(WriteBatch batch) {
        this.batch = batch;
    }

    /** Returns the changes that belong to a batch. */
    public static CollectionChanges of(WriteBatch batch) {
        CollectionChanges changes = batch.collections();
        if (changes == null) {
            changes = new CollectionChanges(batch);
            batch.attach(changes);
        }
        return changes;
    }

    /** Returns whether a mutation of a batch was added by {@link #putHead}. */
    @SuppressWarnings("ReferenceEquality") // Equal mutations may have different marks.
    public static boolean isHead(WriteBatch batch, Mutation mutation) {
        return IntStream.range(0, batch.size())
                .anyMatch(index -> batch.mutations().get(index) == mutation && isHead(batch, index));
    }

    /** The same for the mutation at an index, in constant time. */
    public static boolean isHead(WriteBatch batch, int index) {
        return marks(batch, index) == Frames.ATTRIBUTES;
    }

    /** Returns whether the mutation at an index was added by {@link #putIndexed}. */
    public static boolean isIndexed(WriteBatch batch, int index) {
        return marks(batch, index) == Frames.INDEXED;
    }

    static int marks(WriteBatch batch, int index) {
        CollectionChanges changes = batch.collections();
        return changes == null || index >= changes.marks.length ? 0 : changes.marks[index];
    }

    static long origin(WriteBatch batch, int index) {
        CollectionChanges changes = batch.collections();
        return changes == null || index >= changes.origins.length ? 0 : changes.origins[index];
    }

    private void add(Mutation put, int mark) {
        int index = batch.size();
        if (index >= marks.length) {
            marks = Arrays.copyOf(marks, 2 * index + 8);
        }
        marks[index] = (byte) mark;
        batch.add(put);
    }

    /** Returns the earliest indexed deadline of a batch, but less than the largest number. That stands for none. */
    public static long earliestIndexedMicros(WriteBatch batch) {
        CollectionChanges changes = batch.collections();
        return changes == null ? Long.MAX_VALUE : changes.earliestIndexedMicros;
    }

    /** Adds a put to the batch whose key expires without a deadline row. The store must have the level for that. */
    public void putIndexed(byte[] key, byte[] value, long deadlineMicros) {
        add(new Mutation.PutUntil(key, value, deadlineMicros), Frames.INDEXED);
        earliestIndexedMicros = Math.min(earliestIndexedMicros, Math.min(deadlineMicros, Long.MAX_VALUE - 1));
    }

    /**
     * Adds a put to the batch whose value starts with attributes.
     *
     * @param deadlineMicros 0 for none
     * @throws StoreException if the key is too long for a collection
     */
    public void putHead(byte[] key, byte[] value, long deadlineMicros) {
        limit("the key of a collection", key, RowKeys.KEY_BYTES_MAX);
        Mutation put =
                deadlineMicros == 0 ? new Mutation.Put(key, value) : new Mutation.PutUntil(key, value, deadlineMicros);
        add(put, Frames.ATTRIBUTES);
    }

    /**
     * Adds the put of a string or head that another shard has. The store must have the level for origins.
     *
     * @param deadlineMicros 0 for none
     * @param marks its {@link Frames#MARKS}
     * @param origin the revision that the other shard reports for it: see {@link Frames#ORIGIN}
     */
    public void putCopy(byte[] key, byte[] value, long deadlineMicros, int marks, long origin) {
        int index = batch.size();
        switch (marks) {
            case Frames.ATTRIBUTES -> putHead(key, value, deadlineMicros);
            case Frames.INDEXED -> putIndexed(key, value, deadlineMicros);
            case 0 ->
                batch.add(
                        deadlineMicros == 0
                                ? new Mutation.Put(key, value)
                                : new Mutation.PutUntil(key, value, deadlineMicros));
            default -> throw new IllegalArgumentException("no put has the marks " + marks);
        }
        if (index >= origins.length) {
            origins = Arrays.copyOf(origins, 2 * index + 8);
        }
        origins[index] = origin;
    }

    /** Sets a row that another shard has: see {@link #putCopy}. */
    public void putRow(byte[] rowKey, byte[] value, long origin) {
        changeRow(new Copy(FrameKind.PUT, Frames.ROWS, rowKey, value, origin));
    }

    /** Sets a row. Its key starts with the {@linkplain RowKeys#prefix prefix} of its collection. */
    public void putRow(byte[] rowKey, byte[] value) {
        changeRow(new Plain(FrameKind.PUT, Frames.ROWS, rowKey, value));
    }

    /** Deletes a row, whether it exists or not. */
    public void deleteRow(byte[] rowKey) {
        changeRow(new Plain(FrameKind.DELETE, Frames.ROWS, rowKey, NOTHING));
    }

    private void changeRow(Frame frame) {
        limit("the key of a row", frame.key(), FRAME_KEY_BYTES_MAX);
        Frame former = rows.put(frame.key(), frame);
        sizeBytes += frame.sizeBytes() - (former == null ? 0 : former.sizeBytes());
    }

    /** Deletes the rows from one key (inclusive) to another (exclusive) by one range tombstone. */
    public void deleteRows(byte[] from, byte[] to) {
        limit("a bound of rows", from, FRAME_KEY_BYTES_MAX);
        if (Arrays.compareUnsigned(from, to) < 0) {
            forget(rows.subMap(from, to));
            add(new Plain(FrameKind.RANGE_DELETE, Frames.ROWS, from, to));
        }
    }

    /** Adds a message without a scope. The messages of a write keep their order. */
    public void publish(byte[] channel, byte[] message, boolean sharded) {
        limit("the name of the channel", channel, FRAME_KEY_BYTES_MAX);
        add(new Plain(FrameKind.MESSAGE, sharded ? Frames.SHARDED_CHANNELS : Frames.CHANNELS, channel, message));
    }

    /** Adds a message with a {@linkplain ScopedChannel scope}. The store must have the level for that. */
    public void publish(byte[] channel, byte[] message, boolean sharded, int scope) {
        limit("the name of the channel", channel, FRAME_KEY_BYTES_MAX - ScopedChannel.PREFIX_BYTES);
        add(new Plain(FrameKind.MESSAGE, Frames.SCOPED_CHANNELS, ScopedChannel.key(channel, sharded, scope), message));
    }

    /** Adds a keyspace event, in order with the messages. It does not count against the limit for a batch. */
    public void emit(byte[] key, byte[] event) {
        limit("the key", key, FRAME_KEY_BYTES_MAX);
        Frame frame = new Plain(FrameKind.MESSAGE, Frames.EVENTS, key, event);
        others.add(frame);
        uncounted++;
        eventBytes += frame.sizeBytes();
    }

    /** Puts a row without a value into the system keyspace, or deletes it. It counts against no limit. */
    public void changeSystemRow(byte[] key, boolean exists) {
        others.add(new Plain(exists ? FrameKind.PUT : FrameKind.DELETE, Frames.SYSTEM, key, NOTHING));
        uncounted++;
    }

    /**
     * Ends a <em>step</em> of the batch. Each step is a client write with a revision of its own, also if it changes
     * nothing. All steps share one record, so they become durable and visible together. The last step is not ended, and
     * has the revision that the writer gets. The batch must not be {@linkplain #writeInParts written in parts}.
     *
     * @param mutations how many mutations of the batch precede the next step
     */
    public void endStep(int mutations) {
        if (!rows.isEmpty()) {
            others.addAll(rows.values());
            rows.clear();
        }
        if (2 * endedSteps == stepEnds.length) {
            stepEnds = Arrays.copyOf(stepEnds, 4 * endedSteps + 32);
        }
        stepEnds[2 * endedSteps] = mutations;
        stepEnds[2 * endedSteps++ + 1] = others.size();
    }

    /** Returns whether a batch has a change, a message or an event, and not only steps. */
    public static boolean hasChanges(WriteBatch batch) {
        CollectionChanges changes = batch.collections();
        return batch.size() > 0 || (changes != null && changes.size() + changes.uncounted > 0);
    }

    /** Says that the write has all its keyspace events, so that readers derive none from its deletes. */
    public void markListingEvents() {
        listsEvents = true;
    }

    /** Returns the size of the events of a batch. */
    public static long eventBytes(WriteBatch batch) {
        CollectionChanges changes = batch.collections();
        return changes == null ? 0 : changes.eventBytes;
    }

    /**
     * Marks the write as one that removes members and adds none. On a full disk it may then use half of the reserve for
     * deletes, although it puts heads.
     */
    public void markShrinking() {
        shrinks = true;
    }

    /**
     * Lets the write exceed {@link StoreOptions#maxBatchBytes}, and reach the log in several records. The store must
     * have the level for that. The write counts as data also if it only deletes, since the reserve for deletes is
     * too small for it.
     *
     * @param furtherBytes the approximate size of the frames that are added to the encoded batch
     */
    public void writeInParts(long furtherBytes) {
        bytesBesideParts = furtherBytes;
    }

    /**
     * Promises that the batch changes each key once, and has its range deletes first. Its changes then keep their
     * order, since sorting a million keys takes seconds.
     */
    public void markDistinct() {
        distinct = true;
    }

    /** Returns how much a batch counts against {@link StoreOptions#maxBatchBytes}; 0 if it is a single change. */
    public static long limitedBytes(WriteBatch batch) {
        return BatchEncoder.limitedBytes(batch);
    }

    /** Returns the size of the largest string, head or row that a batch puts. */
    public static int largestValueBytes(WriteBatch batch) {
        int largest = 0;
        for (Mutation mutation : batch.mutations()) {
            largest = Math.max(largest, mutation instanceof Mutation.OfValue put ? put.value().length : 0);
        }
        CollectionChanges changes = batch.collections();
        if (changes != null) {
            for (Frame row : changes.rows.values()) {
                largest = Math.max(largest, row.value().length);
            }
            for (Frame frame : changes.others) {
                boolean isRow = frame.kind() == FrameKind.PUT && frame.keyspace() == Frames.ROWS;
                largest = Math.max(largest, isRow ? frame.value().length : 0);
            }
        }
        return largest;
    }

    /** Returns how much the rows and messages count against {@link StoreOptions#maxBatchBytes}. */
    public long sizeBytes() {
        return sizeBytes;
    }

    private void add(Frame frame) {
        others.add(frame);
        sizeBytes += frame.sizeBytes();
    }

    private void forget(Map<byte[], Frame> changes) {
        changes.values().forEach(frame -> sizeBytes -= frame.sizeBytes());
        changes.clear();
    }

    private static void limit(String what, byte[] bytes, int limit) {
        if (bytes.length > limit) {
            throw new StoreException(Kind.TOO_LARGE, what + " has " + bytes.length + " bytes, the limit is " + limit);
        }
    }

    /** Drops the changes of rows that a later range delete of their keys removes. */
    void keysDeleted(KeyRange range) {
        if (!range.isEmpty()) {
            byte[] from = rowBound(range.start());
            forget(range.end() == null ? rows.tailMap(from) : rows.subMap(from, rowBound(range.end())));
        }
    }

    private static byte[] rowBound(byte @Nullable [] keyBound) {
        return keyBound == null ? NOTHING : RowKeys.bound(keyBound);
    }

    /** The number of changes of rows, and of messages. */
    int size() {
        return rows.size() + others.size() - uncounted;
    }

    boolean isEmpty() {
        return size() + uncounted + endedSteps == 0;
    }

    boolean listsEvents() {
        return listsEvents;
    }

    boolean isDistinct() {
        return distinct;
    }

    boolean isInParts() {
        return bytesBesideParts >= 0;
    }

    long bytesBesideParts() {
        return bytesBesideParts;
    }

    boolean shrinks() {
        return shrinks;
    }

    boolean putsOrPublishes() {
        return rows.values().stream().anyMatch(frame -> frame.kind() == FrameKind.PUT)
                || others.stream().anyMatch(frame -> FrameKind.addsData(frame.kind(), frame.keyspace()));
    }

    int steps() {
        return endedSteps + 1;
    }

    /** Returns the number of mutations up to the end of a step. */
    int mutationsThrough(int step) {
        return step < endedSteps ? stepEnds[2 * step] : batch.size();
    }

    /** Adds the frames of a step's rows and messages to its client write. */
    void addTo(FrameEncoder frames, int step) {
        int end = step < endedSteps ? stepEnds[2 * step + 1] : others.size();
        for (int i = step == 0 ? 0 : stepEnds[2 * step - 1]; i < end; i++) {
            addTo(frames, others.get(i));
        }
        if (step == endedSteps) {
            for (Frame frame : rows.values()) {
                addTo(frames, frame);
            }
        }
        if (shrinks) {
            frames.markShrinking();
        }
    }

    private static void addTo(FrameEncoder frames, Frame frame) {
        if (frame instanceof Copy copy) {
            frames.put(frames.beginsWrite(), copy.keyspace, copy.key, copy.value, 0, 0, copy.origin);
        } else {
            frames.add(frame.kind(), frames.beginsWrite(), frame.keyspace(), frame.key(), frame.value());
        }
    }
}
