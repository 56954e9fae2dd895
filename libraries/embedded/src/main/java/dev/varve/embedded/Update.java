package dev.varve.embedded;

import static java.util.Objects.requireNonNull;

import dev.varve.sequencer.Command;
import dev.varve.sequencer.CommandRights;
import dev.varve.sequencer.Condition;
import dev.varve.sequencer.RequestId;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.Operation;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Changes that are made together if all conditions hold, and not at all otherwise. The order of the changes has no
 * effect, so each key may occur in only one of them, also as part of a range. An update without changes only
 * checks its conditions.
 *
 * <pre>{@code
 * UpdateResult result = store.update(new Update()
 *         .ifAbsent(lock)
 *         .put(lock, owner, Duration.ofSeconds(30))
 *         .increment(owners, 1));
 * if (result.applied()) {
 *     long count = result.counters().getFirst();
 * }
 * }</pre>
 *
 * <p>The arrays must not change before the update is answered. Not thread-safe.
 */
public final class Update {

    private static final int NAME_BYTES_MAX = 255;

    private final Write write = new Write();
    private byte @Nullable [] name;

    /** Adds the condition that a key exists. */
    public Update ifExists(byte[] key) {
        write.ifExists(requireNonNull(key, "key"));
        return this;
    }

    /** Adds the condition that a key does not exist. */
    public Update ifAbsent(byte[] key) {
        write.ifAbsent(requireNonNull(key, "key"));
        return this;
    }

    /** Adds the condition that the write with this revision was the last one of a key, which still exists. */
    public Update ifRevision(byte[] key, long revision) {
        write.ifRevision(requireNonNull(key, "key"), revision);
        return this;
    }

    /** Adds the condition that a key has this value. */
    public Update ifValue(byte[] key, byte[] value) {
        write.ifValue(requireNonNull(key, "key"), requireNonNull(value, "value"));
        return this;
    }

    /**
     * Adds the condition that no key of a range was put or deleted after a revision, such as that of a snapshot, and
     * that none has expired. It may also fail if the revision is too old to tell.
     */
    public Update ifUnchanged(KeyRange range, long revision) {
        write.onlyIf(new Condition.Unchanged(requireNonNull(range, "range"), revision));
        return this;
    }

    /** Sets the value of a key, which then has no deadline. */
    public Update put(byte[] key, byte[] value) {
        write.put(key, value);
        return this;
    }

    /** Sets the value of a key that expires: see {@link EmbeddedStore#put(byte[], byte[], Duration)}. */
    public Update put(byte[] key, byte[] value, Duration timeToLive) {
        write.add(new Operation.Set(
                requireNonNull(key, "key"), requireNonNull(value, "value"), Expiry.in(micros(timeToLive))));
        return this;
    }

    /** Sets the value of a key, which keeps its deadline. */
    public Update putKeepingTtl(byte[] key, byte[] value) {
        write.put(requireNonNull(key, "key"), requireNonNull(value, "value"), Expiry.KEEP);
        return this;
    }

    /** Lets a key expire after a time, or never for null. Does nothing if the key does not exist. */
    public Update expire(byte[] key, @Nullable Duration timeToLive) {
        write.expire(requireNonNull(key, "key"), timeToLive == null ? Expiry.NEVER : Expiry.in(micros(timeToLive)));
        return this;
    }

    private static long micros(Duration timeToLive) {
        if (!timeToLive.isPositive()) {
            throw new StoreException(
                    StoreException.Kind.INVALID_ARGUMENT,
                    "the time to live is " + timeToLive + "; it must be greater than 0");
        }
        long seconds = Math.min(timeToLive.toSeconds(), Long.MAX_VALUE / 2_000_000);
        return Math.max(1, seconds * 1_000_000 + timeToLive.toNanosPart() / 1_000);
    }

    /** Adds to a counter: see {@link EmbeddedStore#increment}. The result has the new value. */
    public Update increment(byte[] key, long by) {
        write.increment(requireNonNull(key, "key"), by);
        return this;
    }

    /** Like {@link #increment(byte[], long)}. If this creates the key, it expires after a time. */
    public Update increment(byte[] key, long by, Duration timeToLive) {
        write.increment(requireNonNull(key, "key"), by, Expiry.in(micros(timeToLive)));
        return this;
    }

    /** Removes a key; no error if there is none. */
    public Update delete(byte[] key) {
        write.delete(key);
        return this;
    }

    /** Removes every key of a range. */
    public Update deleteRange(KeyRange range) {
        write.deleteRange(range);
        return this;
    }

    /**
     * Gives the update a name. If the same update is made again under this name, it changes nothing and gets the first
     * result. So a program can repeat an update when it does not know whether it was made, as after a crash. The store
     * remembers names for one to two hours, at most a million.
     *
     * @param unique a name that no other update has, such as a random one, of 1 to 255 bytes
     */
    public Update once(byte[] unique) {
        if (unique.length == 0 || unique.length > NAME_BYTES_MAX) {
            throw new StoreException(
                    StoreException.Kind.INVALID_ARGUMENT,
                    "the name has " + unique.length + " bytes; it must have 1 to " + NAME_BYTES_MAX);
        }
        name = unique;
        return this;
    }

    /** @throws StoreException if there is no change, or a key occurs twice */
    Command command() {
        byte[] repeated = write.repeatedKey();
        if (repeated != null) {
            throw new StoreException(
                    StoreException.Kind.INVALID_ARGUMENT,
                    "the key \"" + CommandRights.shown(repeated) + "\" occurs in two changes of the same update");
        }
        Command command = write.command(Sender.SYSTEM);
        byte[] given = name;
        return given == null ? command : command.named(RequestId.ofClient(given, command));
    }
}
