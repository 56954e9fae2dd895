package dev.varve.commands;

import dev.varve.commands.collections.Buckets;
import dev.varve.commands.collections.CountRequest;
import dev.varve.commands.collections.Generation;
import dev.varve.commands.collections.Head;
import dev.varve.commands.collections.ReadCosts;
import dev.varve.commands.collections.RowChanges;
import dev.varve.commands.collections.RowSource;
import dev.varve.commands.collections.StoredCounts;
import dev.varve.commands.collections.StoredRows;
import dev.varve.commands.operations.EncodedOperation;
import dev.varve.commands.operations.Operation;
import dev.varve.commands.sharing.ThreadShare;
import dev.varve.storage.Entry;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Lookup;
import dev.varve.storage.Mutation;
import dev.varve.storage.Order;
import dev.varve.storage.StoreException;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.ClusterLevel;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The state before a command, as one {@link Run} reads it: the {@link Overlay} first, then the applied state. It stops
 * the run when the command has to wait for something, and notes on what the run depends. Not thread-safe.
 */
final class PriorState implements ReadCosts {

    /** Copying or encoding so many bytes takes about as long as a read from memory, which is one step. */
    private static final int STEP_BYTES = 256;

    /** The memory that a used key takes here and in the overlay. */
    private static final int USED_KEY_BYTES = 256;

    /** So many keys count as part of the command itself. A run {@linkplain KeyClaims claims} further ones. */
    private static final int FREE_KEYS = 1000;

    /** A slow run holds its keys and a thread, so it may compute only so long. One script may add its limit. */
    private static final int COMPUTE_SECONDS_MAX = 30;

    /** Its reads may take so much longer. The time in a cursor counts as such, also if its rows are in memory. */
    private static final int READ_SECONDS_MAX = 90;

    /** A slow run reads the clock after so many steps. */
    private static final int CLOCK_STEPS = 10_000;

    /** The deadline rows that are read at once. */
    private static final int PAGE_ROWS = 1000;

    /** For what a stopped command waits. */
    enum Wait {
        /** Its turn: another command is queued on a key that the run uses. */
        TURN,
        /** The commit of a pending write, which gives it its revision. */
        COMMIT,
        /** The disk: the run has missed something in memory. */
        DISK,
        /** A thread of the read pool: the run may need the disk, or has spent its budget. */
        THREAD,
        /** Memory for its values. */
        MEMORY,
        /** Locks in other shards: the run has met a foreign key, and has none or has lost them. */
        SHARD
    }

    /** What the first read of a key fetches, because it will be needed. */
    enum Need {
        /** Only what the index knows. */
        VERSION,
        /** Also the head, if the key holds a collection. */
        HEAD,
        /** Also the value of a string. */
        VALUE
    }

    /** What a run needs from the sequencer. */
    interface Host {
        /** See {@link Overlay#use}. */
        boolean use(PendingCommand command, HeldKey key, boolean slow);

        /** Called when a slow run reads a key from disk, and whether that is its first one. */
        void readsDisk(PendingCommand command, boolean first);

        /** Called now and then by a slow run that computes, reads or writes pieces; see {@link Progress}. */
        void progressed(PendingCommand command, long nowNanos);

        /** Writes rows for a slow run, and waits for their commit. Returns why they were not written, or null. */
        @Nullable
        StoreException writePiece(PendingCommand command, WriteBatch rows);

        /** Waits until the cluster has a level. Returns why it has not, or null. */
        @Nullable
        StoreException raiseLevel(int level);

        /** Returns the threads of the read pool that may write pieces. */
        ThreadShare largeRuns();

        /** Returns what deletes the keys that have expired. */
        KeyExpiry expiry();
    }

    /** Ends a run. It is an error, so that operations and scripts do not catch it. */
    static final class Stop extends Error {
        private static final long serialVersionUID = 1L;

        private Stop() {
            super("the run has to wait", null, false, false);
        }
    }

