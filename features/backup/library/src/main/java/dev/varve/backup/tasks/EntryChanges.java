package dev.varve.backup.tasks;

import dev.varve.backup.format.Piece;
import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.shards.DecisionRow;
import dev.varve.sequencer.shards.Intake;
import dev.varve.storage.format.CommitRevision;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.log.LogEntry;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Decodes the changes of users' keys in archived entries. A change has the commit revision of its write. */
final class EntryChanges {

    /** Only a trim deletes all request rows of the root, or the inherited decision rows of a shard. */
    private static final byte[] TRIM_OF_ROOT = {1};

    private static final byte[] AFTER_REQUESTS = {2};
    private static final byte[] TRIM_OF_SHARD = {DecisionRow.KIND};

    private final Instant time;
    private final long incarnation;
    private final ChangeSearch.Sink sink;

    /** The changes of the current write, whose last frame may give their revision. */
    private final List<ArchivedChange> write = new ArrayList<>();

    private long commitRevision;
    private boolean movesKeys;

    EntryChanges(Instant time, long incarnation, ChangeSearch.Sink sink) {
        this.time = time;
        this.incarnation = incarnation;
        this.sink = sink;
    }

    /** Returns the commit revision of the large write that an entry commits. */
    static long commitRevision(LogEntry commit) throws IOException {
        long revision = Piece.lastRevision(commit);
        FrameCursor frame = FrameCursor.trusted(commit.payload());
        while (frame.next()) {
            revision = CommitRevision.namedBy(frame, revision);
        }
        return revision;
    }

    /** @param before the revision of the frames that precede the first one of a client write */
    void read(LogEntry entry, long before) throws IOException {
        long revision = before;
        commitRevision = before;
        FrameCursor frame = FrameCursor.plain(entry.payload());
        while (frame.next()) {
            revision = frame.revisionAfter(revision);
            if (frame.first()) {
                endWrite();
                commitRevision = revision;
            }
            commitRevision = CommitRevision.namedBy(frame, commitRevision);
            ArchivedChange.Kind kind = kind(frame);
            if (kind != null && frame.keyspace() == Frames.USER) {
                Head head = frame.hasAttributes() ? Head.decode(frame.value()) : null;
                int valueBytes = head != null && head.isChunked() ? (int) head.size() : frame.originalLength();
                write.add(new ArchivedChange(
                        time,
                        incarnation,
                        revision,
                        kind,
                        frame.key(),
                        kind == ArchivedChange.Kind.DELETE_RANGE ? frame.value() : new byte[0],
                        kind == ArchivedChange.Kind.PUT ? valueBytes : 0,
                        head == null || head.isChunked() ? null : head));
            } else if (kind == ArchivedChange.Kind.DELETE_RANGE && frame.keyspace() == Frames.SYSTEM) {
                movesKeys |= Arrays.equals(frame.key(), TRIM_OF_SHARD)
                        || (Arrays.equals(frame.key(), TRIM_OF_ROOT) && Arrays.equals(frame.value(), AFTER_REQUESTS));
            }
            movesKeys |= Intake.isPut(frame);
        }
        endWrite();
    }

    /** The keys of a trim live on in another shard. Those of a merge's intake are only copies. */
    private void endWrite() throws IOException {
        for (ArchivedChange change : movesKeys ? List.<ArchivedChange>of() : write) {
            sink.accept(change.at(commitRevision));
        }
        write.clear();
        movesKeys = false;
    }

    private static ArchivedChange.@Nullable Kind kind(FrameCursor frame) {
        return switch (frame.kind()) {
            case FrameKind.PUT -> ArchivedChange.Kind.PUT;
            case FrameKind.DELETE ->
                frame.deadlineMicros() == 0 ? ArchivedChange.Kind.DELETE : ArchivedChange.Kind.EXPIRE;
            case FrameKind.RANGE_DELETE -> ArchivedChange.Kind.DELETE_RANGE;
            default -> null;
        };
    }
}
