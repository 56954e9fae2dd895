package dev.varve.sequencer;

import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.operations.Times;
import dev.varve.sequencer.quotas.QuotaMeters;
import dev.varve.storage.CollectionChanges;
import dev.varve.storage.WriteBatch;
import java.util.Collections;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Turns puts with a time to live into plain changes with indexed deadlines. These read nothing, and are encoded before
 * the sequencer's lock.
 */
final class ExpiringPuts {

    private static final Result DONE = Result.of(true);

    private ExpiringPuts() {}

    /** Returns whether a command has operations, and all of them set a value whatever its key holds. */
    static boolean areAllOf(Command command) {
        List<Operation> operations = command.operations();
        for (int i = 0; i < operations.size(); i++) {
            if (!(operations.get(i) instanceof Operation.Set set && set.isBlind())) {
                return false;
            }
        }
        return !operations.isEmpty();
    }

    /**
     * Returns the command without operations, or null if it needs a run. It does for a deadline that has passed, and
     * under a quota, which must know how much a put replaces.
     */
    static @Nullable Command asPlain(Command command, StateReader state) {
        if (!areAllOf(command)) {
            return null;
        }
        Times times = state.times();
        QuotaMeters quotas = state.quotas();
        WriteBatch changes = new WriteBatch();
        command.changes().mutations().forEach(changes::add);
        for (Operation operation : command.operations()) {
            Operation.Set set = (Operation.Set) operation;
            if (command.beginsStep(changes.size())) {
                CollectionChanges.of(changes).endStep(changes.size());
            }
            long deadline = set.expiry().deadline(0, times);
            if (!quotas.isEmpty() && quotas.of(set.key()) != null) {
                return null;
            } else if (set.expiry().equals(Expiry.NEVER)) {
                changes.put(set.key(), set.value());
            } else if (deadline > times.clusterMicros()) {
                CollectionChanges.of(changes).putIndexed(set.key(), set.value(), deadline);
            } else {
                return null;
            }
        }
        return command.withOnly(changes);
    }

    /** Returns the results of such a command. */
    static List<Result> results(Command command) {
        return Collections.nCopies(command.operations().size(), DONE);
    }

    /** Returns a callback for the plain command, which gives the original one its results. */
    static Consumer<Outcome> answering(Command original, Consumer<Outcome> callback) {
        List<Result> results = results(original);
        return outcome -> callback.accept(
                outcome instanceof Outcome.Committed done ? new Outcome.Committed(done.revision(), results) : outcome);
    }
}
