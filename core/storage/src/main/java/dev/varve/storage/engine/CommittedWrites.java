package dev.varve.storage.engine;

import dev.varve.storage.format.CommitRevision;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.log.LogEntry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** Selects the writes of a shard's entry that belong to the state of a cluster at one commit revision. */
final class CommittedWrites {

    private CommittedWrites() {}

    /**
     * Returns the frames of the writes whose {@link CommitRevision} is not above a revision; none if there are none.
     *
     * <p>The revision frame stays only if the first write has a revision of its own up to that one. So the finishes
     * that a shard has logged later take the next revisions, and leave no gap.
     *
     * @param entry has client writes, and is no part of a large one
     */
    static ByteBuffer upTo(long lastRevision, LogEntry entry) throws IOException {
        ByteBuffer payload = entry.payload();
        ByteBuffer kept = ByteBuffer.allocate(payload.limit()).order(ByteOrder.LITTLE_ENDIAN);
        FrameCursor frames = FrameCursor.plain(payload);
        long revision = entry.firstRevision() - 1;
        long commitRevision = Long.MAX_VALUE;
        int start = 0;
        boolean isFirst = true;
        while (frames.next()) {
            revision = frames.revisionAfter(revision);
            if (frames.first()) {
                if (isFirst ? revision <= lastRevision : commitRevision <= lastRevision) {
                    kept.put(payload.slice(start, frames.offset() - start));
                }
                isFirst = false;
                start = frames.offset();
                commitRevision = revision;
            }
            commitRevision = CommitRevision.namedBy(frames, commitRevision);
        }
        if (commitRevision <= lastRevision) {
            kept.put(payload.slice(start, payload.limit() - start));
        }
        return kept.flip();
    }
}
