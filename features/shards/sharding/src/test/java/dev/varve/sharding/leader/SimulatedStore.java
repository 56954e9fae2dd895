package dev.varve.sharding.leader;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.sequencer.Command;
import dev.varve.sequencer.ExpiryTime;
import dev.varve.sequencer.ListCursor;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.StateReader;
import dev.varve.sequencer.collections.Thresholds;
import dev.varve.sequencer.operations.ValueLimits;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.PreparedRow;
import dev.varve.sequencer.shards.Slice;
import dev.varve.sequencer.users.Right;
import dev.varve.sharding.leader.SimulatedShards.Bug;
import dev.varve.sharding.protocol.PreparedKeys;
import dev.varve.sharding.protocol.RecentWrites;
import dev.varve.storage.Entry;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Lookup;
import dev.varve.storage.Order;
import dev.varve.storage.StoreException;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.format.DeadlineRow;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RowKeys;
import dev.varve.storage.format.ScopedChannel;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.versions.RecentDeletes;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** The applied state of a {@link SimulatedReplica}. Now and then a read needs the disk. */
final class SimulatedStore implements StateReader, StoredKeys {

    static final int BATCH_BYTES_MAX = 64 << 10;

    /** Keys with this suffix are forbidden to all users. */
    static final String FORBIDDEN = "/secret";

    private static final long FIRST_MICROS = 1_000_000_000;
    private static final Thresholds TINY = new Thresholds(4, 256, 16, 8, 4096, 1024, 4, 4, 4);

    final NavigableMap<byte[], Stored> values = new TreeMap<>(Arrays::compareUnsigned);
    final NavigableMap<byte[], Stored> rows = new TreeMap<>(Arrays::compareUnsigned);
    final NavigableMap<byte[], Stored> notes = new TreeMap<>(Arrays::compareUnsigned);
    /** The keys whose last put had an indexed deadline. */
    private final Set<byte[]> indexed = new TreeSet<>(Arrays::compareUnsigned);

    final PreparedKeys prepared = new PreparedKeys(() -> 0);
    private final RecentDeletes deletes = new RecentDeletes(0, 2);
    final RecentWrites recentWrites;

    /** The messages as {@code channel=text}, and the expiries as {@code expired=key}. */
    final List<String> events = new ArrayList<>();

    /** The user who may write nothing, and the revision since which that holds. */
    String removedUser = "-";

    long usersRevision;

    /** Thrown by reads of the system's rows. */
    @Nullable
    StoreException damage;

    private final SimulatedGroup group;
    private final SimulatedShards cluster;
    private int applied;
    private long revision;

    /** The revision of the split that has created the shard. A real store knows no earlier delete. */
    private long openedRevision;

    /** The time that a read from disk takes. */
    long diskMillis;

    SimulatedStore(SimulatedGroup group) {
        this.group = group;
        this.cluster = group.cluster;
        this.recentWrites = new RecentWrites(
                cluster.stamp(),
                cluster.bug == Bug.ROUND_TWO_IGNORES_PREPARES ? new PreparedKeys(() -> 0) : prepared,
                cluster.bug == Bug.ROUND_TWO_IGNORES_A_SPLIT ? () -> Descriptor.UNSHARDED : this::descriptor,
                deletes);
    }

    /** Applies all committed entries. */
    void catchUp() {
        while (applied < group.log.size()) {
            SimulatedGroup.LogEntry entry = group.log.get(applied++);
            revision = entry.revision();
            Slice.forEach(entry.frames(), this::apply);
            prepared.published(revision);
        }
    }