    /** A key that the run has used. It has a copy of what the overlay held then. */
    static final class Key extends HeldKey {
        boolean exists;

        /** The deadline that is stored, also if it has passed. */
        long deadlineMicros;

        /** Meaningless if the key has a pending write. */
        private long revision;

        /** The rows that pending writes have changed, or null. */
        @Nullable
        RowChanges pendingRows;

        /** Whether a pending write deletes a range of the rows. */
        boolean awaitsTrim;

        int length;

        /** The value of a string, if it is at hand. */
        private byte @Nullable [] value;

        private boolean counted;
        private boolean cold;

        /** Whether the key is read from another shard. */
        private boolean isRemote;

        private Key(byte[] key) {
            super(key);
        }

        /** Returns the committed revision; 0 if the key does not exist or has a pending write. */
        long committedRevision() {
            return exists && writer == null ? revision : 0;
        }
    }

    private final PendingCommand command;
    private final StateReader state;
    private final Host host;
    private final ValueMemory memory;
    private final boolean slow;
    private final Map<Key, Key> keys = new HashMap<>(4);
    private long stepsLeft;
    private boolean readDisk;

    /** How many keys the command names; -1 until that matters. */
    private int namedKeys = -1;

    /** Null until the operations have computed more than {@link #FREE_KEYS}. */
    private @Nullable KeyClaims claims;

    /** The claimed keys whose value or head is counted. Any other one is read again when it is needed. */
    private Map<Key, Key> keptKeys = Map.of();

    /** The claimed key that was used last. */
    private @Nullable Key lastKey;

    /** The memory of {@link #keptKeys}, and of the claimed keys that expire first. */
    private long keptKeyBytes;

    /** The memory of the view, once it {@linkplain #countsView counts}. */
    private long viewBytes;

    /** Whether the run has passed a limit of a request, so that the memory of the server is its limit. */
    private boolean large;

    /** Whether it may do so; null until that matters. */
    private @Nullable Boolean mayGrow;

    private long diskNanos;
    private long diskSinceNanos;

    /** When the run first read the clock, less its waits for the disk until then; null before that. */
    private @Nullable Long computesSinceNanos;

    /** The waits for the disk until the last piece that has restarted the clock. */
    private long earlierDiskNanos;

    private @Nullable PieceWriter pieces;

    /** The index of the operation that has written the first piece, or -1. */
    private int largeOperation = -1;

    /** The index of the operation that is being applied. */
    int operation;

    /** Why the run has failed in a way that no operation may catch, or null. */
    @Nullable
    StoreException failure;

    /** The key whose head was read last, and that head. A run may look at many heads, and keeps only this one. */
    private @Nullable Key headKey;

    private @Nullable Head head;

    /** The time by which the run judges all deadlines; 0 until it meets one. */
    private long nowMicros;

    /** Why the run has stopped, or null. */
    @Nullable
    Wait wait;

    /** The latest pending write that the run has seen, or null. */
    @Nullable
    PendingCommand basis;

    /** The latest deadline that the run has taken as passed, or 0. The log must say so before the run takes effect. */
    long latestExpiredMicros;

    /** The earliest deadline that the run has taken as not passed. */
    long earliestLiveMicros = Long.MAX_VALUE;

    /** The range that the run has tried to delete although its command does not hold it, or null. */
    @Nullable
    KeyRange wantedRange;

    /** The keys that the run replaces or deletes after their deadline, or null. */
    @Nullable
    Expiries expiries;

    /** Null unless the store is a shard. Set before the run begins. */
    @Nullable
    ForeignKeys foreign;

    /** The size of the values that the run keeps. */
    long readBytes;

    /** @param steps the budget of a quick run */
    PriorState(PendingCommand command, StateReader state, Host host, ValueMemory memory, boolean slow, int steps) {
        this.command = command;
        this.state = state;
        this.host = host;
        this.memory = memory;
        this.slow = slow;
        this.stepsLeft = steps;
    }

