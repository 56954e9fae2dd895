package dev.varve.replication.raft;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.storage.files.ProgressFile;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SequencedMap;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Remembers the last entry that each member of a group has applied, this one included. An applied entry is committed,
 * and is on that member's disk. So a member whose log ends earlier runs on an old copy of its files. It has forgotten
 * entries that it has confirmed, and its vote could elect a leader that lacks them.
 *
 * <p>The indexes are saved once a minute and at the stop. An older index only detects fewer copies, so a failure of the
 * file stops nothing. Thread-safe; only {@link #save} and {@link #close} wait for the disk.
 */
public final class KnownProgress {

    private static final Logger logger = LoggerFactory.getLogger(KnownProgress.class);
    private static final long SAVE_NANOS = TimeUnit.MINUTES.toNanos(1);

    private final Environment environment;
    private final Path directory;

    /** By {@link #key}. The member that was heard of last comes last. */
    @GuardedBy("this")
    private final SequencedMap<Long, Long> indexes = new LinkedHashMap<>();

    /** The members whose old copy was logged. */
    @GuardedBy("this")
    private final Set<Long> reported = new HashSet<>();

    @GuardedBy("this")
    private boolean changed;

    @GuardedBy("this")
    private long savedNanos;

    private final ReentrantLock saving = new ReentrantLock();

    @GuardedBy("saving")
    private boolean closed;

    /** Reads the file in the directory of a store. */
    KnownProgress(Environment environment, Path directory) {
        this.environment = environment;
        this.directory = directory;
        this.savedNanos = environment.ticker().nanos();
        try {
            indexes.putAll(ProgressFile.read(environment.files(), directory));
        } catch (IOException e) {
            logger.warn("cannot read the progress of the members in {}; it is learned again", directory, e);
        }
    }

    /** The number of a member is random, so the hash of its id tells it from all others. */
    private static long key(String member) {
        return member.hashCode();
    }

    /** Notes that a member has applied an entry. */
    public synchronized void applied(String member, long index) {
        long key = key(member);
        long known = indexes.getOrDefault(key, 0L);
        if (index > known) {
            changed = true;
            reported.remove(key);
            indexes.putLast(key, index);
            if (indexes.size() > ProgressFile.MEMBERS_MAX) {
                reported.remove(indexes.pollFirstEntry().getKey());
            }
        }
    }

    /** Returns the last entry that a member is known to have applied, or 0. */
    public synchronized long index(String member) {
        return indexes.getOrDefault(key(member), 0L);
    }

    /** Returns whether a member whose log ends at an index runs on an old copy of its files. Logs that once. */
    synchronized boolean isOldCopy(String member, long lastIndex) {
        long known = index(member);
        if (lastIndex < known && reported.add(key(member))) {
            logger.warn(
                    "member {} of the store in {} runs on an old copy of its files: it had entry {}, but its log ends"
                            + " at entry {}. Its vote does not count until a leader has sent it the rest. Start the other"
                            + " nodes. If they are lost for good, stop that member, and recover as from a lost majority",
                    member,
                    directory,
                    known,
                    lastIndex);
        }
        return lastIndex < known;
    }

    /** Returns whether the caller must {@link #save} now. */
    synchronized boolean isSaveDue() {
        long now = environment.ticker().nanos();
        boolean due = changed && now - savedNanos >= SAVE_NANOS;
        savedNanos = due ? now : savedNanos;
        return due;
    }

    /** Writes the file if it is outdated, unless another call does that. */
    void save() {
        if (saving.tryLock()) {
            try {
                write();
            } finally {
                saving.unlock();
            }
        }
    }

    @GuardedBy("saving")
    private void write() {
        Map<Long, Long> now;
        synchronized (this) {
            if (closed || !changed) {
                return;
            }
            changed = false;
            now = new LinkedHashMap<>(indexes);
        }
        try {
            ProgressFile.write(environment.files(), directory, now);
        } catch (IOException e) {
            logger.debug("cannot save the progress of the members in {}", directory, e);
            synchronized (this) {
                changed = true;
            }
        }
    }

    /** Leaves the directory alone from now on. */
    void close(boolean saves) {
        saving.lock();
        try {
            if (saves) {
                write();
            }
            closed = true;
        } finally {
            saving.unlock();
        }
    }
}
