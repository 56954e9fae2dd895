package dev.varve.service.feeds;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The feeds of one reader. No key belongs to two of them. One thread at a time uses them. */
public final class LogFeeds implements AutoCloseable {

    private static final Comparator<LogFeed> BY_KEYS =
            Comparator.comparing(feed -> Descriptor.start(feed.keys()), Arrays::compareUnsigned);

    /** After this time the interest forgets the keys of clients that have left. */
    private static final long INTEREST_NANOS = TimeUnit.MINUTES.toNanos(1);

    public final NodeLogs logs;
    public final Tenant tenant;
    public final Runnable wake;
    private final Interest.Kind kind;
    private final Supplier<Stream<KeyRange>> wanted;

    /** The feeds whose interest these share; null if they have their own. */
    private @Nullable LogFeeds origin;

    /** In the order of their keys. The list is replaced, and never changed. */
    private List<LogFeed> all = List.of();

    /** Null until another node is asked. */
    private @Nullable Interest interest;

    private long interestNanos;

    private boolean sharesExcerpts;

    /**
     * Creates an empty set.
     *
     * @param tenant is charged for the pages of other nodes
     * @param wanted returns what the reader needs. The start of each range must be a prefix of all its keys
     * @param wake notifies the reader, on any thread, that a feed may have more. It must be quick
     */
    public LogFeeds(
            NodeLogs logs, Tenant tenant, Interest.Kind kind, Supplier<Stream<KeyRange>> wanted, Runnable wake) {
        this.logs = logs;
        this.tenant = tenant;
        this.kind = kind;
        this.wanted = wanted;
        this.wake = wake;
    }

    /** Returns an empty set for the same thread that wants the same changes. */
    public LogFeeds sibling(Tenant charged) {
        LogFeeds sibling = new LogFeeds(logs, charged, kind, wanted, wake);
        sibling.origin = this;
        return sibling;
    }

    /** Lets later feeds share their pass of the logs with other readers that are behind. They show no messages. */
    public void shareExcerpts() {
        sharesExcerpts = true;
    }

    /** Returns how a feed reads a store of this node. */
    public RecordReader readerOf(Store store) {
        return sharesExcerpts ? logs.excerpts().readerOf(store) : RecordReader.DIRECT;
    }

    /** Returns the feeds in the order of their keys. The list does not follow later changes. */
    public List<LogFeed> all() {
        return all;
    }

    /** Returns the feeds that have keys of a range. */
    public List<LogFeed> overlapping(KeyRange keys) {
        int first = indexOf(Descriptor.start(keys));
        int end = first;
        while (end < all.size() && all.get(end).keys().overlaps(keys)) {
            end++;
        }
        return all.subList(first, end);
    }

    /** Returns the feed that has a key, or null. */
    public @Nullable LogFeed with(byte[] key) {
        int index = indexOf(key);
        return index < all.size() && all.get(index).keys().contains(key) ? all.get(index) : null;
    }

