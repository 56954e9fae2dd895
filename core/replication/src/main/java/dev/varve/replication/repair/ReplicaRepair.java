package dev.varve.replication.repair;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.node.ClusterNode;
import dev.varve.replication.raft.ReplicaNode;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.io.OwnedThread;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.log.Log;
import dev.varve.storage.maintenance.RepairSource;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Repairs damaged files of this node with data from other nodes, as soon as damage is found. If the log is damaged,
 * lets it continue after the damaged part. Compares the replicas after each pass of the scrubber, and on request. Owns
 * its thread. Thread-safe.
 */
public final class ReplicaRepair {

    private static final Logger logger = LoggerFactory.getLogger(ReplicaRepair.class);

    private static final long FIRST_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final long LONGEST_PAUSE_NANOS = TimeUnit.MINUTES.toNanos(10);
    private static final long LOOK_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(10);
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(5);
    private static final int SNAPSHOT_MILLIS = 2_000;

    private final Store store;
    private final ReplicaNode replica;
    private final RaftTransport transport;
    private final Peers calls;
    private final Supplier<List<String>> peers;
    private final Rebuilding rebuilding;
    private final Ticker ticker;
    private final OwnedThread thread;

    /** The callers that wait for a comparison. */
    @GuardedBy("this")
    private final List<Asked> asked = new ArrayList<>();

    /** Whether damage was found since the last repair. */
    private final AtomicBoolean damaged = new AtomicBoolean();

    /**
     * When to retry a repair that failed or was incomplete. This field and the next two are used only by the repair
     * thread.
     */
    private long againNanos;

    private long pauseNanos;
    private long scrubs;

    /** The index of the peer that is asked first. */
    private final AtomicInteger first = new AtomicInteger();

    private volatile @Nullable ReplicaDigests last;

    /** Receives the outcome of a comparison. */
    public interface Asked {
        void compared(@Nullable ReplicaDigests digests, @Nullable StoreException failure);
    }

    /** Discards the store and fetches all data again; see {@link ClusterNode#rebuild}. */
    public interface Rebuilding {

        /** Starts the rebuild and returns null, or returns why this is not possible. */
        @Nullable
        String rebuild(String why);
    }

    /**
     * Creates the repair; {@link #start} starts its thread.
     *
     * @param peers returns the names of the other members
     * @param rebuilding used if this node has failed because of damage that cannot be repaired otherwise
     */
    public ReplicaRepair(
            Store store,
            ReplicaNode replica,
            RaftTransport transport,
            Peers calls,
            Supplier<List<String>> peers,
            Rebuilding rebuilding,
            Ticker ticker) {
        this.store = store;
        this.replica = replica;
        this.transport = transport;
        this.calls = calls;
        this.peers = peers;
        this.rebuilding = rebuilding;
        this.ticker = ticker;
        this.againNanos = ticker.nanos();
        this.thread =
                OwnedThread.patient("varve-healing-" + transport.identity().node(), this::run);
    }

    public void start() {
        store.state().damages().listen(this::met);
        thread.start();
    }

    private void met() {
        damaged.set(true);
        thread.wake();
    }

    /** Compares the replicas. The repair thread calls the callback. */
    public void compare(Asked callback) {
        synchronized (this) {
            if (!thread.isStopping()) {
                asked.add(callback);
                thread.wake();
                return;
            }
        }
        callback.compared(null, closing());
    }

    private static StoreException closing() {
        return new StoreException(StoreException.Kind.CLOSED, "the node is closing");
    }

    /** Returns the result of the last comparison, or null if there was none. */
    @Nullable
    public ReplicaDigests last() {
        return last;
    }

    private void run() {
        for (thread.await(LOOK_NANOS); !thread.isStopping(); thread.await(LOOK_NANOS)) {
            try {
                heal();
                compareForThoseWhoAsk();
                compareAfterScrub();
            } catch (RuntimeException e) {
                logger.error("{}unexpected error while repairing damage; will retry", transport.logPrefix(), e);
                pause();
            }
        }
    }

    private void heal() {
        if (damaged.getAndSet(false)) {
            pauseNanos = 0;
        } else if (ticker.nanos() - againNanos < 0
                || store.state().damages().files().isEmpty()) {
            return;
        }
        if (replica.failure() instanceof CorruptionException fatal && !fatal.isUnreadable()) {
            rebuild(fatal);
            return;
        }
        try {
            store.state().repairer().repair(this::open);
            if (leaveDamagedLog()) {
                store.state().repairer().repair(this::open);
            }
            if (store.state().damages().files().isEmpty()) {
                pauseNanos = 0;
                return;
            }
        } catch (IOException e) {
            logger.warn("{}cannot repair damaged files yet; will retry: {}", transport.logPrefix(), e.getMessage());
            first.incrementAndGet();
        }
        pause();
    }

