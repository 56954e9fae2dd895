package dev.varve.storage;

import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.WriteParts;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Checks a batch against the limits and turns it into the frames of one client write for each of its steps. */
final class BatchEncoder {

    private static final byte[] NOTHING = new byte[0];
    private static final byte[] LOWEST_KEY = new byte[1];

    /** The key of a frame has at most so many bytes. */
    private static final int LONGEST_BOUND = 0xffff;

    /** Servers note each deadline under a key that is 9 bytes longer. */
    private static final int LONGEST_EXPIRING_KEY = LONGEST_BOUND - 9;

    /** The value of a longer key cannot have chunks. */
    private static final int USUAL_KEY_BYTES = StoreOptions.defaults().maxKeyBytes();

    private final StoreOptions options;

    private final int valueBytesMax;
    private final String valueOption;
    private final boolean takesLargeValue;

    BatchEncoder(StoreOptions options) {
        this.options = options;
        this.valueBytesMax = options.maxValueBytes();
        this.valueOption = "maxValueBytes";
        this.takesLargeValue = false;
    }

    /** Creates the encoder of a server; see {@link StoreWriter#limitValues}. */
    BatchEncoder(StoreOptions options, int valueBytesMax, int stringBytesMax) {
        this.options = options;
        this.valueBytesMax = Math.min(valueBytesMax, stringBytesMax);
        this.valueOption = stringBytesMax < valueBytesMax ? "maxStringBytes" : "maxValueBytes";
        this.takesLargeValue = true;
    }

    /** @throws StoreException if the batch is empty or over a limit */
    FrameEncoder encode(WriteBatch batch) {
        List<Mutation> mutations = batch.mutations();
        if (batch.isEmpty()) {
            throw new StoreException(Kind.INVALID_ARGUMENT, "the batch is empty; add at least one change");
        }
        CollectionChanges collections = batch.collections();
        int more = collections == null ? 0 : collections.size();
        long bytes = collections == null ? 0 : collections.sizeBytes();
        long deadlineBytes = 0;
        for (int i = 0; i < mutations.size(); i++) {
            Mutation mutation = mutations.get(i);
            check(mutation, CollectionChanges.isHead(batch, i));
            deadlineBytes += mutation instanceof Mutation.PutUntil ? Long.BYTES : 0;
            bytes += sizeBytes(mutation);
        }
        boolean inParts = collections != null && collections.isInParts();
        if (collections != null && inParts) {
            bytes += collections.bytesBesideParts();
        } else if ((mutations.size() > 1 || more > 0) && bytes > options.maxBatchBytes() && !isOneValue(batch, bytes)) {
            limit(
                    "the batch of " + (mutations.size() + more) + " changes",
                    bytes,
                    options.maxBatchBytes(),
                    "maxBatchBytes");
        }
        bytes += deadlineBytes + CollectionChanges.eventBytes(batch);
        FrameEncoder frames = new FrameEncoder((int) Math.min(bytes, Integer.MAX_VALUE - 16));
        if (collections == null) {
            add(frames, batch, 0, mutations.size());
            return frames;
        }
        for (int step = 0, from = 0; step < collections.steps(); step++) {
            if (step > 0) {
                frames.nextWrite();
            }
            int to = collections.mutationsThrough(step);
            add(frames, batch, from, to);
            collections.addTo(frames, step);
            from = to;
        }
        if (inParts) {
            frames.cutInto(Math.min(options.maxBatchBytes(), WriteParts.USUAL_BYTES));
        }
        return frames.fillWrite();
    }

    /** Adds the mutations from one index (inclusive) to another (exclusive) to a client write. */
    private static void add(FrameEncoder frames, WriteBatch batch, int from, int to) {
        CollectionChanges collections = batch.collections();
        boolean distinct = to - from <= 1 || (collections != null && collections.isDistinct());
        List<Integer> effective = distinct ? null : effective(batch.mutations(), from, to);
        boolean listsEvents = collections != null && collections.listsEvents();
        for (int i = 0; i < (effective == null ? to - from : effective.size()); i++) {
            int index = effective == null ? from + i : effective.get(i);
            switch (batch.mutations().get(index)) {
                case Mutation.OfValue put ->
                    frames.put(
                            frames.beginsWrite(),
                            Frames.USER,
                            put.key(),
                            put.value(),
                            put.deadlineMicros(),
                            CollectionChanges.marks(batch, index),
                            CollectionChanges.origin(batch, index));
                case Mutation.Delete delete -> frames.delete(delete.key(), 0, listsEvents);
                case Mutation.DeleteRange delete -> add(frames, frames.beginsWrite(), delete.range());
            }
        }
    }

    /** A large value comes with its key, a head and some other rows. */
    private boolean isOneValue(WriteBatch batch, long bytes) {
        return takesLargeValue && bytes - CollectionChanges.largestValueBytes(batch) <= options.maxBatchBytes() / 4;
    }

