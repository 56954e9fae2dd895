package dev.varve.shardserver.feeds;

import dev.varve.replication.node.Replica;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Merge;
import dev.varve.service.ServiceException;
import dev.varve.service.feeds.FeedRpc;
import dev.varve.service.feeds.LogFeed;
import dev.varve.service.feeds.LogFeeds;
import dev.varve.service.feeds.Refusal;
import dev.varve.service.feeds.Silence;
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
 * of the merged shard take its place among its {@link LogFeeds}.
 *
 * <p>A feed does not read the frozen source of a merge, and waits for its finish or abort. It does so even if the
 * merged shard already serves. A feed also waits while its replica has a later change of users than this node.
 */
final class ShardFeed extends LogFeed {

    private static final Logger logger = LoggerFactory.getLogger(ShardFeed.class);

    /** A shard that has a revision, but has not settled it, usually does so by its own writes within this time. */
    private static final long SETTLE_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    /** A log counts as compacted when the replicas that might have more of it have been silent so often. */
    private static final int DOUBTS_MAX = 40;

    /** A feed fails when no replica has sent it a page for so long. Its readers notice a missing leader earlier. */
    private static final Duration PAGELESS_MAX = Duration.ofSeconds(15);

    /** It must also have asked so often, since a slow reader asks rarely. */
    private static final int PAGELESS_CALLS_MIN = 3;

    /** The pages of all feeds of a reader have about this size together. */
    private static final int PAGES_BYTES = 1 << 20;

    private static final int PAGE_BYTES_MIN = 16 << 10;
    private static final int PAGE_BYTES_MAX = 256 << 10;

    private final ShardLogs logs;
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

    ShardFeed(ShardLogs logs, LogFeeds owner, int range, KeyRange keys, long position, long part, long settled) {
        super(owner, range, keys, position, part, settled);
        this.logs = logs;
        this.silence = owner.logs.silence(PAGELESS_MAX);
    }

    @Override
    protected @Nullable LogFeed joinedWith(LogFeed next) {
        if (range != next.range()
                || range == Descriptor.ROOT
                || position == NOW
                || comparePlace(next) != 0
                || !Merge.areNeighbours(keys, next.keys())) {
            return null;
        }
        KeyRange both = new KeyRange(keys.start(), next.keys().end());
        return new ShardFeed(logs, owner, range, both, position, part, Math.max(settled, next.settled()));
    }

    // ---- Reading ----

    @Override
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
        Replica replica = logs.replica(range);
        if (replica == null
                || !ShardLogs.isOfUse(replica, position)
                || (isSame(replica, unreadable) && position < readableFrom)) {
            closeLocal();
        } else if (local == null || !isSame(replica, local.replica())) {
            closeLocal();
            closeCall();
            waiting = new AtomicBoolean();
            local = new LocalLog(logs, replica, keys, position, part, owner::readerOf);
        }
        return local;
    }

    @SuppressWarnings("ReferenceEquality") // A replica that replaces another one has other files.
    private static boolean isSame(Replica one, @Nullable Replica other) {
        return one == other;
    }

    private void readElsewhere(StoreException failure) {
        logger.debug("The log of shard {} is read on another node after revision {}", range, position, failure);
        unreadable = local == null ? logs.replica(range) : local.replica();
        readableFrom = failure instanceof CompactedException compacted ? compacted.oldest() : position + 1;
        drained = false;
        closeLocal();
    }

    @Override
    public boolean next(WriteVisitor visitor) {
        LocalLog log = local;
        passedRecords = 1;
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
        passedRecords = log.passedRecords();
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
            if (!closed && logs.isGone(range)) {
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
                    "shard " + range + " had the changes after revision " + position + ", but was merged and deleted;"
                            + " the oldest possible position is " + heirBorn,
                    heirBorn);
        }
        close();
        owner.addRange(keys, position);
        owner.wake.run();
    }

    @Override
    public boolean isRemote() {
        return local == null;
    }

    @Override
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
        boolean isHeld = logs.isHeldByJob(range);
        if (oldest != Long.MAX_VALUE && (failure.isCompacted || (!isHeld && ++doubts > DOUBTS_MAX))) {
            throw ServiceException.compacted(
                    "no replica of shard " + range + " has the changes after revision " + position
                            + " in its log; the oldest possible position is " + oldest,
                    oldest);
        }
        long now = logs.nanos();
        pagelessNanos = pagelessCalls++ == 0 ? now : pagelessNanos;
        if (silence.isTooLong(pagelessNanos, now, isHeld) && pagelessCalls >= PAGELESS_CALLS_MIN) {
            throw new ServiceException(
                    ServiceException.Kind.NO_LEADER,
                    "no replica of shard " + range + " has sent its changes for " + silence.limitSeconds()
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
                    logs, owner, share.shard(), share.keys(), position, 0, lineage.isSettledAt(from) ? from : 0);
            next.heirBorn = from < lineage.born() ? lineage.born() : 0;
            owner.add(next);
        }
        owner.wake.run();
    }

    @Override
    public void pause() {
        if (local != null) {
            local.pause();
        }
    }

    // ---- Waiting ----

    @Override
    protected void fetch() {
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
            logs.revisions(range).await(end, beginWait());
        } else {
            int bytesMax = Math.max(pageBytes(), neededBytes);
            PageCall.Request request =
                    new PageCall.Request(owner.tenant, position, part, bytesMax, keys, owner.interest());
            call = new PageCall(logs, range, request, owner.wake);
        }
    }

    private int pageBytes() {
        return Math.clamp(PAGES_BYTES / Math.max(1, owner.all().size()), PAGE_BYTES_MIN, PAGE_BYTES_MAX);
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

    @Override
    public void settle(long revision) {
        if (settled() >= revision || !isAtEnd() || range == Descriptor.ROOT) {
            return;
        }
        long now = logs.nanos();
        if (end < revision) {
            logs.raise(range, revision);
        } else if (stalledAt != settled) {
            stalledAt = settled;
            stalledNanos = now;
        } else if (now - stalledNanos > SETTLE_NANOS) { // An entry with the time settles nothing.
            stalledNanos = now;
            logs.revisions(range).raise(revision, true);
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

    @Override
    protected void closeReaders() {
        neededBytes = 0;
        drained = false;
        closeLocal();
        closeCall();
    }
}
