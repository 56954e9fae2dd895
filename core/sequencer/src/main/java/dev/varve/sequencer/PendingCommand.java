package dev.varve.sequencer;

import dev.varve.sequencer.operations.Times;
import dev.varve.sequencer.quotas.QuotaMeters;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sequencer.sharing.ThreadShare;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.PreparedWrite;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.WriteCallback;
import dev.varve.storage.io.DirectReads;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A command between its submission and its answer. It may first wait, queued on its keys. Then it is decided: its
 * effects are proposed, or it is answered without a write, at once or as a follower of the write on which the answer is
 * based.
 *
 * <p>Each field that changes has one owner, which alone writes it. The fields are grouped by their owners. The public
 * methods are for a shard; see {@link ShardSteps}.
 *
 * <p>Thread safety: the sequencer's lock guards everything except the outcome of the write. {@link #completed} writes
 * the outcome once, and {@link #ended} publishes it.
 */
public final class PendingCommand implements WriteCallback {

    /**
     * An answer that is based on a pending write.
     *
     * @param writer the write that sets the key of a failed condition, and so has the revision for the answer; or null
     */
    record Follower(
            PendingCommand command,
            Outcome answer,
            @Nullable PendingCommand writer) {}

    private static final HeldKey[] NONE = {};

    /** Commands of this size are encoded only when there is memory for that, if many others are in flight. */
    private static final int LARGE_BYTES = 16 << 10;

    /** Commands of this size are always encoded only then. */
    private static final int HUGE_BYTES = 512 << 10;

    /** More counters do not fit into the row of a request from a client. */
    private static final int REMEMBERED_COUNTERS_MAX = 16;

    /** A write is copied when it is encoded, and once more if its frames grow, are cut, or become a small entry. */
    static final int LOG_COPIES = 2;

    private final WriteSequencer sequencer;
    final Command command;
    private final Durability durability;
    final Consumer<Outcome> callback;
    final long sizeBytes;

    /** When the sender gives up at first, on the ticker of the store; or {@link WriteSequencer#NO_DEADLINE}. */
    private final long deadlineNanos;

    /** The row that would remember this request as committed, or null if the command has no name. */
    final @Nullable RequestRecord note;

    /** When the leader received the command; null if it has no operations. */
    private final @Nullable Times times;

    /** Whether the command is encoded only when there is memory for its copies. */
    final boolean huge;

    /** The quotas at the time of the submission. */
    final QuotaMeters quotas;

    /** That time, on the ticker; 0 if there are no quotas. */
    final long submittedNanos;

    // ---- Written by this class ----

    /** The ranges that this command holds, to delete or to read them. They grow only between its runs. */
    List<KeyRange> ranges;

    /** Their union; null until it is needed. */
    private @Nullable RangeSet rangeSet;

    /** Those of them that it may delete. */
    private List<KeyRange> deletable;

    /** The union of those; null until it is needed. */
    private @Nullable RangeSet deletableSet;

    /** How many runs have stopped to {@linkplain #claim claim} ranges. */
    int claimStops;

    /** The keys that stopped runs have used. */
    private Set<HeldKey> used = Set.of();

    /** The further keys of a slow run that uses many; null if the command has none. */
    @Nullable
    KeyClaims claims;

    /** The memory that the command holds for values; null if it is small, and has neither operations nor a role. */
    ValueMemory.@Nullable Share valueShare;

    /** Null for an ordinary command. It is set before a slow run can depend on it. */
    @Nullable
    Role role;

    /** The wait that the command's observer was told of; null if there is none. */
    private WaitObserver.@Nullable Wait observed;

    /** Null until it is needed. */
    @Nullable
    Progress progress;

    /** What the command writes. Before its proposal, only a command without operations may have effects. */
    private @Nullable Effects effects;

    /** The ranges that the write deletes. */
    List<KeyRange> deleted = List.of();

    /** Commands that cannot be decided before this write has ended. */
    List<PendingCommand> waiters = List.of();

    /** Answers that are given when this write is committed. */
    List<Follower> followers = List.of();

    /** The revision of the write. Valid if {@link #ended} is true and there is no failure. */
    long revision;

    /** The failure of the write, or null. Valid if {@link #ended} is true. */
    @Nullable
    StoreException failure;

    volatile boolean ended;

    // ---- Written by the WriteSequencer ----

    /** What its thread has looked up for a run at its entry; null afterwards. */
    @Nullable
    StoredKeys earlyKeys;

    /** Null unless the sender's event loop reads the device for the quick runs. */
    @Nullable
    DirectReads directReads;

    /**
     * True if the write ended on a thread that held the lock. That thread must not call the callback before it releases
     * the lock.
     */
    boolean answerDue;

    // ---- Written by the Decider ----

    /** How many runs were started. */
    int runs;

    /** Whether a slow run was dropped because one of its keys had expired meanwhile. */
    boolean expiredDuringRun;

    /** The epoch of the request table in which this command was proposed. */
    int epoch;

    /** Position in the order of proposals, starting at 1; 0 if not proposed yet. */
    long sequence;

    /** Whether its write deletes rows that no head owns. */
    boolean dropsRows;

    /** Whether the write has ended, and its waiters and followers were served. */
    boolean released;

    // ---- Written by the Overlay ----

    /** Whether the command is queued on its keys. Its slow run reads it without the lock. */
    volatile boolean waiting;

    /** The keys on which the command is queued; empty if it is not waiting. */
    List<HeldKey> queuedOn = List.of();

    /** Later commands that name a key in the ranges of this one; empty if it is not waiting. */
    List<PendingCommand> blocked = List.of();

    /** The earlier scan after which the command enters its queues; null once it has. See {@link Overlay}. */
    @Nullable
    PendingCommand earlierScan;

    /** The number of commands ahead of this one: on its keys, or because of their ranges or claims. */
    int behind;

    /** Whether the write is in the overlay, or was until its epoch ended. */
    boolean inOverlay;

    /** The keys of the overlay that this write sets. */
    HeldKey[] written = NONE;

    // ---- Written by the QuotaGate ----

    /** What the {@link QuotaGate} has admitted, or null. */
    @Nullable
    QuotaCharge charge;

    /** What it has yet to admit, while the command waits for that; or null. */
    @Nullable
    QuotaCharge awaitedCharge;

    // ---- Written by the UserBarrier ----

    /** The revision of the table of users that allowed the command. */
    long usersRevision;

    // ---- Written by the RunMemory ----

    /** The share of the read pool for its further runs, once one of them has needed pieces. */
    @Nullable
    ThreadShare largeRuns;

    /** The index of the operation that has needed them. */
    int largeOperation;

    // ---- Written by the WriteView ----

    /** The seed of the random numbers of all its runs; 0 until a run needs it. */
    volatile long seed;

    /**
     * @param crowded see {@link Admission#isCrowded}
     * @throws StoreException if the command can never be carried out
     */
    PendingCommand(
            WriteSequencer sequencer,
            StateReader state,
            Command command,
            @Nullable RequestRecord note,
            Durability durability,
            long deadlineNanos,
            Consumer<Outcome> callback,
            boolean crowded) {
        this.sequencer = sequencer;
        this.command = command;
        this.durability = durability;
        this.deadlineNanos = deadlineNanos;
        this.callback = callback;
        this.sizeBytes = command.sizeBytes();
        this.deletable = command.ranges();
        this.ranges = command.conditions().isEmpty() ? deletable : command.heldRanges();
        this.note = note;
        this.usersRevision = command.sender().usersRevision();
        this.quotas = state.quotas();
        this.submittedNanos = quotas.isEmpty() ? 0 : state.nanos();
        this.times = hasOperations() ? state.times() : null;
        this.huge = sizeBytes >= (crowded ? LARGE_BYTES : HUGE_BYTES);
        this.valueShare = hasOperations() || huge ? new ValueMemory.Share(tenant()) : null;
        if (takesRoom() && command.increments() > REMEMBERED_COUNTERS_MAX) {
            throw new StoreException(
                    StoreException.Kind.INVALID_ARGUMENT,
                    "a request with an Idempotency-Key has " + command.increments() + " increments, the limit is "
                            + REMEMBERED_COUNTERS_MAX);
        }
    }

    /** Returns what was submitted. */
    public Command command() {
        return command;
    }

    /** Returns null for an ordinary command. */
    public @Nullable Role role() {
        return role;
    }

    /** Returns the ranges that the command holds, to delete or to read them. */
    public List<KeyRange> ranges() {
        return ranges;
    }

    /** Returns their union. A slow run may call this without the lock. */
    RangeSet rangeSet() {
        RangeSet union = rangeSet;
        if (union == null) {
            union = new RangeSet(ranges);
            rangeSet = union;
        }
        return union;
    }

    /** Returns the union of the ranges that it may delete. For its run. */
    RangeSet deletable() {
        if (deletableSet == null) {
            deletableSet = new RangeSet(deletable);
        }
        return deletableSet;
    }

    /** Returns how many runs were started. */
    public int runs() {
        return runs;
    }

    /** Returns whether the command is queued on its keys. */
    public boolean isQueued() {
        return waiting;
    }

    /** Returns whether no command is ahead of this queued one. */
    public boolean isFirst() {
        return behind == 0;
    }

    /** Returns whether the write of the command has been proposed. */
    public boolean isProposed() {
        return sequence != 0;
    }

    /** Returns the revision of a write that is committed. */
    public long revision() {
        return revision;
    }

    /** Returns why the write has failed; null if it is committed or has not ended. */
    public @Nullable StoreException failure() {
        return ended ? failure : null;
    }

    /** Whose share of memory and threads the command uses. */
    public Tenant tenant() {
        return command.sender().tenant();
    }

    /** Returns the failure of a command whose deadline has passed, or null. */
    @Nullable
    StoreException ifLate(StateReader state) {
        return !isLateAt(state.nanos())
                ? null
                : new StoreException(
                        StoreException.Kind.OVERLOADED,
                        "the write has waited for other commands until its deadline; nothing was written");
    }

    /** Returns whether the deadline has passed at a time of the ticker. */
    public boolean isLateAt(long nanos) {
        return nanosLeftAt(nanos) < 0;
    }

    /** Returns the time until the deadline, or {@link Long#MAX_VALUE} if there is none. */
    public long nanosLeftAt(long nanos) {
        return deadlineNanos == WriteSequencer.NO_DEADLINE
                ? Long.MAX_VALUE
                : command.deadlineNanos(deadlineNanos) - nanos;
    }

    /** Must first be called under the sequencer's lock. */
    public Progress progress() {
        progress = progress == null ? new Progress() : progress;
        return progress;
    }

    /** Gives the command a role, for which it may need memory. */
    public void take(Role part) {
        role = part;
        valueShare = valueShare == null ? new ValueMemory.Share(tenant()) : valueShare;
        valueShare.isParticipant = part.servesAttempt();
    }

    /** Gives a write a role that only learns of its end, and needs no memory. */
    void watch(Consumer<PendingCommand> listener) {
        role = new Role() {
            @Override
            public void written(PendingCommand write) {
                listener.accept(write);
            }
        };
    }

    /** See {@link Role#owner}. */
    PendingCommand owner() {
        return role == null ? this : role.owner(this);
    }

    /** See {@link Role#keepsKeys} and {@link WriteView#dropRows}. */
    boolean keepsKeys() {
        return role == null ? dropsRows : role.keepsKeys();
    }

    /** Returns whether the command names no foreign key, and has not tried to delete or scan one. */
    public boolean liesIn(Descriptor shard) {
        return command.liesIn(shard) && (ranges.isEmpty() || ranges.stream().allMatch(shard::has));
    }

    boolean hasOperations() {
        return !command.operations().isEmpty();
    }

    /** Returns whether the command sets or deletes single keys, whatever they hold. */
    boolean isPlain() {
        return !hasOperations() && command.conditions().isEmpty() && ranges.isEmpty();
    }

    Times times() {
        return Objects.requireNonNull(times);
    }

    /** Returns whether the row of this request counts towards the limit for client requests. */
    boolean takesRoom() {
        RequestId id = command.request();
        return id != null && id.origin() == RequestId.Origin.CLIENT;
    }

    /** Tells the observer what the command waits for from now on; null for nothing. */
    public void waitsFor(WaitObserver.@Nullable Wait wait) {
        WaitObserver observer = wait == observed ? null : command.observer();
        if (observer != null) {
            if (observed != null) {
                observer.ended(observed);
            }
            if (wait != null) {
                observer.began(wait);
            }
            observed = wait;
        }
    }

    // ---- Keys ----

    /** Returns the rows that may remember this request: one that stands for its slot, or one for each generation. */
    List<HeldKey> rows() {
        RequestId id = command.request();
        if (id == null || note == null) {
            return List.of();
        }
        return note.slot() != null || note.generation() == 0
                ? List.of(HeldKey.of(note))
                : List.of(HeldKey.of(note), HeldKey.row(RequestRecord.key(id, note.generation() - 1)));
    }

    /** Returns new objects for the rows and keys that the command names or has used, some perhaps twice. */
    List<HeldKey> keys() {
        List<HeldKey> keys = new ArrayList<>(rows());
        if (role != null) {
            role.rows().forEach(row -> keys.add(HeldKey.row(row)));
        }
        command.keys().forEach(key -> keys.add(new HeldKey(key)));
        used.forEach(key -> keys.add(new HeldKey(key.key)));
        return keys;
    }

    /** Returns the users' keys that the command names or has used, some perhaps twice. */
    public List<byte[]> userKeys() {
        List<byte[]> keys = command.keys();
        used.forEach(key -> keys.add(key.key));
        return keys;
    }

    /** Returns the event loop of the sender, or null. */
    @Nullable
    Executor eventLoop() {
        WaitObserver observer = command.observer();
        return observer == null ? null : observer.eventLoop();
    }

    /** Returns whether a second quick run may find the key. The pool reads several keys sooner, in parallel. */
    boolean meritsSecondRun() {
        return runs == 1 && queuedOn.size() == 1;
    }

    /** Remembers the keys that a stopped run has used. */
    void use(Collection<? extends HeldKey> keys) {
        used = used.isEmpty() ? new HashSet<>() : used;
        keys.forEach(key -> used.add(new HeldKey(key.key)));
    }

    /** Like {@link #use(Collection)}. Returns whether the command has named or remembered not all of these keys. */
    boolean name(Collection<? extends HeldKey> keys) {
        Set<HeldKey> further = new HashSet<>();
        keys.forEach(key -> further.add(new HeldKey(key.key)));
        userKeys().forEach(key -> further.remove(new HeldKey(key)));
        use(further);
        return !further.isEmpty();
    }

    /** Returns whether a run was dropped because a deadline has passed that it had taken as not passed. */
    public boolean hasLostToExpiry() {
        return expiredDuringRun;
    }

    /** Adds a range that a stopped run has tried to delete. The command must enter its queues again. */
    void use(KeyRange range) {
        deletable = Stream.concat(deletable.stream(), Stream.of(range)).toList();
        deletableSet = null;
        ranges = Stream.concat(ranges.stream(), Stream.of(range)).toList();
        rangeSet = null;
    }

    /** Like {@link #use(KeyRange)}, for ranges that a stopped run has tried to read. */
    void claim(List<KeyRange> read) {
        claimStops++;
        ranges = Stream.concat(ranges.stream(), read.stream()).toList();
        rangeSet = null;
    }

    /** Lets a slow run claim further keys. The {@link Overlay} ends the claims. */
    KeyClaims beginClaims(long hashSeed) {
        KeyClaims begun = new KeyClaims(hashSeed);
        claims = begun;
        return begun;
    }

    void endClaims() {
        claims = null;
    }

    // ---- Effects ----

    /** Encodes the changes if they depend on no decision and need no memory. Called before the lock is taken. */
    void encodeEarly(Proposer proposer) {
        if (!huge && !hasOperations() && !command.onlyChecks()) {
            effects = encode(proposer, command.changes(), note);
        }
    }

    /** Returns the effects that were encoded early, unless that was for the log of another epoch. */
    @Nullable
    Effects encodedFor(Proposer proposer) {
        return effects != null && effects.proposer().equals(proposer) ? effects : null;
    }

    /** Encodes the changes of a command without operations. */
    Effects encode(Proposer proposer, WriteBatch changes, @Nullable RequestRecord row) {
        PreparedWrite write = prepare(proposer, changes, row == null ? command.users() : row);
        return new Effects(changes, row, proposer, write, null);
    }

    PreparedWrite prepare(Proposer proposer, WriteBatch changes, @Nullable SystemRows rows) {
        return proposer.prepare(changes, rows, durability, this);
    }

    /** Fixes what the command writes. */
    void decided(Effects decided) {
        effects = decided;
        deleted = deletable.isEmpty() ? deletable : Command.ranges(decided.changes());
    }

    /** Returns what a command writes that was proposed. */
    Effects effects() {
        return Objects.requireNonNull(effects);
    }

    @Override
    public void completed(long revision, @Nullable StoreException failure) {
        this.revision = revision;
        this.failure = failure;
        ended = true;
        sequencer.ended(this);
    }

    /** Returns the outcome of a write that has ended. */
    public Outcome outcome() {
        return failure == null ? effects().outcome(revision) : new Outcome.Failed(failure);
    }

    void addWaiter(PendingCommand waiter) {
        waiters = with(waiters, waiter);
    }

    void addFollower(Follower follower) {
        followers = with(followers, follower);
    }

    /** Adds an element to a list that may be the immutable empty one. Returns the list to keep. */
    static <T> List<T> with(List<T> list, T element) {
        List<T> longer = list.isEmpty() ? new ArrayList<>(2) : list;
        longer.add(element);
        return longer;
    }

    /** Returns the write that was proposed later. */
    static @Nullable PendingCommand later(@Nullable PendingCommand one, @Nullable PendingCommand other) {
        return one == null || (other != null && one.sequence < other.sequence) ? other : one;
    }
}
