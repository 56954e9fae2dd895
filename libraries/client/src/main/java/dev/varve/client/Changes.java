package dev.varve.client;

import java.util.Arrays;
import java.util.List;
import java.util.NavigableMap;

/**
 * One write, as a {@link Watch} reports it. A batch is one write.
 *
 * @param revision the revision of the write. Another watch can continue after it
 * @param changes its puts of strings, and its deletes of keys of any type
 * @param collections the collections that it has created or changed, after its other changes. A watch of
 *     {@link VarveClient#watchWithSizes} also has its large strings here
 */
public record Changes(String revision, List<Change> changes, List<CollectionInfo> collections) {

    /** A write that has changed no collection. */
    public Changes(String revision, List<Change> changes) {
        this(revision, changes, List.of());
    }

    /**
     * Makes the same changes in a copy of strings, and removes the keys of the {@link #collections} from it. Its keys
     * must be ordered by {@link Arrays#compareUnsigned(byte[], byte[])}.
     */
    public void applyTo(NavigableMap<byte[], byte[]> copy) {
        changes.forEach(change -> change.applyTo(copy));
        collections.forEach(collection -> copy.remove(collection.key()));
    }
}
