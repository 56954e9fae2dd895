package dev.varve.sequencer;

import dev.varve.sequencer.collections.StoredCounts;
import dev.varve.sequencer.collections.Thresholds;
import dev.varve.sequencer.events.EventSetting;
import dev.varve.sequencer.operations.Times;
import dev.varve.sequencer.operations.ValueLimits;
import dev.varve.sequencer.quotas.QuotaMeters;
import dev.varve.sequencer.users.Right;
import dev.varve.storage.EarlyKeys;
import dev.varve.storage.Entry;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Lookup;
import dev.varve.storage.Miss;
import dev.varve.storage.StoreException;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.engine.DeadlineIndex;
import dev.varve.storage.engine.LostRevisions;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.LostSpans;
import dev.varve.storage.format.ScopedChannel;
import dev.varve.storage.io.Witness;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.versions.RecentDeletes;
import dev.varve.storage.versions.RowOwners;
import java.util.List;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The applied state: the result of all committed writes. Thread-safe. Each method may throw a {@link StoreException},
 * which fails the command that needed the read. Under the sequencer's lock, only resident reads are made, which never
 * wait for the disk.
 */
public interface StateReader {

    /** Returns the keys and rows as of now. None of them is hidden because it has expired. */
    StoredKeys keys();

    /** Returns a reader like {@link #keys()} for one thread, which {@linkplain StoredKeys#reportMisses reports}. */
    default StoredKeys keys(Miss.Listener listener) {
        return keys();
    }

    /** Returns a new reader like {@link #keys()} that can look keys up early, or null if there is none. */
    default @Nullable EarlyKeys earlyKeys() {
        return null;
    }

    /** Looks up a row of the system keyspace. Only a resident read may answer {@link Lookup#COLD}. */
    Lookup lookupNote(byte[] key, boolean resident);

    /** Returns the keys of the first rows from one key (inclusive) to another, in order. May wait for the disk. */
    List<byte[]> noteKeys(byte[] from, byte[] to, int limit);

    /** Passes the rows from one key (inclusive) to another to the consumer, in order. May wait for the disk. */
    void forEachNote(byte[] from, byte[] to, Consumer<Entry> rows);

    /** See {@link DeadlineIndex#read}. It leaves out the deadlines before the {@link SweptTime}. */
    @SuppressWarnings("exports") // The engine is exported only to some modules.
    default DeadlineIndex.Page indexedKeys(byte[] fromRow, long toMicros, int limit, boolean onlyLive) {
        return new DeadlineIndex.Page(List.of(), null, 0, Long.MAX_VALUE, 0);
    }

    /** Returns false if a key is certainly as it was at a revision. Never waits. */
    default boolean mayHaveChanged(byte[] key, long revision) {
        return true;
    }

    /** See {@link RecentDeletes#mayHave}. Never waits. */
    default boolean mayHaveDeleted(KeyRange range, long after, Runnable beforePage) {
        return true;
    }

    /** See {@link RecentDeletes#listsAllAfter}. Never waits. */
    default boolean listsDeletesAfter(long revision) {
        return true;
    }

    /** See {@link LostRevisions#contain}. Never waits. */
    default boolean mayHaveLost(long revision) {
        return false;
    }

    /** See {@link LostRevisions#end}. Never waits. */
    default long lostEnd() {
        return 0;
    }

    /** Adds the lost revisions of a merge's source to the write that decides the merge. Never waits. */
    @SuppressWarnings("exports") // FrameEncoder is exported only to some modules.
    default void inheritLost(LostSpans ofSource, FrameEncoder frames) {}

    /** Estimates how many keys have an indexed deadline that is still to come. May wait for the disk. */
    default long indexedKeyCount() {
        return 0;
    }

    /** Returns the deadline of a key, or 0 if it has none or is absent. For background work; may wait for the disk. */
    default long peekDeadline(byte[] key) {
        Stored stored = keys().find(key, false);
        return stored == null ? 0 : stored.deadlineMicros();
    }

    /** Returns whether clients hardly use the store, so that background work need not give way. */
    default boolean isQuiet() {
        return false;
    }

