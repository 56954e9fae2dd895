package dev.varve.replication.transfer;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.raft.ReplicaNode;
import dev.varve.replication.transfer.OfferedState.NoAnswerException;
import dev.varve.replication.transfer.StateMessages.RefusedException;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.files.IncomingState;
import dev.varve.storage.files.ShippedState;
import dev.varve.storage.files.ShippedState.ShippedFile;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.io.OwnedThread;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * Fetches a checkpoint when this member needs entries that the leader no longer has. After a lost connection or a
 * restart it continues with the files that are already here. If the sender is gone, it fetches from the next leader.
 *
 * <p>Thread-safe. Owns one thread while it fetches.
 */
public final class StateFetcher implements AutoCloseable {

    private static final Logger logger = LoggerFactory.getLogger(StateFetcher.class);
    private static final long PAUSE_MILLIS = 200;
    private static final long PAUSE_MILLIS_MAX = 5000;
    private static final long LOG_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final ReplicaNode replica;
    private final RaftTransport transport;
    private final Environment environment;
    private final Path data;
    private final LongSupplier reserve;
    private final Consumer<IncomingState> onFetched;
    private final AtomicLong fetchedBytes;
    private final ReentrantLock lock = new ReentrantLock();

    @GuardedBy("lock")
    private @Nullable OwnedThread thread;

    /** Fails when the fetcher is closed, which ends each wait. */
    private final CompletableFuture<byte[]> stopping = new CompletableFuture<>();

    /** Whether files of a transfer before the last restart may be left over. */
    private volatile boolean leftovers = true;

    private volatile @Nullable Progress progress;

    /** The leader, as learned when this node asked to join; null if this node is a member. */
    private volatile @Nullable String asked;

    /** Why the transfer is paused, as it was logged; null if it is not. Written by the fetching thread. */
    private volatile @Nullable Obstacle obstacle;

    /**
     * Something that pauses the transfer.
     *
     * @param cause identifies the obstacle, which is logged once; the words may contain changing figures
     */
    private record Obstacle(String cause, String words) {}

    /**
     * The progress of a transfer. Both numbers are 0 until a node has offered a checkpoint.
     *
     * @param obstacle why the transfer is paused, or empty
     */
    public record Progress(long bytes, long totalBytes, String obstacle) {

        @Override
        public String toString() {
            String part = totalBytes == 0
                    ? "needs to be brought up to date with a checkpoint of the leader"
                    : String.format(
                            Locale.ROOT,
                            "is being brought up to date with a checkpoint of the leader: %,d of %,d MiB",
                            bytes >> 20,
                            totalBytes >> 20);
            return obstacle.isEmpty() ? part : part + ". The transfer is paused: " + obstacle;
        }
    }

    /**
     * @param data the directory of the store
     * @param reserve returns the disk space that is left free for the log
     * @param fetchedBytes counts the bytes received over the network
     * @param onFetched receives a checkpoint when all its files are here; called at the end of the fetching thread
     */
    public StateFetcher(
            ReplicaNode replica,
            RaftTransport transport,
            Environment environment,
            Path data,
            LongSupplier reserve,
            AtomicLong fetchedBytes,
            Consumer<IncomingState> onFetched) {
        this.replica = replica;
        this.transport = transport;
        this.environment = environment;
        this.data = data;
        this.reserve = reserve;
        this.fetchedBytes = fetchedBytes;
        this.onFetched = onFetched;
    }

    /**
     * Starts to fetch, unless it does already, because the leader lacks entries that this node needs. Never blocks.
     *
     * @param from the leader, which Raft does not report to a node that is no member yet; null for a member
     */
    public void behind(@Nullable String from) {
        asked = from;
        lock.lock();
        try {
            if (thread == null && !stopping.isDone()) {
                progress = new Progress(0, 0, "");
                // At normal priority: until the files are here, this node counts in no majority.
                OwnedThread fetching =
                        new OwnedThread("varve-fetch-" + transport.identity().node(), this::run);
                thread = fetching;
                fetching.start();
            }
        } finally {
            lock.unlock();
        }
    }