    private void apply(FrameCursor frame) {
        prepared.applying(frame);
        if (!(frame.kind() == FrameKind.DELETE && cluster.bug == Bug.ROUND_TWO_IGNORES_DELETES)
                && !(frame.kind() == FrameKind.RANGE_DELETE && cluster.bug == Bug.ROUND_TWO_IGNORES_RANGE_DELETES)) {
            deletes.applying(frame, revision);
        }
        byte[] key = frame.key();
        NavigableMap<byte[], Stored> map =
                frame.keyspace() == Frames.USER ? values : frame.keyspace() == Frames.ROWS ? rows : notes;
        if (frame.isIndexed()) {
            indexed.add(key);
        } else if (frame.keyspace() == Frames.USER && frame.kind() == FrameKind.PUT) {
            indexed.remove(key);
        }
        switch (frame.kind()) {
            case FrameKind.PUT ->
                map.put(
                        key,
                        new Stored(
                                frame.reportedRevision(revision),
                                frame.deadlineMicros(),
                                frame.hasAttributes(),
                                frame.valueLength(),
                                frame.value()));
            case FrameKind.DELETE -> {
                map.remove(key);
                if (frame.deadlineMicros() != 0) {
                    events.add("expired=" + new String(key, UTF_8));
                }
            }
            case FrameKind.RANGE_DELETE -> {
                KeyRange range = new KeyRange(key, frame.valueLength() == 0 ? null : frame.value());
                map.keySet().removeIf(range::contains);
                if (frame.keyspace() == Frames.USER) {
                    rows.keySet().removeIf(row -> range.contains(RowKeys.key(row)));
                }
            }
            case FrameKind.MESSAGE -> {
                byte[] channel = frame.keyspace() == Frames.SCOPED_CHANNELS ? ScopedChannel.channel(key) : key;
                events.add(new String(channel, UTF_8) + "=" + new String(frame.value(), UTF_8));
            }
            case FrameKind.SPLIT ->
                openedRevision = frame.payload().getInt(frame.valueOffset()) == group.id ? revision : openedRevision;
            default -> {}
        }
    }

    Descriptor descriptor() {
        Stored row = notes.get(Descriptor.key(group.id));
        return row == null ? Descriptor.UNSHARDED : Descriptor.decode(Objects.requireNonNull(row.value()));
    }

    /** Returns whether the log has let a deadline pass. */
    boolean hasExpired(Stored key) {
        return key.deadlineMicros() != 0 && key.deadlineMicros() <= loggedMicros();
    }

    long loggedMicros() {
        return ExpiryTime.of(lookupNote(ExpiryTime.KEY, false).entry());
    }

    /** Returns the number of the system's rows of a kind. */
    int count(int kind) {
        return notes.subMap(new byte[] {(byte) kind}, new byte[] {(byte) (kind + 1)})
                .size();
    }

    // ---- Keys ----

    private @Nullable Stored read(@Nullable Stored found, boolean withHead, int lengthMax, boolean resident) {
        if (resident && cluster.random.nextInt(10) == 0) {
            return Stored.COLD;
        } else if (!resident && diskMillis > 0) {
            cluster.runFor(diskMillis);
        }
        return found == null || found.length() <= lengthMax || (withHead && found.isHead())
                ? found
                : new Stored(found.revision(), found.deadlineMicros(), found.isHead(), found.length(), null);
    }

    @Override
    public @Nullable Stored key(byte[] key, int lengthMax, boolean resident) {
        return read(values.get(key), true, lengthMax, resident);
    }

    @Override
    public @Nullable Stored find(byte[] key, boolean resident) {
        return read(values.get(key), false, -1, resident);
    }

    @Override
    public Boolean isIndexed(byte[] key, long deadlineMicros, boolean resident) {
        Stored found = values.get(key);
        return found != null && found.deadlineMicros() == deadlineMicros && indexed.contains(key);
    }

    /** Returns the keys with an indexed deadline up to a time, as deadline rows. */
    List<byte[]> indexedUntil(long micros) {
        return values.entrySet().stream()
                .filter(each ->
                        indexed.contains(each.getKey()) && each.getValue().deadlineMicros() <= micros)
                .map(each -> DeadlineRow.of(each.getValue().deadlineMicros(), each.getKey()))
                .toList();
    }