    /** Returns the keys that the run has used. Of the claimed ones it has only the last, at which it has stopped. */
    Collection<Key> used() {
        return lastKey == null
                ? keys.keySet()
                : Stream.concat(keys.keySet().stream(), Stream.of(lastKey)).toList();
    }

    /** Returns a key. */
    Key key(byte[] name, Need need) {
        Key key = new Key(name);
        if (keys.size() >= FREE_KEYS && keys.size() >= FREE_KEYS + namedKeys()) {
            return claimed(key, need);
        }
        Key known = keys.putIfAbsent(key, key);
        if (known != null) {
            return known;
        }
        try {
            read(key, need);
        } catch (StoreException e) {
            keys.remove(key); // A script may catch the failure, and must not take the key as absent.
            throw e;
        }
        return key;
    }

    private void read(Key key, Need need) {
        if (isForeign(key.key)) {
            readForeign(key);
            return;
        }
        use(key);
        spend(1, 0);

        if (key.writer == null) {
            readApplied(key, need);
        } else if (key.last != null) {
            key.exists = true;
            key.deadlineMicros = key.last.deadlineMicros();
            key.length = key.last.value().length;
            key.value = key.isHead ? null : key.last.value();
        }
        key.exists = key.exists && !hasExpired(key);
    }

    private int namedKeys() {
        namedKeys = namedKeys < 0 ? command.command.keys().size() : namedKeys;
        return namedKeys;
    }

    /** A short command can compute any number of keys. The run owns them all, but remembers few. */
    private Key claimed(Key key, Need need) {
        Key known = key.equals(lastKey) ? lastKey : keys.getOrDefault(key, keptKeys.get(key));
        if (known != null) {
            return known;
        }
        needThread();
        if (claims == null) {
            claims = new KeyClaims(state.random().nextLong());
            keptKeys = new HashMap<>();
            command.claims = claims;
        }
        long claimsMax = 2L * state.limits().writeBytesMax() / USED_KEY_BYTES;
        if (claims.size() >= claimsMax && !grows()) {
            throw new StoreException(
                    StoreException.Kind.TOO_LARGE,
                    "the write uses more than " + (FREE_KEYS + claimsMax) + " keys that it does not name, which is"
                            + " the limit for --max-batch-bytes "
                            + state.limits().writeBytesMax() + "; raise that limit");
        }
        hold(readBytes);
        lastKey = key;
        try {
            read(key, need);
        } catch (StoreException e) {
            lastKey = null;
            throw e;
        }
        return key;
    }

    private void use(HeldKey key) {
        if (!host.use(command, key, slow)) {
            throw stop(Wait.TURN);
        }
        basis = PendingCommand.later(basis, key.writer);
    }

    private void readApplied(Key key, Need need) {
        StoredKeys stored = state.keys();
        Stored found = need == Need.VERSION
                ? stored.find(key.key, true)
                : stored.key(key.key, need == Need.VALUE ? Integer.MAX_VALUE : -1, true);
        if (found != null && found.isCold()) {
            needDisk(key);
            beforeDisk();
            found = stored.find(key.key, false);
            afterDisk();
        }
        set(key, found);
    }

    private void set(Key key, @Nullable Stored found) {
        if (found != null) {
            key.exists = true;
            key.revision = found.revision();
            key.deadlineMicros = found.deadlineMicros();
            key.length = found.length();
            key.isHead = found.isHead();
            key.value = found.isHead() ? null : found.value();
            if (found.isHead() && found.value() != null) {
                head = Head.decode(found.value());
                headKey = key;
            }
        }
    }

    /** Returns the head of a key that holds a collection, also if that has expired. */
    @SuppressWarnings("ReferenceEquality") // A run has one object for each key.
    Head head(Key key) {
        if (key != headKey || head == null) {
            spend(1, 0);
            head = Head.decode(key.last != null ? key.last.value() : readValue(key, false));
            headKey = key;
        }
        return head;
    }

