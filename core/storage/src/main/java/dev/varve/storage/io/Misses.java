package dev.varve.storage.io;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * The pieces of files that some reads need, and that are not known to be in memory. A device has several times the rate
 * if it gets them all at once.
 *
 * <p>No method reports an error. The read of a piece meets that error itself. Not thread-safe.
 */
public final class Misses {

    /** Hinted pages displace others in the page cache, so their number is limited. */
    private static final int BYTES_MAX = 2 << 20;

    /** Linux cuts a hint to the readahead size of the device, which is at least this by default. */
    private static final int HINT_BYTES_MAX = 128 << 10;

    /** The system reads whole pages, so a smaller gap between two pieces costs nothing. */
    private static final int PAGE_BYTES = 4 << 10;

    /** A wait for the last piece alone would end at once if that one is in memory. */
    private static final int AWAITED_PIECES = 8;

    private record Piece(StoreFile file, long from, long to) {}

    private final List<Piece> pieces = new ArrayList<>();
    private long bytes;

    /** Notes a piece. Of a very long one only the beginning counts. */
    public void add(StoreFile file, long offset, long length) {
        pieces.add(new Piece(file, offset, offset + Math.min(length, BYTES_MAX)));
        bytes += length;
    }

    /** Returns the number of pieces. */
    public int count() {
        return pieces.size();
    }

    /** Returns whether further pieces should wait for the next batch. */
    public boolean isFull() {
        return bytes >= BYTES_MAX;
    }

    /** Starts the reads of all pieces, without waiting. Returns false if the system takes no hints. */
    public boolean hint() {
        for (int next = 0; next < pieces.size(); ) {
            Piece first = pieces.get(next++);
            long to = first.to;
            while (next < pieces.size() && continues(first, to, pieces.get(next))) {
                to = Math.max(to, pieces.get(next++).to);
            }
            if (!hint(first.file, first.from, to)) {
                return false;
            }
        }
        return true;
    }

    /** Returns whether a piece can share the hint that begins with another one, and ends at an offset. */
    private static boolean continues(Piece first, long to, Piece piece) {
        return piece.file.equals(first.file) && piece.from >= first.from && piece.from < to + PAGE_BYTES;
    }

    private static boolean hint(StoreFile file, long from, long to) {
        try {
            for (long at = from; at < to; at += HINT_BYTES_MAX) {
                if (!file.readAhead(at, Math.min(HINT_BYTES_MAX, to - at))) {
                    return false;
                }
            }
        } catch (IOException _) {
            // The other pieces may be readable.
        }
        return true;
    }

    /**
     * Like {@link #hint}, and then waits for the last pieces. Most others have arrived by then. A thread that read them
     * in their order would instead catch up with the device, and sleep for each.
     */
    public boolean load() {
        if (!hint()) {
            return false;
        }
        ByteBuffer one = ByteBuffer.allocate(1);
        for (int i = pieces.size() - 1; i >= Math.max(0, pieces.size() - AWAITED_PIECES); i--) {
            Piece piece = pieces.get(i);
            try { // Its first and last page may be in memory for a neighbour.
                var _ = piece.file.read(one.clear(), (piece.from + piece.to) / 2);
            } catch (IOException _) {
                // The other pieces are on their way.
            }
        }
        return true;
    }
}
