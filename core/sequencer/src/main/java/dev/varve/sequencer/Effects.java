package dev.varve.sequencer;

import dev.varve.sequencer.collections.RowChanges;
import dev.varve.sequencer.operations.Result;
import dev.varve.storage.CollectionChanges;
import dev.varve.storage.PreparedWrite;
import dev.varve.storage.WriteBatch;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * What a command writes, encoded for the log of one epoch.
 *
 * @param changes the changes of keys, as later commands must see them
 * @param rows the changed rows of the collections whose heads are among the changes
 * @param note the row that remembers the request, or null if the command has no name
 * @param results the results of the operations
 * @param refusal the failed condition, if the write only remembers that; else null
 * @param earliestMicros the earliest deadline that gets a row or is indexed, or the largest number
 * @param expired how many keys are deleted because they have expired
 */
record Effects(
        WriteBatch changes,
        Map<HeldKey, RowChanges> rows,
        @Nullable RequestRecord note,
        Proposer proposer,
        PreparedWrite write,
        List<Result> results,
        Outcome.@Nullable ConditionFailed refusal,
        long earliestMicros,
        int expired) {

    /** The effects of a command that has applied no operations. */
    Effects(
            WriteBatch changes,
            @Nullable RequestRecord note,
            Proposer proposer,
            PreparedWrite write,
            Outcome.@Nullable ConditionFailed refusal) {
        this(
                changes,
                Map.of(),
                note,
                proposer,
                write,
                List.of(),
                refusal,
                CollectionChanges.earliestIndexedMicros(changes),
                0);
    }

    /** Returns the outcome of the command, whose write has this revision. */
    Outcome outcome(long revision) {
        return refusal != null ? refusal : new Outcome.Committed(revision, results);
    }

    /** Returns these effects without their encoded copy, which a write that was refused would still hold. */
    Effects ended() {
        return new Effects(changes, rows, note, proposer, () -> {}, results, refusal, earliestMicros, expired);
    }
}
