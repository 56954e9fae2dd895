package dev.varve.commands;

import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.PreparedWrite;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.WriteCallback;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A command between its submission and its answer. It may first wait, queued on its keys, for reads and commits. Then
 * it is decided: its effects are proposed, or it gets a negative answer, at once or as a follower of the write on which
 * the answer is based.
 *
 * <p>Thread safety: the sequencer's lock guards everything except the outcome of the write. {@link #completed} writes
 * the outcome once, and {@link #ended} publishes it.
 */
final class PendingCommand implements WriteCallback {

    /**
     * A negative answer that is based on a pending write.
     *
     * @param condition the index of the failed condition; {@link #UNCHANGED} if the command had nothing to write
     * @param writer the write that sets its key, if the answer contains the revision of that write
     * @param revision the revision for the answer if there is no such writer
     * @param failure why the command fails, if no condition has failed; else null
     */
    record Follower(
            PendingCommand command,
            int condition,
            @Nullable PendingCommand writer,
            long revision,
            @Nullable StoreException failure) {}

    /** Stands for a transaction that has changed nothing, in place of a failed condition. */
    static final int UNCHANGED = -2;

    private static final HeldKey[] NONE = {};
    private static final WriteBatch NOTHING = new WriteBatch();

    /** Stands for effects that are not encoded, or have changed since. */
    private static final Proposer STALE = (batch, rows, durability, callback) -> () -> {};

    /**
     * Computed commands of this size are encoded before they get the lock, even if the state may turn out different.
     */
    private static final int LARGE_BYTES = 16 << 10;

    /** Commands of this size are encoded only when there is memory for that; so are large ones among many others. */
    private static final int HUGE_BYTES = 512 << 10;

    /** A write is copied when it is encoded, and once more into an entry of the log. */
    static final int LOG_COPIES = 2;

    final WriteSequencer sequencer;
    final Command command;
    /**
     * All conditions: for a named request, that it was not answered before; then the command's own conditions; then the
     * reads of its computed changes.
     */
    final List<Condition> conditions;

    final Durability durability;
    final CommandCallback callback;
    final long sizeBytes;
    /** The ranges that this command deletes. */
    final List<KeyRange> ranges;

    /** Whether the command is queued on its keys. */
    boolean waiting;
    /** The keys on which the command is queued; empty if it is not waiting. */
    List<HeldKey> queuedOn = List.of();
    /** Later commands that name a key in the ranges of this one; empty if it is not waiting. */
    List<PendingCommand> blocked = List.of();
    /** The number of commands ahead of this one, on its keys or because of their ranges. */
    int behind;
    /** The number of cold reads and commits for which the command waits. Zero until no command is ahead of it. */
    int awaited;
    /** Results of cold reads by index of the condition; null before the first. */
    @Nullable
    ConditionResult @Nullable [] findings;
    /** The memory that the command holds for values; null if it is small and computes nothing. */
    final ValueMemory.@Nullable Share valueShare;

    /** Whether the command is encoded under the lock, once there is memory for its copies. */
    private final boolean huge;

    /** Whether a cold read has found no memory for its value. */
    boolean lacksMemory;

    /** The failure of a cold read, or null. */
    @Nullable
    StoreException readFailure;

    /** The row that remembers this request, or null if the command has no name. */
    @Nullable
    RequestRecord note;
    /** The index of the failed condition, if it is remembered; else -1. Then the write contains only the row. */
    int refusedBy = -1;
    /** The revision that the answer gives for the key of this condition. */
    long refusedRevision;

    /** The revision of the table of users that allowed the command. */
    long usersRevision;

    /** The computed changes, or null if there are none. */
    private final @Nullable Computation computation;

    /** The effects, encoded for {@link #proposer}. */
    private PreparedWrite write = () -> {};
    /** The log for which the effects are encoded, or {@link #STALE}. */
    private Proposer proposer = STALE;

    /** The epoch of the request table in which this command was proposed. */
    int epoch;

    /** Position in the order of proposals, starting at 1; 0 if not proposed yet. */
    long sequence;
    /** The keys of the overlay that this write sets. */
    HeldKey[] written = NONE;
    /** Commands that cannot be decided before this write has ended. */
    List<PendingCommand> waiters = List.of();
    /** Answers that are given when this write is committed. */
    List<Follower> followers = List.of();

    /**
     * True if the write ended on a thread that held the lock. That thread must not call the callback before it releases
     * the lock.
     */
    boolean answerDue;
    /** The revision of the write. Valid if {@link #ended} is true and there is no failure. */
    long revision;
    /** The failure of the write, or null. Valid if {@link #ended} is true. */
    @Nullable
    StoreException failure;

    volatile boolean ended;

    /**
     * Creates a pending command and encodes its effects, if they do not depend on the decision.
     *
     * @param crowded see {@link Admission#isCrowded}
     * @throws StoreException if the proposer can never accept such effects
     */
    PendingCommand(
            WriteSequencer sequencer,
            StateReader state,
            Proposer proposer,
            Command command,
            @Nullable RequestRecord note,
            Durability durability,
            CommandCallback callback,
            boolean crowded) {
        this.sequencer = sequencer;
        this.command = command;
        this.durability = durability;
        this.callback = callback;
        this.sizeBytes = command.sizeBytes();
        this.ranges = command.ranges();
        this.note = note;
        this.conditions = conditions(command, note);
        this.usersRevision = command.sender().usersRevision();
        this.computation = command.computed().isEmpty() ? null : new Computation(command, state);
        this.huge = sizeBytes >= (crowded ? LARGE_BYTES : HUGE_BYTES);
        this.valueShare = computation == null && !huge ? null : new ValueMemory.Share();
        if (!huge && (computation == null || (sizeBytes >= LARGE_BYTES && isGuessed(computation, state)))) {
            write(proposer);
        }
    }

    private boolean isGuessed(Computation guessed, StateReader state) {
        try {
            if (guessed.guess(state)) {
                compute(null, state);
                return true;
            }
        } catch (StoreException e) {
            // The decision tells whether this is so.
        }
        return false;
    }

    private static List<Condition> conditions(Command command, @Nullable RequestRecord note) {
        List<Condition> own = command.computed().isEmpty()
                ? command.conditions()
                : Computation.withReads(command.conditions(), command.computed());
        RequestId id = command.request();
        if (id == null || note == null) {
            return own;
        }
        List<Condition> all = new ArrayList<>(own.size() + 2);
        ClientSlot slot = note.slot();
        if (slot != null) {
            all.add(new Condition.NewestOfSlot(slot.bytes(), id, slot, note.generation()));
            all.addAll(own);
            return all;
        }
        all.add(new Condition.Unanswered(note.key(), id));
        if (note.generation() > 0) {
            all.add(new Condition.Unanswered(RequestRecord.key(id, note.generation() - 1), id));
        }
        all.addAll(own);
        return all;
    }

    /** Returns the index of a condition among those of the command itself. */
    int indexInCommand(int condition) {
        int requests = 0;
        while (requests < conditions.size() && conditions.get(requests) instanceof Condition.OnRequest) {
            requests++;
        }
        return condition - requests;
    }

    /** Returns the changes that users can see. */
    WriteBatch effects() {
        return refusedBy >= 0 ? NOTHING : computation == null ? command.effects() : computation.effects();
    }

    /** Returns the new values of the counters. */
    long[] counters() {
        return computation == null ? CommandCallback.NO_COUNTERS : computation.counters();
    }

    /** Returns whether there is nothing to write. */
    boolean changesNothing() {
        return note == null && computation != null && computation.changesNothing();
    }

    /** Returns the earliest new deadline, or the largest number. */
    long deadlineMicros() {
        return computation == null ? Long.MAX_VALUE : computation.deadlineMicros();
    }

    /** Takes what the effects need from a condition that holds. */
    void take(Condition condition, ConditionResult finding) {
        if (condition instanceof Condition.NewestOfSlot) {
            replace(finding.newest());
        } else if (condition instanceof Condition.Reads read && computation != null) {
            computation.found(read, finding.present());
        }
    }

    /**
     * Takes memory for the value that a condition reads. Returns false if there is none. Thread-safe.
     *
     * @throws StoreException if the command reads too much
     */
    boolean holds(Condition condition, int length, ValueMemory memory) {
        return length <= Command.COUNTER_BYTES_MAX
                || !(condition instanceof Condition.Reads read)
                || computation == null
                || valueShare == null
                || memory.tryHold(valueShare, computation.reads(read, length));
    }

    /** Holds just the memory for the values that were read and computed. Returns false if there is too little. */
    boolean holdsComputed(ValueMemory memory) {
        if (valueShare == null) {
            return true;
        }
        long bytes =
                (huge ? LOG_COPIES * sizeBytes : 0) + (computation == null ? 0 : computation.valueBytes(sizeBytes));
        memory.reduce(valueShare, bytes);
        return memory.tryHold(valueShare, bytes);
    }

    /** Drops all values, and queues for memory. */
    void awaitMemory(ValueMemory memory) {
        findings = null;
        lacksMemory = false;
        if (computation != null) {
            computation.forget();
        }
        memory.await(this, Objects.requireNonNull(valueShare));
    }

    /**
     * Computes the effects that depend on the state.
     *
     * @param overlay null before the decision
     * @throws StoreException if they are not possible
     */
    void compute(@Nullable Overlay overlay, StateReader state) {
        if (computation == null) {
            return;
        }
        if (overlay != null && computation.expires()) {
            computation.expire(overlay, state);
            proposer = STALE;
        } else if (computation.compute()) {
            proposer = STALE;
            RequestId id = command.request();
            if (note != null && id != null) {
                note = note.counting(id, computation.counters());
            }
        }
    }

    /**
     * Returns whether a failed condition is remembered, which is so for every named command. A repetition then gets the
     * same answer, whatever was written since, even if the network delayed it until the first request had been
     * answered.
     */
    boolean remembersRefusal() {
        return command.request() != null;
    }

    /** Returns whether the row of this request counts towards the limit for client requests. */
    boolean takesRoom() {
        RequestId id = command.request();
        return id != null && id.origin() == RequestId.Origin.CLIENT;
    }

    /** Returns whether the row of this request was an additional one. */
    boolean tookRoom() {
        RequestRecord made = note;
        return takesRoom() && made != null && made.former() == null;
    }

    /**
     * Decides a condition from a pending write. Returns null if the answer is only known after its commit. That always
     * applies to a failed condition that is to be remembered: a remembered answer must not be based on a write that may
     * still fail.
     */
    @Nullable
    ConditionResult pendingFinding(HeldKey held, Condition condition) {
        ConditionResult finding = held.pendingFinding(condition);
        return finding != null && !finding.holds() && remembersRefusal() ? null : finding;
    }

    /** Replaces the effects by a row that remembers the failed condition. */
    void refuse(int condition, long currentRevision) {
        RequestRecord made = note;
        RequestId id = command.request();
        if (made == null || id == null) {
            throw new IllegalStateException("only the refusal of a named command is remembered");
        }
        refusedBy = condition;
        refusedRevision = currentRevision;
        note = made.refused(id, condition, currentRevision);
        proposer = STALE;
    }

    /** Makes the row of this request replace the given row of its slot. */
    private void replace(ClientSlot.@Nullable Newest row) {
        RequestRecord made = note;
        byte[] key = row == null ? null : row.key();
        if (made != null && !Arrays.equals(made.former(), key)) {
            note = made.replacing(key);
            proposer = STALE;
        }
    }

    /**
     * Returns the effects, encoded for the given proposer. Encodes them again if they or the epoch have changed since
     * they were encoded.
     */
    PreparedWrite write(Proposer current) {
        if (!proposer.equals(current)) {
            SystemRows rows = note == null ? command.users() : note;
            write = computation == null || refusedBy >= 0
                    ? current.prepare(effects(), rows, durability, this)
                    : current.prepare(computation.encoded(), computation.rows(rows), durability, this);
            proposer = current;
        }
        return write;
    }

    @Override
    public void completed(long revision, @Nullable StoreException failure) {
        this.revision = revision;
        this.failure = failure;
        ended = true;
        sequencer.ended(this);
    }

    void addWaiter(PendingCommand waiter) {
        if (waiters.isEmpty()) {
            waiters = new ArrayList<>(2);
        }
        waiters.add(waiter);
    }

    void addBlocked(PendingCommand command) {
        if (blocked.isEmpty()) {
            blocked = new ArrayList<>(2);
        }
        blocked.add(command);
    }

    /** Returns whether one of the deleted ranges contains the key. */
    boolean removes(byte[] key) {
        for (KeyRange range : ranges) {
            if (range.contains(key)) {
                return true;
            }
        }
        return false;
    }

    void addFollower(Follower follower) {
        if (followers.isEmpty()) {
            followers = new ArrayList<>(2);
        }
        followers.add(follower);
    }

    @Nullable
    ConditionResult finding(int condition) {
        return findings == null ? null : findings[condition];
    }

    /** Records the end of a cold read: its result, its failure, or neither if there was no memory for the value. */
    void readEnded(int condition, @Nullable ConditionResult finding, @Nullable StoreException failed) {
        if (finding == null) {
            readFailure = failed == null ? readFailure : failed;
            lacksMemory |= failed == null;
            return;
        }
        if (findings == null) {
            findings = new ConditionResult[conditions.size()];
        }
        findings[condition] = finding;
    }

    /** Returns the pending write that was proposed later. */
    static PendingCommand later(@Nullable PendingCommand one, PendingCommand other) {
        return one == null || one.sequence < other.sequence ? other : one;
    }
}
