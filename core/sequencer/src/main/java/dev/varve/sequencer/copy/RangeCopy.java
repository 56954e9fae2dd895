package dev.varve.sequencer.copy;

import dev.varve.sequencer.SweptTime;
import dev.varve.sequencer.copy.PageBuilder.Change;
import dev.varve.sequencer.shards.Intake.Position;
import dev.varve.sequencer.shards.Slice;
import dev.varve.storage.KeyRange;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.engine.StoreRestore;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RevisionFrame;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;

/**
 * Copies a range of keys between two stores of a restore, with their rows and deadlines. It reads them as a merge does,
 * but leaves out the request rows.
 */
public final class RangeCopy {

    private RangeCopy() {}

    /**
     * Replaces the keys of a range in the target.
     *
     * @param level that of the cluster. Keys keep their revisions from level 9 on, and otherwise get higher ones
     */
    @SuppressWarnings("exports") // The engine is exported only to some modules.
    public static void run(StateMachine source, KeyRange keys, StoreRestore target, int level) throws IOException {
        int needed =
                Math.max(level, Math.max(source.clusterLevel(), target.state().clusterLevel()));
        long revision = source.openSnapshot();
        try {
            FrameEncoder opening = ClusterLevel.row(needed);
            Slice.addRangeDelete(opening, Frames.USER, keys);
            // Otherwise expiry would pass over the earlier deadlines of the copy.
            opening.add(FrameKind.DELETE, false, Frames.SYSTEM, SweptTime.KEY, new byte[0]);
            target.amend(opening.behind(new RevisionFrame(revision + 1, RevisionFrame.SETTLES_ALL)));
            for (Position at = Position.START; !at.isScanned(); ) {
                if (Thread.currentThread().isInterrupted()) {
                    throw new InterruptedIOException("interrupted");
                }
                PageBuilder page = new PageBuilder(keys, Integer.MAX_VALUE);
                at = new Position(revision, 0, page.scan(source, at.cursor(), revision, _ -> {}));
                FrameEncoder puts = puts(page.finish(), needed >= ClusterLevel.VERSION_0_5);
                if (puts.frames() > 0) {
                    target.amend(puts);
                }
            }
        } finally {
            source.releaseSnapshot(revision);
        }
    }

    private static FrameEncoder puts(Slice page, boolean withOrigins) {
        FrameEncoder puts = new FrameEncoder(page.frames().length);
        Slice.forEach(ByteBuffer.wrap(page.frames()), frame -> {
            if (!PageBuilder.isRequest(frame)) {
                Change put = new Change(
                        frame.value(), frame.deadlineMicros(), frame.marks(), withOrigins ? frame.origin() : 0);
                PageBuilder.add(puts, frame.keyspace(), frame.key(), put);
            }
        });
        return puts;
    }
}
