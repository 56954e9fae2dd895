package dev.varve.sharding.protocol;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Slice;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sharding.protocol.ShardReply.Locked;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Stored;
import dev.varve.storage.format.ClusterLevel;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiPredicate;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The locks of one attempt, in all shards but its home. They are renewed until the set is closed.
 *
 * <p><b>An attempt waits for a lock only in a shard whose keys lie above all shards in which it holds locks.</b> So
 * waits lead upwards, and form no cycle. The set first tries all shards at once. If one is busy, it unlocks the higher
 * ones, and continues in order. A key that was not named is only tried.
 *
 * <p>Thread-safe, but one step must end before the next one begins. Each callback gets null if the step has succeeded,
 * and runs without a lock, on any thread.
 */
public final class LockSet implements AutoCloseable {

    private static final long RENEW_MILLIS = 500;

    /** The memory of a locked key, besides its bytes. */
    private static final int KEY_OBJECT_BYTES = 128;

    /** Values that have come with their locks are kept up to this size. Others are read again. */
    private static final int KEPT_BYTES_MAX = 1 << 20;

    /** The values that are read ahead may take so much more. The shards have equal parts of it. */
    private static final int AHEAD_BYTES_MAX = 1 << 20;

    private static final int AHEAD_KEYS_MIN = 4;

    /** A leader may have to read each of these values from disk. */
    private static final int AHEAD_KEYS_MAX = 512;

    /** The command that makes the attempt. */
    public interface Owner {

        /** Returns whether the command has reached its deadline. */
        boolean isLate();

        /** Returns the shard whose keys the command locks by itself, and holds at first; or null. */
        default @Nullable Descriptor home() {
            return null;
        }

        /**
         * Returns how long a shard that throttles its writers may delay the first request for a lock. A delay of the
         * prepare or the finish would also block readers.
         */
        default int throttleMillis() {
            return 0;
        }

        /** The attempt is about to wait. It must free its memory, and leave its home if that lies higher. */
        default void beforeWait(boolean leavesHome) {}

        /** Waits for the keys in the home that the attempt has left. */
        default void enterHome(Runnable entered) {
            entered.run();
        }

        /** Returns how long ago the command has advanced, or {@link ShardRequest#NEVER}. */
        default int idleMillis() {
            return ShardRequest.NEVER;
        }

        /** Called while the attempt waits behind a long run. Returns true to end the attempt, and so its locks. */
        default boolean givesWay() {
            return false;
        }

        /** The work for which the attempt waits has advanced so long ago. */
        default void advanced(int idleMillis) {}
    }

    /** A key as its lock has shown it. Guarded by the set. */
    private static final class Shown {
        final byte[] key;

        /** The position among the named keys of its part, or -1 if the key was not named. */
        int index = -1;

        /** Null if the key is absent. */
        @Nullable
        Stored stored = Stored.COLD;

        boolean isIndexed;

        Shown(byte[] key) {
            this.key = key;
        }

        /** Returns whether the key, or a field of it, may have a deadline. */
        boolean mayExpire() {
            Stored known = stored;
            return known != null && !known.isCold() && (known.isHead() || known.deadlineMicros() != 0);
        }

        /** Returns the length of a short value that is not at hand, or -1. */
        int missingBytes() {
            Stored known = stored;
            return known == null || known.isCold() || known.value() != null || known.length() > ShardReply.SHORT_BYTES
                    ? -1
                    : known.length();
        }
    }

    /** The keys and ranges that the attempt locks in one shard. */
    private static final class Part {
        final int shard;

        /** One of its keys. Ranges of shards are disjoint, so any key gives the order. */
        final byte[] position;

        final List<byte[]> keys = new ArrayList<>();
        final List<KeyRange> ranges = new ArrayList<>(0);

        /** One for each of the keys. Guarded by the set, like the next three fields. */
        List<Shown> shown = new ArrayList<>();

        /** The keys whose values were last read ahead. */
        List<Shown> ahead = List.of();

        /** The position behind these keys. */
        int aheadEnd;

        /** The number of positions that the last read ahead could cover. */
        int aheadKeys;

        /** Whether a request for the lock has no reply yet. Its leader may hold the lock, and be reading the keys. */
        volatile boolean isAsked;