    /** Returns the rows of a key that holds a collection. */
    RowSource rows(Key key) {
        RowSource stored = new StoredRows(keysWith(key), this);
        if (!key.awaitsTrim) {
            return key.pendingRows == null ? stored : key.pendingRows.over(stored, this);
        }
        return new RowSource() { // The overlay has no ranges of rows.
            @Override
            public @Nullable Stored row(byte[] rowKey, boolean withValue) {
                throw stop(Wait.COMMIT);
            }

            @Override
            public boolean scan(byte[] from, byte[] to, boolean descending, Visitor visitor) {
                throw stop(Wait.COMMIT);
            }
        };
    }

    /** Returns the counts of these rows, or null if there are none. */
    @Nullable
    Buckets counts(Key key, CountRequest request) {
        if (key.awaitsTrim) {
            throw stop(Wait.COMMIT);
        }
        StoredCounts counts = key.isRemote ? null : state.counts();
        return counts == null ? null : counts.ofWrite(request, key.pendingRows, command.tenant(), this);
    }

    /** Stops the run unless its command holds a range, and so may delete it. */
    void requireRange(KeyRange range) {
        if (!command.ranges.contains(range) && !command.ranges.contains(KeyRange.all())) {
            wantedRange = range;
            throw stop(Wait.TURN);
        }
    }

    /** Notes that the run replaces or deletes a key. */
    void replaces(Key key) {
        if (!key.exists && key.deadlineMicros != 0) {
            Head collection = key.isHead ? head(key) : null;
            expiries = expiries == null ? new Expiries(state.batchBytesMax()) : expiries;
            expiries.add(key.key, key.deadlineMicros, collection);
            keptKeyBytes += claims == null ? 0 : USED_KEY_BYTES + 3L * key.key.length;
        }
        if (!keptKeys.isEmpty() && keptKeys.remove(key) != null) { // The view answers for the key from now on.
            keptKeyBytes -= USED_KEY_BYTES + key.key.length;
            readBytes -= key.isHead ? key.length : 0; // A result may have the value of a string.
        }
    }

    /** Notes the plain changes of the run. It looks up only the keys that may have expired. */
    void replaces(WriteBatch changes) {
        if (changes.isEmpty() || !mayHavePassed(host.expiry().earliestMicros())) {
            return;
        }
        for (Mutation mutation : changes.mutations()) {
            switch (mutation) {
                case Mutation.DeleteRange delete -> replaces(delete.range());
                case Mutation.OfKey change -> {
                    if (mayHavePassed(host.expiry().earliestMicros(change.key()))) {
                        replacesUnread(change.key());
                    }
                }
            }
        }
    }

    /** Notes that the run deletes a range. Of its overdue keys, as many expire first as fit into one write. */
    void replaces(KeyRange range) {
        long earliest = host.expiry().earliestMicros();
        if (!mayHavePassed(earliest)) {
            return;
        }
        needThread();
        byte[] from = DeadlineRow.of(earliest);
        byte[] to = DeadlineRow.of(nowMicros() + 1);
        for (long bytes = 0; bytes < state.batchBytesMax(); ) {
            List<byte[]> rows = state.noteKeys(from, to, PAGE_ROWS);
            for (byte[] row : rows) {
                spend(1, 0);
                byte[] key = DeadlineRow.key(row);
                if (range.contains(key)) {
                    bytes += USED_KEY_BYTES + row.length;
                    replacesUnread(key);
                }
            }
            if (rows.size() < PAGE_ROWS) {
                return;
            }
            from = DeadlineRow.after(rows.getLast());
        }
    }

    private void replacesUnread(byte[] name) {
        if (isForeign(name)) {
            return; // Its own shard has let it expire when it was locked.
        }
        Key key = new Key(name);
        try {
            read(key, Need.VERSION);
            replaces(key);
        } catch (StoreException e) {
            // A client must be able to replace a key that cannot be read.
        }
    }

