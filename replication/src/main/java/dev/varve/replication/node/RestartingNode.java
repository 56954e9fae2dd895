package dev.varve.replication.node;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.commands.Command;
import dev.varve.commands.Consistency;
import dev.varve.commands.Outcome;
import dev.varve.commands.OverdueKeys;
import dev.varve.commands.Sender;
import dev.varve.commands.SequencerStats;
import dev.varve.replication.group.GroupWaits;
import dev.varve.replication.members.ClientQuestions;
import dev.varve.replication.members.ClusterDiscovery;
import dev.varve.replication.members.ClusterOptions;
import dev.varve.replication.members.ClusterView;
import dev.varve.replication.members.MemberChange;
import dev.varve.replication.members.PeerAddressBook;
import dev.varve.replication.repair.ReplicaDigests;
import dev.varve.replication.scans.ScanCursors;
import dev.varve.replication.users.ServedUsers;
import dev.varve.storage.Durability;
import dev.varve.storage.Lookup;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.StoreListener;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.files.IncomingState;
import dev.varve.storage.files.StoreDirectory;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.OwnedThread;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A node of a cluster that can replace its store. When a checkpoint has been fetched, it closes the node and the store,
 * replaces the store with the checkpoint, and starts both again, in the same process.
 *
 * <p>That takes a second or two, during which requests are refused. Cursors and snapshots of the old store fail with
 * {@link Kind#CLOSED}. No request sees parts of both stores. Thread-safe.
 */
public final class RestartingNode implements ServedStore {

    private static final Logger logger = LoggerFactory.getLogger(RestartingNode.class);
    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final ClusterOptions options;

    /** Addresses that one node has learned are used by the next, even if the store was given up. */
    private final PeerAddressBook addresses;

    private final Path data;
    private final StoreOptions sizes;
    private final Environment environment;
    private final Executor coldReads;
    private final Consumer<String> onWaiting;
    private final OwnedThread thread;
    private final AtomicLong fetchedBytes = new AtomicLong();
    private final ReentrantLock lock = new ReentrantLock();

    @GuardedBy("lock")
    private final List<StoreListener> listeners = new ArrayList<>();

    @GuardedBy("lock")
    private @Nullable String http;

    @GuardedBy("lock")
    private ClientQuestions.@Nullable Answerer answerer;

    /** The checkpoint that should replace the store, or null. */
    @GuardedBy("lock")
    private @Nullable IncomingState fetched;

    /** Why the store should be given up, or null. */
    @GuardedBy("lock")
    private @Nullable String givenUp;

    private volatile ClusterNode node;

    /** Why the current node does not accept requests, or null. */
    private volatile @Nullable String trouble;

    private RestartingNode(
            ClusterOptions options,
            Path data,
            StoreOptions sizes,
            Environment environment,
            Executor coldReads,
            Consumer<String> onWaiting)
            throws IOException {
        this.options = options;
        this.addresses = new PeerAddressBook(options.peers(), options.search(environment.random()));
        this.data = data.toAbsolutePath();
        this.sizes = sizes;
        this.environment = environment;
        this.coldReads = coldReads;
        this.onWaiting = onWaiting;
        this.thread = new OwnedThread("varve-node-" + options.node(), this::run);
        this.node = open();
    }

    /**
     * Starts a node; see {@link ClusterNode#start}.
     *
     * @param onWaiting receives, repeatedly, which nodes this one waits for while it has no store
     * @throws StoreException if the store cannot be opened
     * @throws IOException if the node cannot listen or take part, or if the store belongs to another node
     */
    @SuppressWarnings("exports") // Environment is exported to the modules that use this package.
    public static RestartingNode start(
            ClusterOptions options,
            Path data,
            StoreOptions sizes,
            Environment environment,
            Executor coldReads,
            Consumer<String> onWaiting)
            throws IOException {
        RestartingNode lasting = new RestartingNode(options, data, sizes, environment, coldReads, onWaiting);
        lasting.thread.start();
        return lasting;
    }

    /** Starts the node with the store in its directory. Gives up a damaged store if the options allow it. */
    private ClusterNode open() throws IOException {
        try {
            return startNode();
        } catch (IOException | StoreException e) {
            if (!options.rebuild() || !isDamage(e)) {
                throw e;
            }
            renew(String.valueOf(e.getMessage()));
            return startNode();
        }
    }

    private ClusterNode startNode() throws IOException {
        return ClusterNode.start(
                options,
                addresses,
                data,
                sizes,
                environment,
                coldReads,
                this::fetched,
                this::failed,
                fetchedBytes,
                onWaiting);
    }

    /** Called when the node has failed because of damage in the log. */
    private @Nullable String failed(String why) {
        return options.rebuild() ? rebuild(why) : "start it with --rebuild";
    }

    private static boolean isDamage(Exception failure) {
        return switch (failure) {
            case StoreException e ->
                e.kind() == Kind.CORRUPTION
                        && !(e.getCause() instanceof CorruptionException damage && damage.isUnreadable());
            case CorruptionException ignored -> true; // The vote file is damaged.
            case NoSuchFileException ignored -> true; // The vote file is missing.
            default -> false;
        };
    }

    /** Replaces the store by that of a new member, but only once a node of the cluster has answered. */
    private void renew(String reason) throws IOException {
        logger.warn("giving up the store in {}; its node joins as a new member: {}", data, reason);
        try (ClusterDiscovery search =
                ClusterNode.search(options.joining(), addresses, environment, thread::isStopping, onWaiting)) {
            // Does not listen: this node belongs to a cluster, and must not tell a founder otherwise.
            StoreDirectory.renew(environment, data, search::search);
        }
    }

    /**
     * Gives up the store, and fetches all data from the leader as a new member of the cluster. For a store that is too
     * damaged to be repaired. Returns at once; the work continues in the background.
     *
     * @param why the reason, for the log
     * @return null if the node will be rebuilt; otherwise why it must not be
     */
    public @Nullable String rebuild(String why) {
        String refusal = node.indispensable();
        if (refusal != null) {
            return refusal;
        }
        lock.lock();
        try {
            givenUp = why;
        } finally {
            lock.unlock();
        }
        thread.wake();
        return null;
    }

    private void fetched(IncomingState checkpoint) {
        lock.lock();
        try {
            fetched = checkpoint;
        } finally {
            lock.unlock();
        }
        thread.wake();
    }

    private void run() {
        while (!thread.isStopping()) {
            IncomingState checkpoint;
            String why;
            lock.lock();
            try {
                checkpoint = fetched;
                why = givenUp;
                fetched = null;
                givenUp = null;
            } finally {
                lock.unlock();
            }
            if (checkpoint == null && why == null) {
                thread.await(Long.MAX_VALUE);
                continue;
            }
            trouble = why == null
                    ? "the node is restarting with a checkpoint of the leader, which takes a moment"
                    : "the node is being rebuilt: " + why;
            ClusterNode before = node;
            before.close();
            if (why == null && checkpoint != null) {
                install(before, checkpoint);
            }
            reopen(why);
        }
    }

    @SuppressWarnings("CatchingUnchecked") // After any error the node continues with its directory.
    private static void install(ClusterNode before, IncomingState checkpoint) {
        try {
            if (before.isCoveredBy(checkpoint.contents())) {
                logger.info(
                        "replacing the store with the checkpoint at entry {}",
                        checkpoint.contents().index());
                checkpoint.install();
            } else {
                logger.info("the log is newer than the checkpoint, which is no longer needed");
            }
        } catch (IOException | RuntimeException e) {
            logger.error("cannot replace the store with the checkpoint", e);
        }
    }

    /**
     * Starts the node again. Retries until it starts or this object is closed.
     *
     * @param why the reason to give up the store first, or null
     */
    @SuppressWarnings("CatchingUnchecked") // No caller could handle the failure of the only node.
    private void reopen(@Nullable String why) {
        String reason = why;
        do {
            try {
                if (reason != null) {
                    renew(reason);
                    reason = null;
                }
                begin(open());
                return;
            } catch (IOException | RuntimeException | Error e) { // For example, too little memory or too few threads.
                trouble = "the node cannot be started again: " + e.getMessage();
                logger.error("the node cannot be started again; retrying in a second", e);
            }
        } while (thread.pause(RETRY_NANOS));
    }

    /** Directs requests to a new node. */
    private void begin(ClusterNode next) {
        lock.lock();
        try {
            listeners.forEach(next.store()::addListener);
            if (http != null) {
                next.advertise(http);
            }
            if (answerer != null) {
                next.answerBy(answerer);
            }
            node = next;
            trouble = null;
        } finally {
            lock.unlock();
        }
    }

    /** Returns the number of bytes of checkpoints received over the network. */
    public long fetchedBytes() {
        return fetchedBytes.get();
    }

    private @Nullable StoreException unusable() {
        String words = trouble;
        return words == null ? null : new StoreException(Kind.NO_LEADER, words);
    }

    @Override
    public Store store() {
        return node.store();
    }

    @Override
    public void addListener(StoreListener listener) {
        lock.lock();
        try {
            listeners.add(listener);
            node.store().addListener(listener);
        } finally {
            lock.unlock();
        }
    }

    @Override
    public void submit(Command command, Durability durability, long deadlineNanos, Consumer<Outcome> callback) {
        StoreException refusal = unusable();
        if (refusal == null) {
            node.submit(command, durability, deadlineNanos, callback);
        } else {
            callback.accept(new Outcome.Failed(refusal));
        }
    }

    @Override
    public OverdueKeys overdue() {
        return node.overdue();
    }

    @Override
    public void awaitTime(long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        ifUsable(callback, () -> node.awaitTime(deadlineNanos, callback));
    }

    @Override
    public boolean isCurrent(Consistency consistency) {
        return trouble == null && node.isCurrent(consistency);
    }

    /** Sends a request to the node, or tells the callback why the node does not accept any. */
    private void ifUsable(Consumer<@Nullable StoreException> callback, Runnable request) {
        StoreException refusal = unusable();
        if (refusal == null) {
            request.run();
        } else {
            callback.accept(refusal);
        }
    }

    @Override
    public void awaitCurrent(Consistency consistency, long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        ifUsable(callback, () -> node.awaitCurrent(consistency, deadlineNanos, callback));
    }

    @Override
    public void change(
            MemberChange change,
            @Nullable String name,
            Sender sender,
            long deadlineNanos,
            Consumer<@Nullable StoreException> callback) {
        ifUsable(callback, () -> node.change(change, name, sender, deadlineNanos, callback));
    }

    @Override
    public void requireLevel(int level, long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        ifUsable(callback, () -> node.requireLevel(level, deadlineNanos, callback));
    }

    @Override
    public Lookup readElsewhere(byte[] key, long leastRevision, StoreException damage) {
        return node.readElsewhere(key, leastRevision, damage);
    }

    @Override
    public void compare(Comparing callback) {
        ifUsable(refusal -> callback.compared(null, refusal), () -> node.compare(callback));
    }

    @Override
    public @Nullable ReplicaDigests lastCompared() {
        return node.lastCompared();
    }

    @Override
    public void stepAside() {
        node.stepAside();
    }

    @Override
    public void awaitRevision(long revision, long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        ifUsable(callback, () -> node.awaitRevision(revision, deadlineNanos, callback));
    }

    @Override
    public void countApplied(long revision, int wanted, long deadlineNanos, IntConsumer callback) {
        node.countApplied(revision, wanted, deadlineNanos, callback);
    }

    @Override
    public ScanCursors cursors() {
        return node.cursors();
    }

    @Override
    public ServedUsers users() {
        return node.users();
    }

    @Override
    public long lag() {
        return node.lag();
    }

    @Override
    public Durability durability(Durability asked) {
        return node.durability(asked);
    }

    @Override
    public @Nullable String leader() {
        return node.leader();
    }

    @Override
    public void answerBy(ClientQuestions.Answerer own) {
        lock.lock();
        try {
            answerer = own;
            node.answerBy(own);
        } finally {
            lock.unlock();
        }
    }

    @Override
    public CompletableFuture<Map<String, byte[]>> askOthers(byte[] question) {
        return node.askOthers(question);
    }

    @Override
    public void advertise(String httpAddress) {
        lock.lock();
        try {
            http = httpAddress;
            node.advertise(httpAddress);
        } finally {
            lock.unlock();
        }
    }

    @Override
    public @Nullable String unready() {
        String words = trouble;
        return words == null ? node.unready() : words;
    }

    @Override
    public GroupWaits groupWaits(long fromNanos, long toNanos) {
        return node.groupWaits(fromNanos, toNanos);
    }

    @Override
    public SequencerStats sequencerStats() {
        return node.sequencerStats();
    }

    @Override
    public ClusterView view() {
        return node.view();
    }

    @Override
    public void close() {
        thread.stop();
        thread.join();
        node.close();
    }
}
