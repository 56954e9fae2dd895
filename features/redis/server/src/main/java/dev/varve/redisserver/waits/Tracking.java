package dev.varve.redisserver.waits;

import dev.varve.sequencer.operations.Database;
import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.Caller;
import dev.varve.service.ServiceException;
import dev.varve.service.feeds.Interest;
import dev.varve.service.feeds.LeaderContact;
import dev.varve.service.feeds.LogFeed;
import dev.varve.service.feeds.LogFollower;
import dev.varve.service.feeds.NodeLogs;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteVisitor;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.SequencedSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The keys that the clients of a node cache. It follows the log, so it reports a write on any node and by any protocol.
 * A key is tracked <em>before</em> it is read. So a write that the read misses finds the key here. Thread-safe.
 *
 * <p>The log may also report a write that the read has seen. The key then stays tracked, since a client such as Lettuce
 * can handle that invalidation before it has put the reply into its cache.
 *
 * <p>The keys take at most half of the {@link WaitingMemory}, and their number has a limit too. Beyond either, the
 * tenant with the most loses old ones, which are reported as changed.
 */
public final class Tracking implements AutoCloseable {

    /** The channel on which clients of RESP2 get their invalidations. Every user may subscribe to it. */
    public static final String CHANNEL = "__redis__:invalidate";

    /** A written key is looked up once for each length of prefixes. */
    public static final int PREFIX_BYTES_MAX = 256;

    /** The memory of a client's key or prefix besides its name. */
    private static final int ENTRY_BYTES = 256;

    /** So many keys of a write are reported together. Earlier keys of a larger write are reported without revision. */
    private static final int BATCH_KEYS_MAX = 256;

    /**
     * A key that has changed, or is not tracked any more.
     *
     * @param key the name that the store gives it
     * @param revision the commit revision of the write, if its next change will be reported too; otherwise 0
     */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    public record Change(byte[] key, long revision) {}

    /**
     * The size of the table.
     *
     * @param items the pairs of a key and a client
     */
    public record Size(int keys, long items, int prefixes) {}

    /**
     * What the reads of a tracked key have seen.
     *
     * @param least a revision that all of them include
     * @param most a revision that none of them exceeds
     * @param pending the number of the last one until it is answered; otherwise 0
     */
    private record Reads(long least, long most, long pending) {}

    /** Receives what a client must drop. It is called on any thread, under a lock, and must not block. */
    public interface Cache {

        void changed(List<Change> changes);

        void allChanged();

        /** This node may have missed a change. Nothing is tracked any more. */
        void lost(String reason);
    }

    private final NodeLogs logs;
    private final WaitingMemory memory;
    private final int databases;
    private final LogFollower follower;
    private final FairBudget keyBytes = new FairBudget(Long.MAX_VALUE, 0);

    // The monitor of this object guards the following fields, and those of the trackers.
    private final Set<Tracker> trackers = new LinkedHashSet<>();
    private final NavigableMap<String, Set<Tracker>> byKey = new TreeMap<>();
    private final Map<String, Set<Tracker>> byPrefix = new HashMap<>();
    private final int[] prefixesOfLength = new int[PREFIX_BYTES_MAX + 1];

    /** The trackers that have keys. */
    private final Map<Tenant, SequencedSet<Tracker>> byTenant = new HashMap<>();

    private volatile int count;
    private volatile long keysMax = 1_000_000;

    /** @param databases the number of Redis databases. A prefix applies to the names in each of them */
    Tracking(NodeLogs logs, WaitingMemory memory, int databases) {
        this.logs = logs;
        this.memory = memory;
        this.databases = databases;
        this.follower = new LogFollower(
                "varve-tracking", logs, new LeaderContact(logs, Waits.PATIENCE), Interest.Kind.KEYS, new Changes());
    }

    /** The number of clients with a tracker. */
    public int count() {
        return count;
    }

    public synchronized Size size() {
        long items = trackers.stream().mapToLong(tracker -> tracker.keys.size()).sum();
        return new Size(byKey.size(), items, byPrefix.size());
    }