        /** Null unless the lock is held. */
        volatile @Nullable Locked locked;

        Part(int shard, byte[] position) {
            this.shard = shard;
            this.position = position;
        }

        /** Returns whether the lock may show a key or field that has expired by a time. */
        boolean lags(long micros) {
            Locked lock = locked;
            return lock != null && lock.timeMicros() < micros && lock.dueMicros() <= micros;
        }

        Locked held() {
            return Objects.requireNonNull(locked);
        }
    }

    /** The keys of a range that one shard has, as far as this node knows. */
    record Piece(int shard, KeyRange range) {}

    final ShardCalls calls;
    final AttemptId attempt;
    final Tenant tenant;
    private final LockMemory limit;
    private final Owner owner;

    /** The rights of the attempt are checked against these users, or later ones. */
    private final long usersRevision;

    /** The parts of the named keys are in the order of their keys. Others follow. */
    private final List<Part> parts = new CopyOnWriteArrayList<>();

    /** The keys that were named or tried, as their locks have shown them. */
    @GuardedBy("this")
    private final NavigableMap<byte[], Shown> shown = new TreeMap<>(Arrays::compareUnsigned);

    @GuardedBy("this")
    private final List<byte[]> unnamed = new ArrayList<>(0);

    /** The memory of the keys in this set. */
    @GuardedBy("this")
    private long keyBytes;

    /** Their {@link LockMemory}, with that of the ranges. */
    @GuardedBy("this")
    private long lockBytes;

    @GuardedBy("this")
    private long keptBytes;

    /** The size of the short values that may be read ahead. */
    @GuardedBy("this")
    private long missingBytes;

    @GuardedBy("this")
    private long revision;

    /** See {@link #latestMicros}. */
    @GuardedBy("this")
    private long latestMicros;

    @GuardedBy("this")
    private boolean prepares;

    /** Refers to this set until it is closed. So a timer does not keep a finished command in memory. */
    private final AtomicReference<@Nullable LockSet> open = new AtomicReference<>(this);

    private volatile @Nullable Setback setback;

    @GuardedBy("this")
    private @Nullable SentPieces sentPieces;

    public LockSet(ShardCalls calls, AttemptId attempt, Tenant tenant, LockMemory limit, Owner owner) {
        this.calls = calls;
        this.attempt = attempt;
        this.tenant = tenant;
        this.limit = limit;
        this.owner = owner;
        this.usersRevision = calls.usersRevision();
    }

    // ---- Locking ----

    /** Locks keys and ranges, as far as they lie outside the home. Called once. */
    public void lock(List<byte[]> keys, List<KeyRange> ranges, Consumer<@Nullable Setback> done) {
        if (!plan(keys, ranges)) {
            done.accept(setback);
            return;
        }
        renewLater();
        if (owner.home() == null && parts.size() == 1) {
            lockInOrder(0, -1, done);
            return;
        }
        callAll(
                parts,
                part -> new ShardRequest.Lock(attempt, tenant, part.keys, part.ranges, false, owner.throttleMillis()),
                (part, reply) -> reply instanceof ShardReply.Busy || isLocked(part, part.shown, reply),
                failed -> {
                    if (failed == null) {
                        unlockAboveBusy(done);
                    } else {
                        done.accept(failed);
                    }
                });
    }

    /** Groups keys and ranges by their shards. Returns false if there is a setback. */
    private boolean plan(List<byte[]> keys, List<KeyRange> ranges) {
        Map<Integer, Part> byShard = new LinkedHashMap<>();
        Descriptor home = owner.home();
        for (byte[] key : keys) {
            Shown added = home != null && home.has(key) ? null : add(key);
            if (added != null) {
                Descriptor shard = shardWith(key);
                if (shard == null || setback != null) {
                    return false;
                }
                Part part = byShard.computeIfAbsent(shard.id(), id -> new Part(id, key));
                added.index = part.keys.size();
                part.keys.add(key);
                part.shown.add(added);
            }
        }
        for (KeyRange range : ranges) {
            count(LockMemory.bytesOf(range));
            for (Piece piece : pieces(range)) {
                byShard.computeIfAbsent(piece.shard, id -> new Part(id, Descriptor.start(piece.range)))
                        .ranges
                        .add(piece.range);
            }
        }
        if (setback != null) {
            return false;
        }
        parts.addAll(byShard.values().stream()
                .sorted(Comparator.comparing(part -> part.position, Arrays::compareUnsigned))
                .toList());
        return true;
    }

