package dev.varve.service.watch;

import dev.varve.commands.shards.Descriptor;
import dev.varve.commands.sharing.FairBudget;
import dev.varve.commands.sharing.Tenant;
import dev.varve.service.feeds.Interest;
import dev.varve.service.feeds.ShardFeed;
import dev.varve.service.feeds.ShardFeeds;
import dev.varve.service.feeds.ShardLogs;
import dev.varve.service.watch.MergedWatch.Part;
import dev.varve.service.watch.MergedWatch.Source;
import dev.varve.storage.Event;
import dev.varve.storage.KeyRange;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Reads the logs for a watch that is behind. The root's log has its writes in order. Those of shards go through a
 * {@link MergedWatch}, which only notes where a large write is. That is read again when its turn has come, record by
 * record. One thread at a time uses a backlog.
 */
final class Backlog implements AutoCloseable {

    /** How many records one call passes over at most, so that watches of rare changes share the threads fairly. */
    private static final int RECORDS_MAX = 4096;

    /** The memory for writes that are not settled, if the node can spare it. Otherwise it is that of one line. */
    private static final int MERGE_BYTES = 256 << 10;

    /** The assumed size of a record of a large write. */
    private static final int RECORD_BYTES = 512 << 10;

    /** A feed that is less behind the cluster time is as good as at its end. Revisions of shards are microseconds. */
    private static final long NEAR_MICROS = TimeUnit.SECONDS.toMicros(1);

    private final ShardLogs logs;
    private final FairBudget memory;
    private final Tenant tenant;
    private final KeyRange keys;
    private final ShardFeeds feeds;
    private final RecordEvents found = new RecordEvents(key -> true);

    /** Reads the first of the {@link #line}, if that is large. */
    private final ShardFeeds large;

    /** The parts of the next write that were not handed out yet. */
    private final Deque<Part> line = new ArrayDeque<>();

    /** Null until the log of a shard is read. */
    private @Nullable MergedWatch merge;

    private long mergeBytes;
    private long position;
    private boolean withinWrite;

    /** Whether {@link #bytesAhead} has looked for the write that {@link #next} returns. */
    private boolean searched;

    /** Whether the last search has ended because no feed had anything at hand. */
    private boolean dry;

    /** @param wake is called, on any thread, when there may be more after {@link #fetch} */
    Backlog(ShardLogs logs, FairBudget memory, Tenant tenant, KeyRange keys, long position, Runnable wake) {
        this.logs = logs;
        this.memory = memory;
        this.tenant = tenant;
        this.keys = keys;
        this.position = position;
        this.feeds = new ShardFeeds(logs, tenant, Interest.Kind.CHANGES, () -> Stream.of(keys), wake);
        this.large = feeds.sibling(tenant);
        feeds.addRange(keys, position);
    }

    /** The commit revision up to which everything was handed out. */
    long position() {
        return position;
    }

    boolean isWithinWrite() {
        return withinWrite;
    }

    /** Returns the feed of the root if it is the only one. */
    private @Nullable ShardFeed root() {
        List<ShardFeed> all = feeds.all();
        return merge == null && all.size() == 1 && all.getFirst().shard() == Descriptor.ROOT ? all.getFirst() : null;
    }

    /** See {@link Watch#bytesAhead}. */
    int bytesAhead() {
        ShardFeed root = root();
        if (root != null) {
            root.refresh();
            return root.bytesAhead();
        }
        search();
        searched = true;
        long bytes = line.stream()
                .mapToLong(part -> part.events() == null ? part.bytes() : 0)
                .max()
                .orElse(0);
        return Math.clamp(bytes, 0, Integer.MAX_VALUE);
    }

    /** See {@link Watch#next}. */
    @Nullable
    WatchedWrite next() {
        ShardFeed root = root();
        if (root != null) {
            return nextOf(root);
        }
        if (!searched) {
            search();
        }
        searched = false;
        return line.isEmpty() ? null : nextOfLine();
    }

    private @Nullable WatchedWrite nextOf(ShardFeed root) {
        root.refresh();
        dry = false;
        for (int i = 0; i < RECORDS_MAX && !dry; i++) {
            dry = !root.next(found);
            List<Event> events = found.take();
            position = root.position();
            if (!dry && (!events.isEmpty() || (withinWrite && !root.isWithinWrite()))) {
                withinWrite = root.isWithinWrite();
                return new WatchedWrite(root.revision(), events, withinWrite);
            }
        }
        dry &= root() != null;
        return null;
    }

    // ---- Finding the next write of shards ----

    private MergedWatch merge() {
        if (merge == null) {
            mergeBytes = memory.tryTake(tenant, MERGE_BYTES) ? MERGE_BYTES : 0;
            merge = new MergedWatch(position, Math.max(mergeBytes, WatchedWrite.BYTES_MAX));
        }
        return merge;
    }

