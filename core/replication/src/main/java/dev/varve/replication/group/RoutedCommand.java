package dev.varve.replication.group;

import dev.varve.sequencer.Command;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.WaitObserver;
import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.WrongShard;
import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.memory.Allocator;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A command in a {@link CommandRouter}, from its submission to its answer. It receives each outcome, and decides
 * whether the command is answered, is sent again, or moves on to another shard.
 *
 * <p>The router's lock guards the command while it waits or is forwarded. Otherwise one thread at a time uses it.
 */
final class RoutedCommand implements Consumer<Outcome> {

    /** Failures of a node rather than of the command. They may pass, so the command is sent again. */
    private static final Set<Kind> PASSING =
            EnumSet.of(Kind.NO_LEADER, Kind.OUTCOME_UNKNOWN, Kind.OVERLOADED, Kind.CLOSED, Kind.LOG_FAILED);

    /** See {@link EncodedOperation#isRepeatedUntilKnown}. Request rows last for at least an hour. */
    private static final long REPEATED_NANOS = TimeUnit.MINUTES.toNanos(30);

    /** How long each of those repetitions waits for its answer. */
    private static final long REPETITION_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** A forwarded command counts as long for this time after it has advanced. */
    private static final long LONG_NANOS = TimeUnit.SECONDS.toNanos(3);

    private final CommandRouter router;

    Command command;
    long deadlineNanos;
    private final Consumer<Outcome> callback;
    final long sizeBytes;

    /**
     * The node to which the command was last forwarded. Null if this node decided it, or if it has not been sent
     * yet.
     */
    @Nullable
    String target;

    /** Position in the order of arrival; 0 until the command waits for the first time. */
    long arrival;

    /** Position among the submitted commands; 0 if it has no home, or is settled. */
    private long number;

    long forwardedNanos;

    /** Until when the command counts as long. Guarded by the router's lock. */
    long longUntilNanos;

    ForwardingSlots.@Nullable Slot slot;

    /** Whether it holds room although it has been forwarded. Guarded by the router's lock. */
    boolean keepsRoom;

    /** Its wait for places; null if it has had them at once. */
    FairBudget.@Nullable Waiter waiter;

    /** Why the command may already have been applied, or null if it certainly was not. */
    @Nullable
    StoreException ambiguity;

    /** Null until {@link #mayShareKeyWith} needs them. Guarded by the router's lock. */
    private int @Nullable [] keyHashes;

    /** Null until the command is forwarded. */
    private @Nullable CallLink link;

    RoutedCommand(CommandRouter router, Command command, long deadlineNanos, Consumer<Outcome> callback) {
        this.router = router;
        this.command = command;
        this.deadlineNanos = deadlineNanos;
        this.callback = callback;
        this.sizeBytes = command.sizeBytes();
        this.number = command.staysInShard() ? 0 : router.submitted.incrementAndGet();
    }

    /** The caller holds the router's lock. */
    CallLink link() {
        if (link == null) {
            link = new CallLink(this);
        }
        return link;
    }

    Tenant tenant() {
        return command.sender().tenant();
    }

    long places() {
        if (needsTurn()) { // No later command of its tenant may pass while it waits.
            return CommandRouter.FORWARDED_MAX;
        }
        long heapBytes = Allocator.sizeOf(sizeBytes);
        return Math.clamp(Math.ceilDiv(heapBytes, router.placeBytes), 1, CommandRouter.FORWARDED_MAX);
    }

    /** See {@link ForwardingTurns}. */
    boolean needsTurn() {
        return sizeBytes > ForwardingTurns.FREE_BYTES;
    }

    /** Returns whether the order of two commands may matter. The caller holds the router's lock. */
    boolean mayShareKeyWith(RoutedCommand other) {
        int[] own = keyHashes();
        for (int hash : other.keyHashes()) {
            if (Arrays.binarySearch(own, hash) >= 0) {
                return true;
            }
        }
        return own.length == 0 || other.keyHashes().length == 0;
    }

    private int[] keyHashes() {
        if (keyHashes == null) {
            keyHashes = Overtaking.keyHashes(command);
        }
        return keyHashes;
    }

    /** Returns the time until the deadline, which the sender may have moved. */
    long leftNanos(long now) {
        return command.deadlineNanos(deadlineNanos) - now;
    }

    /** Returns how long the command may wait on the leader. */
    int timeoutMillis(long now) {
        long nanos = leftNanos(now);
        if (command.has(EncodedOperation::isRepeatedUntilKnown)) {
            nanos = Math.min(nanos, REPETITION_NANOS);
        }
        return Math.clamp(TimeUnit.NANOSECONDS.toMillis(nanos), 1, Integer.MAX_VALUE);
    }

