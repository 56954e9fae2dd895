package dev.varve.backup.tasks;

import dev.varve.backup.format.BackupException;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.repository.Repository;
import dev.varve.storage.io.OwnedThread;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Keeps backups and prunes apart. Each writes its lock, lists all locks, and backs off if it finds one of the other
 * kind. Of two that start together, at least one sees the other. Commands that create a repository exclude each other
 * in the same way. A listing counts only if it shows the command's own lock, so a stale one does no harm. Thread-safe.
 *
 * <p>A lock is void ten minutes after it was written, by the repository's clock. Its owner gives up after five.
 */
final class RepositoryLock implements AutoCloseable {

    private static final Duration RENEW = Duration.ofMinutes(1);
    private static final Duration GIVE_UP = Duration.ofMinutes(5);
    private static final Duration VOID = Duration.ofMinutes(10);
    private static final Duration RETRY = Duration.ofSeconds(10);
    private static final String BACKUP = "backup";
    private static final String PRUNE = "prune";
    private static final String CREATION = Repository.CREATION_LOCK;
    private static final int LIST_ATTEMPTS = 5;
    private static final Duration LIST_RETRY = Duration.ofSeconds(1);
    private static final Pattern NAME = Pattern.compile("(" + BACKUP + "|" + PRUNE + "|" + CREATION + ")-[0-9a-f]{16}");

    private final Repository repository;
    private final TaskContext context;
    private final String kind;
    private final String folder;
    private final String name;

    /** Renews the lock while its owner waits for a slow call. */
    private final OwnedThread renewer = new OwnedThread("varve-backup-lock", this::renewUntilClosed);

    /** The elapsed time before the last successful write, and before the last attempt. Guarded by this. */
    private Duration written = Duration.ZERO;

    private Duration tried = Duration.ZERO;
    private Instant acquired = Instant.EPOCH;
    private List<Repository.Listed> seen = List.of();

    private RepositoryLock(Repository repository, TaskContext context, String kind) {
        this.repository = repository;
        this.context = context;
        this.kind = kind;
        // In the top folder, the listing that shows the locks also shows the marker.
        this.folder = kind.equals(CREATION) ? "" : Repository.LOCKS;
        this.name = newName(folder);
    }

    private String newName(String in) {
        return (in.isEmpty() ? "" : in + "/") + kind + "-" + context.randomId();
    }

    /** Locks for creating the repository. Returns null if another command does that. */
    static @Nullable RepositoryLock tryForCreation(Repository repository, TaskContext context) throws IOException {
        RepositoryLock lock = new RepositoryLock(repository, context, CREATION);
        return lock.tryAcquire() ? lock : null;
    }

    /** Locks for a backup. Waits until no prune runs. */
    static RepositoryLock forBackup(Repository repository, TaskContext context) throws IOException {
        for (boolean first = true; ; first = false) {
            // Each attempt has a new name, because a stale listing could show the lock of an earlier one.
            RepositoryLock lock = new RepositoryLock(repository, context, BACKUP);
            if (lock.tryAcquire()) {
                return lock;
            }
            if (first) {
                context.progress()
                        .note("Waiting for a prune to end. The lock of a killed prune is void after ten minutes.");
            }
            context.pause().sleep(RETRY);
        }
    }

    /** Locks for a prune. Fails if a backup runs, which can take hours. */
    static RepositoryLock forPrune(Repository repository, TaskContext context) throws IOException {
        RepositoryLock lock = new RepositoryLock(repository, context, PRUNE);
        if (!lock.tryAcquire()) {
            throw backupIsRunning();
        }
        return lock;
    }

    /** Fails if a backup holds a lock. For a prune that cannot write its own, and so cannot keep backups out. */
    static void requireNoBackup(Repository repository, Instant now) throws IOException {
        for (Repository.Listed lock : repository.list(Repository.LOCKS)) {
            if (isLock(lock) && lock.simpleName().startsWith(BACKUP) && !isVoid(lock, now)) {
                throw backupIsRunning();
            }
        }
    }

    private static IOException backupIsRunning() {
        return new IOException("A backup is running, so the prune has stopped. Prune when it has ended. The lock of a"
                + " killed backup is void after ten minutes.");
    }

    private static boolean isLock(Repository.Listed object) {
        return NAME.matcher(object.simpleName()).matches();
    }

    private static boolean isVoid(Repository.Listed lock, Instant now) {
        return lock.modified().plus(VOID).isBefore(now);
    }