    /** The limit for the number of different keys; 0 for none. */
    public long keysMax() {
        return keysMax;
    }

    public synchronized void setKeysMax(long limit) {
        keysMax = limit;
        evictBeyondLimit();
    }

    private void evictBeyondLimit() {
        while (keysMax > 0 && byKey.size() > keysMax) {
            if (!evict()) {
                return;
            }
        }
    }

    /** Drops the oldest key of one of the heaviest tenant's clients, which take turns. */
    private boolean evict() {
        Tenant heaviest = keyBytes.heaviest();
        SequencedSet<Tracker> own = heaviest == null ? null : byTenant.get(heaviest);
        if (own == null) {
            return false;
        }
        Tracker victim = own.getFirst();
        String name = victim.keys.sequencedKeySet().getFirst();
        own.addLast(victim);
        victim.drop(name);
        victim.cache.changed(List.of(new Change(Names.bytes(name), 0)));
        return true;
    }

    /** Returns a revision that every later read of a caching client includes. */
    private long appliedRevision() {
        try {
            return logs.ranges().applied();
        } catch (StoreException e) { // The store is being replaced.
            return 0;
        }
    }

    private long answeredRevision() {
        try {
            return logs.ranges().answered();
        } catch (StoreException e) { // The store is being replaced.
            return Long.MAX_VALUE;
        }
    }

    /** Creates the tracker of a client, which must be {@linkplain Tracker#start started} and closed. */
    public Tracker open(Caller caller, Cache cache) {
        return new Tracker(caller, cache);
    }

    @Override
    public void close() {
        follower.close();
    }

    private static long bytes(String name) {
        return ENTRY_BYTES + 2L * name.length();
    }

    private static <T> void remove(Map<T, ? extends Set<Tracker>> index, T key, Tracker tracker) {
        Set<Tracker> all = index.get(key);
        if (all != null && all.remove(tracker) && all.isEmpty()) {
            index.remove(key);
        }
    }

    /** Passes the trackers of each prefix that the name of a key has. */
    private void withPrefixOf(byte[] key, Consumer<Set<Tracker>> receiver) {
        String name = Names.of(Database.ofKey(key, databases).name(key));
        for (int length = 0; length <= Math.min(name.length(), PREFIX_BYTES_MAX); length++) {
            Set<Tracker> found = prefixesOfLength[length] == 0 ? null : byPrefix.get(name.substring(0, length));
            if (found != null) {
                receiver.accept(found);
            }
        }
    }

    /** The keys or the prefixes of one client. It learns only of keys that its user may read. */
    public final class Tracker {
        private final Cache cache;
        private final Tenant tenant;
        private Caller caller;

        /** The least recently read key is the first. */
        private SequencedMap<String, Reads> keys = new LinkedHashMap<>();

        /** The keys that stay tracked at their next change. */
        private Set<String> kept = new HashSet<>();

        private final List<String> prefixes = new ArrayList<>(0);
        private boolean closed;

        private Tracker(Caller caller, Cache cache) {
            this.caller = caller;
            this.tenant = caller.tenant();
            this.cache = cache;
        }

        /** Starts to follow all keys. The callback gets null or the failure, on any thread. */
        public void start(long withinNanos, Consumer<@Nullable ServiceException> then) {
            follower.whenCurrent(() -> List.of(KeyRange.all()), withinNanos, failure -> {
                synchronized (Tracking.this) {
                    if (failure == null && !closed) {
                        trackers.add(this);
                        count = trackers.size();
                    }
                }
                then.accept(failure);
            });
        }

        /** Sets the user. Other rights empty the cache, since its keys may not be reported any more. */
        public void setCaller(Caller present) {
            synchronized (Tracking.this) {
                if (!present.user().rights().equals(caller.user().rights())) {
                    flush();
                }
                caller = present;
            }
        }