    /** Adds a key. Returns null if the set has it already. */
    private synchronized @Nullable Shown add(byte[] key) {
        Shown added = new Shown(key);
        if (shown.putIfAbsent(key, added) != null) {
            return null;
        }
        keyBytes += KEY_OBJECT_BYTES + key.length;
        count(LockMemory.bytesOf(key));
        return added;
    }

    /** Counts a key or a range. Beyond the limit there is a setback. */
    private synchronized void count(long bytes) {
        lockBytes += bytes;
        if (lockBytes > limit.bytesMax() && setback == null) {
            note(new Setback(Setback.Next.FAIL, limit.tooLarge()));
        }
    }

    /** Cuts a range at the boundaries, and leaves out the home. The result is incomplete if there is a setback. */
    List<Piece> pieces(KeyRange range) {
        List<Piece> pieces = new ArrayList<>();
        Descriptor home = owner.home();
        for (KeyRange rest = Descriptor.intersection(range, KeyRange.all()); !rest.isEmpty(); ) {
            byte[] start = Descriptor.start(rest);
            boolean isHome = home != null && home.has(start);
            Descriptor shard = isHome ? home : shardWith(start);
            if (shard == null) {
                break;
            } else if (!isHome) {
                pieces.add(new Piece(shard.id(), shard.clip(rest)));
            }
            if (shard.range().end() == null) {
                break;
            }
            rest = new KeyRange(shard.range().end(), rest.end());
        }
        return pieces;
    }

    /** Returns the shard of a key that the home does not have; or null, and then there is a setback. */
    private @Nullable Descriptor shardWith(byte[] key) {
        Descriptor shard = calls.shardWith(key);
        if (shard != null && shard.id() != attempt.home() && shard.has(key)) {
            return shard;
        }
        Descriptor home = owner.home();
        if (home != null) {
            calls.learn(home);
        }
        note(Setback.of(Setback.Next.PAUSE, "this node does not know the shard of a key yet"));
        return null;
    }

    private void unlockAboveBusy(Consumer<@Nullable Setback> done) {
        int busy = (int) parts.stream().takeWhile(part -> part.locked != null).count();
        if (busy == parts.size()) {
            done.accept(null);
            return;
        }
        for (Part part : parts.stream().skip(busy).toList()) {
            Locked locked = part.locked;
            if (locked != null) {
                part.locked = null;
                tell(part, new ShardRequest.Unlock(attempt, locked.lock()));
            }
        }
        Descriptor home = owner.home();
        int belowHome = home == null
                ? 0
                : (int) parts.stream()
                        .filter(part -> Arrays.compareUnsigned(part.position, Descriptor.start(home.range())) < 0)
                        .count();
        owner.beforeWait(busy < belowHome);
        lockInOrder(busy, busy < belowHome ? belowHome : -1, done);
    }

    /** @param home the index of the part before which the attempt enters its home again, or -1 */
    private void lockInOrder(int index, int home, Consumer<@Nullable Setback> done) {
        if (index == home) {
            owner.enterHome(() -> lockInOrder(index, -1, done));
            return;
        } else if (index == parts.size()) {
            done.accept(null);
            return;
        } else if (isClosed() || owner.isLate()) {
            done.accept(note(Setback.of(Setback.Next.FAIL, "the command has waited for locks until its deadline")));
            return;
        }
        Part part = parts.get(index);
        call(part, new ShardRequest.Lock(attempt, tenant, part.keys, part.ranges, true), reply -> {
            if (reply instanceof ShardReply.Waiting waiting) {
                noteProgress(reply);
                if (waiting.idleMillis() < RENEW_MILLIS && owner.givesWay()) {
                    String reason = "a long script or write uses the keys in shard " + part.shard;
                    done.accept(note(Setback.of(Setback.Next.PAUSE, reason)));
                } else {
                    lockInOrder(index, home, done);
                }
            } else if (isLocked(part, part.shown, reply)) {
                lockInOrder(index + 1, home, done);
            } else {
                done.accept(note(part.shard, reply));
            }
        });
    }

