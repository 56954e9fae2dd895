package dev.varve.service.feeds;

import dev.varve.commands.shards.Descriptor;
import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ShardReplica;
import dev.varve.storage.Changes;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.WriteVisitor;
import java.time.Duration;
import java.util.function.Supplier;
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
    private final Clip clip = new Clip();

    /** Null while the replica has not reached the position. */
    private @Nullable Changes changes;

    private Lineage lineage = Lineage.UNSHARDED;
    private long lost = Long.MAX_VALUE;
    private long position;
    private long part;
    private long end = -1;

    /** Creates a reader at a {@link #position} and {@link #part}. It needs a {@link #refresh}. */
    LocalLog(ShardLogs logs, Replica replica, KeyRange keys, long position, long part) {
        this.logs = logs;
        this.replica = replica;
        this.store = replica.store();
        this.keys = keys;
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
        position = position == ShardFeed.NOW ? visible : position;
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
        clip.visitor = visitor;
        clip.shown = false;
        if (reader == null || !hasMore() || !reader.visitRecord(clip)) {
            return false;
        }
        position = Math.min(reader.position(), lost); // The finish of a source may follow writes of the merged shard.
        part = reader.nextPart();
        return true;
    }

    /** Returns whether the last call of {@link #next} has shown a change. */
    boolean hasShown() {
        return clip.shown;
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
        return position != ShardFeed.NOW && (position < lineage.born() || position >= lost) ? lineage : null;
    }

    /** See {@link Changes#await}. */
    boolean await(Duration timeout) throws InterruptedException {
        return changes != null && changes.await(timeout);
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

    private final class Clip implements WriteVisitor {

        private WriteVisitor visitor = WriteVisitor.NONE;
        private boolean shown;

        private WriteVisitor show() {
            shown = true;
            return visitor;
        }

        @Override
        public void put(byte[] key, boolean isHead, Supplier<byte[]> value) {
            if (keys.contains(key)) {
                show().put(key, isHead, value);
            }
        }

        @Override
        public void delete(byte[] key, boolean expired) {
            if (keys.contains(key)) {
                show().delete(key, expired);
            }
        }

        @Override
        public void listedDelete(byte[] key, boolean expired) {
            if (keys.contains(key)) {
                show().listedDelete(key, expired);
            }
        }

        @Override
        public void event(byte[] key, Supplier<byte[]> event) {
            if (keys.contains(key)) {
                show().event(key, event);
            }
        }

        @Override
        public void deleteRange(KeyRange range) {
            KeyRange common = Descriptor.intersection(range, keys);
            if (!common.isEmpty()) {
                show().deleteRange(common);
            }
        }

        @Override
        public void message(byte[] channel, boolean sharded, int scope, Supplier<byte[]> message) {
            if (keys.contains(channel)) {
                show().message(channel, sharded, scope, message);
            }
        }
    }
}