    /** Returns whether a deadline has passed of which only a lower bound is known. */
    private boolean mayHavePassed(long earliestMicros) {
        return earliestMicros != Long.MAX_VALUE && earliestMicros <= nowMicros() && state.hidesOverdue();
    }

    /** Returns whether a committed key that a scan has met has expired. The command need not own the key. */
    boolean isGone(byte[] key, long deadlineMicros) {
        if (deadlineMicros == 0 || deadlineMicros > nowMicros() || !state.hidesOverdue()) {
            return false;
        }
        if (systemRow(DeadlineRow.of(deadlineMicros, key)) == null) {
            return state.keys().find(key, false) == null; // Expiry may have deleted both since the scan began.
        }
        latestExpiredMicros = Math.max(latestExpiredMicros, deadlineMicros);
        return true;
    }

    private boolean hasExpired(Key key) {
        long deadline = key.deadlineMicros;
        if (deadline == 0) {
            return false;
        }
        if (deadline > nowMicros() || !state.hidesOverdue()) {
            earliestLiveMicros = Math.min(earliestLiveMicros, deadline);
            return false;
        }
        requireCommitted(key); // The overlay has no deadline rows.
        if (systemRow(DeadlineRow.of(deadline, key.key)) == null) {
            return false; // A program has set this deadline itself, and the key never expires.
        }
        latestExpiredMicros = Math.max(latestExpiredMicros, deadline);
        return true;
    }

    /** Returns the time by which the run judges deadlines. */
    long nowMicros() {
        if (nowMicros == 0) {
            nowMicros = state.clusterMicros();
        }
        return nowMicros;
    }

    /** Takes the deadlines up to a time as passed, as far as they have. */
    void passTime(long micros) {
        latestExpiredMicros = Math.max(latestExpiredMicros, Math.min(micros, nowMicros()));
    }

    /** Stops the run if a key has a pending write, whose revision is not known yet. */
    void requireCommitted(HeldKey key) {
        if (key.writer != null) {
            throw stop(Wait.COMMIT);
        }
    }

    /**
     * Returns the value of a string that exists, or null if it is longer than asked.
     *
     * @param keeps whether the run keeps the value, which then counts against its limit and its memory
     */
    byte @Nullable [] value(Key key, int lengthMax, boolean keeps) {
        byte[] value = key.length > lengthMax ? null : key.value == null ? readValue(key, keeps) : key.value;
        count(key, keeps && value != null);
        if (key.counted) {
            key.value = value == null ? key.value : value;
        } else if (key.writer == null) {
            key.value = null;
        }
        return value;
    }

    /** @param keeps whether memory is needed before the value is read from disk */
    private byte[] readValue(Key key, boolean keeps) {
        Stored found = key.cold ? Stored.COLD : keysWith(key).key(key.key, Integer.MAX_VALUE, true);
        if (found != null && found.isCold()) {
            needDisk(key);
            count(key, keeps);
            beforeDisk();
            found = keysWith(key).key(key.key, Integer.MAX_VALUE, false);
            afterDisk();
        }
        return Objects.requireNonNull(Objects.requireNonNull(found).value());
    }

    /** Counts a value or a head that the run keeps, once. */
    void count(Key key, boolean keeps) {
        if (keeps && !key.counted) {
            key.counted = true;
            readBytes += key.length;
            if (claims != null && !keys.containsKey(key) && keptKeys.put(key, key) == null) {
                keptKeyBytes += USED_KEY_BYTES + key.key.length;
            }
            check("read", readBytes);
            spend(0, key.length);
            hold(readBytes);
        }
    }

    /**
     * Returns a key as it is stored, with its head if that can be read; null if it is absent. Never stops the run, but
     * returns {@link Stored#COLD} if it would have to.
     */
    @Nullable
    Stored peek(byte[] name) {
        HeldKey key = new HeldKey(name);
        if (isForeign(name)) {
            return null;
        } else if (!host.use(command, key, slow)) {
            return Stored.COLD;
        }
        if (key.writer != null) {
            Mutation.OfValue last = key.last;
            return last == null
                    ? null
                    : new Stored(0, last.deadlineMicros(), key.isHead, last.value().length, last.value());
        }
        try {
            return state.keys().key(name, -1, !slow);
        } catch (StoreException e) {
            return peekIndex(name); // A damaged head must not keep its key alive. The sweeper finds its rows.
        }
    }