    /** Takes note of a lock for some keys. Returns false if the reply is another one. */
    private boolean isLocked(Part part, List<Shown> keys, ShardReply reply) {
        if (!(reply instanceof Locked locked)) {
            return false;
        }
        synchronized (this) {
            if (!isClosed()) {
                // The keys that were shown earlier are judged only up to the earlier time.
                Locked first = Objects.requireNonNullElse(part.locked, locked);
                latestMicros = Math.max(latestMicros, first.timeMicros());
                part.locked = locked.summary(first.timeMicros(), Math.min(first.dueMicros(), locked.dueMicros()));
                for (int i = 0; i < keys.size(); i++) {
                    Stored found = locked.keys().get(i);
                    keys.get(i).stored = found == null ? null : kept(found);
                    keys.get(i).isIndexed = locked.indexed().get(i);
                    missingBytes += Math.max(0, keys.get(i).missingBytes());
                }
                return true;
            }
        }
        tell(part, new ShardRequest.Unlock(attempt, locked.lock())); // The unlock may have passed the lock.
        return false;
    }

    private synchronized Stored kept(Stored key) {
        if (key.value() == null || keptBytes > KEPT_BYTES_MAX) {
            return RemoteKeys.withoutValue(key);
        }
        keptBytes += key.length();
        return key;
    }

    private void renewLater() {
        AtomicReference<@Nullable LockSet> set = open;
        calls.later(() -> Optional.ofNullable(set.get()).ifPresent(LockSet::renew), RENEW_MILLIS);
    }

    private void renew() {
        ShardRequest renew = new ShardRequest.Renew(attempt, owner.idleMillis());
        for (Part part : parts) {
            if (part.isAsked) {
                calls.call(part.shard, renew, this::noteProgress);
            } else if (part.locked != null) {
                tell(part, renew);
            }
        }
        renewLater();
    }

    private void noteProgress(ShardReply reply) {
        if (reply instanceof ShardReply.Waiting waiting && waiting.idleMillis() != ShardRequest.NEVER) {
            owner.advanced(waiting.idleMillis());
        }
    }

    private boolean isClosed() {
        return open.get() == null;
    }

    // ---- For reads ----

    /** Returns a key as its lock has shown it, or null if it is not locked. */
    @SuppressWarnings("NullableOptional")
    synchronized @Nullable Optional<Stored> shown(byte[] key) {
        Shown known = shown.get(key);
        return known == null ? null : Optional.ofNullable(known.stored);
    }

    /** Returns the locked keys as their locks have shown them, with null for absent ones. Ranges show no keys. */
    public synchronized NavigableMap<byte[], @Nullable Stored> shown() {
        NavigableMap<byte[], @Nullable Stored> all = new TreeMap<>(Arrays::compareUnsigned);
        shown.forEach((key, known) -> all.put(key, known.stored));
        return all;
    }

    /** Returns whether the lock of a key has shown an indexed deadline. */
    synchronized boolean isIndexed(byte[] key) {
        Shown known = shown.get(key);
        return known != null && known.isIndexed;
    }

    /**
     * Reads the short value of a named key, and those of the keys that were named after it in its shard. They replace
     * the values of the last such read. Their number doubles while the keys are used in this order.
     *
     * @return null if the value has to be read alone
     */
    @Nullable
    Stored readAhead(byte[] key) {
        Part part = partWith(key);
        List<Shown> wanted = part == null ? List.of() : nextAhead(part, key);
        if (part == null || wanted.size() < 2) {
            return null;
        }
        List<byte[]> keys = wanted.stream().map(each -> each.key).toList();
        if (!(ask(part.shard, new ShardRequest.Extend(attempt, part.held().lock(), keys)) instanceof Locked reply)) {
            return null;
        }
        synchronized (this) {
            for (int i = 0; i < wanted.size(); i++) {
                Stored found = reply.keys().get(i);
                Stored known = wanted.get(i).stored;
                if (found != null && known != null && found.revision() == known.revision()) {
                    wanted.get(i).stored = found; // Otherwise the key has expired, and the lock is not valid.
                }
            }
            return wanted.getFirst().missingBytes() < 0 ? wanted.getFirst().stored : null;
        }
    }

