package dev.varve.sharding.protocol;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.WrongShard;
import dev.varve.storage.StoreException;
import dev.varve.storage.Stored;
import java.util.BitSet;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The answer to a {@link ShardRequest}. Arrays and lists must not be modified. */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
public sealed interface ShardReply {

    /** A lock shows the values up to this length, and a page has those of rows. */
    int SHORT_BYTES = 4 << 10;

    /** A reply takes no further value or item beyond this size. */
    int VALUES_BYTES = 256 << 10;

    /**
     * The lock is held, and all earlier writes of its keys and ranges are committed.
     *
     * @param revision a revision of the shard that includes these writes
     * @param keys one for each key of the request: null if it is absent or has expired, and {@link Stored#COLD} if it
     *     cannot be read. Short values are included
     * @param indexed the positions of the keys whose deadlines are indexed
     * @param timeMicros the time by which the lock judges deadlines, or the logged time if that is later. 0 from a
     *     leader of version 0.6.0
     * @param lostEnd the shard may have lost writes below this revision, by a recovery; or 0
     * @param dueMicros no key or field that the lock shows expires before this time
     */
    record Locked(
            LockId lock,
            Descriptor descriptor,
            long revision,
            List<@Nullable Stored> keys,
            BitSet indexed,
            long timeMicros,
            long lostEnd,
            long dueMicros)
            implements ShardReply {

        /** Returns this lock without its keys, and with other times. */
        Locked summary(long micros, long due) {
            return new Locked(lock, descriptor, revision, List.of(), new BitSet(0), micros, lostEnd, due);
        }

        public Locked(LockId lock, Descriptor descriptor, long revision, List<@Nullable Stored> keys, BitSet indexed) {
            this(lock, descriptor, revision, keys, indexed, 0, 0, Long.MAX_VALUE);
        }

        public Locked(LockId lock, Descriptor descriptor, long revision, List<@Nullable Stored> keys) {
            this(lock, descriptor, revision, keys, new BitSet(0));
        }
    }

    /**
     * The lock still waits.
     *
     * @param idleMillis the time since the work ahead of it last advanced, or {@link ShardRequest#NEVER}
     */
    record Waiting(int idleMillis) implements ShardReply {}

    /**
     * Keys or rows, in the order that was asked for.
     *
     * @param more whether further ones may follow the last item
     */
    record Entries(List<Item> items, boolean more) implements ShardReply {}

    /** A key or a row of {@link Entries}. */
    record Item(byte[] key, Stored stored) {}

    /** The request has succeeded. It says what the revision means, if anything. */
    record Done(long revision) implements ShardReply {}

    /** Another command holds a key, or waits for it. */
    record Busy() implements ShardReply {}

    /** The lock is not valid. */
    record Lost() implements ShardReply {}

    /** The request has a foreign key. */
    record Moved(Descriptor descriptor) implements ShardReply {}

    /** The shard has no leader, lacks memory, or has not answered. The request may have taken effect all the same. */
    record Unavailable(String reason) implements ShardReply {}

    /** The request has failed, and repeating it at once would not help. */
    record Failed(StoreException failure) implements ShardReply {}

    /** Returns the reply for a failure of the leader's sequencer. */
    static ShardReply of(StoreException failure) {
        Descriptor descriptor = WrongShard.of(failure);
        if (descriptor != null) {
            return new Moved(descriptor);
        }
        return switch (failure.kind()) {
            case NO_LEADER, OUTCOME_UNKNOWN, OVERLOADED, CLOSED, LOG_FAILED -> new Unavailable(failure.getMessage());
            default -> new Failed(failure);
        };
    }
}
