package dev.varve.storage.versions;

import dev.varve.storage.io.Ticker;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The registered revisions: those that snapshots and cursors read. Flushes and compactions keep the versions that these
 * revisions see. A revision that is older than a limit, and is not the current one, expires. Then its versions may be
 * dropped, and {@link #requireKept} fails after each read. Thread-safe.
 */
public final class SnapshotRegistry {

    private final Ticker ticker;
    private final long ageNanos;
    private final TreeMap<Long, Held> readers = new TreeMap<>();

    /** The readers of one revision. Guarded by the registry. */
    private static final class Held {
        private int count;

        /** When the revision was last registered as a current one. */
        private long sinceNanos;

        /** The name of the thread that did so. */
        private String thread = "";

        private boolean expired;
    }

    /** @param ageNanos the age at which a revision expires */
    public SnapshotRegistry(Ticker ticker, long ageNanos) {
        this.ticker = ticker;
        this.ageNanos = ageNanos;
    }

    /** Registers the current revision, which {@code current} returns. */
    public synchronized long register(LongSupplier current) {
        long revision = current.getAsLong();
        add(revision);
        return revision;
    }

    private void add(long revision) {
        Held held = readers.computeIfAbsent(revision, r -> new Held());
        held.count++;
        held.sinceNanos = ticker.nanos();
        held.thread = Thread.currentThread().getName();
    }

    /**
     * Registers a revision that is visible now or will be later. Merges keep all entries that are not visible yet, so
     * they keep what this revision will see.
     *
     * @return false if a newer revision is visible, so that entries may be gone
     */
    public synchronized boolean registerAhead(long revision, LongSupplier current) {
        add(revision);
        if (current.getAsLong() > revision) {
            release(revision);
            return false;
        }
        return true;
    }

    /** Registers another reader of a registered revision. The revision does not become younger. */
    public synchronized void registerAgain(long revision) {
        Held held = readers.get(revision);
        if (held == null) {
            throw new IllegalStateException("the snapshot of revision " + revision + " has been closed");
        }
        held.count++;
    }

    public synchronized void release(long revision) {
        Held held = readers.get(revision);
        if (held != null && --held.count == 0) {
            readers.remove(revision);
        }
    }

    /** Must be called after each read, before its result is used. */
    public synchronized void requireKept(long revision) throws SnapshotExpiredException {
        Held held = readers.get(revision);
        if (held != null && held.expired) {
            throw new SnapshotExpiredException(revision, TimeUnit.NANOSECONDS.toSeconds(ageNanos));
        }
    }

    /**
     * The registered revisions and the current one, ascending: those that a flush must keep readable. Older revisions
     * than the limit expire first, unless they are current.
     */
    synchronized long[] revisions(LongSupplier current) {
        long now = current.getAsLong();
        expire(now);
        TreeSet<Long> kept = new TreeSet<>();
        kept.add(now);
        readers.forEach((revision, held) -> {
            if (!held.expired) {
                kept.add(revision);
            }
        });
        return kept.stream().mapToLong(Long::longValue).toArray();
    }

    /**
     * The lowest registered revision, or {@link Long#MAX_VALUE}. Older revisions than the limit expire first, unless
     * they are current.
     */
    public synchronized long oldest(LongSupplier current) {
        expire(current.getAsLong());
        return readers.entrySet().stream()
                .filter(each -> !each.getValue().expired)
                .mapToLong(Map.Entry::getKey)
                .findFirst()
                .orElse(Long.MAX_VALUE);
    }

    /** The oldest revision before the current one that has not expired; null if there is none. Expires nothing. */
    public synchronized @Nullable OldestReader oldestReader(long current) {
        for (Map.Entry<Long, Held> each : readers.headMap(current).entrySet()) {
            Held held = each.getValue();
            if (!held.expired) {
                return new OldestReader(each.getKey(), ticker.nanos() - held.sinceNanos, held.count, held.thread);
            }
        }
        return null;
    }

    private void expire(long current) {
        long now = ticker.nanos();
        readers.headMap(current).values().forEach(held -> held.expired |= now - held.sinceNanos > ageNanos);
    }

    /** The number of readers. */
    public synchronized int size() {
        return readers.values().stream().mapToInt(held -> held.count).sum();
    }
}
