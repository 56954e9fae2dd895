package dev.varve.service.keys;

import dev.varve.service.ReadPool;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoredKeys;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The snapshots from which a scan or a range is read. They show one moment. One thread at a time uses them. */
public interface RangeSnapshots extends AutoCloseable {

    /** Returns the pool on which the other calls must run, or null for any. Never blocks. */
    @Nullable
    ReadPool pool();

    /** Fixes the moment. Returns these snapshots, or others that replace them, and may need another pool. */
    default RangeSnapshots begin() {
        return this;
    }

    /** Returns the keys. The caller must then close the snapshots. It calls the following methods only afterwards. */
    StoredKeys keys();

    /** Returns the keys to read, in order. A cursor must stay within one of these ranges. */
    List<KeyRange> ranges();

    /** Returns a commit revision up to which the snapshots have all writes. */
    long revision();

    /** Returns how far the time by which a key expires is ahead of this node's. */
    long aheadMicros(byte[] key);

    /** Returns the time up to which the fields of a hash have expired. The log decides, as for keys. */
    long passedMicros(byte[] key);

    @Override
    void close();
}
