package dev.varve.service.watch;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.feeds.Interest;
import dev.varve.service.feeds.LogFeed;
import dev.varve.service.feeds.LogFeeds;
import dev.varve.service.feeds.NodeLogs;
import dev.varve.service.watch.MergedWatch.Part;
import dev.varve.service.watch.MergedWatch.Source;
import dev.varve.storage.Event;
import dev.varve.storage.KeyRange;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Reads the logs for a watch that is behind. The root's log has its writes in order. Those of several ranges go through
 * a {@link MergedWatch}, which only notes where a large write is. That is read again when its turn has come, record by
 * record. One thread at a time uses a backlog.
 *
 * <p>A large write is first only measured, without loading its values. It is read again when the caller has reserved
 * the memory of {@link #bytesAhead}. So large writes to other keys need no memory.
 *
 * <p>A line that has begun cannot be taken back. So the {@link ChunkedValues} of a write are prepared before its first
 * change is handed out. A write of several records is first scanned for chunked strings, and for its largest record.
 */
final class Backlog implements AutoCloseable {

    /** How many records one call passes over at most, so that watches of rare changes share the threads fairly. */
    private static final int RECORDS_MAX = 4096;

    /** The memory for writes that are not settled, if the node can spare it. Otherwise it is that of one line. */
    private static final int MERGE_BYTES = 256 << 10;

    /** A watch that must read more writes of the root would get too many others while it joins. */
    private static final int NEAR_WRITES = 4096;

    /**
     * A feed that is less behind the cluster time is as good as at its end. Beyond the root, revisions are
     * microseconds.
     */
    private static final long NEAR_MICROS = TimeUnit.SECONDS.toMicros(1);

    private final NodeLogs logs;
    private final FairBudget memory;
    private final Watch watch;
    private final Tenant tenant;
    private final KeyRange keys;
    private final LogFeeds feeds;
    private final RecordEvents found = new RecordEvents(key -> true, this::skipped);

    /** The chunked strings among the skipped changes of the last record. */
    private final List<Event> skippedChunked = new ArrayList<>(0);

    /** Reads the first of the {@link #line} or of the {@link #unscanned} parts, if that is large. */
    private final LogFeeds large;

    /** The parts of the next write that were not handed out yet. */
    private final Deque<Part> line = new ArrayDeque<>();

    /** The parts of the next write that may have further chunked strings, or larger records. */
    private final Deque<Part> unscanned = new ArrayDeque<>();

    /** The chunked strings of the next or current write; null if it needs none. */
    private @Nullable ChunkedValues values;

    /** The changes of its current record that were not handed out yet, since they wait for their values. */
    private final Deque<Event> untaken = new ArrayDeque<>();

    private long untakenRevision;

    /** The ranges whose logs were read. Any thread may read this set. */
    private final Set<Integer> ranges = ConcurrentHashMap.newKeySet();

    /** The memory for the changes in any record of the next or current write, if that must be read again; or 0. */
    private long recordBytes;

    /** Null until the log of another range is read. */
    private @Nullable MergedWatch merge;

    private long mergeBytes;
    private long position;
    private boolean withinWrite;

    /** Whether {@link #bytesAhead} has looked for the write that {@link #next} returns. */
    private boolean searched;

    /** Whether the last search has ended because no feed had anything at hand. */
    private boolean dry;

    /** @param wake is called, on any thread, when there may be more after {@link #fetch} */
    Backlog(NodeLogs logs, FairBudget memory, Watch watch, Runnable wake) {
        this.logs = logs;
        this.memory = memory;
        this.watch = watch;
        this.tenant = watch.tenant();
        this.keys = watch.keys();
        this.position = watch.position();
        this.feeds = new LogFeeds(logs, tenant, Interest.Kind.CHANGES, () -> Stream.of(keys), wake);
        this.large = feeds.sibling(tenant);
        feeds.shareExcerpts();
        feeds.addRange(keys, position);
    }

    /** The commit revision up to which everything was handed out. */
    long position() {
        return untaken.isEmpty() ? position : Math.min(position, untakenRevision - 1);
    }

    boolean isWithinWrite() {
        return withinWrite || !untaken.isEmpty();
    }

    /** Returns the ranges whose logs were read. After a split or merge, they may no longer have the keys. */
    Set<Integer> ranges() {
        return ranges;
    }

    /** Returns the feed of the root if it is the only one. */
    private @Nullable LogFeed root() {
        List<LogFeed> all = feeds.all();
        return merge == null && all.size() == 1 && all.getFirst().range() == Descriptor.ROOT ? all.getFirst() : null;
    }

    /** See {@link Watch#bytesAhead}. */
    long bytesAhead() {
        if (root() == null && untaken.isEmpty()) {
            search();
            searched = true;
        }
        return holdsValues() ? 0 : writeBytes();
    }

    /** See {@link Watch#heldBytes}. A page of another node would not stay while the caller waits for memory. */
    long heldBytes() {
        return holdsValues() || dry ? writeBytes() : 0;
    }

    /** Returns the memory for the next or current write if it is large, and was measured; otherwise 0. */
    private long writeBytes() {
        long bytes = recordBytes + (values == null ? 0 : values.bytes());
        return unscanned.isEmpty() && bytes > WatchedWrite.BYTES_MAX ? bytes : 0;
    }

    private static long recordBytes(Collection<Part> parts) {
        return parts.stream()
                .mapToLong(part -> part.events() == null ? part.bytes() : 0)
                .max()
                .orElse(0);
    }

    /** See {@link Watch#next}. */
    @Nullable
    WatchedWrite next() {
        LogFeed root = root();
        if (root == null && !searched && untaken.isEmpty()) {
            search();
        }
        searched = false;
        if (values != null && !prepare(values)) {
            return null;
        } else if (values != null && !untaken.isEmpty()) {
            return take(values);
        } else if (root != null) {
            return nextOf(root);
        }
        return line.isEmpty() ? null : nextOfLine();
    }

    private @Nullable WatchedWrite nextOf(LogFeed root) {
        root.refresh();
        dry = false;
        for (int i = 0; i < RECORDS_MAX && !dry; i += root.passedRecords()) {
            dry = !read(root, isPreparing() ? Long.MAX_VALUE : WatchedWrite.BYTES_MAX);
            List<Event> events = found.take();
            position = root.position();
            if (!dry && (found.bytes() > 0 || (withinWrite && !root.isWithinWrite()))) {
                if (!isPreparing() && (found.hasSkipped() || needsPreparing(root, events))) {
                    goBack(root, events);
                    return null;
                }
                withinWrite = root.isWithinWrite();
                return handOut(root.revision(), events);
            }
        }
        dry &= root() != null;
        return null;
    }

    private boolean read(LogFeed feed, long bytesMax) {
        skippedChunked.clear();
        return found.read(feed, bytesMax);
    }

    private void skipped(Event event) {
        if (ChunkedValues.isChunked(event)) {
            skippedChunked.add(event);
        }
    }

    private @Nullable WatchedWrite handOut(long revision, List<Event> events) {
        if (values == null) {
            return handedOut(revision, events);
        }
        untaken.addAll(events);
        untakenRevision = revision;
        return take(values);
    }

    private @Nullable WatchedWrite take(ChunkedValues prepared) {
        List<Event> events = prepared.take(untaken);
        return events == null ? null : handedOut(untakenRevision, events);
    }

    private WatchedWrite handedOut(long revision, List<Event> events) {
        if (!isWithinWrite()) {
            values = null;
            recordBytes = 0;
        }
        return new WatchedWrite(revision, events, isWithinWrite());
    }

    // ---- Preparing a large write, and the values of chunked strings ----

    private boolean needsPreparing(LogFeed feed, List<Event> events) {
        return feed.isWithinWrite()
                || (!watch.takesSizes() && (!skippedChunked.isEmpty() || ChunkedValues.areIn(events)));
    }

    /** Describes the write of the record that a feed has just shown. */
    private Part part(LogFeed feed, long commitRevision, List<Event> events) {
        return new Part(
                source(feed),
                commitRevision,
                feed.revision(),
                found.hasSkipped() || feed.isWithinWrite() ? null : events,
                found.bytes(),
                needsPreparing(feed, events));
    }

    /** Puts the root's feed before the write of its last record, so that no record is held while memory is awaited. */
    private void goBack(LogFeed root, List<Event> events) {
        position = root.revision() - 1;
        beginPreparing(List.of(part(root, root.revision(), events)), found.bytes());
        feeds.reopen(root, position);
    }

    private void beginPreparing(Collection<Part> parts, long bytes) {
        recordBytes = bytes;
        for (Part part : parts) {
            if (part.needsPreparing()) {
                values = values == null ? watch.valuesOf(part.commitRevision()) : values;
                if (part.events() == null) {
                    unscanned.add(part);
                } else {
                    values.note(part.events(), part);
                }
            }
        }
    }

    /** Takes one step, and returns whether the write can be handed out. */
    private boolean prepare(ChunkedValues wanted) {
        dry = false;
        Part part = unscanned.peek();
        if (part == null) {
            return wanted.fetch();
        }
        var _ = nextOfLarge(unscanned, 0);
        recordBytes = Math.max(recordBytes, found.bytes());
        wanted.note(skippedChunked, part);
        return false;
    }

    /** Returns whether a write was found that is large, or has chunked strings, and was not handed out completely. */
    boolean isPreparing() {
        return values != null || recordBytes > 0;
    }

    private boolean holdsValues() {
        return values != null && values.hasStarted();
    }

    // ---- Finding the next write of several logs ----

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
        Set<LogFeed> refreshed = new HashSet<>();
        Set<LogFeed> idle = new HashSet<>();
        dry = false;
        for (int i = 0, passed; i < RECORDS_MAX && line.isEmpty() && !dry; i += passed) {
            passed = 1;
            LogFeed lowest = null;
            long lowestSettled = merged.needed();
            long settled = Long.MAX_VALUE;
            for (LogFeed feed : feeds.all()) {
                long own = merged.settled(source(feed), feed.position(), feed.settled());
                settled = Math.min(settled, own);
                if (own < lowestSettled && !idle.contains(feed)) {
                    lowest = feed;
                    lowestSettled = own;
                }
            }
            line.addAll(merged.poll(settled));
            if (!line.isEmpty()) {
                beginPreparing(line, recordBytes(line));
                break;
            }
            position = merged.position();
            if (merged.isExhausted()) {
                restart(merged);
            } else if (lowest == null) {
                dry = true;
            } else if (readInto(merged, lowest)) {
                passed = lowest.passedRecords();
            } else if (refreshed.add(lowest)) {
                lowest.refresh();
            } else {
                idle.add(lowest);
            }
        }
    }

    private static Source source(LogFeed feed) {
        return new Source(feed.range(), feed.keys());
    }

    private boolean readInto(MergedWatch merged, LogFeed feed) {
        long bytesMax = Math.max(mergeBytes, WatchedWrite.BYTES_MAX);
        boolean read = read(feed, bytesMax / (1 + feeds.all().size()));
        ranges.add(feed.range());
        if (found.bytes() > 0) {
            merged.add(part(feed, feed.commitRevision(), found.take()));
            feed.skipWrite();
        }
        return read;
    }

    private void restart(MergedWatch merged) {
        merged.restart(feeds.all().stream().collect(Collectors.toMap(Backlog::source, LogFeed::settled)));
        feeds.close();
        feeds.addRange(keys, position);
    }

    // ---- Handing it out ----

    private @Nullable WatchedWrite nextOfLine() {
        long revision = line.getFirst().commitRevision();
        List<Event> events = new ArrayList<>();
        dry = false;
        if (line.getFirst().events() == null) {
            events = nextOfLarge(line, Long.MAX_VALUE);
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
        logs.ranges().answered(revision);
        return handOut(revision, events);
    }

    /** Reads the next record of the first part, and removes that part after its last record. */
    private @Nullable List<Event> nextOfLarge(Deque<Part> parts, long bytesMax) {
        Part part = parts.getFirst();
        if (large.all().isEmpty()) {
            large.add(part.source().range(), part.source().keys(), part.revision() - 1);
        }
        LogFeed feed = large.all().getFirst();
        feed.refresh();
        dry = !read(feed, bytesMax);
        if (feed.position() >= part.revision()) {
            large.close();
            parts.removeFirst();
        }
        return dry ? null : found.take();
    }

    // ---- Waiting ----

    /**
     * Asks for more, if the last call has found nothing at hand.
     *
     * @param wanted a revision that the watch must reach even if no write waits
     * @return whether the caller must wait until it is woken
     */
    boolean fetch(long wanted) {
        if (values != null && values.isReading()) {
            return true;
        } else if (!dry || feeds.needsAwait()) {
            return false;
        }
        dry = false;
        if (!line.isEmpty() || !unscanned.isEmpty()) {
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
        LogFeed root = root();
        if (root != null) {
            return root.end() - root.position() <= NEAR_WRITES;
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
