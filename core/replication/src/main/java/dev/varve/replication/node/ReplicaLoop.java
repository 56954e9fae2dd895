package dev.varve.replication.node;

import dev.varve.replication.members.ClusterOptions;
import dev.varve.storage.StoreException;
import dev.varve.storage.files.IncomingState;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.io.OwnedThread;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps one group's replica on this node running. When a checkpoint has been fetched, it closes the replica, installs
 * the checkpoint, and starts a new replica. It replaces a store that is given up in the same way. Owns its thread.
 * Thread-safe.
 */
@SuppressWarnings("ReferenceEquality") // An order to end a replica means that very object.
public final class ReplicaLoop<R extends ReplicatedStore> {

    private static final Logger logger = LoggerFactory.getLogger(ClusterNode.class);
    private static final long RETRY_SECONDS = 1;

    /** The node goes on without one of its shards, perhaps for days. Then it tries so often to open it. */
    private static final long SHARD_RETRY_SECONDS_MAX = 30;

    private final ClusterOptions options;
    private final Source<R> source;
    private final OwnedThread thread;

    /** Names the replica in messages. */
    private final String subject;

    private final long retrySecondsMax;

    /** The checkpoint that should replace the store, or null. */
    private final AtomicReference<@Nullable IncomingState> fetched = new AtomicReference<>();

    /** Why the store should be rebuilt, or null. */
    private final AtomicReference<@Nullable String> rebuildReason = new AtomicReference<>();

    /** The request to end a replica because of a recovery of its group, or null. */
    private final AtomicReference<@Nullable Ending> ending = new AtomicReference<>();

    /** The last replica that has started. It may be closed. */
    private volatile @Nullable R replica;

    /** Why the last attempt to start a replica has failed; null once one has started. */
    private volatile @Nullable String failure;

    /** What follows the {@linkplain #end end} of a replica. A later constant overrides an earlier one. */
    public enum Sequel {
        /** The store stays closed. */
        NONE,
        /** A copy of the store is saved. The store is then given up, and a new member starts. */
        RENEW,
        /** The store is opened again. */
        REOPEN
    }

    private record Ending(ReplicatedStore replica, Sequel sequel, String why) {}

    /** The steps in which the root and a shard differ. They are called one after the other. */
    public interface Source<R> {

        /** Opens the store in the directory, and starts its replica. */
        R start() throws IOException;

        /** Replaces the closed store by that of a new member. */
        void renew(String reason) throws IOException;

        /** Directs requests to a replica that has started. */
        void began(R replica);
    }

    public ReplicaLoop(ClusterOptions options, int shard, Source<R> source) {
        this.options = options;
        this.source = source;
        this.subject = shard == 0 ? "the node" : "the replica of shard " + shard;
        this.retrySecondsMax = shard == 0 ? RETRY_SECONDS : SHARD_RETRY_SECONDS_MAX;
        this.thread = new OwnedThread(
                (shard == 0 ? "varve-node-" : "varve-shard-" + shard + "-") + options.node(), this::run);
    }

    /** Starts a replica with the store in the directory. Rebuilds a damaged store if the options allow it. */
    R open() throws IOException {
        R next;
        try {
            next = source.start();
        } catch (IOException | StoreException e) {
            if (!options.rebuild() || !isDamage(e)) {
                throw e;
            }
            source.renew(String.valueOf(e.getMessage()));
            next = source.start();
        }
        replica = next;
        failure = null;
        source.began(next);
        return next;
    }

    /** Starts the thread. It opens the first replica, unless {@link #open} has done that. */
    public void start() {
        thread.start();
    }

    /** Returns the last replica that has started, which may be closed by now; null if none has. */
    public @Nullable R replica() {
        return replica;
    }

    /** Returns why no replica can be started, or null. */
    public @Nullable String failure() {
        return failure;
    }

    boolean isStopping() {
        return thread.isStopping();
    }

    private static boolean isDamage(Throwable failure) {
        return switch (failure) {
            case StoreException e ->
                e.kind() == StoreException.Kind.CORRUPTION
                        && !(e.getCause() instanceof CorruptionException damage && damage.isUnreadable());
            case CorruptionException ignored -> true; // The vote file is damaged.
            case NoSuchFileException ignored -> true; // The vote file is missing.
            default -> false;
        };
    }

