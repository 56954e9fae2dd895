package dev.varve.service.feeds;

import dev.varve.commands.shards.Descriptor;
import dev.varve.commands.shards.Merge;
import dev.varve.replication.node.Replica;
import dev.varve.service.ServiceException;
import dev.varve.storage.CompactedException;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteVisitor;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads the changes of a range of keys from the log of one shard, record by record. It reads the replica on this node
 * where it can, and otherwise pages from another one. All replicas have the same log, so it may switch at any record.
 *
 * <p>Where the shard does not have all these keys, the feed closes itself. Feeds of the children, of the parents, or
 * of the merged shard take its place among its {@link ShardFeeds}.
 *
 * <p>A feed does not read the frozen source of a merge, and waits for its finish or abort. It does so even if the
 * merged shard already serves. A feed also waits while its replica has a later change of users than this node.
 *
 * <p>One thread at a time uses a feed. Only {@link #refresh} and {@link #next} wait for the disk, and neither waits for
 * another node.
 */
public final class ShardFeed implements AutoCloseable {

    /** Stands for the position of a feed that begins at the revision which it first finds. */
    public static final long NOW = -1;

    private static final Logger logger = LoggerFactory.getLogger(ShardFeed.class);

    /** A shard that has a revision, but has not settled it, usually does so by its own writes within this time. */
    private static final long SETTLE_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    /** A log counts as compacted when the replicas that might have more of it have been silent so often. */
    private static final int DOUBTS_MAX = 40;

    /** A feed fails when no replica has sent it a page for so long. Its readers notice a missing leader earlier. */
    private static final Duration PAGELESS_MAX = Duration.ofSeconds(15);

    /** It must also have asked so often, since a slow reader asks rarely. */
    private static final int PAGELESS_CALLS_MIN = 3;

    private final ShardFeeds owner;
    private final ShardLogs logs;
    private final int shard;
    private final KeyRange keys;

    private long position;
    private long part;
    private long commitRevision;
    private long settled;

    /** The revision of the replica when it was last looked at, or -1. */
    private long end = -1;

    private boolean closed;
    private @Nullable LocalLog local;
    private @Nullable PageCall call;

    /** A replica on this node that cannot be read before {@link #readableFrom}. */
    private @Nullable Replica unreadable;

    private long readableFrom;
    private int doubts;

    /** The revision at which a later shard has these keys, if the feed has come from there; otherwise 0. */
    private long heirBorn;

    /** The calls in a row that have brought no page, and when the first of them ended. */
    private int pagelessCalls;

    private long pagelessNanos;
    private final Silence silence;

    /** The size of a record that did not fit into the last page. */
    private int neededBytes;

    /** Whether the last page had all that its replica had. The next one is fetched only after a wait. */
    private boolean drained;

    /** True until the wait for a write ends. Each wait has its own. */
    private AtomicBoolean waiting = new AtomicBoolean();

    /** The settled revision when {@link #settle} last found it too low, and since when it has been that. */
    private long stalledAt = -1;

    private long stalledNanos;

    ShardFeed(ShardFeeds owner, int shard, KeyRange keys, long position, long part, long settled) {
        this.owner = owner;
        this.logs = owner.logs;
        this.silence = logs.silence(PAGELESS_MAX);
        this.shard = shard;
        this.keys = keys;
        this.position = position;
        this.part = part;
        this.settled = settled;
    }

    public int shard() {
        return shard;
    }

    public KeyRange keys() {
        return keys;
    }

    /** The revision of the shard up to which all writes were shown, or {@link #NOW}. It changes after a visit. */
    public long position() {
        return position;
    }

    long part() {
        return part;
    }

    /** Returns whether this feed has all keys, and shows their writes in the order of their commit revisions. */
    public boolean isWholeLog() {
        return shard == Descriptor.ROOT && keys.equals(KeyRange.all());
    }

    /** Returns whether only some records of a large write were shown. */
    public boolean isWithinWrite() {
        return part != 0;
    }

    /** The revision of the last write that was shown in whole or in part, or a later one. */
    public long revision() {
        return isWithinWrite() ? position + 1 : position;
    }

    /** The commit revision of the last record that had a change. */
    public long commitRevision() {
        return commitRevision;
    }

    /** A revision that the commit revisions of all further writes exceed. */
    public long settled() {
        return shard == Descriptor.ROOT ? position : settled;
    }

    /** The revision up to which {@link #next} goes on a replica of this node; -1 until a log was found. */
    public long end() {
        return end;
    }

    /** Returns whether the feed has shown all that its replica had at the last look. */
    public boolean isAtEnd() {
        return end >= 0 && position >= end;
    }

    /** Compares the places of two feeds of the same keys. The one that has read more is greater. */
    public int comparePlace(ShardFeed other) {
        return position == other.position ? Long.compare(part, other.part) : Long.compare(position, other.position);
    }

    /** Returns one feed for the keys of this one and of the next, if both are neighbours at the same place of a log. */
    @Nullable
    ShardFeed joinedWith(ShardFeed next) {
        if (shard != next.shard
                || shard == Descriptor.ROOT
                || position == NOW
                || comparePlace(next) != 0
                || !Merge.areNeighbours(keys, next.keys)) {
            return null;
        }
        KeyRange both = new KeyRange(keys.start(), next.keys.end());
        return new ShardFeed(owner, shard, both, position, part, Math.max(settled, next.settled));
    }

    // ---- Reading ----

    /**
     * Looks how far the replica on this node can be read now.
     *
     * @throws StoreException if it cannot be read, and the cluster has no shards
     */
    public void refresh() {
        if (closed || page() != null) {
            return;
        }
        try {
            LocalLog log = localLog();
            if (log != null) {
                log.refresh();
                follow(log);
            }
        } catch (StoreException e) {
            readElsewhere(e);
        }
    }

    private @Nullable LocalLog localLog() {
        if (local != null && !logs.isSharded()) {
            return local;
        }
        Replica replica = logs.replica(shard);
        if (replica == null
                || !ShardLogs.isOfUse(replica, position)
                || (isSame(replica, unreadable) && position < readableFrom)) {
            closeLocal();
        } else if (local == null || !isSame(replica, local.replica())) {
            closeLocal();
            closeCall();
            waiting = new AtomicBoolean();
            local = new LocalLog(logs, replica, keys, position, part);
        }
        return local;
    }

    @SuppressWarnings("ReferenceEquality") // A replica that replaces another one has other files.
    private static boolean isSame(Replica one, @Nullable Replica other) {
        return one == other;
    }

    private void readElsewhere(StoreException failure) {
        if (!logs.isSharded()) {
            throw failure;
        }
        logger.debug("The log of shard {} is read on another node after revision {}", shard, position, failure);
        unreadable = local == null ? logs.replica(shard) : local.replica();
        readableFrom = failure instanceof CompactedException compacted ? compacted.oldest() : position + 1;
        drained = false;
        closeLocal();
    }

    /**
     * Shows the next record, which may have nothing for these keys.
     *
     * @param visitor if it throws, the feed stays before the record
     * @return false if no record is at hand
     * @throws ServiceException of kind {@code COMPACTED} if no replica has the record, and {@code NO_LEADER} if none
     *     has sent it for a long time
     * @throws StoreException as {@link #refresh} does, or if a record fails after a part of it was shown
     */
    public boolean next(WriteVisitor visitor) {
        LocalLog log = local;
        if (log == null) {
            return nextOfPage(visitor);
        }
        try {
            if (!log.next(visitor)) {
                return false;
            }
        } catch (StoreException e) {
            if (log.hasShown()) {
                throw e;
            }
            readElsewhere(e);
            return false;
        }
        follow(log);
        return true;
    }

    private boolean nextOfPage(WriteVisitor visitor) {
        PageCall ended = call != null && call.hasEnded() ? call : null;
        LogPage page = page();
        if (page == null) {
            if (ended != null) {
                closeCall();
            }
            if (!closed && logs.isGone(shard)) {
                leaveGoneShard();
            } else if (ended != null) {
                requireLog(ended.failure());
            }
            return false;
        }
        doubts = 0;
        boolean found = page.next(visitor);
        if (page.isOver()) {
            closeCall();
            neededBytes = page.part() == 0 ? page.neededBytes() : Math.max(neededBytes, page.neededBytes());
            drained = page.position() >= page.end();
        }
        follow(page);
        return found;
    }

    /** Begins again at the present shards of the keys. They lead back here if the position needs this log. */
    private void leaveGoneShard() {
        if (heirBorn > 0) {
            throw ServiceException.compacted(
                    "shard " + shard + " had the changes after revision " + position + ", but was merged and deleted;"
                            + " the oldest possible position is " + heirBorn,
                    heirBorn);
        }
        close();
        owner.addRange(keys, position);
        owner.wake.run();
    }

    /** Returns whether the feed reads no replica on this node now. */
    public boolean isRemote() {
        return local == null;
    }

    /** Returns whether records from another node are at hand. */
    public boolean hasPage() {
        return page() != null;
    }

    /** Returns the page at hand, unless the reader has wanted more since it was asked for. */
    @SuppressWarnings("ReferenceEquality") // An interest that grows is replaced.
    private @Nullable LogPage page() {
        PageCall present = call;
        return present == null || !present.hasEnded() || present.request.interest() != owner.interest()
                ? null
                : present.page();
    }

    /** Takes the end of a call without a page. Throws if further calls are of no use. */
    void requireLog(@Nullable Refusal failure) {
        if (failure == null) {
            return;
        }
        long oldest = failure.oldest;
        boolean isHeld = logs.isHeldByJob(shard);
        if (oldest != Long.MAX_VALUE && (failure.isCompacted || (!isHeld && ++doubts > DOUBTS_MAX))) {
            throw ServiceException.compacted(
                    "no replica of shard " + shard + " has the changes after revision " + position
                            + " in its log; the oldest possible position is " + oldest,
                    oldest);
        }
        long now = logs.nanos();
        pagelessNanos = pagelessCalls++ == 0 ? now : pagelessNanos;
        if (silence.isTooLong(pagelessNanos, now, isHeld) && pagelessCalls >= PAGELESS_CALLS_MIN) {
            throw new ServiceException(
                    ServiceException.Kind.NO_LEADER,
                    "no replica of shard " + shard + " has sent its changes for " + silence.limitSeconds()
                            + " s. Try again, or use a node with a replica");
        }
    }

    /** Takes the place of a reader, and hands over to other feeds if the keys are in other shards at that place. */
    private void follow(LogReader reader) {
        boolean begins = position == NOW;
        pagelessCalls = 0;
        position = reader.position();
        part = reader.part();
        commitRevision = reader.commitRevision();
        settled = Math.max(settled, reader.settled());
        end = reader.end();
        Lineage lineage = reader.moved();
        if (lineage == null) {
            return;
        }
        logs.learn(lineage.descriptor());
        close();
        long from = position;
        position = begins ? NOW : from;
        for (Lineage.Share share : lineage.divide(keys, from)) {
            ShardFeed next = new ShardFeed(
                    owner, share.shard(), share.keys(), position, 0, lineage.isSettledAt(from) ? from : 0);
            next.heirBorn = from < lineage.born() ? lineage.born() : 0;
            owner.add(next);
        }
        owner.wake.run();
    }

    /** Passes over the rest of a large write. */
    public void skipWrite() {
        if (isWithinWrite()) {
            position++;
            part = 0;
            neededBytes = 0;
            drained = false;
            closeLocal();
            closeCall();
            refresh();
        }
    }

    /** Releases the memory of the last record until the next call. */
    public void pause() {
        if (local != null) {
            local.pause();
        }
    }

    // ---- Waiting ----

    /** Makes sure that the reader is woken when {@link #next} may find more, and within some seconds anyway. */
    void fetch() {
        if (closed || waiting.get()) {
            return;
        }
        if (local != null) {
            Runnable woken = beginWait();
            local.replica()
                    .awaitRevision(
                            local.hasMore() ? 0 : end + 1,
                            logs.peers().in(FeedRpc.WAIT_MILLIS_MAX).nanos(),
                            failure -> wakeAfter(failure, woken));
        } else if (call != null) {
            if (call.hasEnded()) {
                owner.wake.run();
            }
        } else if (drained) {
            drained = false;
            logs.revisions(shard).await(end, beginWait());
        } else {
            int bytesMax = Math.max(owner.pageBytes(), neededBytes);
            PageCall.Request request =
                    new PageCall.Request(owner.tenant, position, part, bytesMax, keys, owner.interest());
            call = new PageCall(logs, shard, request, owner.wake);
        }
    }

    private Runnable beginWait() {
        AtomicBoolean own = new AtomicBoolean(true);
        Runnable wake = owner.wake;
        waiting = own;
        return () -> {
            own.set(false);
            wake.run();
        };
    }

    /** A replica that is being replaced refuses at once, and must not be asked without a pause. */
    private void wakeAfter(@Nullable StoreException failure, Runnable woken) {
        if (failure == null) {
            woken.run();
        } else {
            logs.later(woken, ShardLogs.RETRY_MILLIS);
        }
    }

    /** Waits on this thread for a write of a store without shards. Returns false if there is none. */
    boolean await(Duration timeout) throws InterruptedException {
        return local != null && local.await(timeout);
    }

    /** Requests a raise if the shard would not settle a revision by itself. The caller repeats this while it waits. */
    public void settle(long revision) {
        if (settled() >= revision || !isAtEnd() || shard == Descriptor.ROOT) {
            return;
        }
        long now = logs.nanos();
        if (end < revision) {
            logs.raise(shard, revision);
        } else if (stalledAt != settled) {
            stalledAt = settled;
            stalledNanos = now;
        } else if (now - stalledNanos > SETTLE_NANOS) { // An entry with the time settles nothing.
            stalledNanos = now;
            logs.revisions(shard).raise(revision, true);
        }
    }

    // ---- The end ----

    private void closeLocal() {
        if (local != null) {
            local.close();
            local = null;
            drained = false;
            waiting = new AtomicBoolean();
        }
    }

    private void closeCall() {
        if (call != null) {
            call.close();
            call = null;
        }
    }

    /** Ends the feed, and takes it out of its {@link ShardFeeds}. */
    @Override
    public void close() {
        closed = true;
        closeLocal();
        closeCall();
        owner.remove(this);
    }
}
