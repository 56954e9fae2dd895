package dev.varve.sequencer;

import dev.varve.sequencer.collections.StoredCounts;
import dev.varve.sequencer.collections.Thresholds;
import dev.varve.sequencer.events.EventSetting;
import dev.varve.sequencer.operations.NodeLimits;
import dev.varve.sequencer.operations.Times;
import dev.varve.sequencer.operations.ValueLimits;
import dev.varve.sequencer.quotas.NodeQuotas;
import dev.varve.sequencer.quotas.QuotaMeters;
import dev.varve.sequencer.users.ReadableRanges;
import dev.varve.sequencer.users.Right;
import dev.varve.sequencer.users.User;
import dev.varve.sequencer.users.Users;
import dev.varve.storage.EarlyKeys;
import dev.varve.storage.Entry;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Lookup;
import dev.varve.storage.Miss;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreReader;
import dev.varve.storage.StoreWriter;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.engine.DeadlineIndex;
import dev.varve.storage.engine.LostRevisions;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.LostSpans;
import dev.varve.storage.format.ScopedChannel;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.io.Witness;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.versions.RowOwners;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.atomic.DoubleAdder;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** The applied state of a store. It hides no key, also if the store is one that does. Thread-safe. */
public final class StoredState implements StateReader {

    /** Keys do not expire while they are counted. So the sample is no larger than a page of due keys. */
    private static final int SAMPLE_KEYS = 1000;

    private final StateMachine state;
    private final StoreReader reader;
    private final StoreWriter writer;
    private final NoteReader notes;
    private final ValueLimits limits;
    private final int batchBytesMax;
    private final Thresholds thresholds;
    private final RandomGenerator random;
    private final Supplier<Users> users;
    private final StoredCounts counts;
    private final NodeQuotas quotas;

    /** @param users the users of the store */
    public StoredState(Store store, Users users) {
        this(store, users, Thresholds.DEFAULTS);
    }

    /** @param users returns the users whose rights count. For a shard they are those of its node's root */
    public StoredState(Store store, Supplier<Users> users) {
        this(store, users, Thresholds.DEFAULTS);
    }

    StoredState(Store store, Users users, Thresholds thresholds) {
        this(store, () -> users, thresholds);
    }

    private StoredState(Store store, Supplier<Users> users, Thresholds thresholds) {
        this.state = store.state();
        this.reader = store.reader();
        this.writer = store.writer();
        this.batchBytesMax = store.options().maxBatchBytes();
        this.thresholds = thresholds;
        // The revision keeps the generations of a store apart even if its environment repeats its numbers.
        this.random = new SharedRandom(() ->
                store.state().environment().random().nextLong() ^ store.state().visibleRevision());
        this.notes = new NoteReader(store);
        this.limits = NodeLimits.of(store).own();
        this.users = users;
        this.counts = new StoredCounts(store);
        this.quotas = NodeQuotas.of(state);
    }

    @Override
    public StoredKeys keys() {
        return reader.newest();
    }

    @Override
    public StoredKeys keys(Miss.Listener listener) {
        return reader.newest(listener);
    }

    @Override
    public EarlyKeys earlyKeys() {
        return reader.early();
    }

    @Override
    public Lookup lookupNote(byte[] key, boolean resident) {
        return notes.lookup(key, Long.MAX_VALUE, resident);
    }

    @Override
    public List<byte[]> noteKeys(byte[] from, byte[] to, int limit) {
        return notes.keys(from, to, limit);
    }

    @Override
    public void forEachNote(byte[] from, byte[] to, Consumer<Entry> rows) {
        notes.forEach(from, to, rows);
    }

    @Override
    @SuppressWarnings("exports") // The engine is exported only to some modules.
    public DeadlineIndex.Page indexedKeys(byte[] fromRow, long toMicros, int limit, boolean onlyLive) {
        return notes.indexedKeys(fromRow, toMicros, limit, onlyLive);
    }

    @Override
    public boolean mayHaveChanged(byte[] key, long revision) {
        return state.mayHaveChanged(Frames.USER, key, revision);
    }

    @Override
    public boolean mayHaveDeleted(KeyRange range, long after, Runnable beforePage) {
        return state.recentDeletes().mayHave(range.start(), range.end(), after, beforePage);
    }

    @Override
    public boolean listsDeletesAfter(long revision) {
        return state.recentDeletes().listsAllAfter(revision);
    }