    /** Called when the replica has failed because of damage in the log. Returns why it is not rebuilt, or null. */
    @Nullable
    String failed(String why) {
        return options.rebuild() ? rebuild(why) : "start it with --rebuild";
    }

    /** See {@link ClusterNode#rebuild}. */
    @Nullable
    String rebuild(String why) {
        R running = replica;
        String refusal =
                running == null ? "it has not started" : running.peers().indispensable();
        if (refusal == null) {
            rebuildReason.set(why);
            thread.wake();
        }
        return refusal;
    }

    /** Closes a replica without a transfer of leadership, unless another one has followed it. Never blocks. */
    public void end(ReplicatedStore meant, Sequel sequel, String why) {
        ending.updateAndGet(before -> before != null && before.replica == meant && before.sequel.compareTo(sequel) > 0
                ? before
                : new Ending(meant, sequel, why));
        thread.wake();
    }

    /** Called with a checkpoint to install, on a thread for which the end of the replica waits. */
    void fetched(IncomingState checkpoint) {
        fetched.set(checkpoint);
        thread.wake();
    }

    private void run() {
        while (!thread.isStopping()) {
            R running = replica;
            if (running == null) {
                reopen(null, null);
                continue;
            }
            Ending end = ending.getAndSet(null);
            if (end != null && end.replica == running) {
                carryOut(end);
                continue;
            }
            String why = rebuildReason.getAndSet(null);
            IncomingState checkpoint = fetched.getAndSet(null);
            if (why != null) {
                running.retire(subject + " is being rebuilt: " + why);
                running.close();
                fetched.set(null); // The old store may have completed a checkpoint meanwhile.
                reopen(why, null);
            } else if (checkpoint != null) {
                running.retire(subject + " is restarting with a checkpoint of the leader, which takes a moment");
                running.close();
                install(running, checkpoint);
                reopen(null, null);
            } else {
                thread.await(Long.MAX_VALUE);
            }
        }
    }

    private void carryOut(Ending end) {
        end.replica.abandon(end.why);
        fetched.set(null);
        rebuildReason.set(null);
        failure = end.sequel == Sequel.NONE ? end.why : null;
        if (end.sequel != Sequel.NONE) {
            boolean renews = end.sequel == Sequel.RENEW;
            reopen(renews ? end.why : null, renews ? end.replica : null);
        }
    }

    @SuppressWarnings("CatchingUnchecked") // After any error the node continues with its directory.
    private void install(R closed, IncomingState checkpoint) {
        try {
            closed.install(checkpoint);
        } catch (IOException | RuntimeException e) {
            logger.error("cannot replace the store with the checkpoint", e);
        }
    }

    /**
     * Starts the next replica. Retries until it starts or the loop is stopped.
     *
     * @param why the reason to give up the store first, or null
     * @param toSave the closed replica whose copy must exist before that, or null
     */
    @SuppressWarnings("CatchingUnchecked") // No caller could handle the failure of the only node.
    private void reopen(@Nullable String why, @Nullable ReplicatedStore toSave) {
        String reason = why;
        ReplicatedStore unsaved = toSave;
        for (long seconds = RETRY_SECONDS; ; seconds = Math.min(2 * seconds, retrySecondsMax)) {
            try {
                if (unsaved != null) {
                    unsaved.saveCopy();
                    unsaved = null;
                }
                if (reason != null) {
                    source.renew(reason);
                    reason = null;
                }
                open();
                return;
            } catch (IOException | RuntimeException | Error e) { // For example, too little memory or too few threads.
                report(e, seconds);
            }
            if (!thread.pause(TimeUnit.SECONDS.toNanos(seconds))) {
                return;
            }
        }
    }

    private void report(Throwable cause, long retrySeconds) {
        R closed = replica;
        String words = subject + " cannot be started" + (closed == null ? "" : " again");
        String remedy = closed == null && !options.rebuild() && isDamage(cause)
                ? ". Start the node with --rebuild to fetch the shard again"
                : "";
        String why = words + ": " + cause.getMessage() + remedy;
        failure = why;
        if (closed != null) {
            closed.retire(why);
        }
        logger.error(
                "{}; retrying in {}{}", words, retrySeconds == 1 ? "a second" : retrySeconds + " s", remedy, cause);
    }

    /** Stops the thread, and joins it. The replica runs on, and is not replaced any more. */
    public void stop() {
        thread.stop();
        thread.join();
    }
}
