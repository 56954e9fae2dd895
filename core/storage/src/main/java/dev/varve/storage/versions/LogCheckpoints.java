package dev.varve.storage.versions;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileHeader;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.LogPosition;
import dev.varve.storage.log.Segment;
import dev.varve.storage.log.ValueSegmentInfo;
import dev.varve.storage.manifest.Manifest;
import dev.varve.storage.manifest.ManifestEdit;
import dev.varve.storage.manifest.ManifestState;
import dev.varve.storage.manifest.ReplayStart;
import java.io.IOException;
import java.util.List;
import java.util.function.LongPredicate;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Computes the two places in the log that the manifest records, the checkpoint and the start of the log, and the
 * segments before them. The {@link VersionEditor} calls it under its lock.
 */
final class LogCheckpoints {

    private static final Logger logger = LoggerFactory.getLogger(LogCheckpoints.class);

    private final Manifest manifest;
    private final Log log;
    private final Damages damages;

    LogCheckpoints(Manifest manifest, Log log, Damages damages) {
        this.manifest = manifest;
        this.log = log;
        this.damages = damages;
    }

    /** Moves the checkpoint to the next segment if only a seal is between. */
    ReplayStart behindSeal(ReplayStart checkpoint) {
        Segment segment = log.segments().find(checkpoint.segmentId());
        Segment next = segment == null ? null : log.segments().successor(segment, checkpoint.offset());
        return next == null ? checkpoint : checkpoint.at(next.id(), FileHeader.BYTES);
    }

    /** Returns the checkpoint that the manifest has. */
    ReplayStart last() {
        ReplayStart checkpoint = manifest.state().replayStart();
        if (checkpoint == null) {
            throw new IllegalStateException("the store is open, but has no checkpoint");
        }
        return checkpoint;
    }

    /** Returns the checkpoint behind some entries. */
    ReplayStart behind(Applied through) {
        Segment segment = log.segments().get(LogPosition.segmentNumber(through.position()));
        return new ReplayStart(
                through.index(),
                through.term(),
                through.revision(),
                through.timeMicros(),
                segment.id(),
                LogPosition.offset(through.position()),
                through.configuration(),
                through.configurationIndex(),
                through.settledRevision());
    }

    /**
     * Adds an edit with the start of the log. Returns false if the first entry is damaged. The manifest then keeps its
     * start of the log, and no log segment may be dropped. So damage does not keep memtables from being flushed.
     */
    boolean addLogBegin(List<ManifestEdit> edits, ReplayStart checkpoint) throws IOException {
        try {
            edits.add(logBegins(checkpoint));
            return true;
        } catch (CorruptionException e) {
            damages.met(e);
            return false;
        }
    }

    private ManifestEdit.LogBegins logBegins(ReplayStart checkpoint) throws IOException {
        while (true) {
            long index = log.firstIndex();
            try {
                return logBegins(checkpoint, index);
            } catch (IllegalArgumentException e) {
                if (index == log.firstIndex()) {
                    throw e;
                }
                logger.debug("the start of the log moved meanwhile", e);
            }
        }
    }

    private ManifestEdit.LogBegins logBegins(ReplayStart checkpoint, long index) throws IOException {
        if (index > log.lastIndex()) {
            return new ManifestEdit.LogBegins(
                    checkpoint.appliedIndex() + 1,
                    checkpoint.revision() + 1,
                    checkpoint.segmentId(),
                    checkpoint.offset());
        }
        long position = log.position(index);
        return new ManifestEdit.LogBegins(
                index,
                log.firstRevision(index),
                log.segments().get(LogPosition.segmentNumber(position)).id(),
                LogPosition.offset(position));
    }

    /**
     * The segments that may be dropped once no table points to them. These are log segments before the checkpoint and
     * before the entries that are kept for other members or for readers, and value segments that the manifest lists.
     * Other value segments are still being written.
     *
     * @param isWanted tests the id of a segment
     */
    Stream<Segment> droppable(ReplayStart checkpoint, LongPredicate isWanted) {
        Segment begin = log.segments().find(checkpoint.segmentId());
        int limit = begin == null ? 0 : begin.number();
        int oldest = log.oldestEntrySegment();
        int below = oldest < 0 ? limit : Math.min(limit, oldest);
        ManifestState state = manifest.state();
        return Stream.concat(state.segments().stream(), state.values().stream().map(ValueSegmentInfo::id))
                .filter(isWanted::test)
                .map(id -> log.segments().find(id.longValue()))
                .filter(segment -> segment != null && (!segment.isLog() || segment.number() < below));
    }
}