    private @Nullable Stored peekIndex(byte[] name) {
        try {
            return state.keys().find(name, !slow);
        } catch (StoreException e) {
            return Stored.COLD; // A damaged table must not keep other keys alive.
        }
    }

    /** Makes sure that the applied state has the last write of a request's row, or of the rows of a slot. */
    void useRow(HeldKey row) {
        use(row);
        requireCommitted(row);
    }

    /** Returns a row of the system keyspace in the applied state, or null. */
    @Nullable
    Entry systemRow(byte[] key) {
        Lookup found = state.lookupNote(key, true);
        if (found.state() == Lookup.State.COLD) {
            needDisk();
            beforeDisk();
            found = state.lookupNote(key, false);
            afterDisk();
        }
        return found.entry();
    }

    private void needDisk(Key key) {
        if (!key.cold && !key.isRemote) {
            needDisk();
            key.cold = true;
        }
    }

    /** Stops a quick run before a read from disk. */
    void needDisk() {
        if (!slow) {
            throw stop(Wait.DISK);
        }
        host.readsDisk(command, !readDisk);
        readDisk = true;
    }

    @Override
    public void beforeDisk() {
        needThread();
        diskSinceNanos = state.nanos();
    }

    @Override
    public void afterDisk() {
        host.progressed(command, afterWait());
    }

    /** Ends a wait that began with {@link #beforeDisk}, and that may have been in vain. Returns the time. */
    long afterWait() {
        long now = state.nanos();
        diskNanos += now - diskSinceNanos;
        WaitObserver observer = command.command.observer();
        if (observer != null) {
            observer.readDisk(diskSinceNanos, now);
        }
        return now;
    }

    /** Returns for how long the run has waited for the disk. */
    long diskNanos() {
        return diskNanos;
    }

    /** Stops a quick run. */
    @Override
    public void needThread() {
        if (!slow) {
            throw stop(Wait.THREAD);
        }
    }

    /** Counts work against the budget of a quick run: some steps, and bytes that are copied. */
    @Override
    public void spend(int steps, long bytes) {
        stepsLeft -= steps + bytes / STEP_BYTES;
        if (stepsLeft < 0) {
            needThread();
            stepsLeft = CLOCK_STEPS;
            progressed();
        }
    }

    /** Reports progress, unless the run must end. */
    private void progressed() {
        if (!command.waiting) {
            throw stop(Wait.TURN); // Its epoch has ended, and it has failed.
        }
        long now = state.nanos();
        requireTime(now);
        host.progressed(command, now);
    }

    private void requireTime(long nowNanos) {
        long nanos = nowNanos - Math.min(diskNanos - earlierDiskNanos, TimeUnit.SECONDS.toNanos(READ_SECONDS_MAX));
        computesSinceNanos = computesSinceNanos == null ? Long.valueOf(nanos) : computesSinceNanos;
        long excessNanos = nanos - computesSinceNanos - TimeUnit.SECONDS.toNanos(COMPUTE_SECONDS_MAX);
        if (excessNanos > 0 && !command.command.has(operation -> operation.extraNanos() >= excessNanos)) {
            throw new StoreException(
                    StoreException.Kind.TOO_LARGE,
                    "the write has computed for more than " + COMPUTE_SECONDS_MAX + " s, which is the limit beside "
                            + READ_SECONDS_MAX + " s for reads; nothing was written");
        }
    }

    // ---- Shards ----

    private boolean isForeign(byte[] key) {
        return foreign != null && !foreign.home.has(key);
    }

    private boolean spans() {
        return foreign != null && foreign.spans();
    }

