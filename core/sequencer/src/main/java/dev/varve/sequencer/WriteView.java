package dev.varve.sequencer;

import dev.varve.sequencer.PriorState.Need;
import dev.varve.sequencer.collections.Buckets;
import dev.varve.sequencer.collections.CachedChunks;
import dev.varve.sequencer.collections.CountRequest;
import dev.varve.sequencer.collections.DeadRows;
import dev.varve.sequencer.collections.Generation;
import dev.varve.sequencer.collections.HashRows;
import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.collections.KeyRows;
import dev.varve.sequencer.collections.RowChanges;
import dev.varve.sequencer.collections.RowSource;
import dev.varve.sequencer.collections.StoredRows;
import dev.varve.sequencer.events.EventSetting;
import dev.varve.sequencer.events.KeyEvent;
import dev.varve.sequencer.operations.ChunkedString;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.Rows;
import dev.varve.sequencer.operations.StoredValue;
import dev.varve.sequencer.operations.Times;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sequencer.users.Right;
import dev.varve.storage.CollectionChanges;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Mutation;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.Stored;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.RowKeys;
import dev.varve.storage.format.ScopedChannel;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The view of the operations of one {@link Run}. It buffers their changes above the {@link PriorState}, each key once
 * with its last state. It deletes the rows of collections that are replaced, and maintains the deadline rows.
 * Not thread-safe.
 *
 * <p>If the command has {@linkplain Command#steps steps}, the changes of each are <em>logged</em> at its end: they
 * enter the batch, exactly as a command of its own would write them. They also stay in the view, where later steps read
 * them.
 */
final class WriteView extends LimitedView {

    private static final StoredValue EMPTY = new StoredValue(new byte[0], 0);

    /** A key that an earlier step has deleted. */
    private static final Change DELETED = new Change(false, 0, null, true);

    /** The memory of the objects for a changed key or row, until its write is encoded. */
    private static final int CHANGE_OBJECT_BYTES = 140;

    /** The memory of an open collection. Its decoded head takes about three times its stored size on top. */
    private static final int OPENED_BYTES = 400;

    /** The size of the frame of a deadline row, without the key. */
    private static final int DEADLINE_ROW_BYTES = StoreOptions.CHANGE_BYTES + 2 * Long.BYTES + 1;

    /** The memory of the objects for an event, until its write is encoded. */
    private static final int EVENT_OBJECT_BYTES = 96;

    /** As it was when the run began. */
    final EventSetting events;

    private final PendingCommand pending;
    private final Sender sender;
    private final Times times;
    private @Nullable RandomGenerator random;

    private final Map<HeldKey, Change> changes = new LinkedHashMap<>(4);

    /** The keys that the current step has changed, some perhaps twice. Null if the command has no steps. */
    private final @Nullable List<HeldKey> stepKeys;

    /** The collections that operations have opened or created, unless they are replaced since. Null if none. */
    private @Nullable Map<HeldKey, Opened> opened;

    /** The open collections whose changes would fill a piece, and that have written no piece. Null if none. */
    private @Nullable Set<Opened> large;

    /** The size of the changed keys in the write, without their values. */
    private long keyBytes;

    /** The size of the changed keys' deadline rows in the write. */
    private long deadlineBytes;

    /** The memory of the {@link #opened} collections, besides their bytes in the write. */
    private long openedBytes;

    /** The size of the last large row that was added to the write; 0 if it may have left it. */
    private long largeRowBytes;

    private int messageCount;
    private long messageBytes;
    private long eventBytes;

    /** Whether the deletes of the write stand for no event. */
    private boolean listsEvents;

    /** The key that was created last, until it has had its event {@code new}. */
    private byte @Nullable [] created;

    /** Whether any key was created. */
    private boolean hasCreated;

    /** Null until the first scan. From then on it is notified of each changed key. */
    private @Nullable KeyScan scan;

    private @Nullable DeadRows deadRows;

    /** Changes of rows that leave all heads as they are, or null. */
    private @Nullable RowChanges headlessRows;

    // What the logged changes do. A full disk takes a write that puts heads, removes members, and adds nothing.
    private boolean adds;
    private boolean putsHead;
    private boolean removes;

    /** Null until a range is deleted. From then on it is notified of each changed key. */
    private @Nullable DeletedRanges deletedRanges;

    private List<Message> messages = List.of();
    private final DeadlineFrames deadlines = new DeadlineFrames();

    private Map<HeldKey, RowChanges> changedRows = Map.of();

    /**
     * A changed key.
     *
     * @param existed whether the key existed before the step, or {@linkplain #noteExistence at some time} during it
     * @param formerMicros the deadline that it had in the store; 0 if it had none, or an indexed one
     * @param now null if the key is deleted. A collection is among the {@link #opened} ones, and may be empty
     * @param isLogged whether an earlier step has made the change. The other components then describe its result
     */
    private record Change(
            boolean existed, long formerMicros, @Nullable StoredValue now, boolean isLogged) {

        Change(boolean existed, long formerMicros, @Nullable StoredValue now) {
            this(existed, formerMicros, now, false);
        }

        /** Returns the bytes that leave the write if the key changes again. */
        long stringBytes() {
            return now != null && now.isPlain() && !isLogged ? now.length() : 0;
        }
    }

    /** Adds a published message or an event to the write. */
    private interface Message extends Consumer<CollectionChanges> {}

    /** A collection in this view. Its first change makes it a change of its key. */
    private final class Opened implements KeyRows.Owner {
        final HeldKey name;
        final KeyRows rows;

        private @Nullable Head origin;

        /** The head that the last step has logged, until {@link #origin()} decodes it. */
        private byte @Nullable [] loggedHead;

        boolean isChanged;
        boolean isReplaced;

        /** The part of {@link #writtenBytes()} that this collection takes. */
        long countedBytes;

        /** The part of {@link #openedBytes} that this collection takes. */
        long objectBytes;

        /** The bytes of a chunked string, if an operation has needed them since its last change. */
        byte @Nullable [] assembled;

        /** The size with which these count as read. */
        int assembledBytes;

        Opened(PriorState.Key key) {
            this.name = new HeldKey(key.key);
            this.origin = prior.head(key);
            RowSource stored = prior.rows(key);
            stored = origin.isChunked() ? CachedChunks.over(key.key, origin, stored, prior::tryCountRead) : stored;
            this.rows = KeyRows.open(key.key, origin, stored, state.thresholds(), prior, this);
        }

        Opened(HeldKey name, KeyType type) {
            this.name = name;
            this.origin = null;
            long generation = state.random().nextLong(); // An earlier run may have left pieces under its number.
            this.rows = KeyRows.create(name.key, type, generation, state.thresholds(), prior, this);
            this.isChanged = true;
        }

        /** Creates a collection whose rows are committed already. */
        Opened(HeldKey name, Head head) {
            this.name = name;
            this.origin = null;
            this.rows =
                    KeyRows.open(name.key, head, new StoredRows(state.keys(), prior), state.thresholds(), prior, this);
            this.isChanged = true;
        }

        /** Returns the head before the step, or null if the step has created the collection. */
        @Nullable
        Head origin() {
            if (loggedHead != null) {
                origin = Head.decode(loggedHead);
                loggedHead = null;
            }
            return origin;
        }

        /** Continues from the head that a step has logged. The bytes of that step stay counted. */
        void endStep(byte @Nullable [] head) {
            loggedHead = head;
            isChanged = false;
            countedBytes = 0;
            rows.endStep();
        }

        @Override
        public @Nullable Buckets counts(CountRequest request) {
            return prior.counts(prior.key(name.key, Need.VERSION), request);
        }

        @Override
        public void beforeChange() {
            if (isReplaced) {
                throw new IllegalStateException("an operation changes a collection that it has replaced");
            }
            assembled = null;
            if (!isChanged) {
                require(Right.Kind.WRITE, name.key);
                Change logged = stepKeys == null ? null : changes.get(name);
                long deadline = logged == null ? prior.key(name.key, Need.VERSION).deadlineMicros : logged.formerMicros;
                if (prior.charge != null) {
                    prior.charge.replaces(name.key, Objects.requireNonNull(origin()));
                }
                set(name, new Change(true, deadline, StoredValue.withoutBytes(rows.type(), deadline)));
                keyBytes += StoreOptions.CHANGE_BYTES; // The rows count the key and the head.
                isChanged = true;
                if (scan != null) {
                    scan.changed(name.key, true);
                }
            }
        }

        @Override
        public void afterChange() {
            if (rows.pendingBytes() >= state.pieceBytes()) {
                if (rows.isInPieces()) {
                    rows.writePieces(prior.pieces());
                } else if (prior.mayWritePieces(name.key, origin() == null)) {
                    large = large == null ? new LinkedHashSet<>() : large;
                    large.add(this);
                }
            }
            count();
            checkSize();
        }

        /** Returns a chunked string as one array. Like a plain string, it counts once against the limits. */
        byte[] assemble() {
            if (assembled == null) {
                ChunkedString string = new ChunkedString(rows);
                prior.admitString(string.length());
                prior.countRead(string.length() - assembledBytes);
                prior.spend(0, assembledBytes); // Zeros take time too, though they have no rows.
                assembledBytes = string.length();
                assembled = string.read(0, string.length());
            }
            return assembled;
        }

        void count() {
            long bytes = rows.writeBytes();
            if (Math.abs(bytes - countedBytes) > limits().writeBytesMax() / 2) {
                largeRowBytes = Math.max(0, bytes - countedBytes);
            }
            countWritten(bytes - countedBytes);
            countedBytes = bytes;
            countObjects();
        }

        void countObjects() {
            long bytes = OPENED_BYTES + 3L * rows.headBytes() + (long) CHANGE_OBJECT_BYTES * rows.pendingRows();
            openedBytes += bytes - objectBytes;
            objectBytes = bytes;
        }
    }

    WriteView(PriorState prior, StateReader state, PendingCommand pending) {
        super(prior, state);
        this.events = state.events();
        this.listsEvents = events.listsEvents();
        this.pending = pending;
        this.sender = pending.command.sender();
        this.times = pending.times();
        this.stepKeys = pending.command.steps() == null ? null : new ArrayList<>();
    }

    // ---- For operations: keys ----

    @Override
    public @Nullable StoredValue get(byte[] key, int lengthMax) {
        StoredValue value = lookUp(key, lengthMax);
        if (value != null && value.isChunked() && value.length() <= lengthMax) {
            return new StoredValue(open(key).assemble(), value.deadlineMicros());
        } else if (value == null || !value.isDraft()) {
            return value;
        }
        prior.spend(0, value.length());
        StoredValue finished = value.finished(); // The caller may keep the array, so the next edit copies it.
        replace(new HeldKey(key), finished);
        return finished;
    }

    @Override
    public @Nullable StoredValue borrow(byte[] key, int lengthMax) {
        return lookUp(key, lengthMax);
    }

    @Override
    public byte[] part(byte[] key, int from, int to) {
        require(Right.Kind.READ, key);
        byte[] part = hasChanged(key) ? null : prior.part(prior.key(key, Need.VERSION), from, to);
        if (part == null) {
            return super.part(key, from, to);
        }
        prior.command.quotas.noteRead(key, state.revision());
        return part;
    }

    private @Nullable StoredValue lookUp(byte[] key, int lengthMax) {
        require(Right.Kind.READ, key);
        HeldKey name = changes.isEmpty() ? null : new HeldKey(key);
        Change change = name == null ? null : changes.get(name);
        if (name != null && change != null) {
            prior.spend(1, 0);
            StoredValue now = now(name, change);
            return now == null || !now.isPlain() || now.length() <= lengthMax
                    ? now
                    : StoredValue.withoutBytes(now.length(), now.deadlineMicros());
        }
        if (isInDeletedRange(key)) {
            return null;
        }
        PriorState.Key found = prior.key(key, lengthMax < 0 ? Need.HEAD : Need.VALUE);
        if (!found.exists) {
            return null;
        } else if (found.isHead) {
            return prior.head(found).value(found.deadlineMicros);
        }
        byte[] value = lengthMax < 0 ? null : prior.value(found, lengthMax, true);
        if (value != null) {
            prior.command.quotas.noteRead(key, state.revision());
        }
        return value == null
                ? StoredValue.withoutBytes(found.length, found.deadlineMicros)
                : new StoredValue(value, found.deadlineMicros);
    }

    /** Returns what a changed key holds. A collection that has lost its last row does not exist. */
    private @Nullable StoredValue now(HeldKey name, Change change) {
        StoredValue now = change.now;
        if (now != null && now.isChunked()) {
            return StoredValue.ofRows(
                    KeyType.STRING, ChunkedString.length(collection(name).rows.fields()), now.deadlineMicros());
        }
        return now == null || now.isPlain() || collection(name).rows.exists() ? now : null;
    }

    private boolean isInDeletedRange(byte[] key) {
        return deletedRanges != null && deletedRanges.contains(key);
    }

    @Override
    public long revision(byte[] key) {
        require(Right.Kind.READ, key);
        PriorState.Key found = prior.key(key, Need.VERSION);
        prior.requireCommitted(found);
        return found.committedRevision();
    }

    @Override
    public void put(byte[] key, byte[] value, long deadlineMicros) {
        prior.spend(0, value.length);
        replace(new HeldKey(key), new StoredValue(value, deadlineMicros));
    }

    @Override
    public void write(byte[] key, int offset, byte[] bytes) {
        StoredValue present = Objects.requireNonNullElse(borrow(key), EMPTY);
        int length = Math.max(present.length(), offset + bytes.length);
        if (present.isChunked()) {
            new ChunkedString(open(key).rows).write(offset, bytes);
        } else if (needsChunks(key, length)) {
            ChunkedString string = new ChunkedString(create(key, KeyType.STRING, present.deadlineMicros()));
            string.write(0, present.bytes(), 0, present.length());
            string.write(offset, bytes);
        } else {
            System.arraycopy(bytes, 0, draft(key, present, length), offset, bytes.length);
        }
    }

    private boolean needsChunks(byte[] key, int length) {
        return length > limits().valueBytesMax()
                || (length > state.thresholds().plainBytesMax()
                        && ChunkedString.allowsKey(key)
                        && state.batchBytesMax() >= state.thresholds().plainBytesMax()); // Chunks must fit.
    }

    /** Gives a plain string a new length, and returns the array in which it can be changed. */
    private byte[] draft(byte[] key, StoredValue present, int length) {
        byte[] bytes = present.bytes();
        if (!present.isDraft() || length > bytes.length) {
            prior.spend(0, length); // For the log.
            // A string that grows again gets room, so that many appends take linear time.
            int room = present.isDraft() ? Math.min(length + length / 2, limits().valueBytesMax()) : 0;
            bytes = copy(bytes, Math.max(length, room));
        }
        replace(new HeldKey(key), StoredValue.draft(bytes, length, present.deadlineMicros()));
        return bytes;
    }

    @Override
    public @Nullable ChunkedString chunks(byte[] key) {
        StoredValue found = find(key);
        return found != null && found.isChunked() ? new ChunkedString(open(key).rows) : null;
    }

    @Override
    public void delete(byte[] key) {
        replace(new HeldKey(key), null);
    }

    /** Replaces what a key holds, and deletes the rows that it had. */
    private void replace(HeldKey name, @Nullable StoredValue value) {
        require(Right.Kind.WRITE, name.key);
        Change before = changes.get(name);
        Opened former = opened == null ? null : opened.get(name);
        long present = 0;
        boolean existed = before != null && now(name, before) != null;
        if (before != null) {
            countWritten(-before.stringBytes());
            present = before.now == null ? 0 : before.now.deadlineMicros();
            if (prior.charge != null && before.isLogged && former != null) {
                prior.charge.replaces(name.key, Objects.requireNonNull(former.origin()));
            } else if (prior.charge != null && before.isLogged && before.now != null) {
                prior.charge.replaces(name.key, before.now.length());
            }
        } else if (isInDeletedRange(name.key)) {
            before = new Change(false, 0, null);
        } else {
            PriorState.Key found = prior.key(name.key, Need.HEAD);
            if (found.exists && found.isHead && former == null) {
                deadRows().add(name.key, prior.head(found));
            }
            if (prior.charge != null && found.exists && found.isHead) {
                prior.charge.replaces(name.key, prior.head(found));
            } else if (prior.charge != null && found.exists) {
                prior.charge.replaces(name.key, found.length);
            }
            prior.replaces(found); // An overdue key expires first, with all its rows.
            present = found.exists ? found.deadlineMicros : 0;
            existed = found.exists;
            before = new Change(found.exists, present == 0 || prior.isIndexed(found) ? 0 : present, null);
        }
        if (former != null) {
            discard(former);
            deleteRows(former);
        }
        StoredValue now = value != null && hasPassed(value.deadlineMicros(), present) ? null : value;
        created = existed || value == null ? created : name.key;
        hasCreated |= created != null;
        Change change = new Change(before.existed, before.formerMicros, now);
        keyBytes += set(name, change) ? StoreOptions.CHANGE_BYTES + name.key.length : 0;
        if (scan != null) {
            scan.changed(name.key, now != null);
        }
        countWritten(change.stringBytes());
        if (writtenBytes() + keyBytes > limits().writeBytesMax()) {
            prior.grows(); // The encoder refuses any other command, unless it takes changes back.
        }
        checkStored();
    }

    /** Sets the change of a key. Returns whether it is the first one in this step. */
    private boolean set(HeldKey name, Change change) {
        Change before = changes.put(name, change);
        if (before == null && deletedRanges != null) {
            deletedRanges.changed(name.key);
        }
        int rows = deadlineRows(change) - (before == null ? 0 : deadlineRows(before));
        deadlineBytes += (long) rows * (DEADLINE_ROW_BYTES + name.key.length);
        boolean isFirst = before == null || before.isLogged;
        if (isFirst && stepKeys != null) {
            stepKeys.add(name);
        }
        return isFirst;
    }

    /** Returns how many deadline rows a change deletes and adds. */
    private int deadlineRows(Change change) {
        long micros = change.now == null || isIndexed(change.now, change) ? 0 : change.now.deadlineMicros();
        return micros == change.formerMicros ? 0 : Long.signum(micros) + Long.signum(change.formerMicros);
    }

    /** A deadline that is kept stays as it is: with its row, or without one if a program has set it. */
    private boolean isIndexed(StoredValue now, Change change) {
        long deadline = now.deadlineMicros();
        return now.isPlain() && deadline != 0 && deadline != change.formerMicros;
    }

    private boolean hasPassed(long deadlineMicros, long presentMicros) {
        return deadlineMicros != 0 && deadlineMicros != presentMicros && deadlineMicros <= times.clusterMicros();
    }

    @Override
    public void setDeadline(byte[] key, long deadlineMicros) {
        StoredValue present = Objects.requireNonNull(find(key), "the key does not exist");
        if (hasPassed(deadlineMicros, present.deadlineMicros())) {
            delete(key);
        } else if (present.isPlain()) {
            StoredValue string = Objects.requireNonNull(borrow(key));
            prior.spend(0, string.isDraft() ? 0 : string.length());
            replace(new HeldKey(key), string.withDeadline(deadlineMicros));
        } else {
            Opened collection = open(key);
            collection.beforeChange();
            Change before = Objects.requireNonNull(changes.get(collection.name));
            StoredValue now = StoredValue.withoutBytes(present.type(), deadlineMicros);
            set(collection.name, new Change(before.existed, before.formerMicros, now));
            collection.afterChange();
        }
    }

    @Override
    public void copyKey(byte[] from, byte[] to) {
        StoredValue source = Objects.requireNonNull(borrow(from), "the key does not exist");
        if (source.isPlain() || (source.isString() && !ChunkedString.allowsKey(to))) {
            put(to, Objects.requireNonNull(get(from)).bytes(), source.deadlineMicros());
            return;
        }
        Rows rows = open(from).rows;

        Rows copy = create(to, source.type());
        copy.setFields(rows.fields());
        rows.forEach(row -> {
            copy.add(row.suffix(), source.isChunked() ? row.value().clone() : row.value()); // Edits modify chunks.
            return true;
        });
        setDeadline(to, source.deadlineMicros());
    }

    @Override
    public void deleteKeys(KeyRange range) {
        if (range.isEmpty()) {
            return;
        }
        StoreException refusal = state.refusal(new Write().deleteRange(range).command(sender));
        if (refusal != null) {
            throw refusal;
        }
        prior.requireRange(range);
        prior.replaces(range);
        List<byte[]> takenBack = deletedRanges().add(range);
        prior.spend(1 + takenBack.size() + (opened == null ? 0 : opened.size()), 0);
        for (byte[] key : takenBack) {
            countWritten(
                    -Objects.requireNonNull(changes.remove(new HeldKey(key))).stringBytes());
        }
        if (scan != null) {
            scan.deleted(range);
        }
        if (opened != null) { // Their stored rows go with the range.
            List.copyOf(opened.values()).stream()
                    .filter(collection -> range.contains(collection.name.key))
                    .forEach(this::discard);
        }
    }

    private DeletedRanges deletedRanges() {
        if (deletedRanges == null) {
            DeletedRanges created = new DeletedRanges();
            prior.spend(changes.size(), 0);
            changes.keySet().forEach(name -> created.changed(name.key));
            deletedRanges = created;
        }
        return deletedRanges;
    }

    @Override
    public void scanKeys(List<KeyRange> ranges, KeyVisitor visitor) {
        List<KeyRange> readable = ranges.stream()
                .flatMap(range -> state.readable(sender, range).stream())
                .toList();
        prior.claim(readable);
        KeyScan keys = scan();
        for (KeyRange range : readable) {
            for (KeyRange part : prior.parts(range)) {
                if (!keys.visit(part, visitor)) {
                    return;
                }
            }
        }
    }

    private KeyScan scan() {
        if (scan != null) {
            return scan;
        }
        KeyScan created = new KeyScan(prior, new KeyScan.Changes() {
            @Override
            public boolean hides(byte[] key) {
                return changes.containsKey(new HeldKey(key)) || isInDeletedRange(key);
            }

            @Override
            public @Nullable KeyType type(byte[] key) {
                HeldKey name = new HeldKey(key);
                StoredValue now = now(name, Objects.requireNonNull(changes.get(name)));
                return now == null ? null : now.type();
            }
        });
        prior.spend(changes.size(), 0);
        changes.forEach((name, change) -> created.changed(name.key, change.now != null));
        scan = created;
        return created;
    }

    // ---- For operations: collections and messages ----

    @Override
    public @Nullable Rows rows(byte[] key) {
        StoredValue found = find(key);
        return found == null || found.isString() ? null : open(key).rows;
    }

    /** Returns the collection of a key that has one. */
    private Opened open(byte[] key) {
        Opened collection = opened().get(new HeldKey(key));
        if (collection == null) {
            PriorState.Key found = prior.key(key, Need.HEAD);
            prior.count(found, true);
            prior.command.quotas.noteRead(key, state.revision());
            collection = new Opened(found);
            opened().put(collection.name, collection);
            collection.countObjects();
            holdView();
        }
        return collection;
    }

    @Override
    public Rows create(byte[] key, KeyType type) {
        return create(key, type, 0);
    }

    /** @param deadlineMicros 0, or the present deadline of the key */
    private Rows create(byte[] key, KeyType type, long deadlineMicros) {
        if (key.length > RowKeys.KEY_BYTES_MAX) {
            throw new StoreException(
                    StoreException.Kind.TOO_LARGE,
                    "the key of a " + (type == KeyType.STRING ? "chunked " : "") + type.text() + " has " + key.length
                            + " bytes, the limit is " + RowKeys.KEY_BYTES_MAX
                            + ". Only a string up to --max-value-bytes may have a longer key");
        }
        HeldKey name = new HeldKey(key);
        replace(name, StoredValue.withoutBytes(type, deadlineMicros));
        Opened collection = new Opened(name, type);
        opened().put(name, collection);
        collection.afterChange();
        return collection.rows;
    }

    private Map<HeldKey, Opened> opened() {
        opened = opened == null ? new HashMap<>(4) : opened;
        return opened;
    }

    private Opened collection(HeldKey name) {
        return Objects.requireNonNull(opened().get(name));
    }

    /** Drops a collection with its changes. The operation can still read it. */
    private void discard(Opened collection) {
        opened().remove(collection.name);
        collection.isReplaced = true;
        if (!changedRows.isEmpty()) {
            changedRows.remove(collection.name);
        }
        if (large != null) {
            large.remove(collection);
        }
        countWritten(-collection.countedBytes);
        largeRowBytes = 0;
        openedBytes -= collection.objectBytes;
    }

    /** Deletes the stored rows of a collection that is gone. An emptied one has the deletes among its changes. */
    private void deleteRows(Opened collection) {
        Head origin = collection.origin();
        if (origin != null && collection.rows.count() > 0) {
            deadRows().add(collection.name.key, origin);
        } else if (origin != null) {
            deadRows().add(collection.rows);
        }
    }

    private DeadRows deadRows() {
        deadRows = deadRows == null ? new DeadRows() : deadRows;
        return deadRows;
    }

    @Override
    void makeRoom() {
        if (large == null || large.isEmpty() || writtenBytes() + keyBytes <= wholeBytesMax() || isOneLargeRow()) {
            return;
        }
        for (Opened collection : large) {
            collection.rows.writePieces(prior.pieces());
            collection.count();
        }
        large.clear();
        holdForPieces();
    }

    /** A piece would be no smaller than such a write, and a patch would log the row a second time. */
    private boolean isOneLargeRow() {
        return limits().hasLargeValues()
                && largeRowBytes > limits().writeBytesMax()
                && writtenBytes() + keyBytes - largeRowBytes <= state.batchBytesMax() / 8;
    }

    /** Returns the size beyond which the write sends rows ahead in pieces. */
    private long wholeBytesMax() {
        long bytes = prior.neededPieces() ? 0 : Math.min(state.thresholds().wholeBytesMax(), state.batchBytesMax());
        return prior.foreign != null && prior.spans() ? Math.min(bytes, prior.foreign.wholeBytesMax()) : bytes;
    }

    @Override
    long overheadBytes() {
        long halves = 2L + (scan == null ? 0 : 1) + (deletedRanges == null ? 0 : 1);
        long objects = halves * changes.size() / 2 + (deadRows == null ? 0 : deadRows.count());
        return CHANGE_OBJECT_BYTES * objects + 2 * (keyBytes + deadlineBytes) + openedBytes + eventMemory();
    }

    @Override
    long deadRowBytes() {
        return deadRows == null ? 0 : deadRows.sizeBytes();
    }

    @Override
    public int publish(byte[] channel, byte[] message, boolean sharded, int database) {
        int scope = state.scopeToPublish(sender, channel, message, database);
        boolean isScoped = state.level() >= ClusterLevel.VERSION_0_7;
        long bytes = (long) StoreOptions.CHANGE_BYTES
                + (isScoped ? ScopedChannel.PREFIX_BYTES : 0)
                + channel.length
                + message.length;
        messageBytes += bytes;
        limits().checkBatch("publish", messageBytes); // Each node holds the messages of a write at once.
        prior.spend(1, bytes);
        prior.publishes(channel);
        messages = with(
                messages,
                isScoped
                        ? write -> write.publish(channel, message, sharded, scope)
                        : write -> write.publish(channel, message, sharded));
        messageCount++;
        countWritten(bytes);
        checkSize();
        return isScoped ? scope : ScopedChannel.UNSCOPED;
    }

    @Override
    public boolean hasEvents() {
        return listsEvents;
    }

    @Override
    public void emit(KeyEvent event, byte[] key) {
        listsEvents |= event == KeyEvent.EVICTED; // An eviction is no "del", whatever the setting is.
        if (hasCreated && state.level() >= ClusterLevel.VERSION_0_7) {
            noteExistence(new HeldKey(key));
        }
        if (!listsEvents) {
            return;
        }
        HeldKey name = new HeldKey(key);
        Change change = changes.get(name);
        if (change == null && state.refusal(sender, Right.Kind.WRITE, key) != null) {
            return; // A script may call a writing command that changes nothing, on a key that it may only read.
        }
        if (event == KeyEvent.NEW || Arrays.equals(key, created)) {
            created = null;
            list(KeyEvent.NEW, key);
        }
        if (event != KeyEvent.NEW) {
            list(event, key);
        }
        if (event.removes() && change != null && now(name, change) == null) {
            list(KeyEvent.DEL, key);
        }
    }

    /**
     * Notes that a command has left a new key behind. If the step deletes it again, the log gets that delete, which
     * fails each {@link Condition.Unchanged} of the key. A command that computes an empty result in a key has no event.
     */
    private void noteExistence(HeldKey name) {
        Change change = changes.get(name);
        if (change != null && !change.existed && now(name, change) != null) {
            changes.put(name, new Change(true, change.formerMicros, change.now));
        }
    }

    private void list(KeyEvent event, byte[] key) {
        byte[] encoded = events.encoded(event);
        if (encoded != null) {
            prior.spend(1, key.length);
            messages = with(messages, write -> write.emit(key, encoded));
            messageCount++;
            eventBytes += StoreOptions.CHANGE_BYTES + key.length + encoded.length;
            prior.checkEvents(eventBytes);
            holdView();
            prior.hold(prior.readBytes + writtenBytes() + heldBytes() + eventMemory());
        }
    }

    private long eventMemory() {
        return eventBytes == 0 ? 0 : 2 * eventBytes + (long) EVENT_OBJECT_BYTES * messageCount;
    }

    private static <T> List<T> with(List<T> list, T element) {
        List<T> longer = list.isEmpty() ? new ArrayList<>(2) : list;
        longer.add(element);
        return longer;
    }

    // ---- For operations: random numbers, time and rights ----

    @Override
    public RandomGenerator random() {
        if (random == null) {
            long seed = pending.seed;
            if (seed == 0) {
                seed = state.random().nextLong();
                pending.seed = seed;
            }
            random = new SplittableRandom(seed);
        }
        return random;
    }

    @Override
    public Tenant tenant() {
        return sender.tenant();
    }

    @Override
    public Times times() {
        return times;
    }

    @Override
    public boolean hasPassed(byte[] key, long deadlineMicros) {
        return prior().hasPassed(key, deadlineMicros);
    }

    private void require(Right.Kind right, byte[] key) {
        StoreException refusal = state.refusal(sender, right, key);
        if (refusal != null) {
            throw refusal;
        }
    }

    // ---- For the operations of expiry, of the sweeper and of uploads ----

    PriorState prior() {
        return prior;
    }

    /** Deletes a key whose deadline has passed, and its rows. The command must change no key in another way. */
    void expire(byte[] key, Stored stored, boolean hasRow) {
        deadlines.expire(key, stored.deadlineMicros(), hasRow);
        try {
            if (stored.isHead() && stored.value() != null) {
                deadRows().add(key, Head.decode(stored.value()));
            }
        } catch (StoreException e) {
            // A head that cannot be decoded expires all the same, and the sweeper finds its rows.
        }
    }

    /** Returns whether the write has half the size that it may have. */
    boolean isHalfFull() {
        return deadlines.expiredBytes() + writtenBytes() > state.batchBytesMax() / 2;
    }

    /**
     * Deletes the rows of a generation that no head has. The overlay cannot show that, and an upload must not count
     * these rows meanwhile. So the command keeps its key until its write has ended.
     */
    void dropRows(Generation generation) {
        deadRows().add(generation);
        prior.dropsRows = !prior.isForeign(generation.key());
    }

    /** Adds changes of rows that no reader notices: the fold of a patch, or a piece of an upload. */
    void changeRows(RowChanges rows) {
        headlessRows = rows;
        countWritten(rows.sizeBytes());
    }

    /** Returns whether an operation has set or deleted a key. */
    boolean hasChanged(byte[] key) {
        return changes.containsKey(new HeldKey(key));
    }

    /** Replaces a key by a head whose rows are committed already, and returns these rows. */
    Rows adopt(byte[] key, Head head, long deadlineMicros) {
        HeldKey name = new HeldKey(key);
        replace(name, head.value(deadlineMicros));
        Opened collection = new Opened(name, head);
        opened().put(name, collection);
        collection.afterChange();
        return collection.rows;
    }

    boolean hasHeadlessRows() {
        return headlessRows != null;
    }

    DeadlineFrames deadlines() {
        return deadlines;
    }

    // ---- For the run ----

    /** Adds the changes of the last step to a batch, as later commands must see them. Called after all operations. */
    void addTo(WriteBatch batch) {
        log(batch);
        if (listsEvents && !batch.isEmpty()) {
            CollectionChanges.of(batch).markListingEvents();
        }
        if (putsHead && removes && !adds && messageBytes == 0) {
            CollectionChanges.of(batch).markShrinking();
        }
        if (prior.isLarge()) { // Makes room for the encoded write.
            changes.clear();
            opened = null;
        }
    }

    /** Adds the changes of the current step to a batch, and begins the next step. */
    void endStep(WriteBatch batch) {
        log(batch);
        countWritten(deadRowBytes());
        deadRows = null;
        messages = List.of();
        Objects.requireNonNull(stepKeys).clear();
        deadlines.moveRowsTo(CollectionChanges.of(batch));
        CollectionChanges.of(batch).endStep(batch.size());
    }

    private void log(WriteBatch batch) {
        if (deletedRanges != null) {
            deletedRanges.logTo(batch);
        }
        deadlines.addTo(batch);
        if (deadRows != null) {
            deadRows.addTo(batch);
            removes = true;
        }
        if (headlessRows != null) {
            headlessRows.addTo(CollectionChanges.of(batch));
        }
        if (stepKeys == null) {
            changes.forEach((name, change) -> add(batch, name, change));
        }
        for (int i = 0; stepKeys != null && i < stepKeys.size(); i++) {
            HeldKey name = stepKeys.get(i);
            Change change = changes.get(name);
            if (change != null && !change.isLogged) { // Otherwise the step has deleted a range with the key.
                add(batch, name, change);
                changes.put(name, markLogged(batch, name, change));
            }
        }
        if (!messages.isEmpty()) {
            messages.forEach(each -> each.accept(CollectionChanges.of(batch)));
        }
    }

    /** Returns what later steps must know of a change that has just entered the batch. */
    private Change markLogged(WriteBatch batch, HeldKey name, Change change) {
        StoredValue now = now(name, change);
        byte[] value =
                now == null ? null : ((Mutation.OfValue) batch.mutations().getLast()).value();
        if (change.now != null && !change.now.isPlain()) {
            Opened collection = collection(name);
            collection.endStep(value);
            if (value == null) {
                discard(collection);
            } else {
                prior.spend(0, value.length);
            }
        }
        if (now == null || value == null) {
            return DELETED;
        }
        long deadline = now.deadlineMicros();
        StoredValue kept = now.isDraft() ? new StoredValue(value, deadline) : change.now; // The next edit copies it.
        return new Change(true, isIndexed(now, change) ? 0 : deadline, kept, true);
    }

    /** Returns the size of the deadline rows in the write. */
    long deadlineBytes() {
        return deadlineBytes;
    }

    /** Returns the changes for the log. {@link DeadlineFrames} has those of expired keys. */
    WriteBatch logged(WriteBatch batch) {
        if (deadlines.expired() == 0) {
            return batch;
        }
        WriteBatch rows = new WriteBatch();
        if (deadRows != null) {
            deadRows.addTo(rows);
        }
        return rows;
    }

    /** Returns the changed rows of the heads that {@link #addTo} has put. */
    Map<HeldKey, RowChanges> changedRows() {
        return changedRows;
    }

    private void add(WriteBatch batch, HeldKey name, Change change) {
        if (prior.isLarge()) {
            prior.spend(1, 0); // The client learns that the write advances.
        }
        byte[] key = name.key;
        StoredValue now = now(name, change);
        long deadline = now == null ? 0 : now.deadlineMicros();
        RowChanges rows = change.now == null || change.now.isPlain()
                ? null
                : collection(name).rows.addRowsTo(batch);
        KeyRows members = now == null || now.isPlain() ? null : collection(name).rows;
        adds |= now != null && (members == null || members.hasGrown());
        putsHead |= members != null;
        removes |= members == null ? change.existed : members.hasShrunk();
        if (now == null && !change.existed) {
            return;
        } else if (now == null) {
            batch.delete(key);
        } else if (!now.isPlain()) {
            CollectionChanges.of(batch).putHead(key, collection(name).rows.head(), deadline);
            if (rows != null) {
                changedRows = changedRows.isEmpty() ? new HashMap<>(4) : changedRows;
                changedRows.put(name, rows);
            }
        } else if (deadline == 0) {
            batch.put(key, now.finished().bytes());
        } else if (isIndexed(now, change)) {
            CollectionChanges.of(batch).putIndexed(key, now.finished().bytes(), deadline);
            deadlines.move(key, change.formerMicros, 0);
            return;
        } else {
            batch.put(key, now.finished().bytes(), deadline);
        }
        long dueMicros = now == null || now.isPlain() ? 0 : addRowForFields(collection(name), deadline);
        deadlines.move(key, change.formerMicros == dueMicros ? 0 : change.formerMicros, deadline);
    }

    /**
     * Gives a hash the deadline row for its fields, which may also be that of its key. The former one becomes stale.
     * Returns its time, or 0 if there is none.
     */
    private long addRowForFields(Opened collection, long keyMicros) {
        long dueMicros = HashRows.dueMicros(collection.rows.type(), collection.rows.fields());
        if (dueMicros == 0) {
            return 0;
        }
        Head origin = collection.origin();
        if (dueMicros != keyMicros && (origin == null || dueMicros != origin.fieldsDueMicros())) {
            deadlines.move(collection.name.key, 0, dueMicros);
            deadlineBytes += DEADLINE_ROW_BYTES + collection.name.key.length;
        }
        return dueMicros;
    }
}
