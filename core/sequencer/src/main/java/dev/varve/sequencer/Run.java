package dev.varve.sequencer;

import dev.varve.sequencer.PriorState.Need;
import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.collections.KeyRows;
import dev.varve.sequencer.events.EventSetting;
import dev.varve.sequencer.operations.ChunkedString;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.operations.WrongType;
import dev.varve.sequencer.sharing.ThreadShare;
import dev.varve.storage.CollectionChanges;
import dev.varve.storage.Entry;
import dev.varve.storage.PreparedWrite;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteBatch;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One attempt to decide a command: it checks the name and the conditions, applies the operations, and encodes the
 * changes. A run has no visible effect, so the sequencer may drop it and start again. It ends with {@link #effects} to
 * propose, with an {@link #answer} that needs no write, or because its {@link PriorState} has stopped it.
 *
 * <p>One thread at a time uses a run, and the sequencer's lock hands it over.
 */
public final class Run {

    /** The bytes that a result needs in a message, besides its value. */
    private static final int RESULT_BYTES = 14;

    /** Lets the largest value be the result of one of several operations. */
    private static final int RESULTS_MARGIN_BYTES = 1 << 20;

    /** The results of a forwarded command are copied into a message, and then into its frame. */
    private static final int RESULT_COPIES = 2;

    /** For what a stopped command waits. */
    public enum Wait {
        /** Its turn: another command is queued on a key that the run uses, or the run needs a further range. */
        TURN,
        /** The commit of a pending write, which gives it its revision and shows it to scans. */
        COMMIT,
        /** The disk: the run has missed something in memory. */
        DISK,
        /** A thread of the read pool: the run may need the disk, or has spent its budget. */
        THREAD,
        /** Memory for its values. */
        MEMORY,
        /** Locks in other shards: the run has met a foreign key, and has none or has lost them. */
        SHARD
    }

    final PendingCommand pending;
    final PriorState prior;

    /** The sequencer's count of failed writes when this run was created. */
    final long failedWrites;

    /** Whether the sender's user was changed during this slow run. */
    boolean userChanged;

    private final Command command;
    private final StateReader state;
    private final RequestTable requests;
    private final Proposer proposer;

    /** As it was when this run was created. A run that sets it has no thread of that share to pass on. */
    private final @Nullable ThreadShare largeRuns;

    private @Nullable RequestRecord note;

    /** Null until a condition needs it. */
    private @Nullable UnchangedCheck unchanged;

    @Nullable
    Effects effects;

    @Nullable
    Outcome answer;

    /** The pending write whose revision belongs into the answer, or null. */
    @Nullable
    PendingCommand writer;

    Run(
            PendingCommand pending,
            PriorState prior,
            StateReader state,
            RequestTable requests,
            Proposer proposer,
            long failedWrites) {
        this.pending = pending;
        this.prior = prior;
        this.failedWrites = failedWrites;
        this.command = pending.command;
        this.state = state;
        this.requests = requests;
        this.proposer = proposer;
        this.largeRuns = pending.largeRuns;
        this.note = pending.note;
    }

    /** Makes the attempt. Whatever goes wrong fails only this command. */
    void run() {
        try {
            if (isNew() && conditionsHold()) {
                prior.replaces(command.changes());
                if (command.onlyChecks()) {
                    answer = new Outcome.Committed(0);
                } else if (command.operations().isEmpty()) {
                    encodeChanges();
                } else {
                    applyOperations();
                }
                if (effects != null && prior.charge != null) {
                    prior.charge.plus(effects.changes());
                }
            }
        } catch (RunBudget.Stop stop) {
            if (prior.failure != null) { // Otherwise the prior state records what the command waits for.
                fail(prior.failure);
            }
        } catch (StoreException e) {
            fail(e);
        } catch (Throwable e) {
            fail(new StoreException(
                    StoreException.Kind.IO, "cannot decide the write: " + e + "; nothing was written", e));
        }
    }

    /** Returns the share of the read pool in which a slow run must stay, or null. */
    @Nullable
    ThreadShare share() {
        return largeRuns == null ? Operation.shareOf(command.operations()) : largeRuns;
    }

    /** Returns whether the thread of this slow run may make another one, without passing a different user's work. */
    boolean passesThreadTo(Run next) {
        ThreadShare share = share();
        return share == next.share()
                && pending.role == null
                && next.pending.role == null
                && (share == null || !share.isAwaited())
                && pending.tenant().user().equals(next.pending.tenant().user());
    }

    /** Returns whether the run has failed for its time or its size. Another run would only take as long again. */
    boolean exceedsLimit() {
        return prior.wait == null
                && answer instanceof Outcome.Failed failed
                && failed.failure().kind() == StoreException.Kind.TOO_LARGE;
    }

    void fail(StoreException failure) {
        answer = new Outcome.Failed(failure);
    }

    // ---- For a role, when the run has ended ----

    /** Returns whether the run has a write to propose. */
    public boolean writes() {
        return effects != null;
    }

    /** Returns whether the run has read a pending write, or has taken a deadline as passed. */
    public boolean dependsOnLog() {
        return prior.basis != null || prior.latestExpiredMicros > 0;
    }

    /** Returns the time by which the run has judged deadlines. */
    public long nowMicros() {
        return prior.nowMicros();
    }

    /** Returns the earliest deadline in this shard that the run has taken as not passed, or the largest number. */
    public long earliestLiveMicros() {
        return prior.earliestLiveMicros;
    }

    /** Like {@link #earliestLiveMicros}, for the fields of hashes in other shards. */
    public long foreignLiveMicros() {
        return prior.foreignLiveMicros;
    }

    /** Returns whether the run has shown a hash whose fields may have deadlines. */
    public boolean meetsFields() {
        return prior.meetsFields;
    }

    // ---- The name ----

    /** Returns false if the request was answered before. It then gets the same answer; see {@link RequestTable}. */
    private boolean isNew() {
        RequestId id = command.request();
        RequestRecord made = note;
        if (id == null || made == null) {
            return true;
        }
        ClientSlot slot = made.slot();
        for (HeldKey row : pending.rows()) {
            prior.useRow(row);
            Entry earlier = slot == null ? prior.systemRow(row.key) : null;
            if (earlier != null
                    && !id.replaces(RequestRecord.decode(earlier.value()).mark())) {
                answer = repeated(id, earlier.value(), earlier.revision());
                return false;
            }
        }
        if (slot == null) {
            return true;
        }
        ClientSlot.Newest newest = requests.newest(slot);
        if (newest == null) {
            prior.needDisk();
            newest = slot.read(state, made.generation());
        }
        if (newest != null && newest.number() >= slot.number()) {
            answer = newest.number() == slot.number()
                    ? repeated(id, newest.value(), newest.revision())
                    : new Outcome.Failed(id.notTheSame());
            return false;
        }
        byte[] former = newest == null ? null : newest.key();
        note = Arrays.equals(made.former(), former) ? made : made.replacing(former);
        return true;
    }

    private Outcome repeated(RequestId id, byte[] row, long revision) {
        RequestRecord.Earlier earlier = RequestRecord.decode(row);
        if (!id.isMarked(earlier.mark())) {
            return new Outcome.Failed(id.notTheSame());
        } else if (earlier.failedCondition() >= 0) {
            return new Outcome.ConditionFailed(earlier.failedCondition(), earlier.currentRevision());
        } else if (!earlier.results().isEmpty()) {
            return new Outcome.Committed(revision, earlier.results());
        }
        return earlier.counters().length == command.increments()
                ? new Outcome.Committed(revision, command.results(earlier.counters()))
                : new Outcome.Failed(new StoreException(
                        StoreException.Kind.OUTCOME_UNKNOWN,
                        "the write was made, but it has too many counters to remember them"));
    }

    // ---- The conditions ----

    private boolean conditionsHold() {
        List<Condition> conditions = command.conditions();
        int held = 0;
        while (held < conditions.size() && mayHold(held, conditions.get(held))) {
            held++;
        }
        held = unchanged == null ? held : unchanged.countHeld(held);
        if (held < conditions.size()) {
            refuse(held, prior.key(conditions.get(held).key(), Need.VERSION));
        }
        return held == conditions.size();
    }

    private boolean mayHold(int index, Condition condition) {
        PriorState.Key key =
                prior.key(condition.key(), condition instanceof Condition.ValueIs ? Need.VALUE : Need.VERSION);
        return switch (condition) {
            case Condition.Exists _ -> key.exists;
            case Condition.Absent _ -> !key.exists;
            case Condition.ValueIs is -> {
                if (key.exists && key.isHead) {
                    yield chunks(key).matches(is.value());
                }
                yield key.exists && Arrays.equals(is.value(), prior.value(key, is.value().length, false));
            }
            case Condition.RevisionIs is -> {
                if (key.exists) {
                    prior.requireCommitted(key);
                }
                yield key.exists && key.committedRevision() == is.revision();
            }
            case Condition.Unchanged is -> {
                unchanged = unchanged == null ? new UnchangedCheck(prior) : unchanged;
                yield unchanged.mayHold(index, is, key);
            }
        };
    }

    /** Opens the string of a key that has a head. */
    private ChunkedString chunks(PriorState.Key key) {
        Head head = prior.head(key);
        if (!head.isChunked()) {
            throw WrongType.of(key.key, head.type());
        }
        return new ChunkedString(
                KeyRows.open(key.key, head, prior.rows(key), state.thresholds(), prior, KeyRows.Owner.READER));
    }

    /**
     * Answers that a condition does not hold. For a named command the log remembers that, so a repetition gets the same
     * answer even if the network has delayed it. A remembered answer must not rest on a write that may still fail.
     */
    private void refuse(int condition, PriorState.Key key) {
        boolean isTooOld = unchanged != null && unchanged.isTooOld(condition);
        Outcome.ConditionFailed refusal = new Outcome.ConditionFailed(
                condition, isTooOld ? Outcome.ConditionFailed.TOO_OLD : key.committedRevision());
        RequestId id = command.request();
        if (id == null || note == null) {
            answer = refusal;
            writer = key.exists && !isTooOld ? key.writer : null;
        } else {
            prior.requireCommitted(key);
            RequestRecord refused = note.refused(id, condition, refusal.keyRevision());
            WriteBatch nothing = new WriteBatch();
            effects = new Effects(nothing, refused, proposer, pending.prepare(proposer, nothing, refused), refusal);
        }
    }

    // ---- The changes ----

    @SuppressWarnings("ReferenceEquality") // A row that differs is a new object.
    private void encodeChanges() {
        EventSetting events = state.events();
        boolean hasEvents = PlainEvents.concern(events, command.changes());
        WriteBatch changes = hasEvents ? PlainEvents.copy(command, events, prior) : command.changes();
        Effects encoded = hasEvents ? null : pending.encodedFor(proposer);
        if (pending.huge) {
            prior.admitValues(changes);
            prior.holdExactly(PendingCommand.LOG_COPIES * (pending.sizeBytes + CollectionChanges.eventBytes(changes)));
        }
        effects = encoded != null && encoded.note() == note ? encoded : pending.encode(proposer, changes, note);
    }

    private void applyOperations() {
        prior.spend(0, pending.sizeBytes);
        if (mayCopyArguments()) {
            prior.beforeArray((1 + PendingCommand.LOG_COPIES) * pending.sizeBytes);
        }
        WriteView view = new WriteView(prior, state, pending);
        WriteBatch changes = PlainEvents.copy(command, view.events, prior);
        List<Result> results = new ArrayList<>(command.operations().size());
        long resultBytes = 0;
        for (int i = 0; i < command.operations().size(); i++) {
            Operation operation = command.operations().get(i);
            prior.operation = i;
            if (command.beginsStep(i)) {
                view.endStep(changes);
            }
            Result result = operation.apply(view);
            if (result.failure() != null && command.onFailure() == Command.OnFailure.ABORT) {
                throw result.failure() == Result.Failure.WRONG_TYPE
                        ? WrongType.of(operation.keys().getFirst(), result.type())
                        : failure(operation, result.failure());
            }
            if (result.failure() == Result.Failure.SEND_AGAIN) {
                encodeRefusal(result);
                return;
            }
            results.add(result);
            resultBytes += result.value() == null ? 0 : result.value().length;
            prior.checkTaken("return", resultBytes - prior.longStringBytes);
        }
        long overhead = Math.max(0, (long) RESULT_BYTES * results.size() - RESULTS_MARGIN_BYTES);
        state.limits().checkBatch("return", overhead);
        prior.checkTaken("return", resultBytes + overhead - prior.longStringBytes);
        if (resultBytes > state.limits().writeBytesMax()) {
            view.hold(prior.isLarge() ? RESULT_COPIES * resultBytes : resultBytes);
        }
        if (resultBytes > command.resultBytesMax()) {
            encodeRefusal(new Result(Result.Failure.RESULTS_TOO_LARGE, resultBytes, null));
        } else {
            view.addTo(changes);
            encode(changes, view, results);
        }
    }

    /**
     * Returns whether large arguments may be copied before the view learns of them, as a long field name is copied into
     * its row. A script holds its own copies.
     */
    private boolean mayCopyArguments() {
        return pending.huge && command.hasEncoded() && Operation.shareOf(command.operations()) == null;
    }

    /** Drops the changes of all operations, and gives the command this as its only result. */
    private void encodeRefusal(Result refusal) {
        WriteView unchanged = new WriteView(prior, state, pending);
        encode(new WriteBatch(), unchanged, List.of(refusal));
    }

    /** Returns the row that remembers the results, or null if the request needs none. */
    private @Nullable RequestRecord row(List<Result> results, boolean changesNothing) {
        RequestId id = command.request();
        if (id == null || note == null || (changesNothing && id.isLocal())) {
            return null;
        } else if (command.onFailure() == Command.OnFailure.ABORT || !command.hasEncoded()) {
            return note.counting(id, command.counters(results));
        }
        return note.replying(
                id,
                results,
                state.lacksSpace() || proposer.othersLackSpace()
                        ? RequestRecord.RESULT_BYTES_WITHOUT_SPACE_MAX
                        : RequestRecord.RESULT_BYTES_MAX);
    }

    private void encode(WriteBatch changes, WriteView view, List<Result> results) {
        boolean changesNothing =
                !CollectionChanges.hasChanges(changes) && !view.deadlines().changesRows();
        RequestRecord row = row(results, changesNothing);
        long eventBytes = CollectionChanges.eventBytes(changes);
        if (eventBytes > 0) { // A message between nodes has room for one batch beside the changes.
            prior.checkEvents(eventBytes + view.deadlineBytes());
        }
        long computedBytes = Math.max(0, view.writtenBytes() - pending.sizeBytes)
                + (row == null ? 0 : row.value().length)
                + eventBytes;
        if (view.hasHeadlessRows() && view.writtenBytes() > state.limits().writeBytesMax()) {
            prior.holdLargeValue(view.writtenBytes()); // A fold moves a stored row, whatever the limit is now.
        } else if (view.writtenBytes() + pending.sizeBytes > state.limits().writeBytesMax()) {
            prior.admitValues(changes);
        }
        if (needsParts(changes, view)) {
            CollectionChanges.of(changes).writeInParts(view.deadlineBytes() + (row == null ? 0 : row.value().length));
            if (command.changes().isEmpty()) { // The view has each key once.
                CollectionChanges.of(changes).markDistinct();
            }
        }
        if (prior.isLarge()) {
            view.holdView();
        } else {
            int copies = PendingCommand.LOG_COPIES + (mayCopyArguments() ? 1 : 0);
            prior.holdExactly((pending.huge ? copies * pending.sizeBytes : 0)
                    + view.keptBytes()
                    + (1 + PendingCommand.LOG_COPIES) * computedBytes);
        }
        if (row == null && changesNothing) {
            answer = new Outcome.Committed(0, results);
            return;
        }
        prior.beforeFrames(view.heldBytes() + computedBytes, view.writtenBytes());
        PreparedWrite write = pending.prepare(
                proposer,
                view.logged(changes),
                frames -> view.deadlines().addTo(row == null ? frames : row.addTo(frames), view.events));
        effects = new Effects(
                changes,
                view.changedRows(),
                row,
                proposer,
                write,
                results,
                null,
                Math.min(view.deadlines().earliestMicros(), CollectionChanges.earliestIndexedMicros(changes)),
                view.deadlines().expired());
    }

    /** Deadline rows and events count only for a large run. Any other write that fits a batch is one record. */
    private boolean needsParts(WriteBatch changes, WriteView view) {
        long bytes =
                CollectionChanges.limitedBytes(changes) + (prior.isLarge() ? CollectionChanges.eventBytes(changes) : 0);
        return bytes > 0
                && bytes + (prior.isLarge() ? view.deadlineBytes() : 0) > state.batchBytesMax()
                && prior.grows();
    }

    private static StoreException failure(Operation operation, Result.Failure failure) {
        if (!(operation instanceof Operation.Add add)) {
            return new StoreException(
                    StoreException.Kind.INVALID_ARGUMENT,
                    "an operation has failed as " + failure + "; nothing was written");
        }
        String key = "\"" + CommandRights.shown(add.key()) + "\"";
        return failure == Result.Failure.NOT_A_NUMBER
                ? new StoreException(
                        StoreException.Kind.NOT_A_NUMBER,
                        "the value of " + key + " is not a whole number of 64 bits; nothing was written")
                : new StoreException(
                        StoreException.Kind.OUT_OF_RANGE,
                        "the sum of " + key + " and " + add.by() + " would not fit into 64 bits; nothing was written");
    }
}