    /** Drops the values that were read ahead in a part. Returns the keys for the next read, from this one on. */
    private synchronized List<Shown> nextAhead(Part part, byte[] key) {
        Shown first = shown.get(key);
        if (first == null || first.index < 0 || first.missingBytes() < 0) {
            return List.of();
        }
        dropAhead(part);
        boolean follows = first.index >= part.aheadEnd && first.index <= part.aheadEnd + AHEAD_KEYS_MAX;
        part.aheadKeys = Math.clamp(follows ? 2L * part.aheadKeys : 0, AHEAD_KEYS_MIN, AHEAD_KEYS_MAX);
        int end = Math.min(part.shown.size(), first.index + part.aheadKeys);
        long bytesLeft = Math.min(ShardReply.VALUES_BYTES, AHEAD_BYTES_MAX / parts.size());
        for (part.aheadEnd = first.index; part.aheadEnd < end && bytesLeft > 0; part.aheadEnd++) {
            Shown next = part.shown.get(part.aheadEnd);
            if (next.missingBytes() >= 0) {
                bytesLeft -= next.missingBytes();
                part.ahead.add(next);
            }
        }
        return part.ahead;
    }

    private synchronized void dropAhead(Part part) {
        part.ahead.forEach(each -> each.stored = RemoteKeys.withoutValue(Objects.requireNonNull(each.stored)));
        part.ahead = new ArrayList<>();
    }

    /** Tries to lock a further key, and waits for the reply. If that fails, there is a setback. */
    void lockUnnamed(byte[] key) {
        Shown added = add(key);
        if (added == null || obstacle() != null) {
            return;
        }
        synchronized (this) {
            unnamed.add(key);
        }
        List<byte[]> keys = List.of(key);
        Part part = partWith(key);
        ShardRequest request;
        if (part != null) {
            request = new ShardRequest.Extend(attempt, part.held().lock(), keys);
        } else {
            Descriptor shard = shardWith(key);
            if (shard == null) {
                return;
            }
            part = parts.stream()
                    .filter(each -> each.shard == shard.id())
                    .findAny()
                    .orElse(null);
            if (part != null) {
                note(part.shard, new ShardReply.Moved(part.held().descriptor()));
                return;
            }
            part = new Part(shard.id(), key);
            parts.add(part);
            request = new ShardRequest.Lock(attempt, tenant, keys, List.of(), false, owner.throttleMillis());
        }
        ShardReply reply = ask(part.shard, request);
        if (!isLocked(part, List.of(added), reply)) {
            note(part.shard, reply);
        } else if (reply instanceof Locked locked && part.ranges.stream().noneMatch(range -> range.contains(key))) {
            Stored found = locked.keys().getFirst();
            if (found == null || found.isHead()) { // Until now, expiry could delete the key or its fields.
                noteTime(locked.timeMicros());
            }
        }
    }

    private @Nullable Part partWith(byte[] key) {
        for (Part part : parts) {
            Locked locked = part.locked;
            if (locked != null && locked.descriptor().has(key)) {
                return part;
            }
        }
        return null;
    }

    /** Returns the {@link Locked#timeMicros} of a key's shard, or 0 if that is unknown. */
    public long lockedMicros(byte[] key) {
        Part part = partWith(key);
        Locked locked = part == null ? null : part.locked;
        return locked == null ? 0 : locked.timeMicros();
    }

    /** Returns the latest time up to which a shard may have let locked keys or fields expire. */
    public synchronized long latestMicros() {
        return latestMicros;
    }

    private synchronized void noteTime(long micros) {
        latestMicros = Math.max(latestMicros, micros);
    }

    /** Returns whether a lock may show a key or field that has expired by a time. */
    public boolean lags(long micros) {
        return parts.stream().anyMatch(part -> part.lags(micros));
    }

