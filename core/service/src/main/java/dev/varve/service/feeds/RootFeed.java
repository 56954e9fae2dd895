package dev.varve.service.feeds;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.storage.Changes;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.WriteVisitor;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** Reads the log of a root that has all keys. After a split, a feed of the successor goes on at the same place. */
final class RootFeed extends LogFeed {

    private final RootLog log;
    private final ClippedVisitor clip;

    /** Null until the first look. The feed fails if another store replaces this one. */
    private @Nullable Store store;

    /** Null while the store has not reached the position. */
    private @Nullable Changes changes;

    private RecordReader reader = RecordReader.DIRECT;

    RootFeed(RootLog log, LogFeeds owner, KeyRange keys, long position, long part) {
        super(owner, Descriptor.ROOT, keys, position, part, 0);
        this.log = log;
        this.clip = new ClippedVisitor(keys);
    }

    @Override
    public void refresh() {
        if (closed) {
            return;
        }
        store = store == null ? log.replica(range).store() : store;
        long visible = store.revision();
        if (log.isReplaced()) {
            handOver();
            return;
        }
        position = position == NOW ? visible : position;
        if (changes == null && revision() <= visible) {
            changes = store.changes(position);
            reader = owner.readerOf(store);
            if (part != 0) {
                changes.continueAt(part);
            }
        }
        end = visible;
    }

    private void handOver() {
        LogFeed next = owner.logs.ranges().open(owner, range, keys, position, part, 0);
        owner.add(next);
        if (position != NOW) { // The new feed keeps the log from now on. The reader itself must see a feed begin.
            next.refresh();
        }
        close();
        owner.wake.run();
    }

    @Override
    public boolean next(WriteVisitor visitor) {
        if (changes == null || position >= end) {
            return false;
        }
        int passed = reader.visit(changes, keys, end, clip.showingTo(visitor));
        if (passed == 0) {
            return false;
        }
        passedRecords = passed;
        position = changes.position();
        part = changes.nextPart();
        commitRevision = changes.commitRevision();
        return true;
    }

    /** Waits on this thread for a write. Returns false if there is none. */
    boolean await(Duration timeout) throws InterruptedException {
        return changes != null && changes.await(timeout);
    }

    @Override
    public void pause() {
        if (changes != null) {
            changes.pause();
        }
    }

    @Override
    protected void closeReaders() {
        if (changes != null) {
            changes.close();
            changes = null;
        }
    }
}
