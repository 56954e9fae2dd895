package dev.varve.commands;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.commands.operations.Evaluation;
import dev.varve.commands.operations.Expiry;
import dev.varve.commands.operations.Operation;
import dev.varve.commands.operations.Result;
import dev.varve.commands.operations.StoredValue;
import dev.varve.commands.operations.Times;
import dev.varve.commands.operations.Transaction;
import dev.varve.commands.operations.ValueLimits;
import dev.varve.storage.KeyVersion;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Turns the {@linkplain ComputedChange computed changes} of one command into plain changes. Guarded by the sequencer's
 * lock, once the command is submitted.
 */
final class Computation {

    /** More counters do not fit into the row of a request from a client. */
    private static final int REMEMBERED_COUNTERS_MAX = 16;

    /** Stands for a deadline that is not in memory. */
    private static final long UNKNOWN = -1;

    private static final byte[] NOTHING = {};

    private final Command command;

    /** The transaction of the command, or null. */
    private final @Nullable Transaction transaction;

    private final List<Operation> operations;

    /** When the leader received the command. */
    private final Times times;

    private final ValueLimits limits;

    /** The length of each value that was read, and their sum. Null until one is longer than a counter. */
    @GuardedBy("this")
    private int @Nullable [] lengths;

    @GuardedBy("this")
    private long readBytes;

    /** The size of the values that the changes store. */
    private long writtenBytes;

    /** The state of each key, as the last decision found it. */
    private final @Nullable StoredValue[] present;

    /** The state on which the results are based; null before the first. */
    private @Nullable StoredValue @Nullable [] basis;

    private WriteBatch effects = new WriteBatch();
    private long[] counters = CommandCallback.NO_COUNTERS;
    private long deadlineMicros = Long.MAX_VALUE;
    private final List<byte[]> newRows = new ArrayList<>();
    private final List<byte[]> oldRows = new ArrayList<>();
    private final List<ComputedChange.Expire> ended = new ArrayList<>();

    /** @throws StoreException if the command can never be carried out */
    Computation(Command command, StateReader state) {
        this.command = command;
        this.transaction = command.transaction();
        this.operations = transaction == null ? operations(command.computed()) : transaction.operations();
        this.times = new Times(state.clusterMicros(), state.wallMicros());
        this.limits = state.limits();
        this.present = new StoredValue[command.computed().size()];
        RequestId id = command.request();
        if (id != null && id.origin() == RequestId.Origin.CLIENT && command.increments() > REMEMBERED_COUNTERS_MAX) {
            throw new StoreException(
                    StoreException.Kind.INVALID_ARGUMENT,
                    "a request with an Idempotency-Key has " + command.increments() + " increments, the limit is "
                            + REMEMBERED_COUNTERS_MAX);
        }
    }

    /** Adds the reads of the keys to the conditions of the command. */
    static List<Condition> withReads(List<Condition> conditions, List<ComputedChange> changes) {
        List<Condition> all = new ArrayList<>(conditions);
        for (int i = 0; i < changes.size(); i++) {
            if (!(changes.get(i) instanceof ComputedChange.Expire)) {
                all.add(new Condition.Reads(changes.get(i), i));
            }
        }
        return all;
    }

    /** Records the result of a read. */
    void found(Condition.Reads read, @Nullable StoredValue state) {
        present[read.index()] = state;
    }

    /**
     * Counts a value that is read, once for each key. Cold reads call this without the sequencer's lock.
     *
     * @return the size of all values so far
     * @throws StoreException if that exceeds the limit
     */
    synchronized long reads(Condition.Reads read, int length) {
        int[] known = lengths == null ? new int[present.length] : lengths;
        lengths = known;
        readBytes += (long) length - known[read.index()];
        known[read.index()] = length;
        limits.check("read", readBytes);
        return readBytes;
    }

    /** Returns the memory for the values that were read or computed, beyond those in a command of this size. */
    synchronized long valueBytes(long commandBytes) {
        return readBytes + (1 + PendingCommand.LOG_COPIES) * Math.max(0, writtenBytes - commandBytes);
    }

