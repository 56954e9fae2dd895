package dev.varve.storage.index;

/**
 * The metadata of a table that are known without opening it. The manifest stores them; the table repeats them for
 * tools.
 *
 * @param id its id
 * @param sizeBytes size of its file
 * @param entries number of entries
 * @param tombstones number of entries that are tombstones
 * @param rangeTombstones number of range tombstones, which are no entries
 * @param smallestKey the first index key with an entry or range tombstone
 * @param largestKey the last index key with an entry or range tombstone. If the last range tombstone has no last key,
 *     this is its end key, which may be the smallest key of the next table
 * @param minRevision lowest revision of an entry or range tombstone
 * @param maxRevision highest revision of an entry or range tombstone
 * @param pointedBytes number of bytes of frames that its entries point to
 * @param oldPerMille approximate part of its keys and values, in bytes, that was kept only for readers of older
 *     revisions when the table was written: 0 to 1000. Only the manifest stores it
 * @param rows number of entries that are rows of collections. Only the manifest stores it
 * @param deadlines its indexed deadlines. Only the manifest stores them in this form
 */
public record TableInfo(
        long id,
        long sizeBytes,
        long entries,
        long tombstones,
        long rangeTombstones,
        byte[] smallestKey,
        byte[] largestKey,
        long minRevision,
        long maxRevision,
        long pointedBytes,
        int oldPerMille,
        long rows,
        DeadlineSpan deadlines) {

    /** Creates the metadata of a table without range tombstones, rows and indexed deadlines. */
    public TableInfo(
            long id,
            long sizeBytes,
            long entries,
            long tombstones,
            byte[] smallestKey,
            byte[] largestKey,
            long minRevision,
            long maxRevision,
            long pointedBytes) {
        this(
                id,
                sizeBytes,
                entries,
                tombstones,
                0,
                smallestKey,
                largestKey,
                minRevision,
                maxRevision,
                pointedBytes,
                0,
                0,
                DeadlineSpan.NONE);
    }

    /** A copy with another {@link #oldPerMille}. */
    public TableInfo withOld(int perMille) {
        return new TableInfo(
                id,
                sizeBytes,
                entries,
                tombstones,
                rangeTombstones,
                smallestKey,
                largestKey,
                minRevision,
                maxRevision,
                pointedBytes,
                perMille,
                rows,
                deadlines);
    }
}
