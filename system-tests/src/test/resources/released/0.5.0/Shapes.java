/**
 * Takes every public record apart, switches over every sealed type and enum without a default, and
 * implements every open interface. A new component, case or abstract method makes it fail to compile.
 * Generated from the released classes by {@code write-classes}. Never change it.
 */
final class Shapes {

    static int match(dev.varve.backup.Backups.Result given) {
        return switch (given) {
            case dev.varve.backup.Backups.Result(
                    java.lang.String name,
                    long revision,
                    long copiedBytes) -> 0;
        };
    }

    static int match(dev.varve.client.BatchResult given) {
        return switch (given) {
            case dev.varve.client.BatchResult(
                    java.lang.String revision,
                    java.util.List<java.lang.Long> counters) -> 0;
        };
    }

    static int match(dev.varve.client.Change.Delete given) {
        return switch (given) {
            case dev.varve.client.Change.Delete(
                    byte[] key,
                    boolean expired) -> 0;
        };
    }

    static int match(dev.varve.client.Change.DeleteRange given) {
        return switch (given) {
            case dev.varve.client.Change.DeleteRange(
                    byte[] start,
                    byte[] end) -> 0;
        };
    }

    static int match(dev.varve.client.Change.Put given) {
        return switch (given) {
            case dev.varve.client.Change.Put(
                    byte[] key,
                    byte[] value) -> 0;
        };
    }

    static int match(dev.varve.client.Change given) {
        return switch (given) {
            case dev.varve.client.Change.Put _ -> 0;
            case dev.varve.client.Change.Delete _ -> 1;
            case dev.varve.client.Change.DeleteRange _ -> 2;
        };
    }

    static int match(dev.varve.client.Changes given) {
        return switch (given) {
            case dev.varve.client.Changes(
                    java.lang.String revision,
                    java.util.List<dev.varve.client.Change> changes) -> 0;
        };
    }

    static int match(dev.varve.client.ClientOptions given) {
        return switch (given) {
            case dev.varve.client.ClientOptions(
                    java.time.Duration connectTimeout,
                    java.time.Duration requestTimeout,
                    java.time.Duration retryFor,
                    javax.net.ssl.SSLContext tls,
                    java.lang.String secret,
                    java.util.function.Supplier<java.lang.String> secretPrompt) -> 0;
        };
    }

    static int match(dev.varve.client.CollectionInfo given) {
        return switch (given) {
            case dev.varve.client.CollectionInfo(
                    byte[] key,
                    java.lang.String type,
                    long size,
                    java.time.Duration ttl) -> 0;
        };
    }

    static int match(dev.varve.client.CollectionPart given) {
        return switch (given) {
            case dev.varve.client.CollectionPart(
                    byte[] key,
                    java.lang.String type,
                    long part,
                    java.util.List<java.util.List<byte[]>> items,
                    java.time.Duration ttl) -> 0;
        };
    }

    static int match(dev.varve.client.Entry given) {
        return switch (given) {
            case dev.varve.client.Entry(
                    byte[] key,
                    byte[] value,
                    java.time.Duration ttl,
                    java.lang.String revision) -> 0;
        };
    }

    static int match(dev.varve.client.EntryPage given) {
        return switch (given) {
            case dev.varve.client.EntryPage(
                    java.util.List<dev.varve.client.Entry> entries,
                    byte[] next,
                    java.lang.String revision) -> 0;
        };
    }

    static int match(dev.varve.client.KeyValue given) {
        return switch (given) {
            case dev.varve.client.KeyValue(
                    byte[] key,
                    byte[] value) -> 0;
        };
    }

    static int match(dev.varve.client.Listed given) {
        return switch (given) {
            case dev.varve.client.Entry _ -> 0;
            case dev.varve.client.CollectionInfo _ -> 1;
            case dev.varve.client.CollectionPart _ -> 2;
        };
    }

    static int match(dev.varve.client.PutOptions given) {
        return switch (given) {
            case dev.varve.client.PutOptions(
                    java.time.Duration ttl,
                    java.lang.String ifMatch,
                    boolean ifAbsent) -> 0;
        };
    }

    static int match(dev.varve.client.RangeQuery given) {
        return switch (given) {
            case dev.varve.client.RangeQuery(
                    byte[] start,
                    byte[] end,
                    byte[] after,
                    long limit,
                    boolean reverse,
                    boolean keysOnly) -> 0;
        };
    }