    private synchronized boolean tryAcquire() throws IOException {
        boolean free = false;
        try {
            writeFirst();
            free = isFree();
        } finally {
            if (free) {
                renewer.start();
            } else {
                context.release("the lock " + name, () -> repository.delete(name));
            }
        }
        return free;
    }

    private void writeFirst() throws IOException {
        try {
            write();
        } catch (IOException e) {
            Pause.checkInterrupt();
            if (!kind.equals(PRUNE)) {
                throw e;
            }
            throw new IOException(
                    "The prune cannot write its lock. " + TaskContext.sentence(e) + " If the repository is full, stop"
                            + " all backups to it, and run 'varve backup prune' with --no-lock.",
                    e);
        }
    }

    private boolean isFree() throws IOException {
        seen = listWith(folder, name);
        acquired = seen.stream()
                .filter(lock -> lock.name().equals(name))
                .findAny()
                .orElseThrow()
                .modified();
        return removeVoid(seen).stream()
                .allMatch(lock -> kind.equals(CREATION)
                        ? lock.name().equals(name)
                        : lock.simpleName().startsWith(kind));
    }

    /** Deletes the void locks of a listing, and returns the other locks. */
    private List<Repository.Listed> removeVoid(List<Repository.Listed> listing) {
        List<Repository.Listed> live = new ArrayList<>();
        for (Repository.Listed lock : listing) {
            if (isLock(lock) && isVoid(lock, acquired)) {
                context.release("the void lock " + lock.name(), () -> repository.delete(lock.name()));
            } else if (isLock(lock)) {
                live.add(lock);
            }
        }
        return live;
    }

    /** Lists a folder until the listing shows an object that was just written. */
    private List<Repository.Listed> listWith(String in, String object) throws IOException {
        for (int attempt = 1; attempt <= LIST_ATTEMPTS; attempt++) {
            List<Repository.Listed> listing = repository.list(in);
            keep(); // After a long stall, another command may have deleted the object as void.
            if (listing.stream().anyMatch(each -> each.name().equals(object))) {
                return listing;
            }
            context.pause().sleep(LIST_RETRY);
        }
        throw new BackupException("The repository " + repository.location()
                + " does not list an object that was just written. Varve needs consistent listings.");
    }

    /** Returns a listing that is not older than the lock. An empty object in the folder proves that. */
    synchronized List<Repository.Listed> listCurrent(String in) throws IOException {
        String proof = newName(in);
        try {
            repository.put(proof, out -> {});
            List<Repository.Listed> listing = listWith(in, proof);
            var _ = removeVoid(listing);
            return listing;
        } finally {
            context.release("the lock " + proof, () -> repository.delete(proof));
        }
    }

    /** True if the lock's folder had an object at the time of locking. */
    synchronized boolean saw(String object) {
        return seen.stream().anyMatch(each -> each.name().equals(object));
    }

    private void write() throws IOException {
        Duration before = context.elapsed();
        tried = before;
        repository.put(name, out -> {}); // It has no bytes, so that a prune can lock a full disk.
        // A write that took very long may have replaced a lock that was already void.
        if (written.isZero() || !context.hasPassed(GIVE_UP, written)) {
            written = before;
        }
    }

    /** Returns the repository's clock at the time of locking. */
    synchronized Instant acquired() {
        return acquired;
    }

    /**
     * Rewrites the lock if that is due. The owner calls it often, and right before each step that relies on the lock.
     *
     * @throws IOException if the lock is lost, or the thread is interrupted
     */
    synchronized void keep() throws IOException {
        Pause.checkInterrupt();
        IOException failure = null;
        if (context.hasPassed(RENEW, written)
                && !context.hasPassed(GIVE_UP, written)
                && context.hasPassed(RETRY, tried)) {
            try {
                write();
            } catch (IOException e) {
                failure = e;
            }
        }
        if (context.hasPassed(GIVE_UP, written)) {
            throw new IOException(
                    "The " + (kind.equals(PRUNE) ? PRUNE : BACKUP)
                            + " could not rewrite its lock for five minutes, and has stopped. Repeat it.",
                    failure);
        }
    }

    private void renewUntilClosed() {
        try {
            while (renewer.pause(RETRY.toNanos())) {
                keep();
            }
        } catch (IOException e) {
            // The owner gets the same error from its next call.
        }
    }

    @Override
    public void close() {
        renewer.stop();
        renewer.join();
        context.release("the lock " + name, () -> repository.delete(name));
    }
}