    @Override
    public boolean mayHaveLost(long revision) {
        return LostRevisions.contain(state, revision);
    }

    @Override
    public long lostEnd() {
        return LostRevisions.end(state);
    }

    @Override
    @SuppressWarnings("exports") // FrameEncoder is exported only to some modules.
    public void inheritLost(LostSpans ofSource, FrameEncoder frames) {
        state.gaps().inherit(ofSource, frames);
    }

    @Override
    public long indexedKeyCount() {
        long now = clusterMicros();
        DoubleAdder count = new DoubleAdder();
        state.deadlineIndex().sample(SAMPLE_KEYS, (key, deadline, weight) -> count.add(deadline > now ? weight : 0));
        return Math.round(count.sum());
    }

    @Override
    public long peekDeadline(byte[] key) {
        try {
            IndexEntry entry = state.peek(Frames.USER, key);
            return entry == null ? 0 : entry.deadlineMicros();
        } catch (IOException e) {
            throw new StoreException(StoreException.Kind.IO, "cannot read a key: " + e, e);
        }
    }

    @Override
    public boolean isQuiet() {
        return state.isQuiet();
    }

    @Override
    public long revision() {
        return state.visibleRevision();
    }

    @Override
    public long settledRevision() {
        return state.settledRevision();
    }

    @Override
    public long clusterMicros() {
        return state.log().clock().micros();
    }

    @Override
    public void advanceClock(long micros) {
        state.log().clock().advance(micros);
    }

    @Override
    public long wallMicros() {
        return state.environment().wallMicros();
    }

    @Override
    public Times times() {
        return users.get().times(this::clusterMicros);
    }

    @Override
    public long timeMicros() {
        return state.log().clock().steadyMicros();
    }

    @Override
    @SuppressWarnings("exports") // Only modules that may use the allocator call it.
    public Allocator allocator() {
        return state.environment().allocator();
    }

    @Override
    public long heapBytes() {
        return state.environment().heapBytes();
    }

    @Override
    @SuppressWarnings("exports") // Witness is exported only to some modules.
    public Witness witness() {
        return state.environment().witness();
    }

    @Override
    public long nanos() {
        return state.environment().ticker().nanos();
    }

    @Override
    public RandomGenerator random() {
        return random;
    }

    @Override
    public int batchBytesMax() {
        return batchBytesMax;
    }

    @Override
    @SuppressWarnings("exports") // The versions are exported only to some modules.
    public RowOwners rowOwners() {
        return state.rowOwners();
    }

    @Override
    public StoredCounts counts() {
        return counts;
    }

    @Override
    public Thresholds thresholds() {
        return thresholds;
    }

    @Override
    public int level() {
        return Math.max(ClusterLevel.BASE, writer.level());
    }

    @Override
    public boolean lacksSpace() {
        return state.lacksSpace();
    }

    @Override
    public ValueLimits limits() {
        return limits;
    }

    @Override
    public EventSetting events() {
        return users.get().events();
    }

    @Override
    public QuotaMeters quotas() {
        return quotas.meters();
    }

    @Override
    public long usersRevision() {
        return users.get().table().revision();
    }

    @Override
    public @Nullable StoreException refusal(Command command) {
        Sender sender = command.sender();
        String trouble =
                sender.user().equals(User.ADMIN_SECRET) ? null : users.get().trouble();
        return trouble == null
                ? CommandRights.refusal(users.get().find(sender.user(), sender.secretId()), command)
                : new StoreException(StoreException.Kind.BLOCKED, trouble + "; nothing was written");
    }

    @Override
    public @Nullable StoreException refusal(Sender sender, Right.Kind right, byte[] key) {
        return sender.equals(Sender.SYSTEM)
                ? null
                : CommandRights.refusal(users.get().find(sender.user(), sender.secretId()), right, key);
    }

    @Override
    public List<KeyRange> readable(Sender sender, KeyRange range) {
        if (sender.equals(Sender.SYSTEM)) {
            return List.of(range);
        }
        User user = users.get().find(sender.user(), sender.secretId());
        return user == null ? List.of() : ReadableRanges.of(user, range);
    }

    @Override
    public int scopeToPublish(Sender sender, byte[] channel, byte[] message, int database) {
        return sender.equals(Sender.SYSTEM)
                ? ScopedChannel.BY_NAME
                : CommandRights.scopeToPublish(
                        users.get().find(sender.user(), sender.secretId()), channel, message, database);
    }
}
