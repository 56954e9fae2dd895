package dev.varve.commands.collections;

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
 */
public record Thresholds(
        int smallRowsMax,
        int smallHeadBytesMax,
        int listedValueBytesMax,
        int singleDeletesMax,
        int wholeBytesMax,
        int pieceBytes,
        int bucketRows) {

    /** Lets the tests of whole servers send small writes in pieces. */
    private static final String PIECE_BYTES = "varve.test.piece-bytes";

    /** Lets them take ranks in small collections from counts. */
    private static final String BUCKET_ROWS = "varve.test.bucket-rows";

    public static final Thresholds DEFAULTS = new Thresholds(
            64,
            1 << 10,
            128,
            1000,
            Integer.getInteger(PIECE_BYTES, Integer.MAX_VALUE),
            Integer.getInteger(PIECE_BYTES, 256 << 10),
            Integer.getInteger(BUCKET_ROWS, 128));

    /** Returns these thresholds with other sizes for pieces. */
    public Thresholds withPieces(int wholeBytes, int bytes) {
        return new Thresholds(
                smallRowsMax, smallHeadBytesMax, listedValueBytesMax, singleDeletesMax, wholeBytes, bytes, bucketRows);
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
                rows);
    }
}
