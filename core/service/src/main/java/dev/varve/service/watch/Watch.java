package dev.varve.service.watch;

import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.RangeQuery;
import dev.varve.service.ResultsReader;
import dev.varve.service.ServiceException;
import dev.varve.service.feeds.RangeLogs;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * One watch. It is either <em>behind</em>, and the front end asks for each write, or it <em>keeps up</em>, and the
 * front end is given each write. It starts behind.
 *
 * <p>The rights are checked after each write is read and before it is reported. By then the table of users has every
 * change that precedes the write in the log, so a user never gets a write that follows the loss of the right.
 *
 * <p>Thread safety: all methods are for the thread of the {@link Watcher}, except {@link #next},
 * {@link #bytesAhead} and {@link #heldBytes}. These may wait for the disk, and run on another thread while the first
 * one calls neither {@link #join}, {@link #waits} nor {@link #close}.
 */
public final class Watch {

    /** A watch that is behind renews its hold on the edits of chunked strings at this interval. */
    private static final long HOLD_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** A client that takes no line for this time holds nothing, so that the store can free space. */
    private static final long STALL_NANOS_MAX = TimeUnit.MINUTES.toNanos(5);

    /** Stands for {@link #readUntil} until the feeder has admitted the watch. */
    private static final long UNKNOWN = Long.MAX_VALUE;

    private final Watches all;
    private final Watcher watcher;
    private final KeyRange keys;
    private final Tenant tenant;
    private final long openedNanos;
    private final LargeStrings largeStrings;
    private volatile boolean missedValue;

    /** When this watch has last held its position, and where that was. */
    private long heldNanos;

    private long heldPosition = -1;

    /** Since when the held position has stayed the same. */
    private long stalledNanos;

    /** Also used by the thread that calls {@link #next}. */
    private volatile Caller caller;

    /** Everything up to this revision was reported. */
    private volatile long position;

    private State state = State.BEHIND;

    /** While this watch joins the others, it must read up to this revision by itself. */
    private long readUntil;

    /** Counts the attempts to join, so that a late answer to an earlier one is ignored. */
    private long ticket;

    /** Whether it must read to the end of the logs before it joins. */
    private volatile boolean readsFirst;

    /** It must pass this revision before it joins, or it would fall behind again for the same write. */
    private long behindUntil;

    /** Whether the front end waits for a call of {@link Watcher#behind}. */
    private boolean waiting;

    /** The writes that it got meanwhile. */
    private final List<WatchedWrite> early = new ArrayList<>(0);

    private long earlyBytes;

    /** Reads the log while this watch is behind. */
    private volatile @Nullable Backlog backlog;

    private enum State {
        /** It reads the log by itself. */
        BEHIND,
        /** It gets each further write already, and reads the last ones before them. */
        JOINING,
        KEEPS_UP,
        CLOSED
    }

    Watch(Watches all, Watcher watcher, Caller caller, KeyRange keys, long position, boolean readsFirst) {
        this.all = all;
        this.watcher = watcher;
        this.caller = caller;
        this.tenant = caller.tenant();
        this.keys = keys;
        this.position = position;
        this.readsFirst = readsFirst;
        this.openedNanos = watcher.nowNanos();
        this.largeStrings = watcher.largeStrings();
        this.heldNanos = openedNanos - HOLD_NANOS;
    }

    KeyRange keys() {
        return keys;
    }

    Tenant tenant() {
        return tenant;
    }

    Watcher watcher() {
        return watcher;
    }

    /** The revision up to which everything was reported. */
    public long position() {
        return position;
    }

    // ---- Behind ----

    /**
     * The next write; null if there is none yet, or if many others were passed over. Everything before it, or up to
     * now, then counts as reported. After a write that {@linkplain WatchedWrite#continues continues}, this returns its
     * next changes, which may be none, or null if they are not at hand yet.
     *
     * @throws ServiceException of kind {@code COMPACTED} if the log no longer has it, or as {@link #checkRights} does
     */
    public @Nullable WatchedWrite next() {
        try {
            Backlog reader = reader();
            WatchedWrite found = reader.next();
            checkRights();
            position = reader.position();
            readsFirst = !reader.hasCaughtUp();
            return found;
        } catch (StoreException e) {
            throw all.failure(e, position);
        }
    }

    /** The memory that the caller must reserve before it calls {@link #next}; 0 if the next changes are small. */
    public long bytesAhead() {
        try {
            return reader().bytesAhead();
        } catch (StoreException e) {
            throw all.failure(e, position);
        }
    }

    /** The memory of {@link #bytesAhead} that must stay reserved until the next call of {@link #next}. */
    public long heldBytes() {
        Backlog reader = backlog;
        return reader == null ? 0 : reader.heldBytes();
    }

    private Backlog reader() {
        Backlog reader = backlog;
        if (reader == null) {
            reader = all.backlog(this, () -> later(this::wake));
            backlog = reader;
        }
        return reader;
    }

    /** Releases the memory for reading while the client takes what was read. */
    public void pause() {
        if (backlog != null) {
            backlog.pause();
        }
    }

    /**
     * Returns whether {@link #next} would find nothing now, because the watch needs its admission, another node or the
     * value of a chunked string, or a range must settle a write. {@link Watcher#behind} is then called when it may go
     * on.
     */
    public boolean waits() {
        waiting = waiting
                || isAdmitting()
                || (backlog != null && backlog.fetch(state == State.JOINING ? readUntil : behindUntil));
        return waiting;
    }

    private boolean isAdmitting() {
        return state == State.JOINING && readUntil == UNKNOWN;
    }

    /** Runs a task on the thread of the watcher. For any thread. */
    void later(Runnable task) {
        try {
            watcher.thread().execute(task);
        } catch (RejectedExecutionException e) {
            // The server has closed the connections.
        }
    }

    void wake() {
        if (waiting && state != State.CLOSED) {
            waiting = false;
            watcher.behind();
        }
    }

    /**
     * Tries to keep up from now on. Called when {@link #next} has found no more.
     *
     * @return false if the watch must read some more before, or {@linkplain #waits wait}, and call this again
     */
    public boolean join() {
        if (backlog != null && backlog.isPreparing()) {
            return false;
        }
        if (state == State.BEHIND && !readsFirst && position >= behindUntil) {
            readUntil = UNKNOWN;
            state = State.JOINING;
            all.join(this, ++ticket);
        }
        if (state == State.JOINING && position >= readUntil) {
            state = State.KEEPS_UP;
            waiting = false;
            readsFirst = false;
            stopReading();
            List<WatchedWrite> taken = List.copyOf(early);
            forgetEarly();
            taken.forEach(this::deliver);
        }
        return state == State.KEEPS_UP;
    }

    /** Sets the revision up to which a watch must read by itself, as the answer to an attempt to join. */
    void admitted(long attempt, long revision) {
        if (isAdmitting() && attempt == ticket) {
            readUntil = revision;
            wake();
        }
    }

    private void forgetEarly() {
        early.clear();
        earlyBytes = 0;
    }

    private void stopReading() {
        if (backlog != null) {
            backlog.close();
            backlog = null;
        }
    }

    // ---- Chunked strings ----

    boolean takesSizes() {
        return largeStrings == LargeStrings.SIZE;
    }

    /** Returns whether the client takes the size of a string whose value is not available. */
    boolean mayTakeSizes() {
        return largeStrings != LargeStrings.VALUE;
    }

    RangeLogs logs() {
        return all.ranges();
    }

    boolean isClosed() {
        return state == State.CLOSED;
    }

    ChunkedValues valuesOf(long revision) {
        return new ChunkedValues(this, revision, all.valueBytesMax());
    }

    /** Makes the stores keep the values that this watch has yet to report. Must be called several times a second. */
    public void holdValues(long nowNanos) {
        if (state == State.KEEPS_UP || takesSizes() || nowNanos - heldNanos < HOLD_NANOS) {
            return;
        }
        long reported = position;
        stalledNanos = reported == heldPosition ? stalledNanos : nowNanos;
        heldPosition = reported;
        heldNanos = nowNanos;
        if (nowNanos - stalledNanos < STALL_NANOS_MAX) {
            Backlog reader = backlog;
            all.hold(keys, reader == null ? Set.of() : reader.ranges(), reported);
        }
    }

    /** Reads keys with the rights of the client, unless the watch has ended. */
    void read(List<Operation> operations, ResultsReader reader) {
        if (state != State.CLOSED) {
            all.read(caller, operations, reader);
        }
    }

    void missValue() {
        missedValue = true;
    }

    /** Returns whether {@link #next} has failed for the value of a chunked string, and not for the log. */
    public boolean hasMissedValue() {
        return missedValue;
    }

    // ---- Keeping up ----

    /**
     * Called with each write that concerns this watch, also with some that it has read by itself.
     *
     * @return true if the front end has taken it
     */
    boolean deliver(WatchedWrite write) {
        if (state == State.JOINING && !isAdmitting()) { // Any write before the answer is for an earlier attempt.
            early.add(write);
            earlyBytes += write.bytes();
            if (earlyBytes > WatchedWrite.BYTES_MAX) {
                leave();
            }
        } else if (state == State.KEEPS_UP && write.revision() > position) {
            boolean isReady = write.bytes() <= WatchedWrite.BYTES_MAX && (takesSizes() || !write.hasChunked());
            if (isReady && isAllowed() && watcher.changed(write)) {
                position = write.revision();
                return true;
            }
            fallBehind(write.revision());
        }
        return false;
    }

    private void leave() {
        if (state == State.JOINING || state == State.KEEPS_UP) {
            state = State.BEHIND;
            forgetEarly();
            all.leave(this);
        }
    }

    /**
     * Makes the watch read the log by itself.
     *
     * @param revision that of the write which it has not got; 0 if the log cannot be read for the others
     */
    void fallBehind(long revision) {
        boolean kept = state == State.KEEPS_UP;
        leave();
        behindUntil = Math.max(behindUntil, revision);
        if (revision == 0) {
            readsFirst = true;
        }
        if (kept) {
            watcher.behind();
        } else {
            wake();
        }
    }

    /** Asks for a call of {@link Watcher#progress}, which follows all writes that were given out before. */
    public void askProgress() {
        long delivered = all.delivered(keys);
        watcher.thread().execute(() -> {
            if (state == State.KEEPS_UP && isAllowed()) {
                position = Math.max(position, delivered);
                watcher.progress();
            } else if (waiting && (backlog == null || !backlog.isWithinWrite()) && isAllowed()) {
                watcher.progress();
            }
        });
    }

    /**
     * Checks the rights again if users have changed, or if the secret has expired.
     *
     * @throws ServiceException if the user may no longer watch these keys
     */
    public void checkRights() {
        Caller known = caller;
        if (!known.isCurrent()) {
            Caller now = known.current();
            now.require(Permission.READ, RangeQuery.between(keys.start(), keys.end()));
            caller = now; // Only if it is allowed, so that each later call fails too.
        }
    }

    /** If this is false, the front end's next call of {@link #checkRights} ends the watch. */
    private boolean isAllowed() {
        try {
            checkRights();
            return true;
        } catch (ServiceException e) {
            return false;
        }
    }

    /**
     * Checks that the node still gets the writes of its cluster. Must be called several times a second.
     *
     * @throws ServiceException of kind {@code NO_LEADER} if no leader has confirmed that for some seconds
     */
    public void checkLeader(long nowNanos) {
        all.checkLeader(keys, openedNanos, nowNanos);
    }

    /** Ends the watch. */
    public void close() {
        if (state != State.CLOSED) {
            leave();
            state = State.CLOSED;
            stopReading();
            all.closed();
        }
    }
}
