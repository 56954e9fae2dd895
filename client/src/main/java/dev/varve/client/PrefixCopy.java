package dev.varve.client;

import java.util.Arrays;
import java.util.Collections;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentSkipListMap;
import org.jspecify.annotations.Nullable;

/**
 * A copy of all entries with a prefix, in memory. It follows the changes on the servers, usually within milliseconds,
 * and catches up by itself after an interruption. Meanwhile it keeps its entries, {@link #isConnected} is false, and a
 * warning is logged if no server answers. Thread-safe. Close it.
 */
public final class PrefixCopy implements AutoCloseable {

    private static final System.Logger logger = System.getLogger(PrefixCopy.class.getName());

    private final VarveClient client;
    private final Transport transport;
    private final byte[] prefix;
    private final ConcurrentSkipListMap<byte[], byte[]> entries = new ConcurrentSkipListMap<>(Arrays::compareUnsigned);
    private final Thread follower = Thread.ofVirtual().name("varve-copy").unstarted(this::follow);

    /** The copy has all changes up to this revision. Only one thread at a time uses it. */
    private String revision = "";

    /** The last watch; null until the first one has started. */
    private volatile @Nullable Watch watch;

    /** Why the copy no longer follows the changes; null while it does. */
    private volatile @Nullable RuntimeException failure;

    private volatile boolean closed;

    PrefixCopy(VarveClient client, Transport transport, byte[] prefix) {
        this.client = client;
        this.transport = transport;
        this.prefix = prefix.clone();
    }

    /** Reads all entries, and then follows their changes. */
    PrefixCopy start() {
        load();
        follower.start();
        return this;
    }

    /**
     * Returns the entries, in the order of the unsigned bytes of their keys. The map follows the changes while it is in
     * use. A batch may be visible in part for a moment. Call this method for each use, since only the call fails when
     * the copy has ended.
     *
     * @throws RefusedException if the user may not read the keys any more
     * @throws UnreachableException if the client is closed
     */
    public NavigableMap<byte[], byte[]> entries() {
        transport.requireOpen();
        RuntimeException why = failure;
        if (why != null) {
            throw why;
        }
        return Collections.unmodifiableNavigableMap(entries);
    }

    /** Returns whether a server sends the changes now. If not, the entries may be out of date. */
    public boolean isConnected() {
        Watch last = watch;
        return !closed && last != null && last.isConnected();
    }

    /** Replaces the entries. The copy is never empty in between. */
    private void load() {
        NavigableSet<byte[]> gone = new TreeSet<>(entries.keySet());
        try (RangeReader reader = client.entries(RangeQuery.prefix(prefix))) {
            for (Entry entry = reader.nextEntry(); entry != null; entry = reader.nextEntry()) {
                entries.put(entry.key(), entry.value());
                gone.remove(entry.key());
            }
            gone.forEach(entries::remove);
            revision = reader.revision();
        }
    }

    private void follow() {
        try {
            followUntilClosed();
        } catch (RuntimeException | Error e) { // Also a lack of memory: the entries must not pass for current ones.
            if (!closed) {
                failure = e instanceof RuntimeException known ? known : new IllegalStateException("The copy ended.", e);
            }
        }
    }

    private void followUntilClosed() {
        boolean lost = false;
        int failures = 0;
        while (!closed && !transport.isClosed()) {
            try {
                if (lost) {
                    load();
                    lost = false;
                    failures = 0;
                }
                applyChanges();
            } catch (PositionLostException e) {
                lost = true;
            } catch (VarveException e) {
                if (e instanceof RefusedException refusal && (watch == null || !ErrorResponses.isNoRoute(refusal))) {
                    throw e;
                }
                if (failures == 0 && !closed && !transport.isClosed()) {
                    logger.log(System.Logger.Level.WARNING, "The copy may be out of date. " + e.getMessage());
                }
                transport.pauseAfter(e, failures++, () -> closed);
            }
        }
    }

    /** Applies changes until the copy is closed. */
    private void applyChanges() {
        try (Watch started = client.watch(prefix, revision)) {
            watch = started;
            for (Changes next = started.next(); next != null; next = started.next()) {
                next.changes().forEach(change -> change.applyTo(entries));
                revision = next.revision();
            }
        }
    }

    /** Ends the copy. */
    @Override
    public void close() {
        closed = true;
        follower.interrupt();
    }
}
