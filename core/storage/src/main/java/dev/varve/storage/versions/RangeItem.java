package dev.varve.storage.versions;

import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.index.IndexKey;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** An entry of a range, whose value is fetched after the entry has been found. Used by one thread at a time. */
public final class RangeItem {

    private final int keyspace;
    private final byte[] key;
    private final IndexEntry entry;
    private byte @Nullable [] value;
    private @Nullable IOException failure;

    RangeItem(byte[] indexKey, int length, IndexEntry entry) {
        this.keyspace = IndexKey.keyspace(indexKey);
        this.key = IndexKey.key(indexKey, length);
        this.entry = entry;
        this.value = entry.value();
    }

    /** Keyspace and key. */
    public byte[] indexKey() {
        return IndexKey.of(keyspace, key);
    }

    /** The key without its keyspace. */
    public byte[] key() {
        return key;
    }

    /** The value. */
    public byte[] value() {
        if (value == null) {
            throw new IllegalStateException("the value has not been fetched");
        }
        return value;
    }

    /** The revision of the write that set the value, also if the value has an origin. */
    public long revision() {
        return entry.revision();
    }

    /** The entry in the index. */
    public IndexEntry entry() {
        return entry;
    }

    /** True if the item has its value. */
    public boolean isFetched() {
        return value != null;
    }

    void found(byte[] fetched) {
        value = fetched;
    }

    void failed(IOException reason) {
        failure = reason;
    }

    /** The reason why there is no value; null if there is one, or if it has not been fetched. */
    @Nullable
    IOException failure() {
        return failure;
    }
}
