package dev.varve.sharding.protocol;

import dev.varve.sequencer.operations.UnchangedSince;
import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.PreparedRow;
import dev.varve.sequencer.shards.Slice;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.KeyRange;
import dev.varve.storage.format.ClusterLevel;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A message to the leader of a shard. It may be lost, late or repeated. Besides the replies that are named here, each
 * may get {@link ShardReply.Unavailable} or {@link ShardReply.Failed}, and each that names a lock
 * {@link ShardReply.Lost}. The sender has checked the rights of its user. Arrays and lists must not be modified.
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
public sealed interface ShardRequest {

    /** Stands for the idle time of an attempt that has never advanced. */
    int NEVER = Integer.MAX_VALUE;

    /** Returns whether the message is small, and frees or keeps locks. It must not wait behind other calls. */
    default boolean isUrgent() {
        return this instanceof Renew || this instanceof Unlock || this instanceof Finish || this instanceof Ask;
    }

    /**
     * Locks keys and ranges. The reply is {@code Locked} or {@code Moved}.
     *
     * @param waits whether the lock queues behind others. The reply may then be {@code Waiting}, and the sender repeats
     *     the message to keep its place. Otherwise it may be {@code Busy}
     * @param throttleMillis how long the shard may delay the request if it throttles its writers
     */
    record Lock(
            AttemptId attempt,
            Tenant tenant,
            List<byte[]> keys,
            List<KeyRange> ranges,
            boolean waits,
            int throttleMillis)
            implements ShardRequest {

        /** Creates a request that is not throttled. */
        public Lock(AttemptId attempt, Tenant tenant, List<byte[]> keys, List<KeyRange> ranges, boolean waits) {
            this(attempt, tenant, keys, ranges, waits, 0);
        }
    }

    /**
     * Tries to add keys to a lock, which may have them already. The reply is {@code Locked}, {@code Busy} or
     * {@code Moved}. It also has short values that are not in memory, so the message serves to read ahead.
     *
     * @param micros a later time by which the lock judges deadlines from now on, or 0. With such a time, the keys are
     *     all that may have deadlines
     */
    record Extend(AttemptId attempt, LockId lock, List<byte[]> keys, long micros) implements ShardRequest {

        public Extend(AttemptId attempt, LockId lock, List<byte[]> keys) {
            this(attempt, lock, keys, 0);
        }
    }

    /**
     * Reads a locked key, or a row of one. The reply is {@code Entries} with at most one item.
     *
     * @param lengthMax the item has no longer value, unless that is a head
     */
    record Get(AttemptId attempt, LockId lock, boolean isRow, byte[] key, int lengthMax) implements ShardRequest {}

    /** Reads the first rows of a range, which belong to a locked key. The reply is {@code Entries}. */
    record Walk(AttemptId attempt, LockId lock, byte[] from, byte[] to, boolean descending, int itemsMax)
            implements ShardRequest {}

    /**
     * Reads the first keys of a range. The reply is {@code Entries} or {@code Moved}. Only heads have values, and no
     * key has expired.
     *
     * @param attempt its lock becomes invalid when one of these keys expires. If it has no lock of the range, the shard
     *     first waits for the rows that are prepared by now. Only a {@link CheckedScan} carries it to another node
     */
    record Scan(
            Tenant tenant,
            KeyRange range,
            boolean descending,
            int itemsMax,
            @Nullable AttemptId attempt) implements ShardRequest {

        public Scan(Tenant tenant, KeyRange range, boolean descending, int itemsMax) {
            this(tenant, range, descending, itemsMax, null);
        }
    }

    /**
     * Asks whether locked keys are unchanged. The number in the reply {@code Done} says how many of the questions have
     * the answer yes, up to the first no. Needs level 10.
     */
    record Check(AttemptId attempt, LockId lock, List<UnchangedSince> questions) implements ShardRequest {

        private static final int MESSAGE_BYTES = 256 << 10;
        private static final int ITEM_BYTES = 32;