    /** Drops all values. They have to be read and computed again. */
    synchronized void forget() {
        Arrays.fill(present, null);
        basis = null;
        effects = new WriteBatch();
        lengths = null;
        readBytes = 0;
        writtenBytes = 0;
        if (transaction != null) {
            transaction.setResults(null);
        }
    }

    /**
     * Assumes that no write of these keys is on its way. Returns false if their state is not in memory, or
     * if the changes depend on values that can be large.
     */
    boolean guess(StateReader state) {
        if (expires() || (transaction != null && !transaction.keysWithValue().isEmpty())) {
            return false;
        }
        List<ComputedChange> changes = command.computed();
        for (int i = 0; i < changes.size(); i++) {
            ConditionResult found = ConditionResult.lookUp(new Condition.Reads(changes.get(i), i), state);
            if (found == null) {
                return false;
            }
            present[i] = found.present();
        }
        return true;
    }

    /**
     * Computes the changes from the state that was found. Returns false if they are the same as before.
     *
     * @throws StoreException if a counter cannot be incremented, or the values exceed their limit
     */
    boolean compute() {
        if (basis != null && Arrays.equals(basis, present)) {
            return false;
        }
        basis = null;
        effects = new WriteBatch();
        command.effects().mutations().forEach(effects::add);
        newRows.clear();
        oldRows.clear();
        Map<byte[], @Nullable StoredValue> keys = new TreeMap<>(Arrays::compareUnsigned);
        for (int i = 0; i < present.length; i++) {
            keys.put(command.computed().get(i).key(), present[i]);
        }
        Evaluation.Outcome outcome = Evaluation.run(operations, keys::get, times, limits);
        writtenBytes = outcome.writtenBytes();
        if (transaction == null) {
            counters = counters(outcome.results());
        } else if (outcome.resultBytes() > transaction.resultBytesMax()) {
            transaction.setResults(List.of(new Result(Result.Failure.RESULTS_TOO_LARGE, outcome.resultBytes(), null)));
            effects = new WriteBatch();
            writtenBytes = 0;
            return true;
        } else {
            transaction.setResults(outcome.results());
        }
        outcome.changes().forEach(this::apply);
        basis = present.clone();
        return true;
    }

    /** Returns the operations that the changes of a command stand for. */
    private static List<Operation> operations(List<ComputedChange> changes) {
        List<Operation> operations = new ArrayList<>(changes.size());
        for (ComputedChange change : changes) {
            switch (change) {
                case ComputedChange.Increment add -> operations.add(new Operation.Add(add.key(), add.by()));
                case ComputedChange.ExpiringPut put ->
                    operations.add(new Operation.Set(put.key(), put.value(), Expiry.in(put.lifetimeMicros())));
                case ComputedChange.Involved _, ComputedChange.Expire _ -> {}
            }
        }
        return operations;
    }

    /** Returns the new values of the counters. Fails the whole command if one of them cannot be incremented. */
    private long[] counters(List<Result> results) {
        long[] values = new long[command.increments()];
        int counted = 0;
        for (int i = 0; i < results.size(); i++) {
            if (operations.get(i) instanceof Operation.Add add) {
                Result result = results.get(i);
                if (result.failure() != null) {
                    throw failure(add, result.failure());
                }
                values[counted++] = result.number();
            }
        }
        return values;
    }

    private static StoreException failure(Operation.Add add, Result.Failure failure) {
        String key = "\"" + CommandRights.shown(add.key()) + "\"";
        return failure == Result.Failure.NOT_A_NUMBER
                ? new StoreException(
                        StoreException.Kind.NOT_A_NUMBER,
                        "the value of " + key + " is not a whole number of 64 bits; nothing was written")
                : new StoreException(
                        StoreException.Kind.OUT_OF_RANGE,
                        "the sum of " + key + " and " + add.by() + " would not fit into 64 bits; nothing was written");
    }

    /** Returns whether the operations of a transaction have changed nothing. */
    boolean changesNothing() {
        return transaction != null && effects.isEmpty();
    }

