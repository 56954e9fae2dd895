package dev.varve.commands;

import dev.varve.commands.operations.StoredValue;
import dev.varve.storage.Entry;
import dev.varve.storage.Lookup;
import java.util.OptionalLong;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/**
 * The result of checking a condition. It does not keep the value, because many commands may wait and values are large.
 *
 * @param holds whether the condition holds
 * @param revision the revision of the key, or 0 if the key does not exist
 * @param row the remembered outcome of the request (short). Null for all other conditions, and if a later request of
 *     the slot was answered
 * @param newest the newest remembered request of the slot; null if the request has no slot or nothing is remembered
 * @param present what {@link Condition.Reads} has read; null for all other conditions
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
record ConditionResult(
        boolean holds,
        long revision,
        byte @Nullable [] row,
        ClientSlot.@Nullable Newest newest,
        @Nullable StoredValue present) {

    ConditionResult(boolean holds, long revision) {
        this(holds, revision, null, null, null);
    }

    static ConditionResult of(@Nullable StoredValue present) {
        return new ConditionResult(true, 0, null, null, present);
    }

    /** Returns the length of the value that this result keeps. */
    int keptBytes() {
        return present == null ? 0 : present.bytes().length;
    }

    /** Checks a new request against the newest remembered request of its slot. */
    static ConditionResult of(Condition.NewestOfSlot condition, ClientSlot.@Nullable Newest newest) {
        if (newest == null) {
            return new ConditionResult(true, 0);
        }
        boolean same = newest.number() == condition.slot().number();
        return new ConditionResult(
                newest.number() < condition.slot().number(),
                newest.revision(),
                same ? newest.value() : null,
                newest,
                null);
    }

    /** Checks a condition without reading the disk. Returns null if that is not possible. */
    static @Nullable ConditionResult lookUp(Condition condition, StateReader state) {
        return switch (condition) {
            case Condition.OnRevision onRevision -> {
                OptionalLong revision = state.lookupRevision(onRevision.key());
                yield revision.isEmpty() ? null : of(onRevision, revision.getAsLong());
            }
            case Condition.Unanswered unanswered -> {
                Lookup found = state.lookupNote(unanswered.key());
                yield found.state() == Lookup.State.COLD ? null : of(unanswered, found.entry());
            }
            case Condition.NewestOfSlot _ -> null;
            case Condition.Reads read
            when read.needsValue() -> {
                Lookup found = state.lookup(read.key());
                yield found.state() == Lookup.State.COLD ? null : of(read.found(found));
            }
            case Condition.Reads read ->
                state.lookupVersion(read.key())
                        .map(version -> of(Condition.Reads.found(version)))
                        .orElse(null);
            case Condition.ValueIs valueIs -> {
                Lookup found = state.lookup(valueIs.key());
                yield found.state() == Lookup.State.COLD ? null : of(valueIs, found.entry());
            }
        };
    }

    /**
     * Checks a condition, reading from disk if needed. No value is read if its length decides.
     *
     * @param mayKeep is asked before a value is read that the result will keep, with its length
     * @return null if {@code mayKeep} has refused
     */
    static @Nullable ConditionResult read(Condition condition, StateReader state, IntPredicate mayKeep) {
        return switch (condition) {
            case Condition.OnRevision onRevision -> of(onRevision, state.revision(onRevision.key()));
            case Condition.Unanswered unanswered -> of(unanswered, state.note(unanswered.key()));
            case Condition.NewestOfSlot newest -> of(newest, newest.slot().read(state, newest.generation()));
            case Condition.ValueIs valueIs ->
                state.valueLength(valueIs.key()) == valueIs.value().length
                        ? of(valueIs, state.find(valueIs.key()).entry())
                        : new ConditionResult(false, state.revision(valueIs.key()));
            case Condition.Reads read -> {
                int length = read.needsValue() ? state.valueLength(read.key()) : 0;
                if (!read.needsValue(length)) {
                    yield of(Condition.Reads.found(state.version(read.key())));
                }
                yield mayKeep.test(length) ? of(read.found(state.find(read.key()))) : null;
            }
        };
    }

    private static ConditionResult of(Condition.OnRevision condition, long revision) {
        return new ConditionResult(condition.holds(revision), revision);
    }

    private static ConditionResult of(Condition.Unanswered condition, @Nullable Entry entry) {
        byte[] row = entry == null ? null : entry.value();
        return new ConditionResult(condition.holds(row), entry == null ? 0 : entry.revision(), row, null, null);
    }

    private static ConditionResult of(Condition.ValueIs condition, @Nullable Entry entry) {
        return new ConditionResult(condition.holds(entry), entry == null ? 0 : entry.revision());
    }
}