    /** Returns the index of the first feed whose keys do not end before a key. */
    private int indexOf(byte[] key) {
        int low = 0;
        for (int high = all.size(); low < high; ) {
            int middle = (low + high) >>> 1;
            byte[] end = all.get(middle).keys().end();
            if (end != null && Arrays.compareUnsigned(end, key) <= 0) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }

    /** Returns a revision that the commit revisions of all further changes of these keys exceed. */
    public long settled(KeyRange keys) {
        List<LogFeed> feeds = overlapping(keys);
        long settled = feeds.isEmpty() ? 0 : Long.MAX_VALUE;
        for (LogFeed feed : feeds) {
            settled = Math.min(settled, feed.settled());
        }
        return settled;
    }

    // ---- Adding feeds ----

    /** Adds a feed that begins after a revision, or {@linkplain LogFeed#NOW now}. It finds the log of its keys. */
    public void add(int range, KeyRange keys, long position) {
        add(logs.ranges().open(this, range, keys, position, 0, 0));
    }

    /**
     * Adds feeds at the place of another one, for those of its keys that have none. During a visit, that is the place
     * before the record.
     */
    public void addAt(LogFeed other) {
        for (KeyRange gap : gapsIn(other.keys())) {
            add(logs.ranges().open(this, other.range(), gap, other.position(), other.part(), other.settled()));
        }
    }

    /** Replaces a feed by one that begins after an earlier revision. The log is kept meanwhile. */
    public void reopen(LogFeed feed, long position) {
        LogFeed earlier = logs.ranges().open(this, feed.range(), feed.keys(), position, 0, 0);
        add(earlier);
        earlier.refresh();
        feed.close();
    }

    public void add(LogFeed feed) {
        List<LogFeed> more = new ArrayList<>(all);
        more.add(feed);
        more.sort(BY_KEYS);
        all = more;
    }

    void remove(LogFeed feed) {
        List<LogFeed> fewer = new ArrayList<>(all);
        fewer.remove(feed);
        all = fewer;
    }

    /** Adds feeds for just the keys of a range, none of which has a feed. */
    public void addRange(KeyRange keys, long position) {
        logs.ranges().rangesIn(keys).forEach(range -> add(range.id(), range.clip(keys), position));
    }

    /** Adds feeds for all ranges that have some of these keys, as far as these have none. */
    void addWhole(KeyRange keys, long position) {
        List<LogFeed> present = overlapping(keys);
        if (present.size() == 1
                && Descriptor.intersection(keys, present.getFirst().keys()).equals(keys)) {
            return;
        }
        for (Descriptor range : logs.ranges().rangesIn(keys)) {
            gapsIn(range.range()).stream().filter(keys::overlaps).forEach(gap -> add(range.id(), gap, position));
        }
    }

    /** Returns the parts of a range that have no feed. */
    private List<KeyRange> gapsIn(KeyRange range) {
        List<KeyRange> gaps = new ArrayList<>(1);
        byte[] start = Descriptor.start(range);
        for (LogFeed feed : overlapping(range)) {
            gaps.add(Descriptor.intersection(range, new KeyRange(start, Descriptor.start(feed.keys()))));
            start = feed.keys().end();
        }
        if (start != null) {
            gaps.add(Descriptor.intersection(range, KeyRange.atLeast(start)));
        }
        gaps.removeIf(KeyRange::isEmpty);
        return gaps;
    }

    /** Replaces neighbours at the same place of one log by one feed. After a merge that log is then read only once. */
    public void joinNeighbours() {
        for (int i = all.size() - 2; i >= 0; i--) {
            LogFeed joined = all.get(i).joinedWith(all.get(i + 1));
            if (joined != null) {
                all.subList(i, i + 2).forEach(LogFeed::close);
                add(joined);
                wake.run();
            }
        }
    }

    /** Closes the feeds that have nothing which the reader needs. */
    void keepWanted() {
        Set<LogFeed> unneeded = new HashSet<>(all);
        for (Iterator<KeyRange> each = wanted.get().iterator(); !unneeded.isEmpty() && each.hasNext(); ) {
            overlapping(each.next()).forEach(unneeded::remove);
        }
        unneeded.forEach(LogFeed::close);
    }

    // ---- What other nodes send ----

    /** Notes that the reader now also needs the changes of a range. No feed passes over them from now on. */
    public void want(KeyRange keys) {
        interest = interest == null ? null : interest.with(Descriptor.start(keys));
    }

    /** Returns what another node should send. */
    public Interest interest() {
        if (origin != null) {
            return origin.interest();
        }
        Interest known = interest;
        if (known == null) {
            known = Interest.of(kind);
            for (Iterator<KeyRange> each = wanted.get().iterator(); each.hasNext(); ) {
                known = known.with(Descriptor.start(each.next()));
            }
            interest = known;
            interestNanos = logs.nanos();
        }
        return known;
    }

    // ---- Waiting ----

    /**
     * Makes sure that the reader is woken when a feed has more. It may join feeds, except those of a {@link #sibling}.
     * Does nothing if the reader {@link #needsAwait}.
     */
    public void fetch() {
        fetch(feed -> true);
    }

    /** Like {@link #fetch()}, for some of the feeds. */
    public void fetch(Predicate<LogFeed> which) {
        if (needsAwait()) {
            return;
        }
        if (interest != null && logs.nanos() - interestNanos > INTEREST_NANOS) {
            interest = null;
        }
        if (origin == null) { // A sibling follows other feeds, and must not get keys of two of them.
            joinNeighbours();
        }
        all.stream().filter(which).forEach(LogFeed::fetch);
    }

    /** Returns whether nothing wakes the reader, so that it must call {@link #await}. */
    public boolean needsAwait() {
        return all.size() == 1 && all.getFirst() instanceof RootFeed;
    }

    /**
     * Waits for a write of the root. It returns early if the thread is unparked.
     *
     * @return false if there is none
     */
    boolean await(Duration timeout) throws InterruptedException {
        return ((RootFeed) all.getFirst()).await(timeout);
    }

    /** Releases the memory of the last records until the next call. */
    public void pause() {
        all.forEach(LogFeed::pause);
    }

    @Override
    public void close() {
        all.forEach(LogFeed::close);
    }
}