    /** Adds the plain change, and replaces the row with the former deadline, so that renewals leave no rows behind. */
    private void apply(Evaluation.Change change) {
        StoredValue now = change.now();
        if (now == null) {
            effects.delete(change.key());
            return;
        }
        long deadline = now.deadlineMicros();
        if (deadline == 0) {
            effects.put(change.key(), now.bytes());
            return;
        }
        effects.put(change.key(), now.bytes(), deadline);
        long former = change.before() == null ? 0 : change.before().deadlineMicros();
        if (former != deadline) {
            newRows.add(DeadlineRow.of(deadline, change.key()));
            deadlineMicros = Math.min(deadlineMicros, deadline);
            if (former != 0) {
                oldRows.add(DeadlineRow.of(former, change.key()));
            }
        }
    }

    /**
     * Ends keys whose deadline has passed. Each key is decided by itself. A key stays for the next time if another
     * command waits for it, or if its state is not in memory.
     *
     * @throws StoreException if all of them stay
     */
    void expire(Overlay overlay, StateReader state) {
        effects = new WriteBatch();
        ended.clear();
        oldRows.clear();
        Set<HeldKey> unchanged = overlay.takeUnchanged();
        long left = command.computed().size();
        for (ComputedChange change : command.computed()) {
            if (!(change instanceof ComputedChange.Expire expire)) {
                continue;
            }
            HeldKey probe = new HeldKey(expire.key());
            if (overlay.isAwaited(probe)) {
                continue;
            }
            long deadline = unchanged.contains(probe) ? expire.foundMicros() : present(expire.key(), overlay, state);
            if (deadline == UNKNOWN) {
                continue;
            }
            left--;
            if (deadline == expire.deadlineMicros()) {
                ended.add(expire);
                effects.delete(expire.key());
            }
            oldRows.add(DeadlineRow.of(expire.deadlineMicros(), expire.key()));
        }
        if (oldRows.isEmpty()) {
            throw new StoreException(StoreException.Kind.OVERLOADED, "all keys that should end are in use");
        }
        counters = new long[] {left};
    }

    /** Returns the deadline that a key has after all earlier writes, or 0. */
    private static long present(byte[] key, Overlay overlay, StateReader state) {
        HeldKey held = overlay.find(new Condition.Exists(key));
        if (held != null && held.writer != null) {
            return held.last == null ? 0 : held.last.deadlineMicros();
        }
        return state.lookupVersion(key).map(KeyVersion::deadlineMicros).orElse(UNKNOWN);
    }

    /** Returns whether the command ends keys. It then has no other changes. */
    boolean expires() {
        return command.computed().getFirst() instanceof ComputedChange.Expire;
    }

    /** Returns the plain changes, as the next commands see them. */
    WriteBatch effects() {
        return effects;
    }

    /** Returns the new values of the counters. Of a command that ends keys, how many of them stay. */
    long[] counters() {
        return counters;
    }

    /** Returns the plain changes that the log encodes. The end of a key has a frame of its own form. */
    WriteBatch encoded() {
        return ended.isEmpty() ? effects : new WriteBatch();
    }

    /** Returns the earliest deadline that has a new row, or the largest number. */
    long deadlineMicros() {
        return deadlineMicros;
    }

    /** Returns the further frames of the write. */
    SystemRows rows(@Nullable SystemRows request) {
        return frames -> {
            if (request != null) {
                request.addTo(frames);
            }
            for (ComputedChange.Expire end : ended) {
                add(frames, FrameKind.DELETE, Frames.USER, end.key(), end.deadlineMicros());
            }
            oldRows.forEach(row -> add(frames, FrameKind.DELETE, Frames.SYSTEM, row, 0));
            newRows.forEach(row -> add(frames, FrameKind.PUT, Frames.SYSTEM, row, 0));
            return frames;
        };
    }

    private static void add(FrameEncoder frames, byte kind, int keyspace, byte[] key, long deadlineMicros) {
        frames.add(kind, frames.frames() == 0, keyspace, key, NOTHING, deadlineMicros);
    }
}