    /**
     * Lets all locks judge deadlines by one time, which is at least the {@link #latestMicros}. Only a shard that
     * {@link #lags} gets a message. It logs the time, and shows its keys again.
     */
    public void passTime(long micros, Consumer<@Nullable Setback> done) {
        Map<Part, List<Shown>> lagging = new LinkedHashMap<>();
        parts.stream().filter(part -> part.lags(micros)).forEach(part -> lagging.put(part, mayExpire(part)));
        Function<Part, List<Shown>> keysOf = part -> Objects.requireNonNull(lagging.get(part));
        callAll(
                List.copyOf(lagging.keySet()),
                part -> new ShardRequest.Extend(
                        attempt,
                        part.held().lock(),
                        keysOf.apply(part).stream().map(each -> each.key).toList(),
                        micros),
                (part, reply) -> isShownAt(micros, part, keysOf.apply(part), reply),
                done);
    }

    private synchronized List<Shown> mayExpire(Part part) {
        Descriptor shard = part.held().descriptor();
        return shown.values().stream()
                .filter(each -> each.mayExpire() && shard.has(each.key))
                .toList();
    }

    private boolean isShownAt(long micros, Part part, List<Shown> keys, ShardReply reply) {
        if (reply instanceof Locked locked) {
            synchronized (this) {
                dropAhead(part);
                part.locked = locked.summary(micros, locked.dueMicros());
            }
        }
        return isLocked(part, keys, reply);
    }

    /** Returns the lock in the shard of a key that is locked. */
    public Locked lockOf(byte[] key) {
        return Objects.requireNonNull(partWith(key), "a key is not locked").held();
    }

    /** Sends a request, and waits for the reply. */
    ShardReply ask(int shard, ShardRequest request) {
        CompletableFuture<ShardReply> reply = new CompletableFuture<>();
        if (request instanceof ShardRequest.Scan scan) {
            calls.scan(shard, new CheckedScan(attempt, usersRevision, scan), reply::complete);
        } else {
            calls.call(shard, request, reply::complete);
        }
        return calls.await(reply);
    }

    /** Returns the sender of the attempt's pieces. */
    public synchronized SentPieces sentPieces() {
        sentPieces = sentPieces == null ? new SentPieces(this) : sentPieces;
        return sentPieces;
    }

    /** Returns the locks that are held, without their keys. Those of the named keys are in the order of the keys. */
    public List<Locked> shards() {
        return parts.stream().map(part -> part.locked).filter(Objects::nonNull).toList();
    }

    /** Returns the keys that the next attempt should name: the named ones of each shard, and those tried since. */
    public synchronized List<byte[]> keys() {
        return Stream.concat(parts.stream().flatMap(part -> part.keys.stream()), unnamed.stream())
                .toList();
    }

    /** Returns the memory of the keys and their values. */
    public synchronized long sizeBytes() {
        return keyBytes + keptBytes + Math.min(missingBytes, AHEAD_BYTES_MAX);
    }

    /** Returns why the attempt cannot go on, or null. What it has read since then means nothing. */
    public @Nullable Setback setback() {
        return setback;
    }

    // ---- Ending ----

    /** Lifts the revision of each locked shard that is below a floor. */
    public void raise(long floor, Consumer<@Nullable Setback> done) {
        List<Part> lower = parts.stream()
                .filter(part -> part.locked != null && part.held().revision() < floor)
                .toList();
        callAll(lower, _ -> new ShardRequest.Raise(floor), this::isDone, done);
    }

    /**
     * Asks each leader to confirm that its lock is still valid, and closes the set. Then all reads were of one moment.
     */
    public void confirm(Consumer<@Nullable Setback> done) {
        confirm(Long.MAX_VALUE, done);
    }

    /** Like the other method, for a command that has used fields with deadlines; see {@link ShardRequest.Prepare}. */
    public void confirm(long liveMicros, Consumer<@Nullable Setback> done) {
        callAll(
                parts,
                part -> new ShardRequest.Confirm(attempt, part.held().lock(), liveMicros),
                this::isDone,
                failed -> {
                    if (failed == null) {
                        abandon();
                    } else {
                        close();
                    }
                    done.accept(failed);
                });
    }

    /** Asks each shard to write a prepared row; see {@link ShardRequest.Prepare}. */
    public void prepare(IntFunction<Slice> slices, long liveMicros, Consumer<@Nullable Setback> done) {
        prepareWith(
                part -> new ShardRequest.Prepare(
                        attempt, part.held().lock(), slices.apply(part.shard), 0, null, liveMicros),
                done);
    }

