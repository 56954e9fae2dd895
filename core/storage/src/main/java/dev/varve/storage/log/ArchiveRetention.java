package dev.varve.storage.log;

import dev.varve.storage.io.Ticker;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Knows which entries archivers still need. An archiver <em>keeps up</em> if it has every entry that is older than a
 * minute. Its next entries stay also on a full disk. So no archiver, whatever it asks, keeps more than a minute of
 * writes on a full disk, or delays by more than a minute the space that deletes free.
 *
 * <p>Thread-safe: all mutable fields are guarded by this.
 */
public final class ArchiveRetention {

    private static final long RECENT_NANOS = TimeUnit.MINUTES.toNanos(1);

    /** An archiver that has not asked for so long is forgotten. */
    private static final long FORGOTTEN_NANOS = TimeUnit.HOURS.toNanos(1);

    private static final int ARCHIVERS_OF_A_USER = 4;

    /** The most log that a member of a group keeps for archivers, when Raft no longer needs it. */
    private static final long MEMBER_BYTES = 1L << 30;

    /** Identifies an entry. Index and term are not enough: a server that was reset to an old copy uses both again. */
    public record Mark(long index, long term, long timeMicros) {}

    /**
     * The last request of an archiver. Requests do not say whose they are, so an archiver is recognized by its user,
     * and by asking for an index that this request has led it to.
     *
     * @param last the last entry that it has
     * @param nextMin the least index of its next request
     * @param nextMax the greatest one
     */
    private record Archiver(String user, Mark last, long nextMin, long nextMax, long nanos) {}

    private record Sample(long nanos, long lastIndex) {}

    private final Ticker ticker;

    /** In the order of their requests. */
    private final List<Archiver> archivers = new ArrayList<>();

    /** The end of the log during the last minute, oldest first. */
    private final Deque<Sample> samples = new ArrayDeque<>();

    /** An archiver keeps up if it has this entry. */
    private long dueIndex;

    /** When this node last heard of an archiver that asks another node; null if that was over a minute ago. */
    private @Nullable Long expectedNanos;

    /** A checkpoint after which the log may begin. An expected archiver may have its entry last. */
    private @Nullable Mark remembered;

    /** Raft has dropped the entries before this index, but the log may still have them; 0 if it has not. */
    private long droppedIndex;

    ArchiveRetention(Ticker ticker) {
        this.ticker = ticker;
    }

    /**
     * Records a request for the entries after a mark.
     *
     * @param lastIndex the last entry that the answer can have
     */
    public synchronized void asked(String user, Mark last, long lastIndex) {
        long index = last.index;
        archivers.reversed().stream()
                .filter(each -> each.user.equals(user) && each.nextMin <= index && index <= each.nextMax)
                .min(Comparator.comparing(each -> each.nextMax != index))
                .ifPresent(archivers::remove);
        add(new Archiver(user, last, index, lastIndex, ticker.nanos()));
    }

    /** Records a request for entries that are gone. The archiver continues at a backup, so later entries must stay. */
    public synchronized void refused(String user, Mark end) {
        if (archivers.stream().noneMatch(each -> each.user.equals(user) && each.nextMax == Long.MAX_VALUE)) {
            add(new Archiver(user, end, 0, Long.MAX_VALUE, ticker.nanos()));
        }
    }

    private void add(Archiver archiver) {
        List<Archiver> own = archivers.stream()
                .filter(each -> each.user.equals(archiver.user))
                .toList();
        if (own.size() >= ARCHIVERS_OF_A_USER) {
            archivers.remove(own.getFirst());
        }
        archivers.add(archiver);
    }

    /** Records that an archiver reads from the leader. It will ask this node after an election. */
    public synchronized void expect() {
        expectedNanos = ticker.nanos();
    }

    /** Keeps no entry before an index for archivers, since the log is damaged there. */
    public synchronized void giveUpBefore(long index) {
        dueIndex = Math.max(dueIndex, index);
    }

    /**
     * Returns the mark of an archiver's last entry, or null. An answer begins with that mark. If the log had to keep
     * the entry for it, an idle store could not delete its segment for as long as an archiver asks.
     */
    public synchronized @Nullable Mark mark(long index) {
        return Stream.concat(archivers.stream().map(Archiver::last), Stream.ofNullable(remembered))
                .filter(mark -> mark.index == index)
                .findAny()
                .orElse(null);
    }

    /** Returns the first entry that any archiver needs, also after a restart; {@link Long#MAX_VALUE} if none does. */
    synchronized long firstOfAll() {
        return archivers.stream().mapToLong(each -> each.last.index).min().orElse(Long.MAX_VALUE);
    }

    /** Returns the first entry that an archiver needs that keeps up; {@link Long#MAX_VALUE} if none does. */
    synchronized long firstOfThoseThatKeepUp() {
        long first = Long.MAX_VALUE;
        if (expectedNanos != null) {
            first = remembered != null && remembered.index == dueIndex ? dueIndex + 1 : dueIndex;
        }
        for (Archiver archiver : archivers) {
            if (archiver.last.index >= dueIndex) {
                first = Math.min(first, archiver.last.index + 1);
            }
        }
        return first;
    }

    /** Truncates the log of a member as Raft has decided. What archivers need goes later, in {@link #look}. */
    public void truncate(Log log, long firstIndexKept) {
        synchronized (this) {
            droppedIndex = Math.max(droppedIndex, firstIndexKept);
        }
        truncate(log);
    }

    private void truncate(Log log) {
        long dropped;
        long needed;
        synchronized (this) {
            dropped = droppedIndex;
            needed = firstOfThoseThatKeepUp();
            droppedIndex = needed >= dropped ? 0 : dropped;
        }
        if (dropped > 0) {
            log.truncatePrefix(
                    needed >= dropped ? dropped : Math.clamp(log.firstOfLast(MEMBER_BYTES), needed, dropped));
        }
    }

    /** True if the log keeps entries for an archiver that Raft has dropped. */
    public synchronized boolean delaysTruncation() {
        return droppedIndex > 0;
    }

    /**
     * Lets time pass. To be called about once a second.
     *
     * @param checkpoint the last entry that the tables hold
     */
    public void look(Log log, Mark checkpoint) {
        synchronized (this) {
            long now = ticker.nanos();
            while (!samples.isEmpty() && now - samples.getFirst().nanos >= RECENT_NANOS) {
                dueIndex = Math.max(dueIndex, samples.removeFirst().lastIndex);
            }
            samples.addLast(new Sample(now, log.lastIndex()));
            archivers.removeIf(each -> now - each.nanos >= FORGOTTEN_NANOS || each.last.index + 1 < log.firstIndex());
            if (expectedNanos != null && now - expectedNanos >= RECENT_NANOS) {
                expectedNanos = null;
            }
            if (checkpoint.index == dueIndex || checkpoint.index + 1 == log.firstIndex()) {
                remembered = checkpoint;
            }
        }
        truncate(log);
    }
}