    /** See {@link CollectionChanges#limitedBytes}. */
    static long limitedBytes(WriteBatch batch) {
        CollectionChanges collections = batch.collections();
        if (batch.size() <= 1 && (collections == null || collections.size() == 0)) {
            return 0;
        }
        long bytes = collections == null ? 0 : collections.sizeBytes();
        for (int i = 0; i < batch.size(); i++) {
            bytes += sizeBytes(batch.mutations().get(i));
        }
        return bytes;
    }

    /** The bytes of a change's frame, without a deadline. */
    private static long sizeBytes(Mutation mutation) {
        return StoreOptions.CHANGE_BYTES
                + switch (mutation) {
                    case Mutation.OfValue put -> (long) put.key().length + put.value().length;
                    case Mutation.Delete delete -> delete.key().length;
                    case Mutation.DeleteRange delete ->
                        (long) length(delete.range().start())
                                + length(delete.range().end());
                };
    }

    private static int length(byte @Nullable [] bound) {
        return bound == null ? 0 : bound.length;
    }

    /** Writes an empty range as one whose end is its start: an end without bytes would mean no upper bound. */
    private static void add(FrameEncoder frames, boolean first, KeyRange range) {
        byte[] start = range.start() == null ? NOTHING : range.start();
        byte[] end = range.end();
        if (end == null) {
            frames.add(FrameKind.RANGE_DELETE, first, Frames.USER, start, NOTHING);
        } else if (Arrays.compareUnsigned(start, end) < 0) {
            frames.add(FrameKind.RANGE_DELETE, first, Frames.USER, start, end);
        } else {
            frames.add(FrameKind.RANGE_DELETE, first, Frames.USER, LOWEST_KEY, LOWEST_KEY);
        }
    }

    private void check(Mutation mutation, boolean isHead) {
        switch (mutation) {
            case Mutation.OfValue put -> {
                checkKey(put.key());
                if (put.deadlineMicros() != 0) {
                    checkExpiring(put.key());
                }
                if (isHead) { // A head is no value of a client, and may be larger than a small limit for these.
                    limit("the head", put.value().length, options.maxBatchBytes(), "maxBatchBytes");
                } else if (takesLargeValue && put.key().length > USUAL_KEY_BYTES) {
                    String what = "the value of a key above " + USUAL_KEY_BYTES + " bytes";
                    limit(what, put.value().length, valueBytesMax, valueOption);
                } else {
                    limit("the value", put.value().length, valueBytesMax, valueOption);
                }
            }
            case Mutation.Delete delete -> checkKey(delete.key());
            case Mutation.DeleteRange delete -> {
                checkBound(delete.range().start());
                checkBound(delete.range().end());
            }
        }
    }

    private void checkKey(byte[] key) {
        if (key.length == 0) {
            throw new StoreException(Kind.INVALID_ARGUMENT, "the key is empty; a key has at least one byte");
        }
        limit("the key", key.length, options.maxKeyBytes(), "maxKeyBytes");
    }

    private static void checkExpiring(byte[] key) {
        if (key.length > LONGEST_EXPIRING_KEY) {
            throw new StoreException(
                    Kind.TOO_LARGE,
                    "the key has " + key.length + " bytes, the limit is " + LONGEST_EXPIRING_KEY
                            + " for a key with a deadline");
        }
    }

    /** A bound may be one byte longer than a key: the first key after the longest one is a bound. */
    private void checkBound(byte @Nullable [] bound) {
        limit("a bound of the range", length(bound), Math.min(options.maxKeyBytes() + 1, LONGEST_BOUND), "maxKeyBytes");
    }

    private static void limit(String what, long actual, int limit, String option) {
        if (actual > limit) {
            throw new StoreException(
                    Kind.TOO_LARGE,
                    what + " has " + actual + " bytes, the limit is " + limit + " (option " + option + ")");
        }
    }

    /**
     * The indexes of the changes that a batch comes down to. First its range deletes, since a range delete in the log
     * applies before the other changes of its write. Then the last change of each key, unless a later range delete
     * removes the key.
     */
    private static List<Integer> effective(List<Mutation> mutations, int from, int to) {
        List<Integer> ranges = new ArrayList<>();
        NavigableMap<byte[], Integer> last = new TreeMap<>(Arrays::compareUnsigned);
        for (int i = from; i < to; i++) {
            switch (mutations.get(i)) {
                case Mutation.OfKey change -> last.put(change.key(), i);
                case Mutation.DeleteRange delete -> {
                    ranges.add(i);
                    within(last, delete.range()).clear();
                }
            }
        }
        ranges.addAll(last.values());
        return ranges;
    }

    private static NavigableMap<byte[], Integer> within(NavigableMap<byte[], Integer> changes, KeyRange range) {
        if (range.isEmpty()) {
            return new TreeMap<>(Arrays::compareUnsigned);
        }
        byte[] start = range.start();
        byte[] end = range.end();
        NavigableMap<byte[], Integer> part = start == null ? changes : changes.tailMap(start, true);
        return end == null ? part : part.headMap(end, false);
    }
}