    private StoredKeys keysWith(Key key) {
        return foreign != null && key.isRemote ? foreign.keys() : state.keys();
    }

    /** Reads a key under its lock. The leader of its shard has judged its deadline, and keeps that judgement valid. */
    private void readForeign(Key key) {
        if (command.command.staysInShard()) {
            return;
        }
        key.isRemote = true;
        StoredKeys remote = keysWith(key);
        spend(1, 0);
        Stored found = remote.find(key.key, true);
        if (found != null && found.isCold()) {
            beforeDisk();
            found = remote.find(key.key, false);
            afterDisk();
        }
        set(key, found);
        hold(readBytes);
    }

    /** Notes that the run publishes. The name of the channel counts as a key, whose shard gets the message. */
    void publishes(byte[] channel) {
        if (isForeign(channel)) {
            var _ = key(channel, Need.VERSION);
        }
    }

    /** Cuts a range into the parts that {@link #scan} takes, in order. */
    List<KeyRange> parts(KeyRange range) {
        return foreign == null ? List.of(range) : foreign.parts(range);
    }

    /** Walks the committed keys of such a part. The command owns none of them. */
    StoredCursor scan(KeyRange part) {
        return foreign == null ? state.keys().keys(part, Order.ASCENDING, false) : foreign.scan(part, state.keys());
    }

    /**
     * Returns a key for the lock of another node, and lets it expire if its deadline has passed. The result is null if
     * the key is absent, and {@link Stored#COLD} if it cannot be read.
     *
     * @param lengthMax the result has a value up to this length, if that is in memory
     */
    @Nullable
    Stored show(byte[] name, int lengthMax) {
        Key key = new Key(name);
        try {
            read(key, Need.VERSION);
            requireCommitted(key);
            replaces(key);
        } catch (StoreException e) {
            return Stored.COLD; // A client must be able to replace a key that cannot be read.
        }
        if (!key.exists) {
            return null;
        }
        byte[] value = key.length <= lengthMax ? residentValue(name) : null;
        spend(0, value == null ? 0 : value.length);
        return new Stored(key.revision, key.deadlineMicros, key.isHead, key.length, value);
    }

    private byte @Nullable [] residentValue(byte[] key) {
        try {
            Stored found = state.keys().key(key, Integer.MAX_VALUE, true);
            return found == null ? null : found.value();
        } catch (StoreException e) {
            return null; // A run that needs the value learns of the damage.
        }
    }

    // ---- Large writes ----

    /** Returns what writes rows ahead of the command. */
    PieceWriter pieces() {
        pieces = pieces == null ? new PieceWriter(command, this, host, state) : pieces;
        return pieces;
    }

    /** Stops a run that is outside a share of the read pool, so that large writes leave threads for other work. */
    void needLargeShare() {
        if (command.largeRuns == null && Operation.shareOf(command.command.operations()) == null) {
            command.largeRuns = host.largeRuns();
            command.largeOperation = operation;
            memory.reduce(command, 0);
            throw stop(Wait.THREAD);
        }
        needThread();
    }

    /** Returns whether an earlier run of the command has needed pieces for this operation, or an earlier one. */
    boolean neededPieces() {
        return command.largeRuns != null && operation >= command.largeOperation;
    }

    /** Returns false for a spanning write, and if the command may delete a range with the key and so its pieces. */
    boolean mayWritePieces(byte[] key) {
        return !spans() && command.ranges.stream().noneMatch(range -> range.contains(key));
    }

    /** Returns the generations under which the run may have written pieces. */
    List<Generation> pieceGenerations() {
        return pieces == null ? List.of() : pieces.generations();
    }

    /** One operation of a command may take any time while it writes pieces. Any further ones share the time limit. */
    void wrotePiece() {
        largeOperation = largeOperation < 0 ? operation : largeOperation;
        if (largeOperation == operation) {
            computesSinceNanos = null;
            earlierDiskNanos = diskNanos;
        }
        progressed();
    }