    @Override
    public @Nullable Stored row(byte[] rowKey, int lengthMax, boolean resident) {
        return read(rows.get(rowKey), false, lengthMax, resident);
    }

    @Override
    public StoredKeys keys() {
        return this;
    }

    @Override
    public Allocator allocator() {
        return cluster.allocator;
    }

    @Override
    public boolean mayHaveDeleted(KeyRange range, long after, Runnable beforePage) {
        return after < openedRevision || deletes.mayHave(range.start(), range.end(), after, beforePage);
    }

    @Override
    public int level() {
        return cluster.level;
    }

    @Override
    public long heapBytes() {
        return cluster.heapBytes;
    }

    @Override
    public StoredCursor keys(KeyRange range, Order order, boolean readAhead) {
        return cursor(values, range, order);
    }

    @Override
    public StoredCursor rows(byte[] from, byte[] to, Order order, boolean readAhead) {
        return cursor(rows.subMap(from, to), KeyRange.all(), order);
    }

    private StoredCursor cursor(Map<byte[], Stored> map, KeyRange range, Order order) {
        List<Map.Entry<byte[], Stored>> entries = map.entrySet().stream()
                .filter(entry -> range.contains(entry.getKey()))
                .map(entry -> Map.entry(entry.getKey(), entry.getValue()))
                .toList();
        return new ListCursor(order == Order.ASCENDING ? entries : entries.reversed(), indexed::contains, () -> {});
    }

    // ---- Rows of the system ----

    private static Entry entry(byte[] key, Stored row) {
        return new Entry(key, Objects.requireNonNull(row.value()), row.revision());
    }

    @Override
    public Lookup lookupNote(byte[] key, boolean resident) {
        Stored row = notes.get(key);
        return row == null ? Lookup.ABSENT : Lookup.found(entry(key, row));
    }

    @Override
    public List<byte[]> noteKeys(byte[] from, byte[] to, int limit) {
        return notes.subMap(from, to).keySet().stream().limit(limit).toList();
    }

    @Override
    public void forEachNote(byte[] from, byte[] to, Consumer<Entry> visitor) {
        if (damage != null) {
            throw damage;
        } else if (from[0] != PreparedRow.KIND || cluster.bug != Bug.RESUME_FORGETS_PREPARED_LOCKS) {
            notes.subMap(from, to).forEach((key, row) -> visitor.accept(entry(key, row)));
        }
    }

    // ---- Time, limits and rights ----

    @Override
    public long revision() {
        return revision;
    }

    @Override
    public long clusterMicros() {
        return FIRST_MICROS + cluster.nanos / 1000 + group.clockSkewMicros;
    }

    @Override
    public void advanceClock(long micros) {
        group.clockSkewMicros += Math.max(0, micros - clusterMicros());
    }

    @Override
    public long wallMicros() {
        return clusterMicros();
    }

    @Override
    public long timeMicros() {
        return clusterMicros() + group.steadySkewMicros;
    }

    @Override
    public long nanos() {
        return cluster.nanos;
    }

    @Override
    public RandomGenerator random() {
        return cluster.random;
    }

    @Override
    public ValueLimits limits() {
        return new ValueLimits(BATCH_BYTES_MAX, BATCH_BYTES_MAX);
    }

    @Override
    public Thresholds thresholds() {
        return TINY;
    }

    @Override
    public long usersRevision() {
        return usersRevision;
    }

    @Override
    public @Nullable StoreException refusal(Command command) {
        return command.sender().user().equals(removedUser)
                ? new StoreException(StoreException.Kind.UNAUTHENTICATED, "the user was removed")
                : null;
    }

    @Override
    public @Nullable StoreException refusal(Sender sender, Right.Kind right, byte[] key) {
        return new String(key, UTF_8).endsWith(FORBIDDEN)
                ? new StoreException(StoreException.Kind.NOT_ALLOWED, "may not " + right)
                : null;
    }
}
