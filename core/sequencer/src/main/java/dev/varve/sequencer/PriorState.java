package dev.varve.sequencer;

import dev.varve.sequencer.Run.Wait;
import dev.varve.sequencer.collections.Buckets;
import dev.varve.sequencer.collections.CountRequest;
import dev.varve.sequencer.collections.Generation;
import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.collections.RowChanges;
import dev.varve.sequencer.collections.RowSource;
import dev.varve.sequencer.collections.StoredCounts;
import dev.varve.sequencer.collections.StoredRows;
import dev.varve.sequencer.operations.ScanLimit;
import dev.varve.sequencer.operations.UnchangedCount;
import dev.varve.sequencer.operations.UnchangedSince;
import dev.varve.storage.Entry;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Lookup;
import dev.varve.storage.Mutation;
import dev.varve.storage.Order;
import dev.varve.storage.ReadBatch;
import dev.varve.storage.StoreException;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.DeadlineRow;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The state before a command, as one {@link Run} reads it: the {@link Overlay} first, then the applied state. It stops
 * the run when the command has to wait for something, and notes on what the run depends. Not thread-safe.
 *
 * <p>Its superclasses have the limits of the run: {@link RunMemory} its memory, and {@link RunBudget} its time.
 */
final class PriorState extends RunMemory {

    /** The memory that a used key takes here and in the overlay. */
    private static final int USED_KEY_BYTES = 256;

    /** So many keys count as part of the command itself. A run {@linkplain KeyClaims claims} further ones. */
    private static final int FREE_KEYS = 1000;

    /** The deadline rows that are read at once. */
    private static final int PAGE_ROWS = 1000;

    /** What the first read of a key fetches, because it will be needed. */
    enum Need {
        /** Only what the index knows. */
        VERSION,
        /** Also the head, if the key holds a collection. */
        HEAD,
        /** Also the value of a string. */
        VALUE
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

    private final Map<Key, Key> keys = new HashMap<>(4);

    /** The applied keys and rows. */
    private final StoredKeys applied;

    /** The same keys for reads that wait for the disk; null before the first one. */
    private @Nullable StoredKeys prefetching;

    /** How many keys the command names; -1 until that matters. */
    private int namedKeys = -1;

    /** The claimed keys whose value or head is counted. Any other one is read again when it is needed. */
    private Map<Key, Key> keptKeys = Map.of();

    /** The claimed key that was used last. */
    private @Nullable Key lastKey;

    private @Nullable PieceWriter pieces;

    /** The key whose head was read last, and that head. A run may look at many heads, and keeps only this one. */
    private @Nullable Key headKey;

    private @Nullable Head head;

    /** The time by which the run judges all deadlines; 0 until it meets one. */
    private long nowMicros;

    /** The latest pending write that the run has seen, or null. */
    @Nullable
    PendingCommand basis;

    /** The latest deadline that the run has taken as passed, or 0. The log must say so before the run takes effect. */
    long latestExpiredMicros;

    /** The earliest deadline that the run has taken as not passed. */
    long earliestLiveMicros = Long.MAX_VALUE;

    /** The same for the fields of hashes in other shards. */
    long foreignLiveMicros = Long.MAX_VALUE;

    /** Whether the run has shown a hash whose fields may have deadlines. */
    boolean meetsFields;

    /** The range that the run has tried to delete although its command does not hold it, or null. */
    @Nullable
    KeyRange wantedRange;

    /** The ranges that the run has tried to read although its command does not hold them. */
    List<KeyRange> wantedClaims = List.of();

    /** Whether the run knows that the ranges of the command have no pending write. */
    private boolean hasClaimed;

    /** The keys that the run replaces or deletes after their deadline, or null. */
    @Nullable
    Expiries expiries;

    /** See {@link WriteView#dropRows}. */
    boolean dropsRows;

    /** By how much the run lets prefixes grow; null if there are no quotas. */
    final @Nullable QuotaCharge charge;