        /** Cuts questions about ranges into runs that fit into one message each. */
        public static <T> List<List<T>> inMessages(List<T> questions, Function<T, KeyRange> rangeOf) {
            List<List<T>> messages = new ArrayList<>();
            long bytes = 0;
            for (int from = 0, to = 1; to <= questions.size(); to++) {
                KeyRange range = rangeOf.apply(questions.get(to - 1));
                bytes += ITEM_BYTES + Descriptor.start(range).length + (range.end() == null ? 0 : range.end().length);
                if (bytes >= MESSAGE_BYTES || to == questions.size()) {
                    messages.add(questions.subList(from, to));
                    from = to;
                    bytes = 0;
                }
            }
            return messages;
        }
    }

    /**
     * Keeps a lock that is not prepared. The reply is {@code Done}, or {@code Waiting} with the progress of a long read
     * of its keys.
     *
     * @param idleMillis how long ago the attempt has advanced, or {@link #NEVER}. Commands that wait for it learn that
     */
    record Renew(AttemptId attempt, int idleMillis) implements ShardRequest {}

    /**
     * Asks whether a lock is still valid, after a ReadIndex round, and unlocks. The reply {@code Done} says yes.
     *
     * @param liveMicros see {@link Prepare}
     */
    record Confirm(AttemptId attempt, LockId lock, long liveMicros) implements ShardRequest {

        public Confirm(AttemptId attempt, LockId lock) {
            this(attempt, lock, Long.MAX_VALUE);
        }
    }

    /**
     * Ends a lock that is not prepared. The reply is {@code Done}.
     *
     * @param lock null for whatever lock the attempt has or waits for
     */
    record Unlock(AttemptId attempt, @Nullable LockId lock) implements ShardRequest {}

    /**
     * Writes rows of a locked key, under a generation that no head names yet. The reply {@code Done} confirms their
     * commit.
     *
     * @param number counts the pieces of the lock from 1. The next one is sent only after the reply
     */
    record Piece(AttemptId attempt, LockId lock, long number, Slice rows) implements ShardRequest {}

    /**
     * Writes a {@link PreparedRow} if the lock is valid. The reply {@code Done} has the revision of the row.
     *
     * @param level the level that the shard needs for the slice; 0 if every shard has it
     * @param retired null unless the shard is the source of a merge: see {@link PreparedRow#retired}
     * @param liveMicros the earliest deadline of a field that the command has taken as present, or the largest number.
     *     The lock is not valid if that has passed
     */
    record Prepare(
            AttemptId attempt,
            LockId lock,
            Slice slice,
            int level,
            @Nullable Descriptor retired,
            long liveMicros) implements ShardRequest {

        public Prepare(AttemptId attempt, LockId lock, Slice slice, int level, @Nullable Descriptor retired) {
            this(attempt, lock, slice, level, retired, Long.MAX_VALUE);
        }

        public Prepare(AttemptId attempt, LockId lock, Slice slice, int level) {
            this(attempt, lock, slice, level, null);
        }

        public Prepare(AttemptId attempt, LockId lock, Slice slice) {
            this(attempt, lock, slice, 0);
        }

        /** Returns the message that a home of some level sends. The slice may have any format of that level. */
        public Prepare at(int homeLevel) {
            return new Prepare(attempt, lock, slice, Math.max(homeLevel, ClusterLevel.BASE), retired, liveMicros);
        }
    }

    /**
     * Delivers the outcome of an attempt. The reply {@code Done} to a commit confirms that the slice is written.
     *
     * @param revision the revision of the decision, or {@link #ABORTED}
     */
    record Finish(AttemptId attempt, long revision) implements ShardRequest {
        public static final long ABORTED = 0;
    }

    /** Asks the home for an outcome. The reply {@code Done} has it as {@link Finish} does. Any other means "again". */
    record Ask(AttemptId attempt) implements ShardRequest {}

    /** Lifts the revision of the shard to a floor or beyond. The reply {@code Done} has the revision. */
    record Raise(long floor) implements ShardRequest {}
}