    static int match(dev.varve.client.RefusedException given) {
        return switch (given) {
            case dev.varve.client.ConditionFailedException _ -> 0;
            case dev.varve.client.PositionLostException _ -> 1;
            case dev.varve.client.RefusedException _ -> 2;
        };
    }

    static final class OwnValueSource implements dev.varve.client.ValueSource {
        @Override public java.io.InputStream open() { throw new UnsupportedOperationException(); }
    }

    static int match(dev.varve.client.VarveClient.Document given) {
        return switch (given) {
            case dev.varve.client.VarveClient.Document(
                    java.lang.String text,
                    java.lang.String tag) -> 0;
        };
    }

    static int match(dev.varve.client.VarveClient.Page given) {
        return switch (given) {
            case dev.varve.client.VarveClient.Page(
                    int status,
                    java.lang.String text) -> 0;
        };
    }

    static int match(dev.varve.client.VarveException given) {
        return switch (given) {
            case dev.varve.client.UnreachableException _ -> 0;
            case dev.varve.client.OverloadedException _ -> 1;
            case dev.varve.client.OutcomeUnknownException _ -> 2;
            case dev.varve.client.NotFoundException _ -> 3;
            case dev.varve.client.ConditionFailedException _ -> 4;
            case dev.varve.client.PositionLostException _ -> 5;
            case dev.varve.client.RefusedException _ -> 6;
            case dev.varve.client.InterruptedAnswerException _ -> 7;
        };
    }

    static int match(dev.varve.embedded.StoredCollection given) {
        return switch (given) {
            case dev.varve.embedded.StoredCollection(
                    byte[] key,
                    java.lang.String type,
                    long size,
                    long revision) -> 0;
        };
    }

    static int match(dev.varve.embedded.UpdateResult given) {
        return switch (given) {
            case dev.varve.embedded.UpdateResult(
                    long revision,
                    java.util.List<java.lang.Long> counters,
                    int failedCondition,
                    long currentRevision) -> 0;
        };
    }

    static int match(dev.varve.storage.Change.Delete given) {
        return switch (given) {
            case dev.varve.storage.Change.Delete(
                    byte[] key) -> 0;
        };
    }

    static int match(dev.varve.storage.Change.DeleteRange given) {
        return switch (given) {
            case dev.varve.storage.Change.DeleteRange(
                    dev.varve.storage.KeyRange range) -> 0;
        };
    }

    static int match(dev.varve.storage.Change.Expire given) {
        return switch (given) {
            case dev.varve.storage.Change.Expire(
                    byte[] key) -> 0;
        };
    }

    static int match(dev.varve.storage.Change.Put given) {
        return switch (given) {
            case dev.varve.storage.Change.Put(
                    byte[] key,
                    byte[] value) -> 0;
        };
    }

    static int match(dev.varve.storage.Change given) {
        return switch (given) {
            case dev.varve.storage.Change.Put _ -> 0;
            case dev.varve.storage.Change.Delete _ -> 1;
            case dev.varve.storage.Change.Expire _ -> 2;
            case dev.varve.storage.Change.DeleteRange _ -> 3;
        };
    }

    static int match(dev.varve.storage.Changes.Row given) {
        return switch (given) {
            case dev.varve.storage.Changes.Row(
                    byte[] key,
                    byte[] value) -> 0;
        };
    }

    static final class OwnChunkedStrings implements dev.varve.storage.ChunkedStrings {
        @Override public byte[] read(dev.varve.storage.StoredKeys snapshot, byte[] key, byte[] head) { throw new UnsupportedOperationException(); }
        @Override public int headBytesMax() { throw new UnsupportedOperationException(); }
        @Override public int length(byte[] head) { throw new UnsupportedOperationException(); }
    }

    static int match(dev.varve.storage.Compression given) {
        return switch (given) {
            case LZ4 -> 0;
            case ZSTD -> 1;
        };
    }