    /** @param steps the budget of a quick run */
    PriorState(PendingCommand command, StateReader state, Host host, ValueMemory memory, boolean slow, int steps) {
        super(command, state, host, memory, slow, steps);
        this.charge = command.quotas.isEmpty() ? null : new QuotaCharge(command.quotas);
        this.applied = slow || command.earlyKeys == null ? state.keys() : command.earlyKeys;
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
            claims = command.beginClaims(state.random().nextLong());
            keptKeys = new HashMap<>();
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
        Stored found = need == Need.VERSION
                ? applied.find(key.key, true)
                : applied.key(key.key, need == Need.VALUE ? Integer.MAX_VALUE : -1, true);
        if (found != null && found.isCold()) {
            needDisk(key);
            beforeDisk();
            found = keysOnDisk(applied).find(key.key, false);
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
        RowSource stored = new StoredRows(keysWith(key), this, !slow);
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
        if (!command.deletable().encloses(range)) {
            wantedRange = range;
            throw stop(Wait.TURN);
        }
    }

    /**
     * Stops the run unless it has a thread, its command holds some ranges, and their earlier writes are committed. The
     * applied state of these ranges is then the state before the command, and no other command changes it.
     */
    void claim(List<KeyRange> ranges) {
        RangeSet held = command.rangeSet();
        if (!ranges.stream().allMatch(held::encloses)) {
            wantedClaims = command.claimStops < ScanLimit.EXACT_CLAIMS_MAX
                    ? ranges
                    : state.readable(command.command.sender(), KeyRange.all());
            throw stop(Wait.TURN);
        }
        needThread();
        PendingCommand write = hasClaimed ? null : host.lastWriteIn(held);
        if (write != null) { // The overlay does not keep its keys in order.
            basis = PendingCommand.later(basis, write);
            throw stop(Wait.COMMIT);
        }
        hasClaimed = true;
    }

    /** Notes that the run replaces or deletes a key. */
    void replaces(Key key) {
        if (!key.exists && key.deadlineMicros != 0) {
            Head collection = key.isHead ? head(key) : null;
            expiries = expiries == null ? new Expiries(state.batchBytesMax()) : expiries;
            expiries.add(key.key, key.deadlineMicros, !isIndexed(key), collection);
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

    @Override
    public void replaces(KeyRange range) {
        long earliest = host.expiry().earliestMicros();
        if (!mayHavePassed(earliest)) {
            return;
        }
        needThread();
        if (replacesIfSmall(range)) {
            return;
        }
        byte[] from = DeadlineRow.of(earliest);
        long toMicros = nowMicros() + 1;
        for (long bytes = 0; from != null && bytes < state.batchBytesMax(); ) {
            DueKeys due = DueKeys.read(state, from, toMicros, PAGE_ROWS, true);
            spend(due.passed() + due.rows().size(), 0);
            for (byte[] row : due.all().toList()) {
                byte[] key = DeadlineRow.key(row);
                if (range.contains(key)) {
                    bytes += USED_KEY_BYTES + row.length;
                    replacesUnread(key);
                }
            }
            from = due.nextBefore(toMicros);
        }
    }

    /**
     * Finds the overdue keys of a small range by walking it. The index of deadlines would yield those of the whole
     * store, for each delete.
     *
     * @return false if the range has more than a page of keys, and nothing was noted
     */
    private boolean replacesIfSmall(KeyRange range) {
        List<byte[]> overdue = new ArrayList<>();
        try (StoredCursor keys =
                state.keys().keys(range, Order.ASCENDING, false).pausing()) {
            long bytes = 0;
            for (int passed = 0; keys.next(); passed++) {
                if (passed == PAGE_ROWS || keys.isPause() || bytes >= state.batchBytesMax()) {
                    return false;
                } else if (keys.deadlineMicros() != 0 && mayHavePassed(keys.deadlineMicros())) {
                    overdue.add(keys.key());
                    bytes += USED_KEY_BYTES + overdue.getLast().length;
                }
            }
        } catch (StoreException e) {
            return false; // A client must be able to delete keys that cannot be read.
        }
        overdue.forEach(this::replacesUnread);
        return true;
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
        return earliestMicros != Long.MAX_VALUE && earliestMicros <= nowMicros();
    }

    @Override
    public boolean isGone(StoredCursor at) {
        byte[] key = at.key();
        long deadlineMicros = at.deadlineMicros();
        if (deadlineMicros == 0) {
            return false;
        } else if (deadlineMicros > nowMicros()) {
            earliestLiveMicros = Math.min(earliestLiveMicros, deadlineMicros);
            return false;
        }
        if (!at.isSureToExpire() && systemRow(DeadlineRow.of(deadlineMicros, key)) == null) {
            return state.keys().find(key, false) == null; // Without a lock, expiry may have deleted both.
        }
        latestExpiredMicros = Math.max(latestExpiredMicros, deadlineMicros);
        return true;
    }

    private boolean hasExpired(Key key) {
        long deadline = key.deadlineMicros;
        if (deadline == 0) {
            return false;
        }
        if (deadline > nowMicros()) {
            earliestLiveMicros = Math.min(earliestLiveMicros, deadline);
            return false;
        }
        requireCommitted(key); // The overlay has no deadline rows.
        if (!isIndexed(key) && systemRow(DeadlineRow.of(deadline, key.key)) == null) {
            return false; // A program has set this deadline itself, and the key never expires.
        }
        latestExpiredMicros = Math.max(latestExpiredMicros, deadline);
        return true;
    }

    /** Returns whether the stored deadline of a key is indexed, so that the key has no deadline row. */
    boolean isIndexed(Key key) {
        if (key.deadlineMicros == 0 || key.isHead) {
            return false;
        }
        return key.writer != null ? key.isIndexed : isIndexed(keysWith(key), key.key, key.deadlineMicros);
    }

    @Override
    public boolean isIndexed(byte[] key, Stored shown) {
        return shown.deadlineMicros() != 0 && !shown.isHead() && isIndexed(state.keys(), key, shown.deadlineMicros());
    }

    private boolean isIndexed(StoredKeys stored, byte[] key, long deadlineMicros) {
        Boolean found = stored.isIndexed(key, deadlineMicros, true);
        if (found == null) {
            needDisk();
            beforeDisk();
            found = stored.isIndexed(key, deadlineMicros, false);
            afterDisk();
        }
        return Objects.requireNonNull(found);
    }

    @Override
    public long nowMicros() {
        if (nowMicros == 0) {
            nowMicros = state.clusterMicros();
        }
        return nowMicros;
    }

    /** Sets that time before the run begins; 0 for the time at which it meets its first deadline. */
    void judgeAt(long micros) {
        nowMicros = micros;
    }

    /** See {@link KeyView#hasPassed}. Another shard has logged the time of its lock, if a field was overdue then. */
    boolean hasPassed(byte[] key, long deadlineMicros) {
        if (foreign != null && isForeign(key)) {
            long lockedMicros = foreign.lockedMicros(key);
            boolean hasPassed = deadlineMicros <= (lockedMicros == 0 ? nowMicros() : lockedMicros);
            foreignLiveMicros = hasPassed ? foreignLiveMicros : Math.min(foreignLiveMicros, deadlineMicros);
            return hasPassed;
        } else if (deadlineMicros > nowMicros()) {
            earliestLiveMicros = Math.min(earliestLiveMicros, deadlineMicros);
            return false;
        }
        passTime(deadlineMicros);
        return true;
    }

    @Override
    public long passTimeOfFields(byte @Nullable [] head) {
        long dueMicros = Math.max(1, host.expiry().earliestMicros()); // A new leader reports 0, which is not "never".
        try {
            dueMicros = head == null ? dueMicros : Head.decode(head).fieldsDueMicros();
        } catch (StoreException e) {
            // A run that needs the head learns of the damage.
        }
        meetsFields |= dueMicros != 0 && dueMicros != Long.MAX_VALUE;
        if (dueMicros != 0 && mayHavePassed(dueMicros)) {
            passTime(nowMicros());
        }
        return dueMicros == 0 ? Long.MAX_VALUE : dueMicros;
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

    /** Returns a part of a string that exists, or null if its whole {@link #value} must serve. */
    byte @Nullable [] part(Key key, int from, int to) {
        if (key.value != null) {
            return null;
        }
        Stored found = keysWith(key).part(key.key, from, to, true);
        if (found != null && found.isCold()) {
            needDisk(key);
            beforeDisk();
            found = keysWith(key).part(key.key, from, to, false);
            afterDisk();
        }
        spend(1, to - from);
        return found == null ? null : found.value();
    }

    /** @param keeps whether memory is needed before the value is read from disk */
    private byte[] readValue(Key key, boolean keeps) {
        Stored found = key.cold ? Stored.COLD : keysWith(key).key(key.key, Integer.MAX_VALUE, true);
        if (found != null && found.isCold()) {
            needDisk(key);
            count(key, keeps);
            beforeArray(keeps ? 0 : key.length);
            beforeDisk();
            found = keysOnDisk(keysWith(key)).key(key.key, Integer.MAX_VALUE, false);
            afterDisk();
        }
        return Objects.requireNonNull(Objects.requireNonNull(found).value());
    }

    /** Counts a value or a head that the run keeps, once. */
    void count(Key key, boolean keeps) {
        if (keeps && !key.counted) {
            key.counted = true;
            if (claims != null && !keys.containsKey(key) && keptKeys.put(key, key) == null) {
                keptKeyBytes += USED_KEY_BYTES + key.key.length;
            }
            countRead(key.length);
        }
    }

    /**
     * Returns a key as it is stored, with its head if that can be read; null if it is absent. Never stops the run, but
     * returns {@link Stored#COLD} if it would have to.
     */
    @Nullable
    Stored peek(byte[] name) {
        return peek(name, null, 0);
    }

    /** @param known is the result if the key has not changed since a revision; or null */
    @Nullable
    Stored peek(byte[] name, @Nullable Stored known, long revision) {
        HeldKey key = new HeldKey(name);
        if (isForeign(name)) {
            return null;
        } else if (!host.use(command, key, slow)) {
            return Stored.COLD;
        }
        if (key.writer != null) {
            basis = PendingCommand.later(basis, key.writer); // If that write fails, the key is due again.
            Mutation.OfValue last = key.last;
            return last == null
                    ? null
                    : new Stored(0, last.deadlineMicros(), key.isHead, last.value().length, last.value());
        } else if (known != null && !state.mayHaveChanged(name, revision)) {
            return known;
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

    // ---- Shards ----

    /** Returns whether a key belongs to another shard. */
    boolean isForeign(byte[] key) {
        return foreign != null && !foreign.home().has(key);
    }

    /** Returns whether a key belongs to the copy that this shard makes for a merge. Sweeps pass over it. */
    boolean isCopied(byte[] key) {
        return foreign != null && foreign.isCopied(key);
    }

    @Override
    public StoredKeys onDisk(StoredKeys stored) {
        if (!stored.equals(applied)) {
            return stored;
        }
        if (prefetching == null) {
            prefetching = state.keys(new NamedReads(command.command.conditions(), command.command.operations()));
        }
        return prefetching;
    }

    /** Like {@link #onDisk}, for the read of a key. A single one has nothing to prefetch. */
    private StoredKeys keysOnDisk(StoredKeys stored) {
        boolean isLone = prefetching == null
                && stored.equals(applied)
                && command.command.keys().size() < 2;
        return isLone ? stored : onDisk(stored);
    }

    private StoredKeys keysWith(Key key) {
        return foreign != null && key.isRemote ? foreign.keys() : applied;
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

    @Override
    public void holdForeignKeys() {
        hold(readBytes);
    }

    @Override
    public UnchangedCount countUnchanged(List<UnchangedSince> questions) {
        return new UnchangedCheck(this).countUnchanged(questions);
    }

    /**
     * Notes that the run publishes. With shards, the name of the channel counts as a key. So its shard gets the
     * message, behind those of writes across shards that have been answered, but have not finished there.
     */
    void publishes(byte[] channel) {
        if (foreign != null) {
            var _ = key(channel, Need.VERSION);
        }
    }

    /** Cuts a range into the parts that {@link #scan} takes, in order. */
    List<KeyRange> parts(KeyRange range) {
        return foreign == null ? List.of(range) : foreign.parts(range);
    }

    /** Walks the committed keys of such a part, which the run has {@linkplain #claim claimed}. */
    StoredCursor scan(KeyRange part) {
        return foreign == null ? state.keys().keys(part, Order.ASCENDING, false) : foreign.scan(part, state.keys());
    }

    @Override
    public void willShow(List<byte[]> names, int lengthMax) {
        if (slow) {
            prefetching = state.keys(new ReadBatch(names, _ -> lengthMax));
        }
    }

    @Override
    public @Nullable Stored show(byte[] name, int lengthMax) {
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

    /** Returns the writer of the command's pieces. */
    PieceWriter pieces() {
        pieces = pieces == null ? new PieceWriter(command, this, host, state) : pieces;
        return pieces;
    }

    /**
     * Returns false for a patch of a spanning write, and if the command may delete a range with the key and so its
     * pieces.
     *
     * @param isNew whether the run has created the collection
     */
    boolean mayWritePieces(byte[] key, boolean isNew) {
        return (isNew || !spans()) && !command.deletable().contains(key);
    }

    /** Returns the generations under which the run may have written pieces in this shard. */
    List<Generation> pieceGenerations() {
        return pieces == null ? List.of() : pieces.generations();
    }
}