    /** Asks the only shard, the source of a merge, to write the prepared row that freezes it. */
    public void freeze(Descriptor retired, Consumer<@Nullable Setback> done) {
        prepareWith(
                part -> new ShardRequest.Prepare(attempt, part.held().lock(), Slice.EMPTY, ClusterLevel.BASE, retired),
                done);
    }

    private void prepareWith(Function<Part, ShardRequest> request, Consumer<@Nullable Setback> done) {
        synchronized (this) {
            prepares = true;
        }
        callAll(parts, request, this::isDone, done);
    }

    private synchronized boolean isDone(Part part, ShardReply reply) {
        if (reply instanceof ShardReply.Done done) {
            revision = Math.max(revision, done.revision());
        }
        return reply instanceof ShardReply.Done;
    }

    /** Returns the highest revision of the prepared rows. */
    public synchronized long revision() {
        return revision;
    }

    /** Ends the attempt without an effect: unlocks, and sends the abort to prepared shards. Repeatable. */
    @Override
    public void close() {
        ShardRequest last;
        synchronized (this) {
            if (open.getAndSet(null) == null) {
                return;
            }
            dropKeys();
            last = prepares
                    ? new ShardRequest.Finish(attempt, ShardRequest.Finish.ABORTED)
                    : new ShardRequest.Unlock(attempt, null);
        }
        parts.forEach(part -> tell(part, last));
    }

    /** Closes the set after a delay, unless it has ended by then. */
    public void closeAfter(long millis) {
        AtomicReference<@Nullable LockSet> set = open;
        calls.later(() -> Optional.ofNullable(set.get()).ifPresent(LockSet::close), millis);
    }

    /** A call to a silent node keeps this set in memory, while the command makes further attempts. */
    @GuardedBy("this")
    private void dropKeys() {
        shown.clear();
        for (Part part : parts) {
            part.shown = List.of();
            part.ahead = List.of();
        }
    }

    /** Closes the set without a message, because the locks have ended or now belong to a decision. */
    public synchronized void abandon() {
        open.set(null);
    }

    /** Returns why no further read is possible, or null. */
    @Nullable
    Setback obstacle() {
        return isClosed() && setback == null ? note(Setback.of(Setback.Next.REPEAT, "the locks have ended")) : setback;
    }

    // ---- Calls ----

    /** Calls some shards at once. Ends at the first reply that is not accepted. */
    private void callAll(
            List<Part> called,
            Function<Part, ShardRequest> request,
            BiPredicate<Part, ShardReply> accepts,
            Consumer<@Nullable Setback> done) {
        Setback obstacle = obstacle();
        if (obstacle != null || called.isEmpty()) {
            done.accept(obstacle);
            return;
        }
        List<Part> all = List.copyOf(called);
        AtomicInteger unanswered = new AtomicInteger(all.size());
        for (int i = 0; i < all.size() && unanswered.get() > 0; i++) {
            Part part = all.get(i);
            call(part, request.apply(part), reply -> {
                if (!accepts.test(part, reply)) {
                    if (unanswered.getAndSet(-1) > 0) {
                        done.accept(note(part.shard, reply));
                    }
                } else if (unanswered.decrementAndGet() == 0) {
                    done.accept(null);
                }
            });
        }
    }

    private void call(Part part, ShardRequest request, Consumer<ShardReply> then) {
        part.isAsked = request instanceof ShardRequest.Lock;
        calls.call(part.shard, request, reply -> {
            part.isAsked = false;
            then.accept(reply);
        });
    }

    private void tell(Part part, ShardRequest request) {
        calls.call(part.shard, request, _ -> {});
    }

    /** Takes an unexpected reply as the setback. */
    Setback note(int shard, ShardReply reply) {
        if (reply instanceof ShardReply.Moved moved) {
            calls.learn(moved.descriptor());
        }
        return note(Setback.of(shard, reply));
    }

    /** Returns the first setback. */
    private synchronized Setback note(Setback latest) {
        Setback first = Objects.requireNonNullElse(setback, latest);
        setback = first;
        return first;
    }
}