    /** Returns the progress; null if nothing is being fetched. */
    @Nullable
    public Progress progress() {
        Progress now = progress;
        Obstacle inTheWay = obstacle;
        return now == null || inTheWay == null ? now : new Progress(now.bytes(), now.totalBytes(), inTheWay.words());
    }

    /** Returns whether files of an earlier transfer may be left over. If so, {@link #removeLeftovers} should follow. */
    public boolean mayHaveLeftovers() {
        return leftovers && progress == null;
    }

    /** Removes files of an earlier transfer, since entries arrive through the log again. */
    public void removeLeftovers(Executor blocking) {
        try {
            blocking.execute(this::removeLeftovers);
        } catch (RejectedExecutionException e) {
            logger.debug("no thread is free to remove leftover files; retrying when more entries are applied", e);
        }
    }

    private void removeLeftovers() {
        lock.lock();
        try {
            if (leftovers && thread == null) {
                leftovers = false;
                if (IncomingState.isIn(environment.files(), data)) {
                    logger.info(
                            "{}removing files of a fetched checkpoint, which are no longer needed",
                            transport.logPrefix());
                    IncomingState.remove(environment.files(), data);
                }
            }
        } catch (IOException e) {
            logger.warn(
                    "{}cannot remove files of a checkpoint that is no longer needed: {}",
                    transport.logPrefix(),
                    IoErrors.describe(e));
        } finally {
            lock.unlock();
        }
    }

    private void run() {
        long lastIndex = replica.state().log().lastIndex();
        long pauseMillis = PAUSE_MILLIS;
        while (!stopping.isDone()) {
            if (replica.state().log().lastIndex() > lastIndex) {
                giveUp();
                return;
            }
            String leader = replica.leader();
            String from = leader == null ? asked : leader;
            try {
                if (from != null) {
                    fetch(from, lastIndex);
                    return;
                }
                pause(PAUSE_MILLIS);
            } catch (RefusedException | NoAnswerException e) {
                String words = "node '" + from + "' does not send its checkpoint: " + e.getMessage();
                report(Level.INFO, new Obstacle(words, words));
                pause(PAUSE_MILLIS);
            } catch (IOException | IllegalArgumentException e) { // The latter: a malformed message.
                report(Level.WARN, obstacle(e));
                pause(pauseMillis);
                pauseMillis = Math.min(2 * pauseMillis, PAUSE_MILLIS_MAX);
            }
        }
    }

    private Obstacle obstacle(Exception e) {
        String words = e instanceof IOException io ? IoErrors.describe(io) : String.valueOf(e.getMessage());
        return IoErrors.isDiskFull(e)
                ? new Obstacle(
                        "disk full",
                        "the disk of " + data + " is too full (" + words
                                + "). Free some space there; the transfer then continues by itself")
                : new Obstacle(words, words);
    }

    /** Logs an obstacle, unless it is the same as the last one. */
    private void report(Level level, Obstacle met) {
        Obstacle last = obstacle;
        obstacle = met;
        if (last == null || !last.cause().equals(met.cause())) {
            logger.atLevel(level).log("fetching a checkpoint is paused: {}", met.words());
        }
    }

    private void giveUp() {
        logger.info("{}entries arrive through the log again; no checkpoint is needed", transport.logPrefix());
        lock.lock();
        try {
            progress = null;
            obstacle = null;
            thread = null;
            leftovers = true;
        } finally {
            lock.unlock();
        }
        removeLeftovers();
    }

    private void pause(long millis) {
        try {
            stopping.get(millis, TimeUnit.MILLISECONDS);
        } catch (TimeoutException | ExecutionException e) {
            // The time is over, or this object was closed.
        } catch (InterruptedException e) {
            stopping.completeExceptionally(e);
        }
    }