    /** Reads on until the {@link #line} has a write, no feed has more, or many records were passed over. */
    private void search() {
        MergedWatch merged = merge();
        Set<ShardFeed> refreshed = new HashSet<>();
        Set<ShardFeed> idle = new HashSet<>();
        dry = false;
        for (int i = 0; i < RECORDS_MAX && line.isEmpty() && !dry; i++) {
            ShardFeed lowest = null;
            long lowestSettled = merged.needed();
            long settled = Long.MAX_VALUE;
            for (ShardFeed feed : feeds.all()) {
                long own = merged.settled(source(feed), feed.position(), feed.settled());
                settled = Math.min(settled, own);
                if (own < lowestSettled && !idle.contains(feed)) {
                    lowest = feed;
                    lowestSettled = own;
                }
            }
            line.addAll(merged.poll(settled));
            if (!line.isEmpty()) {
                break;
            }
            position = merged.position();
            if (merged.isExhausted()) {
                restart(merged);
            } else if (lowest == null) {
                dry = true;
            } else if (!read(lowest, merged)) {
                if (refreshed.add(lowest)) {
                    lowest.refresh();
                } else {
                    idle.add(lowest);
                }
            }
        }
    }

    private static Source source(ShardFeed feed) {
        return new Source(feed.shard(), feed.keys());
    }

    private boolean read(ShardFeed feed, MergedWatch merged) {
        boolean read = feed.next(found);
        List<Event> events = found.take();
        if (!events.isEmpty()) {
            long bytes = Math.max(WatchedWrite.bytes(events), feed.isWithinWrite() ? RECORD_BYTES : 0);
            long bytesMax = Math.max(mergeBytes, WatchedWrite.BYTES_MAX)
                    / (1 + feeds.all().size());
            merged.add(new Part(
                    source(feed), feed.commitRevision(), feed.revision(), bytes <= bytesMax ? events : null, bytes));
            feed.skipWrite();
        }
        return read;
    }

    private void restart(MergedWatch merged) {
        merged.restart(feeds.all().stream().collect(Collectors.toMap(Backlog::source, ShardFeed::settled)));
        feeds.close();
        feeds.addRange(keys, position);
    }

    // ---- Handing it out ----

    private @Nullable WatchedWrite nextOfLine() {
        long revision = line.getFirst().commitRevision();
        List<Event> events = new ArrayList<>();
        dry = false;
        if (withinWrite && line.getFirst().events() == null) { // By now the caller has the memory for it.
            events = nextOfLarge(line.getFirst());
            if (events == null) {
                return null;
            }
        } else {
            while (!line.isEmpty() && line.getFirst().events() != null) {
                events.addAll(Objects.requireNonNull(line.removeFirst().events()));
            }
        }
        withinWrite = !line.isEmpty();
        position = withinWrite ? position : revision;
        logs.answered(revision);
        return new WatchedWrite(revision, events, withinWrite);
    }

    private @Nullable List<Event> nextOfLarge(Part part) {
        if (large.all().isEmpty()) {
            large.add(part.source().shard(), part.source().keys(), part.revision() - 1);
        }
        ShardFeed feed = large.all().getFirst();
        feed.refresh();
        dry = !feed.next(found);
        if (feed.position() >= part.revision()) {
            large.close();
            line.removeFirst();
        }
        return dry ? null : found.take();
    }

    // ---- Waiting ----

    /**
     * Asks for more, if the last call has found nothing at hand in a cluster with shards.
     *
     * @param wanted a revision that the watch must reach even if no write waits
     * @return whether the caller must wait until it is woken
     */
    boolean fetch(long wanted) {
        if (!dry || !logs.isSharded()) {
            return false;
        }
        dry = false;
        if (!line.isEmpty()) {
            large.fetch();
            return true;
        }
        long needed = Math.max(wanted > position ? wanted : 0, merge == null ? 0 : merge.highest());
        feeds.all().forEach(feed -> feed.settle(needed));
        feeds.fetch(
                feed -> merge == null || merge.settled(source(feed), feed.position(), feed.settled()) < merge.needed());
        return true;
    }

    /** Returns whether the last call has read about all that there is. */
    boolean hasCaughtUp() {
        if (!logs.isSharded()) {
            return true;
        }
        long near = logs.served().replica().timeMicros() - NEAR_MICROS;
        return dry && feeds.all().stream().allMatch(feed -> feed.isAtEnd() || feed.position() > near);
    }

    /** Releases the memory of the last records until the next call. */
    void pause() {
        feeds.pause();
        large.pause();
    }

    @Override
    public void close() {
        feeds.close();
        large.close();
        memory.release(tenant, mergeBytes);
        mergeBytes = 0;
    }
}