    boolean isLong(long now) {
        return longUntilNanos - now > 0;
    }

    void advanced(long nanos) {
        longUntilNanos = nanos + LONG_NANOS + Math.max(0, nanos - forwardedNanos) / WaitObserver.SILENCE_DIVISOR;
        WaitObserver observer = command.observer();
        if (observer != null) {
            observer.advanced(nanos);
        }
    }

    /** See {@link CommandRouter.Arrival}, also for the callbacks below. */
    boolean advances() {
        router.lock.lock();
        try {
            return isLong(router.ticker.nanos());
        } finally {
            router.lock.unlock();
        }
    }

    @Override
    public void accept(Outcome outcome) {
        if (outcome instanceof Outcome.Failed failed) {
            failed(failed.failure());
        } else {
            freeSlot();
            settle();
            callback.accept(outcome);
        }
    }

    /** Records why the command may have been applied. Does nothing without a reason. */
    void doubt(@Nullable StoreException why) {
        if (why == null) {
            return;
        } else if (ambiguity == null && command.has(EncodedOperation::isRepeatedUntilKnown)) {
            deadlineNanos = router.ticker.nanos() + REPEATED_NANOS;
        }
        ambiguity = why;
    }

    private void failed(StoreException failure) {
        doubt(doubtOf(failure));
        Descriptor descriptor = WrongShard.of(failure);
        MovedCommand.Successor next = router.successor();
        if (descriptor != null && next != null) {
            moveOn(next, descriptor);
        } else if (isRepeatedAfter(failure)) {
            router.await(this);
        } else {
            end(failure);
        }
    }

    /** Returns the failure if the command may have been applied and a repetition can find that out, or else null. */
    private @Nullable StoreException doubtOf(StoreException failure) {
        return failure.outcomeUnknown() && command.request() != null ? failure : null;
    }

    private boolean isRepeatedAfter(StoreException failure) {
        return failure.kind() == Kind.NO_LEADER
                || ((ambiguity != null || doubtOf(failure) != null) && PASSING.contains(failure.kind()));
    }

    /**
     * Fails the command: with the given reason if it certainly was not applied, otherwise with an unknown outcome.
     */
    void end(StoreException reason) {
        freeSlot();
        settle();
        callback.accept(new Outcome.Failed(ambiguity == null ? reason : ambiguity));
    }

    /** Fails the command because no leader has answered it in time. */
    void expire() {
        ambiguity = ambiguity == null ? null : router.ways.explain(ambiguity);
        end(router.ways.explain(CommandRouter.late()));
    }

    /** The successor has the command before {@link CommandRouter#hasUnanswered} stops counting it. */
    void moveOn(MovedCommand.Successor next, @Nullable Descriptor descriptor) {
        MovedCommand moved = new MovedCommand(command, deadlineNanos, slot, ambiguity, callback, number);
        slot = null;
        try {
            next.take(moved, descriptor);
        } finally {
            settle();
        }
    }

    void settle() {
        if (link != null) {
            link.cut();
        }
        if (number != 0) {
            number = 0;
            router.settled.incrementAndGet();
        }
    }

    private void freeSlot() {
        ForwardingSlots.Slot taken = slot;
        if (taken != null) {
            slot = null;
            taken.free();
        }
    }

    void answered(Outcome answer) {
        if (!(answer instanceof Outcome.Failed failed && comesBack(failed.failure())) && router.arrived(this)) {
            accept(answer);
        }
    }

    /** Queues a command that is to be sent again, before a later one can take its places. */
    private boolean comesBack(StoreException failure) {
        router.lock.lock();
        try {
            return WrongShard.of(failure) == null
                    && isRepeatedAfter(failure)
                    && router.takeBack(this, doubtOf(failure));
        } finally {
            router.lock.unlock();
        }
    }

    void lost(boolean unsent, String why) {
        StoreException unknown = unsent
                ? null
                : new StoreException(
                        Kind.OUTCOME_UNKNOWN,
                        "the leader did not answer a forwarded write, which may have been applied: " + why);
        if (!router.takeBack(this, unknown) && router.arrived(this)) {
            doubt(unknown);
            router.await(this);
        }
    }

    void busy(String why) {
        if (!router.takeBackUnlessPassed(this)) {
            answered(new Outcome.Failed(new StoreException(
                    Kind.OVERLOADED, "the leader is overloaded (" + why + "); nothing was written. Try again later")));
        }
    }
}