    /** Fetches the checkpoint that a node offers. */
    private void fetch(String from, long lastIndex) throws RefusedException, NoAnswerException, IOException {
        OfferedState offer = new OfferedState(transport, from, lastIndex, stopping);
        ShippedState checkpoint = offer.contents();
        FileSystem files = environment.files();
        try (IncomingState incoming = new IncomingState(files, data, checkpoint)) {
            Meter meter = new Meter(from, checkpoint);
            Map<ShippedFile, Long> missing = new LinkedHashMap<>();
            for (ShippedFile file : checkpoint.files()) {
                boolean whole = incoming.has(file);
                long here = whole ? file.sizeBytes() : incoming.begin(file);
                meter.present(here);
                if (!whole) {
                    missing.put(file, here);
                }
            }
            requireSpace(meter.missing());
            if (obstacle == null) {
                meter.log("started");
            }
            offer.request(missing);
            fetch(offer, missing.keySet(), incoming, meter);
            meter.log("complete");
            offer.release();
            onFetched.accept(incoming);
        }
    }

    private void requireSpace(long missing) throws IOException {
        long usable = environment.files().usableBytes(data);
        long reserveBytes = reserve.getAsLong();
        if (usable < missing + reserveBytes) {
            throw new IoErrors.DiskFullException(String.format(
                    Locale.ROOT,
                    "%,d MiB are free, but %,d are needed: %,d for the checkpoint, and %,d for the log",
                    usable >> 20,
                    mebibytes(missing + reserveBytes),
                    mebibytes(missing),
                    mebibytes(reserveBytes)));
        }
    }

    private static long mebibytes(long bytes) {
        return Math.ceilDiv(bytes, 1L << 20);
    }

    private void fetch(OfferedState offer, Set<ShippedFile> missing, IncomingState incoming, Meter meter)
            throws RefusedException, NoAnswerException, IOException {
        for (ShippedFile file : missing) {
            long at = incoming.begin(file);
            while (at < file.sizeBytes()) {
                ByteBuffer piece = offer.next();
                int length = piece.remaining();
                incoming.write(file, at, piece);
                fetchedBytes.addAndGet(length);
                at += length;
                meter.fetched(length);
            }
            incoming.complete(file);
            if (obstacle != null) {
                obstacle = null;
                meter.log("continued");
            }
        }
    }

    /** Counts the fetched bytes, and logs the progress now and then. For the fetching thread. */
    private final class Meter {

        private final String from;
        private final ShippedState checkpoint;
        private final long total;
        private long bytes;
        private long loggedNanos = environment.ticker().nanos();

        Meter(String from, ShippedState checkpoint) {
            this.from = from;
            this.checkpoint = checkpoint;
            this.total = checkpoint.sizeBytes();
        }

        void present(long more) {
            bytes += more;
        }

        long missing() {
            return total - bytes;
        }

        void fetched(long more) {
            bytes += more;
            progress = new Progress(bytes, total, "");
            if (environment.ticker().nanos() - loggedNanos >= LOG_NANOS) {
                log("in progress");
            }
        }

        void log(String event) {
            loggedNanos = environment.ticker().nanos();
            progress = new Progress(bytes, total, "");
            logger.info(
                    "{}transfer of the checkpoint of '{}' at entry {} {}: {} of {} bytes in {} files are here",
                    transport.logPrefix(),
                    from,
                    checkpoint.index(),
                    event,
                    bytes,
                    total,
                    checkpoint.files().size());
        }
    }

    /** Stops fetching. The files that are here stay, for the next start. */
    @Override
    public void close() {
        OwnedThread fetching;
        lock.lock();
        try {
            fetching = thread;
            stopping.completeExceptionally(new NoAnswerException("the node is stopping"));
        } finally {
            lock.unlock();
        }
        if (fetching != null) {
            fetching.join();
        }
    }
}
