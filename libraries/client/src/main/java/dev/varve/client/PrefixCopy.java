package dev.varve.client;

import dev.varve.protocol.ErrorCode;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A copy of all strings with a prefix, in memory. It follows the changes on the servers, usually within milliseconds,
 * and catches up by itself after an interruption. Meanwhile it keeps its entries, {@link #isConnected} is false, and a
 * warning is logged if no server answers. Thread-safe. Close it.
 *
 * <p>A watch has only the size of a large string, so the copy then reads that key. The value may be newer than the rest
 * of the copy. The key ignores changes until the watch has caught up, so it never goes back to an older value.
 */
public final class PrefixCopy implements AutoCloseable {

    private static final System.Logger logger = System.getLogger(PrefixCopy.class.getName());

    private static final Pattern REVISION = Pattern.compile("[0-9a-f]+-([0-9]{1,18})");

    private final VarveClient client;
    private final Transport transport;
    private final byte[] prefix;
    private final ConcurrentSkipListMap<byte[], byte[]> entries = new ConcurrentSkipListMap<>(Arrays::compareUnsigned);
    private final Thread follower = Thread.ofVirtual().name("varve-copy").unstarted(this::follow);

    /** The copy has all changes up to this revision. Only one thread at a time uses it. */
    private String revision = "";

    /** The revisions of the large strings that were read ahead of the watch. Used like {@link #revision}. */
    private final NavigableMap<byte[], Long> ahead = new TreeMap<>(Arrays::compareUnsigned);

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
        ahead.clear();
        List<byte[]> large = new ArrayList<>();
        try (RangeReader reader = client.entriesWithTypes(RangeQuery.prefix(prefix))) {
            for (Listed listed = reader.nextListed(); listed != null; listed = reader.nextListed()) {
                if (listed instanceof Entry entry) {
                    entries.put(entry.key(), entry.value());
                    gone.remove(entry.key());
                } else if (listed instanceof CollectionInfo sized && isString(sized)) {
                    large.add(sized.key());
                    gone.remove(sized.key());
                }
            }
            gone.forEach(entries::remove);
            revision = reader.revision();
        }
        large.forEach(this::readAhead);
    }

    private static boolean isString(CollectionInfo sized) {
        return sized.type().equals(Entry.STRING);
    }

    /** Reads a large string. Returns false if the key has lost it meanwhile, which the watch will report. */
    private boolean readAhead(byte[] key) {
        try {
            Entry entry = client.getEntry(key);
            if (entry != null) {
                entries.put(key, entry.value());
                ahead.put(key, entry.revision() == null ? 0 : number(entry.revision()));
            }
            return entry != null;
        } catch (RefusedException e) {
            if (!e.code().equals(ErrorCode.WRONG_TYPE.code())) {
                throw e;
            }
            return false;
        }
    }

    /** The servers may have lost a value that is newer than the watch's position, and would never report that. */
    private void readAheadAgain() {
        for (byte[] key : List.copyOf(ahead.keySet())) {
            if (ahead.getOrDefault(key, 0L) > number(revision) && !readAhead(key)) {
                ahead.remove(key);
            }
        }
    }

    /** Returns the count of a revision, or 0 if a gateway has rewritten its {@code ETag}. */
    private static long number(String revision) {
        Matcher parts = REVISION.matcher(revision);
        return parts.lookingAt() ? Long.parseLong(parts.group(1)) : 0;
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
        try (Watch started = client.watchWithSizes(prefix, revision)) {
            watch = started;
            started.whenReconnected(this::readAheadAgain);
            readAheadAgain();
            for (Changes next = started.next(); next != null; next = started.next()) {
                apply(next);
                revision = next.revision();
            }
        }
    }

    private void apply(Changes write) {
        ahead.values().removeIf(read -> read < number(write.revision()));
        write.changes().forEach(this::apply);
        for (CollectionInfo each : write.collections()) {
            if (!isString(each)) {
                apply(new Change.Delete(each.key(), false));
            } else if (!ahead.containsKey(each.key())) {
                readAhead(each.key());
            }
        }
    }

    private void apply(Change change) {
        switch (change) {
            case Change.Put put when ahead.containsKey(put.key()) -> {}
            case Change.Delete delete when ahead.containsKey(delete.key()) -> {}
            case Change.DeleteRange range -> {
                byte[] end = range.end();
                (end == null ? entries.tailMap(range.start()) : entries.subMap(range.start(), end))
                        .keySet()
                        .removeIf(key -> !ahead.containsKey(key));
            }
            default -> change.applyTo(entries);
        }
    }

    /** Ends the copy. */
    @Override
    public void close() {
        closed = true;
        follower.interrupt();
    }
}
