package dev.varve.sharding.leader;

import dev.varve.sequencer.copy.PageBuilder;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Intake.Position;
import dev.varve.sequencer.shards.Slice;
import dev.varve.sharding.leader.SimulatedMerges.MergeBug;
import dev.varve.sharding.protocol.MergeHost;
import dev.varve.sharding.protocol.PageReply;
import dev.varve.sharding.protocol.PageRequest;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.Stored;
import dev.varve.storage.format.DeadlineRow;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.LostSpans;
import dev.varve.storage.index.IndexKey;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Reads small pages from any replica of a simulated source, as {@link SourcePages} does from a store. */
final class SimulatedPages implements MergeHost {

    private final SimulatedShards cluster;
    private final @Nullable MergeBug bug;

    /** Until this time no replica has an old position. */
    long compactedToNanos;

    SimulatedPages(SimulatedShards cluster, @Nullable MergeBug bug) {
        this.cluster = cluster;
        this.bug = bug;
    }

    @Override
    public void fetch(PageRequest request, BiConsumer<PageReply, Runnable> reply) {
        cluster.soon(() -> {
            PageReply answer = read(request);
            cluster.soon(() -> reply.accept(answer, () -> {}));
        });
    }

    @Override
    public void reach(int level, long usersRevision, Consumer<@Nullable StoreException> callback) {
        boolean fails = cluster.faulty && cluster.random.nextInt(200) == 0;
        cluster.soon(() -> callback.accept(fails ? SimulatedReplica.notLeading() : null));
    }

    @Override
    public long pauseMillis(int pageBytes) {
        return cluster.random.nextInt(3);
    }

    private PageReply read(PageRequest request) {
        Descriptor planned = request.plan().source();
        SimulatedGroup source = cluster.group(planned.id());
        SimulatedStore store = source.replicas.get(cluster.random.nextInt(source.replicas.size())).store;
        Position from = request.position();
        boolean lags = store.revision() < request.neededRevision()
                || store.descriptor().version() < planned.version();
        if (cluster.random.nextInt(lags ? 50 : 2) > 0) {
            store.catchUp();
        } else if (lags) {
            return new PageReply.Unavailable("the replica lags");
        }
        if (store.descriptor().version() > planned.version()) {
            return new PageReply.Changed();
        } else if (from.revision() > 0 && cluster.nanos < compactedToNanos) {
            return new PageReply.Compacted();
        }
        PageBuilder page = new PageBuilder(planned.range(), 1 + cluster.random.nextInt(20_000));
        List<byte[]> sweptRows = new ArrayList<>();
        long reached = from.revision() == 0 ? store.revision() : from.revision();
        for (SimulatedGroup.LogEntry entry : source.log) {
            if (entry.revision() > reached && entry.revision() <= store.revision()) {
                Slice.forEach(entry.frames(), frame -> {
                    page.read(frame, entry.revision());
                    if (frame.kind() == FrameKind.DELETE
                            && frame.keyspace() == Frames.SYSTEM
                            && DeadlineRow.isRow(frame.key())
                            && !planned.has(DeadlineRow.key(frame.key()))) {
                        sweptRows.add(frame.key());
                    }
                });
                if (!page.addRecord()) {
                    break;
                }
                reached = entry.revision();
            }
        }
        boolean hasLog = reached == store.revision();
        Position next = new Position(reached, 0, hasLog && !page.isFull() ? scan(page, store, from) : from.cursor());
        return new PageReply.Page(
                spoil(page.finish(), sweptRows),
                next,
                hasLog && next.isScanned(),
                page.scannedBytes(),
                new PageReply.Needs(0, store.loggedMicros(), 0, LostSpans.NONE));
    }

    private static byte[] scan(PageBuilder page, SimulatedStore store, Position from) {
        for (KeyRange section : page.unscanned(from.cursor(), store.timeMicros())) {
            byte[] start = Objects.requireNonNull(section.start());
            int keyspace = IndexKey.keyspace(start);
            NavigableMap<byte[], Stored> map =
                    keyspace == Frames.USER ? store.values : keyspace == Frames.ROWS ? store.rows : store.notes;
            for (Map.Entry<byte[], Stored> each :
                    map.tailMap(IndexKey.key(start, start.length)).entrySet()) {
                byte[] indexKey = IndexKey.of(keyspace, each.getKey());
                Stored stored = each.getValue();
                boolean isIndexed =
                        keyspace == Frames.USER && store.isIndexed(each.getKey(), stored.deadlineMicros(), false);
                int marks = stored.isHead() ? Frames.ATTRIBUTES : isIndexed ? Frames.INDEXED : 0;
                if (!section.contains(indexKey)) {
                    break;
                } else if (!page.addEntry(
                        indexKey,
                        new PageBuilder.Change(stored.value(), stored.deadlineMicros(), marks, stored.revision()))) {
                    return indexKey;
                }
            }
        }
        return Position.end();
    }

    /** Returns the changes as the planted bug would. */
    private Slice spoil(Slice changes, List<byte[]> sweptRows) {
        FrameEncoder frames = new FrameEncoder(0);
        Slice.forEach(ByteBuffer.wrap(changes.frames()), frame -> {
            if (bug == MergeBug.PAGE_HAS_NO_ORIGINS && frame.kind() == FrameKind.PUT) {
                PageBuilder.add(
                        frames,
                        frame.keyspace(),
                        frame.key(),
                        new PageBuilder.Change(frame.value(), frame.deadlineMicros(), frame.marks(), 0));
            } else {
                Slice.copy(frame, frames);
            }
        });
        if (bug == MergeBug.PAGE_HAS_A_FOREIGN_DEADLINE_ROW) {
            sweptRows.forEach(row -> PageBuilder.add(frames, Frames.SYSTEM, row, PageBuilder.Change.DELETE));
        }
        return Slice.of(frames, false);
    }
}
