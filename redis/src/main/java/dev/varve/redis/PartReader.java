package dev.varve.redis;

import dev.varve.commands.operations.ChunkedString;
import dev.varve.commands.operations.KeyType;
import dev.varve.commands.operations.Rows;
import java.util.List;

/** Reads a collection or a chunked string that does not change, in parts. Not thread-safe. */
public interface PartReader {

    /** Reads all items, from which an equal key can be built. */
    static PartReader of(byte[] key, Rows rows) {
        return rows.type() == KeyType.STRING
                ? new StringItemReader(new ChunkedString(rows))
                : new ItemReader(key, rows);
    }

    /** Returns whether a part follows. Every key has at least one. */
    boolean hasNext();

    /** Returns the length of the next item if it is larger than a part, without reading it; else 0. */
    default int longItemAhead() {
        return 0;
    }

    /** Reads the items of the next part. */
    List<List<byte[]>> next();
}
