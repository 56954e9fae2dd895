package dev.varve.service.feeds;

import dev.varve.storage.Changes;
import dev.varve.storage.KeyRange;
import dev.varve.storage.WriteVisitor;

/** How a feed moves through the log of a store: by itself, or with the {@link ExcerptCache}. Not thread-safe. */
@FunctionalInterface
public interface RecordReader {

    /** Reads each record from the log, with its messages. */
    RecordReader DIRECT = (log, keys, last, visitor) -> log.visitRecord(visitor) ? 1 : 0;

    /**
     * Shows the next record. It may first pass over records without changes of certain keys, and may end with one of
     * these. If it throws, it has not passed a record with such changes.
     *
     * @param last a revision that the log has not reached. It goes no further than the first record that reaches it
     * @return the number of records by which the log has moved; 0 if none is at hand
     */
    int visit(Changes log, KeyRange keys, long last, WriteVisitor visitor);
}
