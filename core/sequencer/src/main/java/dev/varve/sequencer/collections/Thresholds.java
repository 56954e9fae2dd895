package dev.varve.sequencer.collections;

/**
 * The sizes at which collections change their layout. They are no part of the format, and tests use tiny ones.
 *
 * @param smallRowsMax the rows that a head may list
 * @param smallHeadBytesMax the size of a head that lists its rows
 * @param listedValueBytesMax a longer value stays outside the head
 * @param singleDeletesMax more adjacent rows are deleted by a range tombstone
 * @param wholeBytesMax a larger write sends its rows ahead in pieces, and so does one that exceeds the limit of a batch
 * @param pieceBytes the size of these. Writes of other keys wait for at most one
 * @param bucketRows the rows that one count for ranks stands for. A rank reads about as many
 * @param plainBytesMax an edit that leaves a string longer than this stores it in chunks
 * @param chunkBytes the size of these, a power of two. An edit of one bit writes up to this much
 */
public record Thresholds(
        int smallRowsMax,
        int smallHeadBytesMax,
        int listedValueBytesMax,
        int singleDeletesMax,
        int wholeBytesMax,
        int pieceBytes,
        int bucketRows,
        int plainBytesMax,
        int chunkBytes) {

    /** Lets the tests of whole servers send small writes in pieces. */
    private static final String PIECE_BYTES = "varve.test.piece-bytes";

    /** Lets them take ranks in small collections from counts. */
    private static final String BUCKET_ROWS = "varve.test.bucket-rows";

    /** Lets them store short strings in chunks. */
    private static final String CHUNK_BYTES = "varve.test.chunk-bytes";

    public static final Thresholds DEFAULTS = new Thresholds(
            64,
            1 << 10,
            128,
            1000,
            Integer.getInteger(PIECE_BYTES, Integer.MAX_VALUE),
            Integer.getInteger(PIECE_BYTES, 256 << 10),
            Integer.getInteger(BUCKET_ROWS, 128),
            Integer.getInteger(CHUNK_BYTES, 64 << 10),
            Integer.getInteger(CHUNK_BYTES, 8 << 10));

    /** Returns the binary logarithm of the size of a chunk. */
    public int chunkShift() {
        return Integer.numberOfTrailingZeros(chunkBytes);
    }

    /** Returns these thresholds with other sizes for pieces. */
    public Thresholds withPieces(int wholeBytes, int bytes) {
        return new Thresholds(
                smallRowsMax,
                smallHeadBytesMax,
                listedValueBytesMax,
                singleDeletesMax,
                wholeBytes,
                bytes,
                bucketRows,
                plainBytesMax,
                chunkBytes);
    }

    /** Returns these thresholds with another size for buckets. */
    public Thresholds withBuckets(int rows) {
        return new Thresholds(
                smallRowsMax,
                smallHeadBytesMax,
                listedValueBytesMax,
                singleDeletesMax,
                wholeBytesMax,
                pieceBytes,
                rows,
                plainBytesMax,
                chunkBytes);
    }
}
