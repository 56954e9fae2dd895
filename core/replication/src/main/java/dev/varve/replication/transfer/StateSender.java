package dev.varve.replication.transfer;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.members.ClusterView.RepeatedCopy;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.raft.ReplicaNode;
import dev.varve.replication.transfer.StateMessages.Offer;
import dev.varve.replication.transfer.StateMessages.PieceRequest;
import dev.varve.replication.transport.CallHandler;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.StoreException;
import dev.varve.storage.files.HeldFiles;
import dev.varve.storage.format.Epochs;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.io.Ticker;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends the last checkpoint to members that need entries which the log no longer has. One checkpoint is offered at a
 * time, to all nodes that ask. Its files are kept until these nodes have fetched it, or have requested nothing for half
 * a minute. The log is kept until they have caught up, as {@link CatchUps} decides. All transfers share one rate.
 *
 * <p>Any node offers its checkpoint, even if it does not lead, because a checkpoint holds committed entries only.
 * Otherwise a new leader that needs a member's acknowledgement to commit its first entry could not bring that member up
 * to date.
 *
 * <p>Thread-safe.
 */
public final class StateSender implements AutoCloseable {

    /** Maximum size of a piece of a file. Answers to other calls wait behind a piece. */
    static final int PIECE_BYTES = 256 << 10;

    private static final Logger logger = LoggerFactory.getLogger(StateSender.class);
    private static final long LEASE_NANOS = TimeUnit.SECONDS.toNanos(30);
    private static final long LOOK_MILLIS = 500;

    private final ReplicaNode replica;
    private final RaftTransport transport;
    private final Executor blocking;
    private final Ticker ticker;
    private final RandomGenerator random;
    private final ByteRate rate;
    private final CatchUps catchUps;
    private final RepeatedCopies copies;
    private final AtomicLong sentBytes = new AtomicLong();

    /** True from an offer until no node needs the files or the log. Changed only while holding the monitor. */
    private volatile boolean active;

    /** Allows one look at a time, since it may wait for the disk. */
    private final AtomicBoolean looking = new AtomicBoolean();

    /** The offered checkpoint and the nodes that fetch it. Changed only while holding the monitor. */
    private volatile @Nullable Held held;

    private volatile boolean closed;

    private static final class Held {
        private final long id;
        private final HeldFiles files;

        /** The fetching nodes, with the number of bytes that each has requested. */
        private final Map<String, Long> nodes = new ConcurrentHashMap<>();

        private volatile long usedNanos;

        Held(long id, HeldFiles files) {
            this.id = id;
            this.files = files;
        }

        /** Counts a request of a node. Returns how many bytes the node had requested before. */
        long asked(String node, int bytes) {
            return nodes.merge(node, (long) bytes, Long::sum) - bytes;
        }
    }

    /**
     * @param blocking runs tasks that wait for the disk
     * @param rate the common rate of all transfers
     */
    public StateSender(
            ReplicaNode replica,
            RaftTransport transport,
            Executor blocking,
            Ticker ticker,
            RandomGenerator random,
            ByteRate rate,
            CatchUps catchUps) {
        this.replica = replica;
        this.transport = transport;
        this.blocking = blocking;
        this.ticker = ticker;
        this.random = random;
        this.rate = rate;
        this.catchUps = catchUps;
        this.copies = new RepeatedCopies(transport.shard(), ticker, catchUps::has);
        transport.handle(MessageIds.CHECKPOINT, this::asked);
        transport.handle(MessageIds.PIECE, this::askedForPiece);
        transport.handle(MessageIds.FETCHED, this::fetched);
    }

    /** Starts to follow the nodes that fetch. */
    public void start() {
        transport.repeat(() -> closed, LOOK_MILLIS, () -> {
            if (active && looking.compareAndSet(false, true) && !onBlocking(this::look)) {
                looking.set(false);
            }
        });
    }

    /** Returns the nodes that have recently fetched several checkpoints. */
    public List<RepeatedCopy> repeatedCopies() {
        return copies.list();
    }

    /** Returns the number of bytes of files that were sent. */
    public long sentBytes() {
        return sentBytes.get();
    }

    private boolean onBlocking(Runnable task) {
        try {
            blocking.execute(task);
            return true;
        } catch (RejectedExecutionException e) {
            logger.debug("no thread is free to handle a checkpoint", e);
            return false;
        }
    }

    private void asked(String from, byte[] body, CallHandler.Reply reply) {
        long lastIndex = new BodyReader(body).i64();
        if (!onBlocking(() -> reply.answer(offer(from, lastIndex)))) {
            reply.answer(StateMessages.refusal("the node is busy"));
        }
    }

