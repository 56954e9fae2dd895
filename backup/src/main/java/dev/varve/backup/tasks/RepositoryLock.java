package dev.varve.backup.tasks;

import dev.varve.backup.format.BackupException;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.repository.Repository;
import dev.varve.storage.io.OwnedThread;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.regex.Pattern;

/**
 * Keeps backups and prunes apart. Each writes its lock, lists all locks, and backs off if it finds one of the other
 * kind. Of two that start together, at least one sees the other. Thread-safe.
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
    private static final Pattern NAME = Pattern.compile("(" + BACKUP + "|" + PRUNE + ")-[0-9a-f]{16}");

    private final Repository repository;
    private final TaskContext context;
    private final String kind;
    private final String name;

    /** Renews the lock while its owner waits for a slow call. */
    private final OwnedThread renewer = new OwnedThread("varve-backup-lock", this::renewUntilClosed);

    /** The elapsed time before the last successful write, and before the last attempt. Guarded by this. */
    private Duration written = Duration.ZERO;

    private Duration tried = Duration.ZERO;
    private Instant acquired = Instant.EPOCH;

    private RepositoryLock(Repository repository, TaskContext context, String kind) {
        this.repository = repository;
        this.context = context;
        this.kind = kind;
        this.name = Repository.LOCKS + "/" + kind + "-" + context.randomId();
    }

    /** Locks for a backup. Waits until no prune runs. */
    static RepositoryLock forBackup(Repository repository, TaskContext context) throws IOException {
        RepositoryLock lock = new RepositoryLock(repository, context, BACKUP);
        for (boolean first = true; !lock.tryAcquire(); first = false) {
            if (first) {
                context.progress()
                        .note("Waiting for a prune to end. The lock of a killed prune is void after ten minutes.");
            }
            context.pause().sleep(RETRY);
        }
        return lock;
    }

    /** Locks for a prune. Fails if a backup runs, which can take hours. */
    static RepositoryLock forPrune(Repository repository, TaskContext context) throws IOException {
        RepositoryLock lock = new RepositoryLock(repository, context, PRUNE);
        if (!lock.tryAcquire()) {
            throw new IOException("A backup is running, so nothing was deleted. Prune when it has ended. The lock of a"
                    + " killed backup is void after ten minutes.");
        }
        return lock;
    }

    private synchronized boolean tryAcquire() throws IOException {
        boolean free = false;
        try {
            write();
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

    private boolean isFree() throws IOException {
        List<Repository.Listed> locks = repository.list(Repository.LOCKS);
        keep(); // After a long stall, another command may have deleted this lock as void.
        acquired = locks.stream()
                .filter(lock -> lock.name().equals(name))
                .findAny()
                .orElseThrow(() -> new BackupException("The repository " + repository.location()
                        + " does not list an object that was just written. Varve needs consistent listings."))
                .modified();
        boolean free = true;
        for (Repository.Listed lock : locks) {
            if (!NAME.matcher(lock.simpleName()).matches()) {
                continue;
            }
            if (lock.modified().plus(VOID).isBefore(acquired)) {
                context.release("the void lock " + lock.name(), () -> repository.delete(lock.name()));
            } else if (!lock.simpleName().startsWith(kind)) {
                free = false;
            }
        }
        return free;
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
                    "The " + kind + " could not rewrite its lock for five minutes, and has stopped. Repeat it.",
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
