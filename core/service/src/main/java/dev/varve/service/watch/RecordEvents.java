package dev.varve.service.watch;

import dev.varve.sequencer.collections.Head;
import dev.varve.service.feeds.LogFeed;
import dev.varve.storage.Change;
import dev.varve.storage.Event;
import dev.varve.storage.KeyRange;
import dev.varve.storage.WriteVisitor;
import dev.varve.storage.memory.LazyBytes;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Collects the changes of certain keys in a record of the log, and all its deleted ranges. It only measures the changes
 * that exceed a limit, and does not load their values. Not thread-safe.
 */
final class RecordEvents implements WriteVisitor {

    private static final byte[] NO_VALUE = {};

    private final Predicate<byte[]> keys;
    private final Consumer<Event> skipped;
    private @Nullable List<Event> events;
    private long freeBytes;
    private long bytes;
    private boolean hasSkipped;

    /** @param skipped receives each change that is not collected. It lacks its value, unless that is a short head */
    RecordEvents(Predicate<byte[]> keys, Consumer<Event> skipped) {
        this.keys = keys;
        this.skipped = skipped;
    }

    /**
     * Reads the next record of a feed, and returns false if none is at hand.
     *
     * @param bytesMax the memory for the collected changes
     */
    boolean read(LogFeed feed, long bytesMax) {
        events = null; // Left by a record that has failed.
        freeBytes = bytesMax;
        bytes = 0;
        hasSkipped = false;
        return feed.next(this);
    }

    /** Returns the collected changes, and forgets them. */
    List<Event> take() {
        List<Event> taken = events == null ? List.of() : events;
        events = null;
        return taken;
    }

    /** Returns the memory for all changes of the last record, including the skipped ones; 0 if it had none. */
    long bytes() {
        return bytes;
    }

    boolean hasSkipped() {
        return hasSkipped;
    }

    /** Counts a change, and returns whether it may be collected. */
    private boolean fits(long changeBytes) {
        boolean fits = changeBytes <= freeBytes;
        bytes += changeBytes;
        freeBytes -= fits ? changeBytes : 0;
        hasSkipped |= !fits;
        return fits;
    }

    private void add(Event event, boolean fits) {
        if (fits) {
            events = events == null ? new ArrayList<>(1) : events;
            events.add(event);
        } else {
            skipped.accept(event);
        }
    }

    private void add(Change change) {
        add(new Event.Plain(change), fits(WatchedWrite.heapBytes(change)));
    }

    @Override
    public void put(byte[] key, boolean isHead, Supplier<byte[]> value) {
        if (!keys.test(key)) {
            return;
        }
        int length = LazyBytes.lengthOf(value);
        boolean fits = fits(WatchedWrite.heapBytes(key.length, length));
        if (isHead && (fits || length <= Head.CHUNKED_BYTES_MAX)) {
            add(new Event.Head(key, value.get()), fits);
        } else {
            add(new Event.Plain(new Change.Put(key, fits ? value.get() : NO_VALUE)), fits);
        }
    }

    @Override
    public void delete(byte[] key, boolean expired) {
        if (keys.test(key)) {
            add(expired ? new Change.Expire(key) : new Change.Delete(key));
        }
    }

    @Override
    public void deleteRange(KeyRange range) {
        add(new Change.DeleteRange(range));
    }

    @Override
    public void message(byte[] channel, boolean sharded, int scope, Supplier<byte[]> message) {}
}