    private synchronized byte[] offer(String from, long lastIndex) {
        if (closed) {
            return StateMessages.refusal("the node is stopping");
        }
        if (Epochs.of(replica.state().lastCheckpoint().appliedTerm()) < replica.epoch()) {
            // The member that installs it would look like one from before the recovery.
            var _ = replica.flush();
            return StateMessages.refusal("the node makes its first checkpoint since the recovery of the group");
        }
        Held now = held;
        try {
            if (now == null || now.files.contents().index() <= lastIndex) {
                dropFiles();
                now = hold();
            }
        } catch (IOException e) {
            logger.warn("{}cannot send a checkpoint to '{}': {}", transport.logPrefix(), from, IoErrors.describe(e));
            return StateMessages.refusal("cannot send a checkpoint: " + IoErrors.describe(e));
        }
        if (now.files.contents().index() <= lastIndex) {
            return StateMessages.refusal(
                    "the last checkpoint, at entry " + now.files.contents().index() + ", holds no newer entries");
        }
        now.nodes.putIfAbsent(from, 0L);
        copies.offered(from, lastIndex == 0);
        if (catchUps.begin(
                from, now.files.contents().index(), now.files.contents().sizeBytes())) {
            now.usedNanos = ticker.nanos(); // Other nodes must not pin the files, and need a recent checkpoint later.
        }
        return StateMessages.encode(new Offer(now.id, now.files.contents()));
    }

    @GuardedBy("this")
    private Held hold() throws IOException {
        active = true;
        HeldFiles files = replica.truncation().sendCheckpoint();
        Held now = new Held(random.nextLong(), files);
        now.usedNanos = ticker.nanos();
        held = now;
        logger.info(
                "{}offering the checkpoint at entry {}: {} files with {} bytes",
                transport.logPrefix(),
                files.contents().index(),
                files.contents().files().size(),
                files.contents().sizeBytes());
        return now;
    }

    private void askedForPiece(String from, byte[] body, CallHandler.Reply reply) {
        PieceRequest request = PieceRequest.decode(body);
        if (request.length() < 0 || request.length() > PIECE_BYTES || request.offset() < 0) {
            throw new IllegalArgumentException("invalid piece: " + request.length() + " bytes at " + request.offset());
        }
        Runnable send = () -> {
            if (!onBlocking(() -> reply.answer(piece(from, request)))) {
                reply.answer(StateMessages.refusal("the node is busy"));
            }
        };
        Held now = find(request.offer());
        long before = now == null ? 0 : now.asked(from, request.length());
        // A copy that writers wait for does not yield to them.
        long delayNanos = rate.reserve(request.length(), catchUps.debt() > 0 ? 0 : before);
        if (delayNanos <= 0) {
            send.run();
        } else {
            transport.schedule(send, Math.ceilDiv(delayNanos, TimeUnit.MILLISECONDS.toNanos(1)));
        }
    }

    private byte[] piece(String from, PieceRequest request) {
        Held now = find(request.offer());
        if (now == null) {
            return StateMessages.refusal("the checkpoint is no longer offered");
        }
        try {
            byte[] bytes = now.files.read(request.file(), request.offset(), request.length());
            now.usedNanos = ticker.nanos();
            sentBytes.addAndGet(bytes.length);
            catchUps.sent(from, bytes.length);
            return StateMessages.piece(bytes);
        } catch (IOException e) {
            return StateMessages.refusal("cannot read " + request.file() + ": " + IoErrors.describe(e));
        }
    }

    private @Nullable Held find(long offer) {
        Held now = held;
        return now != null && now.id == offer ? now : null;
    }

    /** Handles the message that a node has fetched all files that it needs. */
    private void fetched(String from, byte[] body, CallHandler.Reply reply) {
        long offer = new BodyReader(body).i64();
        copies.fetched(from);
        onBlocking(() -> finish(from, offer));
        reply.answer(new byte[0]);
    }

    private synchronized void finish(String from, long offer) {
        Held now = find(offer);
        if (now != null && now.nodes.remove(from) != null && now.nodes.isEmpty()) {
            dropFiles();
        }
    }

    private synchronized void look() {
        try {
            if (!closed) {
                dropUnused();
                replica.truncation().keep(catchUps.look());
                if (held == null && catchUps.isEmpty()) {
                    active = false;
                    replica.truncation().release();
                }
            }
        } finally {
            looking.set(false);
        }
    }

    @GuardedBy("this")
    private void dropUnused() {
        Held now = held;
        if (now != null && ticker.nanos() - now.usedNanos >= LEASE_NANOS) {
            logger.info(
                    "{}withdrawing the checkpoint offered to {}: no request for 30 s",
                    transport.logPrefix(),
                    now.nodes.keySet());
            dropFiles();
        }
    }

    @GuardedBy("this")
    private void dropFiles() {
        Held now = held;
        held = null;
        if (now != null) {
            try {
                now.files.close();
            } catch (IOException | StoreException e) {
                logger.warn(
                        "{}cannot remove the files of a sent checkpoint: {}", transport.logPrefix(), e.getMessage());
            }
        }
    }

    @Override
    public synchronized void close() {
        closed = true;
        dropFiles();
    }
}