    static final class OwnCursor implements dev.varve.storage.Cursor {
        @Override public boolean hasBuffered() { throw new UnsupportedOperationException(); }
        @Override public boolean next() { throw new UnsupportedOperationException(); }
        @Override public byte[] key() { throw new UnsupportedOperationException(); }
        @Override public byte[] value() { throw new UnsupportedOperationException(); }
        @Override public int longValueAhead() { throw new UnsupportedOperationException(); }
        @Override public long revision() { throw new UnsupportedOperationException(); }
        @Override public long snapshotRevision() { throw new UnsupportedOperationException(); }
        @Override public void close() { throw new UnsupportedOperationException(); }
    }

    static int match(dev.varve.storage.Durability given) {
        return switch (given) {
            case ACCEPTED -> 0;
            case LEADER -> 1;
            case MAJORITY -> 2;
        };
    }

    static int match(dev.varve.storage.Entry given) {
        return switch (given) {
            case dev.varve.storage.Entry(
                    byte[] key,
                    byte[] value,
                    long revision) -> 0;
        };
    }

    static int match(dev.varve.storage.Event.Head given) {
        return switch (given) {
            case dev.varve.storage.Event.Head(
                    byte[] key,
                    byte[] value) -> 0;
        };
    }

    static int match(dev.varve.storage.Event.Message given) {
        return switch (given) {
            case dev.varve.storage.Event.Message(
                    byte[] channel,
                    byte[] message,
                    boolean sharded) -> 0;
        };
    }

    static int match(dev.varve.storage.Event.Plain given) {
        return switch (given) {
            case dev.varve.storage.Event.Plain(
                    dev.varve.storage.Change change) -> 0;
        };
    }

    static int match(dev.varve.storage.Event given) {
        return switch (given) {
            case dev.varve.storage.Event.Plain _ -> 0;
            case dev.varve.storage.Event.Head _ -> 1;
            case dev.varve.storage.Event.Message _ -> 2;
        };
    }

    static int match(dev.varve.storage.Health.State given) {
        return switch (given) {
            case OK -> 0;
            case DISK_FULL -> 1;
            case BLOCKED -> 2;
            case LOG_FAILED -> 3;
            case CLOSED -> 4;
        };
    }

    static int match(dev.varve.storage.Health given) {
        return switch (given) {
            case dev.varve.storage.Health(
                    dev.varve.storage.Health.State state,
                    java.lang.String detail) -> 0;
        };
    }

    static int match(dev.varve.storage.KeyCacheStats given) {
        return switch (given) {
            case dev.varve.storage.KeyCacheStats(
                    long hits,
                    long misses,
                    long bytes) -> 0;
        };
    }

    static int match(dev.varve.storage.KeyRange given) {
        return switch (given) {
            case dev.varve.storage.KeyRange(
                    byte[] start,
                    byte[] end) -> 0;
        };
    }

    static int match(dev.varve.storage.KeyVersion given) {
        return switch (given) {
            case dev.varve.storage.KeyVersion(
                    long revision,
                    long deadlineMicros) -> 0;
        };
    }

    static int match(dev.varve.storage.Lookup.State given) {
        return switch (given) {
            case FOUND -> 0;
            case ABSENT -> 1;
            case COLD -> 2;
        };
    }

    static int match(dev.varve.storage.Lookup given) {
        return switch (given) {
            case dev.varve.storage.Lookup(
                    dev.varve.storage.Lookup.State state,
                    dev.varve.storage.Entry entry,
                    long deadlineMicros) -> 0;
        };
    }

    static int match(dev.varve.storage.Mutation.Delete given) {
        return switch (given) {
            case dev.varve.storage.Mutation.Delete(
                    byte[] key) -> 0;
        };
    }

    static int match(dev.varve.storage.Mutation.DeleteRange given) {
        return switch (given) {
            case dev.varve.storage.Mutation.DeleteRange(
                    dev.varve.storage.KeyRange range) -> 0;
        };
    }

    static int match(dev.varve.storage.Mutation.OfKey given) {
        return switch (given) {
            case dev.varve.storage.Mutation.Put _ -> 0;
            case dev.varve.storage.Mutation.PutUntil _ -> 1;
            case dev.varve.storage.Mutation.Delete _ -> 2;
        };
    }

    static int match(dev.varve.storage.Mutation.OfValue given) {
        return switch (given) {
            case dev.varve.storage.Mutation.Put _ -> 0;
            case dev.varve.storage.Mutation.PutUntil _ -> 1;
        };
    }

