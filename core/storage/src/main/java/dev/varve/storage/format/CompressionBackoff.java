package dev.varve.storage.format;

/**
 * Saves the time that a writer would spend on data that do not compress. After {@value #FAILURES} failures in a row,
 * only every {@value #FAILURES}th piece is tried, until one compresses again. Not thread-safe.
 */
public final class CompressionBackoff {

    private static final int FAILURES = 16;

    /** Number of pieces since the last compressed one. */
    private long plainPieces;

    /** True if the writer should try to compress the next piece. */
    public boolean tries() {
        return plainPieces < FAILURES || plainPieces % FAILURES == 0;
    }

    /** Records a piece, whether it was tried or not. */
    public void written(boolean isCompressed) {
        plainPieces = isCompressed ? 0 : plainPieces + 1;
    }
}
