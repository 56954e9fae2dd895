package dev.varve.sharding.leader;

import dev.varve.sequencer.ExpiryTime;
import dev.varve.sequencer.copy.PageBuilder;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Intake.Position;
import dev.varve.sequencer.shards.MergePlan;
import dev.varve.sharding.protocol.PageReply;
import dev.varve.sharding.protocol.PageRequest;
import dev.varve.sharding.protocol.ShardView;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.engine.AppliedWrites;
import dev.varve.storage.engine.LogCompactedException;
import dev.varve.storage.engine.StateMachine;
import java.io.IOException;
import java.util.function.IntConsumer;
import java.util.function.LongSupplier;

/**
 * Reads the pages of a merge from one replica of the source. A page first has the log after the target's position. If
 * that reaches the replica's revision, entries after the cursor follow, as of that revision. Nothing is kept between
 * two pages, so any replica can answer the next request. Thread-safe.
 */
public final class SourcePages {

    private final StateMachine state;
    private final Store store;
    private final int batchBytesMax;
    private final ShardView view;
    private final LongSupplier usersRevision;

    /** @param usersRevision returns the revision in the replica's row of users */
    public SourcePages(Store store, ShardView view, LongSupplier usersRevision) {
        this.state = store.state();
        this.store = store;
        this.batchBytesMax = store.options().maxBatchBytes();
        this.view = view;
        this.usersRevision = usersRevision;
    }

    /**
     * Answers a request. May wait for the disk.
     *
     * @param epoch the epoch of the replica
     */
    public PageReply read(PageRequest request, int epoch) throws IOException {
        return read(request, epoch, _ -> {});
    }

    /**
     * Like the other method.
     *
     * @param reserve gets the size of a record or a long value before that is read. The page holds it twice
     */
    public PageReply read(PageRequest request, int epoch, IntConsumer reserve) throws IOException {
        MergePlan plan = request.plan();
        long revision = state.openSnapshot();
        try {
            Descriptor own = view.descriptor(); // It includes each split in the snapshot.
            if (epoch > plan.sourceEpoch() || own.version() > plan.source().version()) {
                return new PageReply.Changed();
            } else if (epoch < plan.sourceEpoch()
                    || own.version() < plan.source().version()
                    || revision < request.neededRevision()) {
                return new PageReply.Unavailable("a replica of shard " + own.id() + " lags");
            }
            return read(request.position(), own.range(), revision, reserve);
        } catch (LogCompactedException e) {
            return new PageReply.Compacted();
        } finally {
            state.releaseSnapshot(revision);
        }
    }

    private PageReply read(Position from, KeyRange range, long revision, IntConsumer reserve) throws IOException {
        PageBuilder page = new PageBuilder(range, batchBytesMax);
        Position next = from.revision() == 0
                ? new Position(revision, 0, from.cursor())
                : readLog(page, from, revision, reserve);
        boolean hasLog = next.revision() == revision;
        if (hasLog && !page.isFull()) {
            next = new Position(revision, 0, page.scan(state, from.cursor(), revision, reserve));
        }
        PageReply.Needs needs = new PageReply.Needs(
                state.clusterLevel(),
                ExpiryTime.at(store, revision),
                usersRevision.getAsLong(),
                state.gaps().lost());
        return new PageReply.Page(page.finish(), next, hasLog && next.isScanned(), page.scannedBytes(), needs);
    }

    private Position readLog(PageBuilder page, Position from, long revision, IntConsumer reserve) throws IOException {
        Position reached = from;
        try (AppliedWrites.Reader log = state.writes().reader(from.revision())) {
            if (from.part() != 0) {
                var _ = nextRecord(log, reserve, _ -> {});
                log.skipTo(from.part());
            }
            while (reached.revision() < revision
                    && !page.isFull()
                    && nextRecord(log, reserve, frame -> page.read(frame, log.revision() + 1))
                    && page.addRecord()) {
                reached = new Position(log.revision(), log.nextPart(), from.cursor());
            }
        }
        return reached;
    }

    /** The first part of a large write is found only while it is read, so its frames are reported too. */
    private static boolean nextRecord(AppliedWrites.Reader log, IntConsumer reserve, AppliedWrites.Sink sink)
            throws IOException {
        reserve.accept(log.bytesAhead());
        return log.nextRecord(frame -> {
            reserve.accept(frame.length());
            sink.change(frame);
        });
    }
}
