package dev.varve.shardserver.feeds;

import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ShardReplica;
import dev.varve.service.feeds.ClippedVisitor;
import dev.varve.service.feeds.LogFeed;
import dev.varve.service.feeds.RecordReader;
import dev.varve.storage.Changes;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.WriteVisitor;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Reads the log of a replica on this node, and clips each change to a range of keys. The shard has that range at each
 * revision that is read, so neither a trim nor the copy of a merge shows. Not thread-safe.
 */
final class LocalLog implements LogReader, AutoCloseable {

    private final ShardLogs logs;
    private final Replica replica;
    private final Store store;
    private final KeyRange keys;
    private final ClippedVisitor clip;
    private final RecordReader records;

    /** Null while the replica has not reached the position. */
    private @Nullable Changes changes;

    private Lineage lineage = Lineage.UNSHARDED;
    private long lost = Long.MAX_VALUE;
    private long position;
    private long part;
    private long end = -1;
    private int passedRecords;

    /** Creates a reader at a {@link #position} and {@link #part}. It needs a {@link #refresh}. */
    LocalLog(
            ShardLogs logs,
            Replica replica,
            KeyRange keys,
            long position,
            long part,
            Function<Store, RecordReader> readers) {
        this.logs = logs;
        this.replica = replica;
        this.store = replica.store();
        this.records = readers.apply(store);
        this.keys = keys;
        this.clip = new ClippedVisitor(keys);
        this.position = position;
        this.part = part;
    }

    Replica replica() {
        return replica;
    }

    /** Lets the reader go on up to what is visible now, unless this node lacks the users or the shard is frozen. */
    void refresh() {
        long visible = store.revision(); // Read first, so that the users and the splits are not older.
        if (replica instanceof ShardReplica shard) {
            if (!shard.hasUsers() || ShardLogs.isFrozen(shard)) {
                return;
            }
            lineage = logs.lineage(shard);
            lost = lineage.lost(keys);
        }
        position = position == LogFeed.NOW ? visible : position;
        if (changes == null && position + Long.signum(part) <= visible && moved() == null) {
            open();
        }
        end = visible;
    }

    private void open() {
        Changes opened = store.changes(position);
        changes = opened;
        if (part != 0) {
            opened.continueAt(part);
        }
    }

    boolean hasMore() {
        return changes != null && position < end && moved() == null;
    }

    @Override
    public boolean next(WriteVisitor visitor) {
        Changes reader = changes;
        WriteVisitor clipped = clip.showingTo(visitor);
        if (reader == null || !hasMore()) {
            return false;
        }
        passedRecords = records.visit(reader, keys, Math.min(end, lost), clipped);
        if (passedRecords == 0) {
            return false;
        }
        position = Math.min(reader.position(), lost); // The finish of a source may follow writes of the merged shard.
        part = reader.nextPart();
        return true;
    }

    /** See {@link LogFeed#passedRecords}. */
    int passedRecords() {
        return passedRecords;
    }

    /** Returns whether the last call of {@link #next} has shown a change. */
    boolean hasShown() {
        return clip.hasShown();
    }

    @Override
    public long position() {
        return position;
    }

    @Override
    public long part() {
        return part;
    }

    @Override
    public long commitRevision() {
        return changes == null ? 0 : changes.commitRevision();
    }

    @Override
    public long settled() {
        return changes == null ? 0 : Math.min(changes.settledRevision(), lost);
    }

    @Override
    public long end() {
        return end;
    }

    @Override
    public @Nullable Lineage moved() {
        return position != LogFeed.NOW && (position < lineage.born() || position >= lost) ? lineage : null;
    }

    /** Releases the memory until the next call. */
    void pause() {
        if (changes != null) {
            changes.pause();
        }
    }

    @Override
    public void close() {
        if (changes != null) {
            changes.close();
        }
    }
}