    static int match(dev.varve.storage.Mutation.Put given) {
        return switch (given) {
            case dev.varve.storage.Mutation.Put(
                    byte[] key,
                    byte[] value) -> 0;
        };
    }

    static int match(dev.varve.storage.Mutation.PutUntil given) {
        return switch (given) {
            case dev.varve.storage.Mutation.PutUntil(
                    byte[] key,
                    byte[] value,
                    long deadlineMicros) -> 0;
        };
    }

    static int match(dev.varve.storage.Mutation given) {
        return switch (given) {
            case dev.varve.storage.Mutation.Put _ -> 0;
            case dev.varve.storage.Mutation.PutUntil _ -> 1;
            case dev.varve.storage.Mutation.Delete _ -> 2;
            case dev.varve.storage.Mutation.DeleteRange _ -> 3;
        };
    }

    static int match(dev.varve.storage.Order given) {
        return switch (given) {
            case ASCENDING -> 0;
            case DESCENDING -> 1;
        };
    }

    static final class OwnPreparedWrite implements dev.varve.storage.PreparedWrite {
        @Override public void submit() { throw new UnsupportedOperationException(); }
    }

    static int match(dev.varve.storage.ScrubStatus.Damage given) {
        return switch (given) {
            case dev.varve.storage.ScrubStatus.Damage(
                    java.lang.String file,
                    long offset,
                    java.lang.String reason) -> 0;
        };
    }

    static int match(dev.varve.storage.ScrubStatus given) {
        return switch (given) {
            case dev.varve.storage.ScrubStatus(
                    boolean running,
                    long passes,
                    long files,
                    long bytes,
                    long found,
                    long repaired,
                    java.util.List<dev.varve.storage.ScrubStatus.Damage> damages) -> 0;
        };
    }

    static final class OwnSnapshot implements dev.varve.storage.Snapshot {
        @Override public byte[] get(byte[] key) { throw new UnsupportedOperationException(); }
        @Override public dev.varve.storage.Cursor keys(dev.varve.storage.KeyRange range, dev.varve.storage.Order order) { throw new UnsupportedOperationException(); }
        @Override public dev.varve.storage.Cursor range(dev.varve.storage.KeyRange range, dev.varve.storage.Order order) { throw new UnsupportedOperationException(); }
        @Override public dev.varve.storage.Entry getEntry(byte[] key) { throw new UnsupportedOperationException(); }
        @Override public long revision() { throw new UnsupportedOperationException(); }
        @Override public void close() { throw new UnsupportedOperationException(); }
    }

    static int match(dev.varve.storage.StoreException.Kind given) {
        return switch (given) {
            case INVALID_ARGUMENT -> 0;
            case TOO_LARGE -> 1;
            case CLOSED -> 2;
            case LOCKED -> 3;
            case UNUSABLE_DIRECTORY -> 4;
            case UNSUPPORTED_VERSION -> 5;
            case CORRUPTION -> 6;
            case DISK_FULL -> 7;
            case OVERLOADED -> 8;
            case LOG_FAILED -> 9;
            case OUTCOME_UNKNOWN -> 10;
            case BLOCKED -> 11;
            case NO_LEADER -> 12;
            case UNAUTHENTICATED -> 13;
            case NOT_ALLOWED -> 14;
            case NOT_A_NUMBER -> 15;
            case OUT_OF_RANGE -> 16;
            case REQUEST_REUSED -> 17;
            case REQUEST_TABLE_FULL -> 18;
            case SNAPSHOT_EXPIRED -> 19;
            case COMPACTED -> 20;
            case IO -> 21;
        };
    }

    static int match(dev.varve.storage.StoreException given) {
        return switch (given) {
            case dev.varve.storage.CompactedException _ -> 0;
            case dev.varve.storage.StoreException _ -> 1;
        };
    }

    static final class OwnStoreListener implements dev.varve.storage.StoreListener {
    }

    static int match(dev.varve.storage.StoreOptions given) {
        return switch (given) {
            case dev.varve.storage.StoreOptions(
                    int maxKeyBytes,
                    int maxValueBytes,
                    int maxBatchBytes,
                    int segmentBytes,
                    int memtableBytes,
                    long checkpointBytes,
                    int checkpointRecords,
                    int inlineValueBytes,
                    dev.varve.storage.Compression compression,
                    int maxPendingBytes,
                    long cacheBytes,
                    java.time.Duration snapshotAge,
                    long logRetentionBytes) -> 0;
        };
    }