    /** Returns the revision of the last write. */
    long revision();

    /** Returns a revision that a shard has settled: all its later writes have higher commit revisions. */
    default long settledRevision() {
        return 0;
    }

    /** Returns the cluster time in microseconds since 1970, with which deadlines are compared. */
    long clusterMicros();

    /** Lets the leader's clock jump to a time that another shard has reached, if that is later. Never blocks. */
    void advanceClock(long micros);

    /** Returns the wall clock in microseconds since 1970, to convert times that clients give. */
    long wallMicros();

    /** Returns the time by both clocks. */
    default Times times() {
        return Times.read(this, StateReader::clusterMicros, StateReader::wallMicros);
    }

    /**
     * Returns the leader's time in microseconds, less all jumps of cluster time. It never goes back while the node
     * leads. On a node that no longer leads, this is the time of the log, which may be behind.
     */
    long timeMicros();

    /** Returns a clock that measures durations. */
    long nanos();

    /** Returns who is told of the events that tests check. */
    @SuppressWarnings("exports") // Witness is exported only to some modules.
    default Witness witness() {
        return Witness.NONE;
    }

    /** Returns random numbers that no other node or process repeats. */
    RandomGenerator random();

    /** Returns the {@link ClusterLevel} whose formats a write may have. */
    default int level() {
        return ClusterLevel.BASE;
    }

    /** Returns whether the disk is full, so that only writes which free space are taken. */
    default boolean lacksSpace() {
        return false;
    }

    /** Returns the allocator of the node. */
    @SuppressWarnings("exports") // Only modules that may use the allocator call it.
    default Allocator allocator() {
        return Allocator.unlimited();
    }

    /** Returns the memory budget of the store, of which the commands in flight may take a part. */
    default long heapBytes() {
        return Long.MAX_VALUE;
    }

    /** Returns the limits for the values of a write. */
    ValueLimits limits();

    /** Returns the maximum size of a write with several changes. */
    default int batchBytesMax() {
        return limits().writeBytesMax();
    }

    /** Returns what reports the plain writes that may have left rows behind. By default it reports none. */
    @SuppressWarnings("exports") // The versions are exported only to some modules.
    default RowOwners rowOwners() {
        return new RowOwners(0);
    }

    /** Returns the counts for ranks, or null if each command has to count for itself. */
    default @Nullable StoredCounts counts() {
        return null;
    }

    /** Returns the sizes at which collections change their layout. */
    default Thresholds thresholds() {
        return Thresholds.DEFAULTS;
    }

    /** Returns the size of the pieces of a large write. */
    default int pieceBytes() {
        return Math.min(thresholds().pieceBytes(), batchBytesMax() / 4);
    }

    /** Returns the setting for keyspace events. It changes with the users. Never throws. */
    default EventSetting events() {
        return EventSetting.DEFAULT;
    }

    /** Returns the quotas that this node enforces now. */
    default QuotaMeters quotas() {
        return QuotaMeters.NONE;
    }

    /** Returns the revision of the present table of users. It grows with each change of a user. */
    long usersRevision();

    /** Returns why the sender of a command may not send it, according to the present table of users; or null. */
    @Nullable
    StoreException refusal(Command command);

    /** Returns why a sender may not read or write a key, according to the present table of users; or null. */
    @Nullable
    StoreException refusal(Sender sender, Right.Kind right, byte[] key);

    /** Returns the parts of a range that a sender may read, in order and without overlaps. */
    default List<KeyRange> readable(Sender sender, KeyRange range) {
        return List.of(range);
    }

    /**
     * Returns the {@linkplain dev.varve.sequencer.users.ChannelRights#scope scope} of a sender's message.
     *
     * @throws StoreException if the sender may not publish it
     */
    default int scopeToPublish(Sender sender, byte[] channel, byte[] message, int database) {
        StoreException refusal = refusal(sender, Right.Kind.WRITE, channel);
        if (refusal != null) {
            throw refusal;
        }
        return ScopedChannel.BY_NAME;
    }
}
