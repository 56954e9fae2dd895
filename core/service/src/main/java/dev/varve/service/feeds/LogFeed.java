package dev.varve.service.feeds;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.storage.KeyRange;
import dev.varve.storage.WriteVisitor;
import org.jspecify.annotations.Nullable;

/**
 * Reads the changes of some keys from the log of one range, record by record. Where the range no longer has these keys,
 * the feed closes itself, and others take its place among its {@link LogFeeds}.
 *
 * <p>One thread at a time uses a feed. Only {@link #refresh} and {@link #next} wait for the disk, and neither waits for
 * another node.
 */
public abstract class LogFeed implements AutoCloseable {

    /** Stands for the position of a feed that begins at the revision which it first finds. */
    public static final long NOW = -1;

    protected final LogFeeds owner;
    protected final int range;
    protected final KeyRange keys;
    protected long position;
    protected long part;
    protected long commitRevision;
    protected long settled;
    protected long end = -1;
    protected int passedRecords = 1;
    protected boolean closed;

    protected LogFeed(LogFeeds owner, int range, KeyRange keys, long position, long part, long settled) {
        this.owner = owner;
        this.range = range;
        this.keys = keys;
        this.position = position;
        this.part = part;
        this.settled = settled;
    }

    public int range() {
        return range;
    }

    public KeyRange keys() {
        return keys;
    }

    /** The revision of the log up to which all writes were shown, or {@link #NOW}. It changes after a visit. */
    public long position() {
        return position;
    }

    long part() {
        return part;
    }

    /** Returns whether this feed has all keys, and shows their writes in the order of their commit revisions. */
    public boolean isWholeLog() {
        return range == Descriptor.ROOT && keys.equals(KeyRange.all());
    }

    /** Returns whether only some records of a large write were shown. */
    public boolean isWithinWrite() {
        return part != 0;
    }

    /** The revision of the last write that was shown in whole or in part, or a later one. */
    public long revision() {
        return isWithinWrite() ? position + 1 : position;
    }

    /** The commit revision of the last record that had a change. */
    public long commitRevision() {
        return commitRevision;
    }

    /** The number of records by which the last successful {@link #next} has moved. */
    public int passedRecords() {
        return passedRecords;
    }

    /** A revision that the commit revisions of all further writes exceed. */
    public long settled() {
        return range == Descriptor.ROOT ? position : settled;
    }

    /** The revision up to which {@link #next} goes on a replica of this node; -1 until a log was found. */
    public long end() {
        return end;
    }

    /** Returns whether the feed has shown all that its replica had at the last look. */
    public boolean isAtEnd() {
        return end >= 0 && position >= end;
    }

    /** Compares the places of two feeds of the same keys. The one that has read more is greater. */
    public int comparePlace(LogFeed other) {
        return position == other.position ? Long.compare(part, other.part) : Long.compare(position, other.position);
    }

    /**
     * Looks how far the replica on this node can be read now.
     *
     * @throws StoreException if it cannot be read, and no other replica takes its place
     */
    public abstract void refresh();

    /**
     * Shows the next record, which may have nothing for these keys. It may pass over such records first.
     *
     * @param visitor if it throws, the feed stays before the record
     * @return false if no record is at hand
     * @throws ServiceException of kind {@code COMPACTED} if no replica has the record, and {@code NO_LEADER} if none
     *     has sent it for a long time
     * @throws StoreException as {@link #refresh} does, or if a record fails after a part of it was shown
     */
    public abstract boolean next(WriteVisitor visitor);

    /** Passes over the rest of a large write. */
    public void skipWrite() {
        if (isWithinWrite()) {
            position++;
            part = 0;
            closeReaders();
            refresh();
        }
    }

    /** Releases the memory of the last record until the next call. */
    public abstract void pause();

    /** Closes what reads at the present place. */
    protected abstract void closeReaders();

    /** Ends the feed, and takes it out of its {@link LogFeeds}. */
    @Override
    public void close() {
        closed = true;
        closeReaders();
        owner.remove(this);
    }

    // ---- The feed of one range with all keys needs none of these ----

    /** Returns whether the feed reads no replica on this node now. */
    public boolean isRemote() {
        return false;
    }

    /** Returns whether records from another node are at hand. */
    public boolean hasPage() {
        return false;
    }

    /** Makes sure that the reader is woken when {@link #next} may find more, and within some seconds anyway. */
    protected void fetch() {}

    /** Requests a raise if the range would not settle a revision by itself. The caller repeats this while it waits. */
    public void settle(long revision) {}

    /** Returns one feed for the keys of this one and of the next, if both are neighbours at the same place of a log. */
    protected @Nullable LogFeed joinedWith(LogFeed next) {
        return null;
    }
}