    /**
     * Raft has failed on a damaged part of the log, and the store could not be opened again. So the node is rebuilt.
     */
    private void rebuild(CorruptionException fatal) {
        String refusal = rebuilding.rebuild(String.valueOf(fatal.getMessage()));
        if (refusal != null) {
            logger.warn(
                    "{}the node has failed because of damage and cannot be rebuilt: {}",
                    transport.logPrefix(),
                    refusal);
        }
        pause();
    }

    /**
     * Makes the log continue in another segment, and begin after the damaged ones. Their records cannot be fetched,
     * because other replicas have other files. By then the tables hold all their changes. A member that needs older
     * entries fetches a checkpoint.
     *
     * @return false if no segment of the log is damaged
     * @throws IOException if the log does not yet begin after the applied entries; try again later
     */
    private boolean leaveDamagedLog() throws IOException {
        Set<Long> damaged = store.state().damages().files().stream()
                .flatMap(file -> FileName.parse(file).stream())
                .filter(name -> name.kind() == FileKind.LOG)
                .map(FileName::id)
                .collect(Collectors.toSet());
        if (damaged.isEmpty()) {
            return false;
        }
        Log log = store.state().log();
        log.seal(damaged);
        long applied = store.state().appliedIndex();
        log.archives().giveUpBefore(applied + 1);
        for (int i = 0; i < 2; i++) { // Twice, because the log is truncated up to the checkpoint before the last one.
            flush();
        }
        await("the log to begin after entry " + applied, () -> log.firstIndex() > applied);
        logger.info(
                "{}the log now begins at entry {}, after its damaged part", transport.logPrefix(), log.firstIndex());
        return true;
    }

    private void flush() throws IOException {
        CompletableFuture<Void> made = replica.flush();
        await("a checkpoint", made::isDone);
        try {
            made.join();
        } catch (CompletionException e) {
            throw new IOException("cannot write a checkpoint: " + e.getMessage(), e);
        }
    }

    private void await(String words, BooleanSupplier condition) throws IOException {
        for (long left = PATIENCE_NANOS / POLL_NANOS; !condition.getAsBoolean(); left--) {
            if (left == 0 || !thread.pause(POLL_NANOS)) {
                throw new IOException("timed out while waiting for " + words);
            }
        }
    }

    private void pause() {
        pauseNanos = Math.clamp(2 * pauseNanos, FIRST_PAUSE_NANOS, LONGEST_PAUSE_NANOS);
        againNanos = ticker.nanos() + pauseNanos;
    }

    private RepairSource open(long leastRevision) throws IOException {
        List<String> names = peers.get();
        IOException failure = new IOException("there is no other node");
        for (int i = 0; i < names.size(); i++) {
            String peer = names.get(Math.floorMod(first.get() + i, names.size()));
            try {
                PeerSnapshot snapshot =
                        PeerSnapshot.open(calls, transport.shard(), peer, SharedSnapshots.NOW, SNAPSHOT_MILLIS);
                if (snapshot.revision() >= leastRevision) {
                    return snapshot;
                }
                snapshot.close();
                failure = new IOException("'" + peer + "' has revision " + snapshot.revision() + ", but revision "
                        + leastRevision + " is needed");
            } catch (IOException e) {
                failure = e;
            }
        }
        throw failure;
    }

    private void compareForThoseWhoAsk() {
        List<Asked> waiting;
        synchronized (this) {
            waiting = List.copyOf(asked);
            asked.clear();
        }
        if (!waiting.isEmpty()) {
            compare((digests, failure) -> waiting.forEach(each -> each.compared(digests, failure)), failure -> {});
        }
    }

    private void compareAfterScrub() {
        long ended = store.state().scrubber().progress().passes();
        if (ended > scrubs) {
            scrubs = ended;
            compare(
                    (digests, failure) -> {},
                    failure -> logger.warn("{}cannot compare the replicas: {}", transport.logPrefix(), failure));
        }
    }

    private void compare(Asked callback, Consumer<String> failed) {
        try {
            ReplicaDigests digests = new Comparison(store, calls, thread::isStopping).run(peers.get());
            last = digests;
            if (!digests.differences().isEmpty()) {
                logger.error(
                        "{}replicas differ as of revision {}: {} ranges of keys, the first on node '{}'",
                        transport.logPrefix(),
                        digests.revision(),
                        digests.differences().size(),
                        digests.differences().getFirst().node());
            }
            callback.compared(digests, null);
        } catch (IOException e) {
            failed.accept(String.valueOf(e.getMessage()));
            callback.compared(
                    null,
                    new StoreException(
                            StoreException.Kind.NO_LEADER, "cannot compare the replicas: " + e.getMessage(), e));
        }
    }

    /** Stops the thread. Waiting callers get a failure. */
    public void close() {
        List<Asked> waiting;
        thread.stop();
        synchronized (this) {
            waiting = List.copyOf(asked);
            asked.clear();
        }
        store.state().repairer().close();
        waiting.forEach(each -> each.compared(null, closing()));
        thread.join();
    }
}