    /** Lets the cluster reach the level that a write of more than one batch needs, or ends the run. */
    void requireLevel(int level) {
        beforeDisk();
        StoreException refusal = host.raiseLevel(level);
        afterDisk();
        if (refusal != null) {
            throw abort(new StoreException(
                    StoreException.Kind.TOO_LARGE,
                    "the write exceeds the limit of " + state.batchBytesMax() + " bytes (--max-batch-bytes), and so"
                            + " needs level " + level + ": " + refusal.getMessage(),
                    refusal));
        }
    }

    /** Returns the error that ends the run with a failure. */
    Stop abort(StoreException reason) {
        failure = reason;
        return new Stop();
    }

    // ---- Memory ----

    /** Refuses a command that uses more bytes than a request may, unless it {@link #grows}. */
    void check(String verb, long bytes) {
        if (bytes > state.limits().writeBytesMax() && !grows()) {
            if (spans()) {
                throw ForeignKeys.tooLarge(verb, bytes, state.limits().writeBytesMax());
            }
            state.limits().check(verb, bytes);
        }
    }

    /**
     * Lets a script or a transaction pass a limit of a request. Returns false for any other command, and for one
     * that spans shards. A pipeline is repeated command by command instead.
     */
    boolean grows() {
        mayGrow = mayGrow == null ? Boolean.valueOf(!spans() && isScriptOrTransaction(command.command)) : mayGrow;
        if (mayGrow && !large) {
            needThread();
            large = true;
        }
        return large;
    }

    private static boolean isScriptOrTransaction(Command command) {
        return (command.operations().size() > 1 || Operation.shareOf(command.operations()) != null)
                && command.onFailure() == Command.OnFailure.CONTINUE
                && command.level() >= ClusterLevel.REDIS
                && !command.has(EncodedOperation::isInPipeline);
    }

    boolean isLarge() {
        return large;
    }

    /** Returns whether the run has so many keys or bytes that the whole memory of its view matters. */
    boolean countsView() {
        return large || claims != null;
    }

    /** Lets the command hold the memory of its view, or stops the run. */
    void holdView(long bytes) {
        viewBytes = bytes;
        hold(0);
    }

    /** Returns the memory of a run that needs at least so much for values. */
    private long withKeys(long bytes) {
        long own = countsView()
                ? Math.max(bytes, readBytes + viewBytes) + keptKeyBytes + (claims == null ? 0 : claims.sizeBytes())
                : bytes;
        return foreign == null ? own : own + foreign.sizeBytes();
    }

    /** Frees the memory beyond so many bytes. A command that has had to wait keeps it, or it might never end. */
    void holdLess(long bytes) {
        if (!memory.hasWaited(command)) {
            memory.reduce(command, withKeys(bytes));
        }
    }

    /** Lets the command hold at least so much memory for values, or stops the run. */
    void hold(long bytes) {
        ValueMemory.Share share = Objects.requireNonNull(command.valueShare);
        long all = withKeys(bytes);
        if (large && all > memory.runBytesMax()) {
            throw tooLarge(memory.runBytesMax());
        } else if (!(large ? memory.tryHoldAll(share, all) : memory.tryHold(share, all))) {
            throw stop(Wait.MEMORY);
        }
    }

    private static StoreException tooLarge(long bytesMax) {
        return new StoreException(
                StoreException.Kind.TOO_LARGE,
                "the script or transaction needs more than the limit of " + bytesMax
                        + " bytes of memory for its keys, changes and reply; nothing was written. "
                        + (bytesMax < ValueMemory.LARGE_BYTES_MAX
                                ? "Start the server with a larger --memory"
                                : "No --memory raises this limit further"));
    }

    /** Lets the command hold just so much memory for values, or stops the run. */
    void holdExactly(long bytes) {
        memory.reduce(command, withKeys(bytes));
        hold(bytes);
    }

    /** Returns the error that stops the run. */
    Stop stop(Wait reason) {
        wait = wait == null ? reason : wait;
        return new Stop();
    }
}
