package dev.varve.storage.engine;

import dev.varve.storage.files.HeldFiles;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.log.Log;
import java.io.IOException;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The holds of an open store. A hold keeps deleted files on the disk, so the hold of a backup ends when nobody reads it
 * or the disk fills up. All holds end when the store closes. Thread-safe.
 */
final class Holds implements AutoCloseable {

    private static final Logger logger = LoggerFactory.getLogger(Holds.class);

    private static final long IDLE_NANOS = TimeUnit.MINUTES.toNanos(5);

    /** A running backup uses each of its holds at least once a minute. */
    private static final long RUNNING_NANOS = TimeUnit.MINUTES.toNanos(2);

    /** For so long after a backup, a further backup finds the same cold files. */
    private static final long AFTER_BACKUP_NANOS = TimeUnit.MINUTES.toNanos(10);

    private record Hold(HeldFiles files, boolean forBackup) {}

    /** Makes the links of a hold. */
    @FunctionalInterface
    interface Linking {
        HeldFiles link() throws IOException;
    }

    private final Log log;
    private final Ticker ticker;
    private final Map<String, Hold> holds = new ConcurrentHashMap<>();

    /** Held while a hold is made, so that the store does not close meanwhile. */
    private final ReentrantLock lock = new ReentrantLock();

    /** Guarded by the lock. */
    private boolean closed;

    /** When the hold of a backup was last seen; null if there was none. */
    private volatile @Nullable Long backupNanos;

    Holds(Log log, Ticker ticker) {
        this.log = log;
        this.ticker = ticker;
    }

    /** Makes a hold. Ends an earlier hold of the same name. */
    HeldFiles add(String name, boolean forBackup, Linking linking) throws IOException {
        lock.lock();
        try {
            if (closed) {
                throw new IOException("the store is closed");
            }
            if (forBackup && lacksRoom()) {
                throw new IoErrors.DiskFullException(noRoom() + ", and a backup would keep deleted files on it");
            }
            Hold earlier = holds.remove(name);
            if (earlier != null) {
                earlier.files.end("a new hold has replaced it");
            }
            if (forBackup) {
                backupNanos = ticker.nanos();
            }
            HeldFiles files = linking.link();
            holds.put(name, new Hold(files, forBackup));
            return files;
        } finally {
            lock.unlock();
        }
    }

    /**
     * True if files should not be rewritten without need. During a hold the old files would stay on the disk. Soon
     * after a backup the next backup would have to copy everything again.
     */
    boolean keepFiles() {
        Long backup = backupNanos;
        return !holds.isEmpty() || (backup != null && ticker.nanos() - backup < AFTER_BACKUP_NANOS);
    }

    /** True if a backup has a hold, and still uses it. A killed backup leaves its holds behind. */
    boolean hasRunningBackup() {
        return holds.values().stream()
                .anyMatch(hold -> hold.forBackup && !hold.files.hasEnded() && hold.files.idleNanos() < RUNNING_NANOS);
    }

    private boolean lacksRoom() {
        return log.space().isFillingUp();
    }

    private String noRoom() {
        return "the disk has space for less than " + Math.ceilDiv(log.space().leastRoomBytes(), 1 << 20)
                + " MiB of log";
    }

    /** Ends the holds of backups that are unused or fill the disk. To be called about once a second. */
    void look() {
        holds.forEach((name, hold) -> {
            if (hold.forBackup) {
                backupNanos = ticker.nanos();
            }
            if (hold.files.hasEnded()) {
                holds.remove(name, hold);
            } else if (hold.forBackup && hold.files.idleNanos() >= IDLE_NANOS) {
                withdraw(hold, "it was not used for five minutes");
            } else if (hold.forBackup && lacksRoom()) {
                makeRoom(hold);
            }
        });
    }

    /** Under steady overwrites, most of the held files are soon deleted. Those that were sent need not stay. */
    private void makeRoom(Hold hold) {
        try {
            hold.files.releaseFinished();
        } catch (IOException e) {
            logger.warn("cannot remove a held file: {}", e.getMessage());
        }
        if (lacksRoom()) {
            withdraw(hold, noRoom());
        }
    }

    private static void withdraw(Hold hold, String reason) {
        logger.warn("releasing the files of an unfinished backup: {}", reason);
        end(hold, reason);
    }

    private static void end(Hold hold, String reason) {
        try {
            hold.files.end(reason);
        } catch (IOException e) {
            logger.warn("cannot remove held files; they are removed when the store is reopened: {}", e.getMessage());
        }
    }

    /** Waits for a hold that is being made, and ends all holds. */
    @Override
    public void close() {
        lock.lock();
        try {
            closed = true;
            holds.values().forEach(hold -> end(hold, "the store was closed"));
            holds.clear();
        } finally {
            lock.unlock();
        }
    }
}