        /** Reports all keys whose names have these prefixes, of which none may begin with another one. */
        public void addPrefixes(List<String> added) {
            synchronized (Tracking.this) {
                if (closed) {
                    return;
                }
                memory.hold(tenant, added.stream().mapToLong(Tracking::bytes).sum());
                for (String prefix : added) {
                    prefixes.add(prefix);
                    prefixesOfLength[prefix.length()]++;
                    byPrefix.computeIfAbsent(prefix, _ -> new HashSet<>(2)).add(this);
                }
            }
        }

        /**
         * Reports the next change of a key, which the client is about to read.
         *
         * @param read the number with which the client will call {@link #answered}; 0 if it will not
         */
        public void track(byte[] key, long read) {
            String name = Names.of(key);
            long applied = appliedRevision();
            synchronized (Tracking.this) {
                if (closed || !caller.mayReadUnder(key)) {
                    return;
                } else if (!keys.containsKey(name)) {
                    if (!reserve(bytes(name))) {
                        cache.changed(List.of(new Change(key, 0)));
                        return;
                    }
                    byKey.computeIfAbsent(name, _ -> new HashSet<>(2)).add(this);
                    byTenant.computeIfAbsent(tenant, _ -> new LinkedHashSet<>()).add(this);
                }
                Reads before = keys.getOrDefault(name, new Reads(applied, 0, 0));
                keys.putLast(name, new Reads(before.least, before.most, Math.max(before.pending, read)));
                evictBeyondLimit();
            }
        }

        /** Notes that the read with this number is answered. */
        public void answered(List<byte[]> read, long number) {
            long revision = answeredRevision();
            synchronized (Tracking.this) {
                for (byte[] key : read) {
                    keys.computeIfPresent(
                            Names.of(key),
                            (_, reads) -> reads.pending == number ? new Reads(reads.least, revision, 0) : reads);
                }
            }
        }

        /** Keeps a key tracked beyond its next change, so that the client may ignore that change. */
        public void keep(byte[] key) {
            String name = Names.of(key);
            synchronized (Tracking.this) {
                if (keys.containsKey(name)) {
                    kept.add(name);
                }
            }
        }

        /**
         * Returns what to report of a write to a tracked key; null if the client has read the key only afterwards.
         *
         * @param revision 0 if it is unknown
         */
        private @Nullable Change written(String name, byte[] key, long revision) {
            Reads reads = Objects.requireNonNull(keys.get(name));
            if (revision != 0 && revision <= reads.least) {
                return null;
            } else if (kept.remove(name)) {
                return new Change(key, revision);
            } else if (reads.pending == 0 && (revision == 0 || revision > reads.most)) {
                drop(name);
            }
            return new Change(key, 0);
        }

        private boolean reserve(long bytes) {
            while (keyBytes.used() + bytes > memory.capacityBytes() / 2) {
                if (!evict()) {
                    return false;
                }
            }
            try {
                memory.hold(tenant, bytes);
            } catch (ServiceException full) { // Subscriptions or requests need the memory.
                return false;
            }
            keyBytes.charge(tenant, bytes);
            return true;
        }

        /** Returns whether the client may have cached a key that it is about to write, and stops tracking the key. */
        public boolean forget(byte[] key) {
            synchronized (Tracking.this) {
                if (prefixes.isEmpty()) {
                    return drop(Names.of(key));
                }
                List<Set<Tracker>> found = new ArrayList<>();
                withPrefixOf(key, found::add);
                return found.stream().anyMatch(all -> all.contains(this));
            }
        }

        private boolean drop(String name) {
            if (keys.remove(name) == null) {
                return false;
            }
            kept.remove(name);
            remove(byKey, name, this);
            keyBytes.release(tenant, bytes(name));
            memory.release(tenant, bytes(name));
            if (keys.isEmpty()) {
                keys = new LinkedHashMap<>(); // A map never shrinks its table.
                kept = new HashSet<>();
                remove(byTenant, tenant, this);
            }
            return true;
        }

