package dev.varve.transfer.follow;

import dev.varve.storage.io.Ticker;
import dev.varve.transfer.Outage;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.Wording;
import dev.varve.transfer.dump.RdbSource;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisConnection;
import dev.varve.transfer.redis.RedisInfo;
import dev.varve.transfer.redis.RedisSource;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** Follows one master, as its replica. One thread calls {@link #run}, and another one {@link #lagNanos}. */
final class Follower implements AutoCloseable {

    /** A batch ends when no command has come for so long. */
    private static final Duration GAP = Duration.ofMillis(1);

    /** It also ends at this age. */
    private static final long BATCH_NANOS = Duration.ofMillis(20).toNanos();

    /** How often an idle follower looks whether it is to stop. */
    private static final Duration LOOK = Duration.ofMillis(100);

    /** After this silence it asks whether its master was replaced. A lost machine closes no connection. */
    private static final long DOUBT_NANOS = Duration.ofSeconds(3).toNanos();

    /** Each copy makes Redis fork, so it gives up after so many in a row. */
    private static final int COPIES_MAX = 3;

    /** A row of copies ends when the target is up to date this long after the last one. */
    private static final long SETTLED_NANOS = Duration.ofMinutes(10).toNanos();

    private static final String PROMOTED = " If a replica was promoted, repeat the command with its address.";

    private final Move move;
    private final Masters masters;
    private final Slots slots;
    private final BooleanSupplier isStopping;

    /** Masters are copied one at a time, which bounds the memory here and the forks there. */
    private final ReentrantLock copying;

    private final Ticker ticker;
    private final Outage outage;
    private final Lag lag = new Lag();

    private int copies;
    private long copiedAt;

    /** The link, or the connection while that is opened. */
    private volatile Runnable disconnect = () -> {};

    private volatile boolean isClosed;

    /** The master whose commands are being applied; null at other times. */
    private volatile @Nullable RedisAddress streaming;

    // Only for the thread that asks for the lag.
    private @Nullable RedisConnection sampling;
    private @Nullable RedisAddress sampled;

    Follower(Move move, Masters masters, Slots slots, BooleanSupplier isStopping, ReentrantLock copying) {
        this.move = move;
        this.masters = masters;
        this.slots = slots;
        this.isStopping = isStopping;
        this.copying = copying;
        this.ticker = move.ticker();
        this.outage = move.newOutage();
    }

    /** Returns when the target has all that the master had after the request to stop. */
    void run() {
        try (Replay replay = new Replay(move, slots)) {
            while (true) {
                try {
                    follow(replay);
                    return;
                } catch (IOException e) {
                    String trouble = "Cannot follow " + masters.name(slots) + ": " + RedisSource.describe(e) + ".";
                    if (isClosed) {
                        throw new TransferException(trouble, e);
                    } else if (copies >= COPIES_MAX && replay.position() == null) {
                        throw tooManyCopies();
                    } else if (!outage.pause(trouble)) {
                        throw new TransferException(masters.mayChange() ? trouble : trouble + PROMOTED, e);
                    }
                }
            }
        }
    }

    private void follow(Replay replay) throws IOException {
        if (replay.position() == null) {
            copying.lock(); // Before PSYNC, so that the master gathers no commands meanwhile.
        }
        try {
            RedisAddress master = masters.find(slots);
            try (RedisConnection redis = masters.connect(master)) {
                closeAtEnd(redis::close);
                RedisInfo info = RedisInfo.of(redis, master);
                Position position = replay.position();
                if (position != null && position.mayBeAheadOf(info)) {
                    move.allowOlderCopy(slots, info);
                }
                replay.noteProcess(info);
                try (ReplicaLink link = ReplicaLink.open(redis, master, replay.position(), move.display()::say)) {
                    closeAtEnd(link::close);
                    outage.answered();
                    synchronize(replay, link, info);
                    unlock();
                    stream(replay, link, master, sharedEnd(replay.position(), link, info));
                }
            }
        } finally {
            streaming = null;
            unlock();
        }
    }

    private void closeAtEnd(Runnable close) throws IOException {
        disconnect = close;
        if (isClosed) {
            throw new IOException("the import has ended");
        }
    }

    private TransferException tooManyCopies() {
        return new TransferException(masters.name(slots) + " has dropped this replica during or soon after "
                + COPIES_MAX + " copies in a row. Each copy makes it fork, so the import gives up. If its log names"
                + " the output buffer of a replica, raise client-output-buffer-limit for replicas and"
                + " repl-backlog-size. Or repeat the command when Redis has fewer writes, or stop the writers first.");
    }

    private void unlock() {
        while (copying.isHeldByCurrentThread()) {
            copying.unlock();
        }
    }

    private void synchronize(Replay replay, ReplicaLink link, RedisInfo info) throws IOException {
        Position position = replay.position();
        if (link.hasSnapshot() || position == null) {
            if (++copies > COPIES_MAX) {
                throw tooManyCopies();
            } else if (position != null) {
                move.display()
                        .say(info.address() + " no longer has the next commands, so a new copy must replace the"
                                + " former one. If Redis was not restarted or replaced, raise its"
                                + " repl-backlog-size and its client-output-buffer-limit for replicas.");
            }
            copying.lock();
            copy(replay, link, info);
        } else {
            replay.resume(link.history());
        }
    }

    /** Returns the offset up to which a master has the same commands as the one that the position stems from. */
    private static long sharedEnd(@Nullable Position position, ReplicaLink link, RedisInfo master) {
        if (position == null || position.history().equals(link.history())) {
            return Long.MAX_VALUE;
        }
        boolean isHeir = leadsTo(link, master) && master.continues(position.history());
        return isHeir ? master.number("second_repl_offset") - 1 : 0;
    }

    private void copy(Replay replay, ReplicaLink link, RedisInfo info) throws IOException {
        long started = ticker.nanos();
        if (!move.scope().mapping().allDatabases()) {
            info.otherDatabases().forEach(move.display()::say);
        }
        long expected = move.scope().databases().stream().mapToLong(info::keys).sum();
        long keys;
        try (RdbSource snapshot = RdbSource.before(
                "The snapshot of " + info.address(),
                link.beginSnapshot(),
                move.scope(),
                new RdbSource.Extent(expected, true))) {
            keys = replay.copy(snapshot);
        } catch (TransferException e) {
            if (e.getCause() instanceof IOException broken) {
                throw new IOException(
                        "its snapshot broke off. If its log names the output buffer of a replica, raise"
                                + " client-output-buffer-limit",
                        broken);
            }
            throw e;
        }
        link.endSnapshot();
        replay.endCopy(link.history(), link.offset());
        copiedAt = ticker.nanos();
        move.display()
                .say("Copied " + Wording.count(keys, "key") + masters.of(slots) + " in "
                        + Wording.elapsed(ticker.nanos() - started) + ".");
    }

    private void stream(Replay replay, ReplicaLink link, RedisAddress master, long sharedEnd) throws IOException {
        lag.reset(replay.offset());
        link.acknowledge(replay.offset());
        streaming = master;
        long end = -1;
        long flushedAt = ticker.nanos();
        long heardAt = flushedAt;
        while (true) {
            if (replay.offset() >= sharedEnd && replay.awaitsStep()) {
                replay.beginCopy();
                throw new IOException("it has a new master, which lacks the last commands that were applied");
            }
            if (end < 0 && isStopping.getAsBoolean()) {
                end = end(link);
            }
            if (end >= 0 && replay.offset() >= end) {
                replay.flush();
                return;
            }
            boolean hasMore = link.isBuffered();
            if (!hasMore) {
                hasMore = link.awaitCommand(GAP);
                if (!replay.isInTransaction() && (!hasMore || ticker.nanos() - flushedAt > BATCH_NANOS)) {
                    replay.flush();
                    flushedAt = ticker.nanos();
                    copies = !hasMore && flushedAt - copiedAt > SETTLED_NANOS ? 0 : copies;
                }
            }
            acknowledge(replay, link);
            if (hasMore || link.awaitCommand(LOOK)) {
                replay.accept(link.next(), link.offset());
                heardAt = ticker.nanos();
            } else if (masters.mayChange() && ticker.nanos() - heardAt > DOUBT_NANOS) {
                if (isReplaced(link)) {
                    throw new IOException("it has a new master");
                }
                heardAt = ticker.nanos();
            }
        }
    }

    private void acknowledge(Replay replay, ReplicaLink link) {
        Position position = replay.position();
        if (position != null && position.offset() > link.acknowledged()) {
            lag.applied(ticker.nanos(), position.offset());
            link.acknowledge(position.offset());
        }
    }

    /** Asks for the offset of the present master. The link may still lead to a former one. */
    private long end(ReplicaLink link) throws IOException {
        RedisInfo info = presentMaster();
        info.requireData();
        if (!leadsTo(link, info)) {
            throw new IOException("it was restarted or replaced");
        }
        return Masters.offset(info);
    }

    private boolean isReplaced(ReplicaLink link) {
        try {
            return !leadsTo(link, presentMaster());
        } catch (IOException | TransferException e) { // The link may be sound. The end asks again.
            return false;
        }
    }

    private RedisInfo presentMaster() throws IOException {
        RedisAddress master = masters.find(slots);
        try (RedisConnection redis = masters.connect(master)) {
            return RedisInfo.of(redis, master);
        }
    }

    private static boolean leadsTo(ReplicaLink link, RedisInfo master) {
        return master.fields().getOrDefault("master_replid", link.history()).equals(link.history());
    }

    /** Samples the master's offset. Returns the lag, or -1 if no commands are being applied. */
    long lagNanos() {
        RedisAddress master = streaming;
        if (master == null) {
            return -1;
        }
        try {
            if (sampling == null || !master.equals(sampled)) {
                stopSampling();
                sampling = masters.connect(master);
                sampled = master;
            }
            long now = ticker.nanos();
            RedisInfo info = RedisInfo.ofReplication(sampling, master);
            if (!masters.mayChange()) {
                masters.promotions().note(info);
            }
            lag.sample(now, Masters.offset(info));
            return lag.nanos(ticker.nanos());
        } catch (IOException | TransferException e) { // The link reports a master that is away.
            stopSampling();
            return -1;
        }
    }

    private void stopSampling() {
        if (sampling != null) {
            sampling.close();
            sampling = null;
        }
    }

    /** Makes {@link #run} fail, if it has not ended. For the thread that asks for the lag. */
    @Override
    public void close() {
        isClosed = true;
        stopSampling();
        disconnect.run();
    }
}
