package dev.varve.service.watch;

import dev.varve.sequencer.collections.Head;
import dev.varve.storage.Change;
import dev.varve.storage.Event;
import dev.varve.storage.KeyRange;
import dev.varve.storage.memory.Allocator;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A client write with its changes to the keys of one prefix, or the next of these changes if the write is large. All
 * watches of the prefix share it. Thread-safe.
 */
public final class WatchedWrite {

    /** The most bytes of keys and values that are handed out or kept. A watch reads a larger write by itself. */
    static final int BYTES_MAX = 16 << 10;

    private static final int CHANGE_BYTES = 32;

    /** The objects of a change, besides its key and its value. */
    private static final int OBJECTS_BYTES = 96;

    private final long revision;
    private final List<Event> events;
    private final boolean continues;
    private final boolean hasChunked;

    /** The encoded forms without and with types, which the first watch creates for all. */
    private volatile byte @Nullable [] encoded;

    private volatile byte @Nullable [] encodedWithTypes;

    WatchedWrite(long revision, List<Event> events, boolean continues) {
        this.continues = continues;
        this.revision = revision;
        this.events = events;
        this.hasChunked = ChunkedValues.areIn(events);
    }

    /** The part of a write that concerns a prefix; null if there is none. */
    static @Nullable WatchedWrite of(long revision, List<Event> events, KeyRange keys) {
        List<Event> found = within(events, keys);
        return found.isEmpty() ? null : new WatchedWrite(revision, found, false);
    }

    /** The changes that concern a range of keys. */
    static List<Event> within(List<Event> events, KeyRange keys) {
        List<Event> found = new ArrayList<>(events.size());
        for (Event event : events) {
            Change part = event instanceof Event.Plain plain ? within(plain.change(), keys) : null;
            if (part != null) {
                found.add(part instanceof Change.DeleteRange ? new Event.Plain(part) : event);
            } else if (event instanceof Event.Head head && keys.contains(head.key())) {
                found.add(head);
            }
        }
        return found;
    }

    /** The part of a change that concerns a range of keys; null if there is none. */
    static @Nullable Change within(Change change, KeyRange keys) {
        return switch (change) {
            case Change.Put put -> keys.contains(put.key()) ? put : null;
            case Change.Delete delete -> keys.contains(delete.key()) ? delete : null;
            case Change.Expire expire -> keys.contains(expire.key()) ? expire : null;
            case Change.DeleteRange deleted -> {
                KeyRange range = deleted.range();
                yield range.overlaps(keys)
                        ? new Change.DeleteRange(
                                new KeyRange(later(range.start(), keys.start()), earlier(range.end(), keys.end())))
                        : null;
            }
        };
    }

    private static byte @Nullable [] later(byte @Nullable [] a, byte @Nullable [] b) {
        return a == null || (b != null && Arrays.compareUnsigned(a, b) < 0) ? b : a;
    }

    private static byte @Nullable [] earlier(byte @Nullable [] a, byte @Nullable [] b) {
        return a == null || (b != null && Arrays.compareUnsigned(a, b) > 0) ? b : a;
    }

    /** The size of its keys and values, and a little for each change. */
    public long bytes() {
        return bytes(events);
    }

    static long bytes(List<Event> events) {
        return heapBytes(events) - (long) (OBJECTS_BYTES - CHANGE_BYTES) * events.size();
    }

    /** The memory of its changes. */
    public long heapBytes() {
        return heapBytes(events);
    }

    static long heapBytes(List<Event> events) {
        long bytes = 0;
        for (Event event : events) {
            bytes += event instanceof Event.Head head
                    ? heapBytes(head.key().length, head.value().length)
                    : heapBytes(((Event.Plain) event).change());
        }
        return bytes;
    }

    static long heapBytes(Change change) {
        return switch (change) {
            case Change.Put put -> heapBytes(put.key().length, put.value().length);
            case Change.Delete delete -> heapBytes(delete.key().length, 0);
            case Change.Expire expire -> heapBytes(expire.key().length, 0);
            case Change.DeleteRange(KeyRange range) -> heapBytes(length(range.start()), length(range.end()));
        };
    }

    static long heapBytes(int keyLength, int valueLength) {
        return OBJECTS_BYTES + keyLength + Allocator.sizeOf(valueLength);
    }

    private static int length(byte @Nullable [] bound) {
        return bound == null ? 0 : bound.length;
    }

    /** The revision of the write. With shards it is the commit revision, which unrelated writes may share. */
    public long revision() {
        return revision;
    }

    /** Returns whether {@link Watch#next} has more of this write. */
    public boolean continues() {
        return continues;
    }

    /** Returns whether it has only the size of a chunked string. */
    boolean hasChunked() {
        return hasChunked;
    }

    /** The number of changes. */
    public int size() {
        return events.size();
    }

    /** Describes one of the changes. */
    public void describe(int index, ChangeVisitor visitor) {
        if (events.get(index) instanceof Event.Head changed) {
            Head head = Head.decode(changed.value());
            visitor.collection(changed.key(), head.type(), head.size());
            return;
        }
        switch (((Event.Plain) events.get(index)).change()) {
            case Change.Put put -> visitor.put(put.key(), put.value());
            case Change.Delete delete -> visitor.delete(delete.key());
            case Change.Expire expire -> visitor.expire(expire.key());
            case Change.DeleteRange deleted -> {
                byte[] start = deleted.range().start();
                visitor.deleteRange(
                        start == null ? new byte[0] : start, deleted.range().end());
            }
        }
    }

    /** Returns the encoded form with or without types. If two threads ask for it first, both encode it. */
    public byte[] encoded(boolean withTypes, Function<WatchedWrite, byte[]> encoder) {
        byte[] known = withTypes ? encodedWithTypes : encoded;
        if (known == null) {
            known = encoder.apply(this);
            if (withTypes) {
                encodedWithTypes = known;
            } else {
                encoded = known;
            }
        }
        return known;
    }
}