    static final class OwnExpired implements dev.varve.storage.StoreReader.Expired {
        @Override public boolean test(byte[] key, long deadlineMicros, long revision) { throw new UnsupportedOperationException(); }
    }

    static int match(dev.varve.storage.StoreStats given) {
        return switch (given) {
            case dev.varve.storage.StoreStats(
                    long revision,
                    long writes,
                    long mutations,
                    long bytesWritten,
                    long gets,
                    long groups,
                    long syncs,
                    long syncNanos,
                    long pendingWrites,
                    long pendingBytes,
                    int logSegments,
                    long logBytes,
                    int tables,
                    long tableBytes,
                    int memtables,
                    long memtableBytes,
                    long entries,
                    long flushes,
                    long compactions,
                    long compactedBytes,
                    long cacheHits,
                    long cacheMisses,
                    long cacheBytes,
                    int damagedTables,
                    long flushDelayNanos,
                    long mergeDelayNanos,
                    long spaceDelayNanos,
                    long movedBytes,
                    int valueSegments,
                    long valueBytes,
                    long fileBytes,
                    long liveBytes,
                    int victims,
                    int uncollectable,
                    int openSnapshots,
                    long replayedRecords,
                    long openNanos,
                    long cutBytes) -> 0;
        };
    }

    static int match(dev.varve.storage.Stored given) {
        return switch (given) {
            case dev.varve.storage.Stored(
                    long revision,
                    long deadlineMicros,
                    boolean isHead,
                    int length,
                    byte[] value) -> 0;
        };
    }

    static final class OwnStoredCursor implements dev.varve.storage.StoredCursor {
        @Override public boolean hasBuffered() { throw new UnsupportedOperationException(); }
        @Override public boolean next() { throw new UnsupportedOperationException(); }
        @Override public boolean isHead() { throw new UnsupportedOperationException(); }
        @Override public byte[] key() { throw new UnsupportedOperationException(); }
        @Override public byte[] value() { throw new UnsupportedOperationException(); }
        @Override public int longValueAhead() { throw new UnsupportedOperationException(); }
        @Override public int valueLength() { throw new UnsupportedOperationException(); }
        @Override public long revision() { throw new UnsupportedOperationException(); }
        @Override public long snapshotRevision() { throw new UnsupportedOperationException(); }
        @Override public void close() { throw new UnsupportedOperationException(); }
    }

    static final class OwnStoredKeys implements dev.varve.storage.StoredKeys {
        @Override public dev.varve.storage.Stored find(byte[] key, boolean resident) { throw new UnsupportedOperationException(); }
        @Override public dev.varve.storage.Stored key(byte[] key, int lengthMax, boolean resident) { throw new UnsupportedOperationException(); }
        @Override public dev.varve.storage.Stored row(byte[] rowKey, int lengthMax, boolean resident) { throw new UnsupportedOperationException(); }
        @Override public dev.varve.storage.StoredCursor keys(dev.varve.storage.KeyRange range, dev.varve.storage.Order order, boolean readAhead) { throw new UnsupportedOperationException(); }
        @Override public dev.varve.storage.StoredCursor rows(byte[] from, byte[] to, dev.varve.storage.Order order, boolean readAhead) { throw new UnsupportedOperationException(); }
    }

    static final class OwnWriteCallback implements dev.varve.storage.WriteCallback {
        @Override public void completed(long revision, dev.varve.storage.StoreException failure) { throw new UnsupportedOperationException(); }
    }

    static final class OwnWriteVisitor implements dev.varve.storage.WriteVisitor {
        @Override public void delete(byte[] key, boolean expired) { throw new UnsupportedOperationException(); }
        @Override public void deleteRange(dev.varve.storage.KeyRange range) { throw new UnsupportedOperationException(); }
        @Override public void message(byte[] channel, boolean sharded, java.util.function.Supplier<byte[]> message) { throw new UnsupportedOperationException(); }
        @Override public void put(byte[] key, boolean isHead, java.util.function.Supplier<byte[]> value) { throw new UnsupportedOperationException(); }
    }
}