        private void flush() {
            List.copyOf(keys.keySet()).forEach(this::drop);
            cache.allChanged();
        }

        public void close() {
            synchronized (Tracking.this) {
                closed = true;
                List.copyOf(keys.keySet()).forEach(this::drop);
                for (String prefix : prefixes) {
                    prefixesOfLength[prefix.length()]--;
                    remove(byPrefix, prefix, this);
                    memory.release(tenant, bytes(prefix));
                }
                prefixes.clear();
                trackers.remove(this);
                count = trackers.size();
            }
        }
    }

    /** Connects the log with the trackers. */
    private final class Changes implements LogFollower.Listener, WriteVisitor {

        /** The keys of the present record. Its revision is known only at its end. */
        private final List<byte[]> batch = new ArrayList<>();

        @Override
        public void put(byte[] key, boolean isHead, Supplier<byte[]> value) {
            changed(key);
        }

        @Override
        public void delete(byte[] key, boolean expired) {
            changed(key);
        }

        private void changed(byte[] key) {
            if (batch.size() == BATCH_KEYS_MAX) {
                recordEnded(0);
            }
            batch.add(key);
        }

        @Override
        public void recordEnded(long revision) {
            Map<Tracker, List<Change>> reports = new HashMap<>();
            synchronized (Tracking.this) {
                for (byte[] key : batch) {
                    collect(
                            key,
                            revision,
                            (tracker, change) -> reports.computeIfAbsent(tracker, _ -> new ArrayList<>())
                                    .add(change));
                }
                reports.forEach((tracker, changes) -> tracker.cache.changed(changes));
            }
            batch.clear();
        }

        private void collect(byte[] key, long revision, BiConsumer<Tracker, Change> receiver) {
            String name = Names.of(key);
            for (Tracker tracker : List.copyOf(byKey.getOrDefault(name, Set.of()))) {
                Change change = tracker.written(name, key, revision);
                if (change != null) {
                    receiver.accept(tracker, change);
                }
            }
            if (!byPrefix.isEmpty()) {
                Change change = new Change(key, revision);
                withPrefixOf(
                        key,
                        all -> all.stream()
                                .filter(tracker -> tracker.caller.mayReadUnder(key))
                                .forEach(tracker -> receiver.accept(tracker, change)));
            }
        }

        /** The log does not name the deleted keys. So it empties each cache that may have one. */
        @Override
        public void deleteRange(KeyRange range) {
            String start = range.start() == null ? "" : Names.of(range.start());
            byte[] end = range.end();
            synchronized (Tracking.this) {
                Set<Tracker> concerned = new HashSet<>(start.isEmpty() && end == null ? trackers : Set.of());
                if (!range.isEmpty()) {
                    (end == null ? byKey.tailMap(start) : byKey.subMap(start, Names.of(end)))
                            .values()
                            .forEach(concerned::addAll);
                    trackers.stream()
                            .filter(tracker -> !tracker.prefixes.isEmpty())
                            .forEach(concerned::add);
                }
                concerned.forEach(Tracker::flush);
            }
        }

        @Override
        public void message(byte[] channel, boolean sharded, int scope, Supplier<byte[]> message) {}

        @Override
        public boolean next(LogFeed feed) {
            return feed.next(this);
        }

        @Override
        public boolean hasClients() {
            return count > 0;
        }

        @Override
        public Stream<KeyRange> keys() {
            return count > 0 ? Stream.of(KeyRange.all()) : Stream.empty();
        }

        @Override
        public void skipped(KeyRange keys) {
            loseAll("this node has skipped a part of the log");
        }

        @Override
        public void cutOff(KeyRange keys, ServiceException failure) {
            loseAll(String.valueOf(failure.getMessage()));
        }

        private void loseAll(String reason) {
            batch.clear();
            synchronized (Tracking.this) {
                for (Tracker tracker : List.copyOf(trackers)) {
                    tracker.close();
                    tracker.cache.lost(reason);
                }
            }
        }

        @Override
        public void roundEnded() {}
    }
}
