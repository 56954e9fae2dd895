package dev.varve.sequencer;

import dev.varve.sequencer.collections.StoredRows;
import dev.varve.sequencer.operations.ScanLimit;
import dev.varve.sequencer.operations.UnchangedSince;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.StoredCursor;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/**
 * Decides the {@link Condition.Unchanged} conditions of one {@link Run}. The index has the revision of each key that
 * exists, and {@link StateReader#mayHaveDeleted} answers for the others. Questions for other shards are gathered, and
 * asked together. Not thread-safe.
 */
final class UnchangedCheck {

    /** The cost of searching one page of recent deletes. */
    private static final int PAGE_STEPS = 20;

    /** The check of a range deletes at most this many keys that have expired. */
    private static final int OVERDUE_KEYS_MAX = 500;

    private final PriorState prior;
    private final ScanLimit limit = new ScanLimit();
    private final List<UnchangedSince> foreign = new ArrayList<>(0);

    /** For each foreign question, the index of its condition. */
    private final List<Integer> conditions = new ArrayList<>(0);

    UnchangedCheck(PriorState prior) {
        this.prior = prior;
    }

    /** Returns false if a condition does not hold. Otherwise {@link #firstChangedElsewhere} may still name it. */
    boolean mayHold(int index, Condition.Unchanged condition, PriorState.Key first) {
        long revision = condition.revision();
        if (condition.range().isEmpty()) {
            return true;
        } else if (!condition.isOfKey()) {
            prior.claim(List.of(condition.range()));
            return prior.parts(condition.range()).stream()
                    .allMatch(part -> mayHold(index, new UnchangedSince(part, revision, false)));
        }
        prior.requireCommitted(first); // The revision may be that of a replica which has applied the write.
        if (first.exists) {
            return first.committedRevision() <= revision && !mayHaveLost(condition);
        } else if (first.deadlineMicros != 0) {
            expire(first);
            return false;
        }
        return mayHold(index, new UnchangedSince(condition.range(), revision, true));
    }

    /** A key that a recovery has rolled back has an old revision. Its lock tells that for another shard. */
    private boolean mayHaveLost(Condition.Unchanged ofKey) {
        return (prior.foreign == null || prior.foreign.home().has(ofKey.range()))
                ? prior.state.mayHaveLost(ofKey.revision())
                : ofKey.revision() < prior.foreign.lostEnd(ofKey.key());
    }

    private boolean mayHold(int index, UnchangedSince question) {
        if (prior.foreign == null || prior.foreign.home().has(question.range())) {
            return holds(question);
        }
        foreign.add(question);
        conditions.add(index);
        return true;
    }

    /** Returns the index of the first condition that fails in another shard, or -1. */
    int firstChangedElsewhere() {
        if (foreign.isEmpty()) {
            return -1;
        }
        prior.beforeDisk();
        int held = Objects.requireNonNull(prior.foreign).countUnchanged(foreign);
        prior.afterDisk();
        return held == foreign.size() ? -1 : conditions.get(held);
    }

    /**
     * Answers a question about keys of this shard, which the command or its lock holds, and no pending write changes.
     */
    boolean holds(UnchangedSince question) {
        KeyRange range = question.range();
        return !prior.state.mayHaveLost(question.revision())
                && !prior.state.mayHaveDeleted(range, question.revision(), () -> prior.spend(PAGE_STEPS, 0))
                && (question.isAbsent() || hasOnlyOlderKeys(range, question.revision()));
    }

    private boolean hasOnlyOlderKeys(KeyRange range, long revision) {
        prior.needThread();
        int overdue = 0;
        try (StoredCursor keys = prior.state.keys().keys(range, Order.ASCENDING, false)) {
            while (overdue < OVERDUE_KEYS_MAX && StoredRows.next(keys, prior)) {
                prior.spend(1, 0);
                limit.count(keys.key());
                if (keys.revision() > revision) {
                    return false;
                } else if (prior.isGone(keys)) {
                    overdue++;
                    expire(prior.key(keys.key(), PriorState.Need.VERSION));
                }
            }
        }
        return overdue == 0;
    }

    /** Deletes a key that has passed its deadline. Otherwise each retry would fail until the sweep reaches the key. */
    private void expire(PriorState.Key overdue) {
        prior.replaces(overdue);
    }
}
