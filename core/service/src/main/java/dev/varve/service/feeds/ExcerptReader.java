package dev.varve.service.feeds;

import dev.varve.storage.Changes;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.WriteVisitor;
import java.lang.ref.WeakReference;
import java.util.BitSet;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Takes the changes of one feed from shared excerpts, and reads only the writes that these lack. Not thread-safe. */
final class ExcerptReader implements RecordReader {

    private final ExcerptCache cache;
    private final Store store;

    /** Weak, so that only the cache keeps excerpts, however many clients are slow. */
    private WeakReference<@Nullable Excerpt> current = new WeakReference<>(null);

    /**
     * The last revision of that excerpt. If it is gone, the reader goes on alone up to here. So readers that push each
     * other's excerpts out of the cache read a record at most twice.
     */
    private long currentLast = -1;

    /** The indexes of its writes that concern the feed, whose keys never change. */
    private BitSet concerning = new BitSet();

    ExcerptReader(ExcerptCache cache, Store store) {
        this.cache = cache;
        this.store = store;
    }

    @Override
    public int visit(Changes log, KeyRange keys, long last, WriteVisitor visitor) {
        Excerpt excerpt = log.isWithinWrite() ? null : excerptAt(log, keys);
        if (excerpt == null) {
            return readAlone(log, visitor);
        }
        int first = excerpt.indexAfter(log.position());
        int end = Math.min(excerpt.indexAfter(last - 1) + 1, excerpt.size());
        int index = concerning.nextSetBit(first);
        if (index < 0 || index >= end) {
            log.skipTo(excerpt.write(end - 1).next());
            return end - first;
        }
        List<Consumer<WriteVisitor>> changes = excerpt.write(index).changes();
        if (changes == null) {
            if (index > first) {
                log.skipTo(excerpt.write(index - 1).next());
            }
            return index - first + readAlone(log, visitor);
        }
        for (int i = 0; i < changes.size(); i++) {
            changes.get(i).accept(visitor);
        }
        log.skipTo(excerpt.write(index).next());
        return index - first + 1;
    }

    private @Nullable Excerpt excerptAt(Changes log, KeyRange keys) {
        if (log.position() < currentLast) {
            return current.get();
        }
        Excerpt next = cache.at(store, log);
        current = new WeakReference<>(next);
        currentLast = next.last();
        concerning = next.concerning(keys);
        return next.size() == 0 ? null : next;
    }

    private int readAlone(Changes log, WriteVisitor visitor) {
        int records = log.visitRecord(visitor) ? 1 : 0;
        cache.countRead(records);
        return records;
    }
}
