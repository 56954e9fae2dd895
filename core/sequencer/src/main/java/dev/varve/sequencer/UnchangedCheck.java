package dev.varve.sequencer;

import dev.varve.sequencer.collections.StoredRows;
import dev.varve.sequencer.operations.UnchangedCount;
import dev.varve.sequencer.operations.UnchangedSince;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.StoredCursor;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.Queue;

/**
 * Decides the {@link Condition.Unchanged} conditions of one {@link Run}. The index has the revision of each key that
 * exists, and {@link StateReader#mayHaveDeleted} answers for the others. Questions about ranges, and those for other
 * shards, are gathered and answered together. So ranges that overlap cost one walk. Not thread-safe.
 */
final class UnchangedCheck {

    /** The cost of searching one page of recent deletes. */
    private static final int PAGE_STEPS = 20;

    /** The check of a range deletes at most this many keys that have expired. */
    private static final int OVERDUE_KEYS_MAX = 500;

    /** A question, and its position among the conditions or questions of the caller. */
    private record Asked(int index, UnchangedSince question) {}

    private final PriorState prior;

    // The gathered questions, in the order of their conditions.
    private final List<Asked> own = new ArrayList<>(0);
    private final List<Asked> foreign = new ArrayList<>(0);

    /** The index of a condition that fails since its revision is too old to tell, or -1. */
    private int tooOld = -1;

    UnchangedCheck(PriorState prior) {
        this.prior = prior;
    }

    /** Returns false if a condition does not hold. Otherwise {@link #countHeld} has the last word. */
    boolean mayHold(int index, Condition.Unchanged condition, PriorState.Key first) {
        long revision = condition.revision();
        if (condition.range().isEmpty()) {
            return true;
        } else if (revision < 0) {
            return failAsTooOld(index);
        } else if (!condition.isOfKey()) {
            prior.claim(List.of(condition.range()));
            return prior.parts(condition.range()).stream()
                    .allMatch(part -> mayHold(index, new UnchangedSince(part, revision, false)));
        }
        prior.requireCommitted(first); // The revision may be that of a replica which has applied the write.
        if (first.exists) {
            return first.committedRevision() <= revision && (!mayHaveLost(condition) || failAsTooOld(index));
        } else if (first.deadlineMicros != 0) {
            expire(first);
            return false;
        }
        return mayHold(index, new UnchangedSince(condition.range(), revision, true));
    }

    private boolean failAsTooOld(int index) {
        tooOld = index;
        return false;
    }

    /** Returns whether the first condition that does not hold has a revision that is too old to tell. */
    boolean isTooOld(int index) {
        return index == tooOld;
    }

    /** A key that a recovery has rolled back has an old revision. Its lock tells that for another shard. */
    private boolean mayHaveLost(Condition.Unchanged ofKey) {
        return (prior.foreign == null || prior.foreign.home().has(ofKey.range()))
                ? prior.state.mayHaveLost(ofKey.revision())
                : ofKey.revision() < prior.foreign.lostEnd(ofKey.key());
    }

    private boolean mayHold(int index, UnchangedSince question) {
        if (prior.foreign == null || prior.foreign.home().has(question.range())) {
            return mayHoldHere(index, question);
        }
        foreign.add(new Asked(index, question));
        return true;
    }

    private boolean mayHoldHere(int index, UnchangedSince question) {
        long revision = question.revision();
        if (prior.state.mayHaveLost(revision)) {
            return failAsTooOld(index);
        } else if (prior.state.mayHaveDeleted(question.range(), revision, () -> prior.spend(PAGE_STEPS, 0))) {
            return !prior.state.listsDeletesAfter(revision) && failAsTooOld(index);
        } else if (!question.isAbsent()) {
            own.add(new Asked(index, question));
        }
        return true;
    }

    /** Returns how many conditions hold, up to the first that does not, after so many have passed {@link #mayHold}. */
    int countHeld(int passed) {
        int held = own.isEmpty() ? passed : firstWithNewerKey(own, passed);
        if (foreign.isEmpty() || foreign.getFirst().index >= held) {
            return held;
        }
        prior.beforeDisk();
        UnchangedCount count = Objects.requireNonNull(prior.foreign)
                .countUnchanged(foreign.stream().map(Asked::question).toList());
        prior.afterDisk();
        int failed = count.held() == foreign.size() ? held : foreign.get(count.held()).index;
        if (failed < held && count.isTooOld()) {
            tooOld = failed;
        }
        return Math.min(held, failed);
    }

    /** Answers questions about keys of this shard, which a lock holds, and no pending write changes. */
    UnchangedCount countUnchanged(List<UnchangedSince> questions) {
        int passed = 0;
        while (passed < questions.size() && mayHoldHere(passed, questions.get(passed))) {
            passed++;
        }
        int held = countHeld(passed);
        return new UnchangedCount(held, isTooOld(held));
    }

    /**
     * Returns the lowest index of a question whose range has a newer or an expired key, or a bound if that is lower.
     * One walk serves all questions. Those whose range has begun wait in a heap, with the oldest revision on top.
     */
    private int firstWithNewerKey(List<Asked> questions, int bound) {
        prior.needThread();
        Queue<Asked> ahead = new PriorityQueue<>(
                Comparator.comparing(asked -> Descriptor.start(asked.question.range()), Arrays::compareUnsigned));
        ahead.addAll(questions);
        Queue<Asked> begun = new PriorityQueue<>(Comparator.comparingLong(asked -> asked.question.revision()));
        RangeSet union = new RangeSet(
                questions.stream().map(asked -> asked.question.range()).toList());
        int first = bound;
        int overdue = 0;
        for (KeyRange range : union.ranges()) {
            try (StoredCursor keys = prior.state.keys().keys(range, Order.ASCENDING, false)) {
                while (StoredRows.next(keys, prior)) {
                    prior.spend(1, 0);
                    byte[] key = keys.key();
                    while (!ahead.isEmpty() && hasBegun(ahead.element(), key)) {
                        begun.add(ahead.remove());
                    }
                    boolean isGone = prior.isGone(keys);
                    while (!begun.isEmpty()
                            && (isGone || begun.element().question.revision() < keys.revision())) {
                        Asked asked = begun.remove();
                        first = asked.question.range().contains(key) ? Math.min(first, asked.index) : first;
                    }
                    if (isGone && overdue < OVERDUE_KEYS_MAX) {
                        overdue++;
                        expire(prior.key(key, PriorState.Need.VERSION));
                    }
                    if (first <= questions.getFirst().index && (overdue == 0 || overdue == OVERDUE_KEYS_MAX)) {
                        return first;
                    }
                }
            }
        }
        return first;
    }

    private static boolean hasBegun(Asked asked, byte[] key) {
        return Arrays.compareUnsigned(Descriptor.start(asked.question.range()), key) <= 0;
    }

    /** Deletes a key that has passed its deadline. Otherwise each retry would fail until the sweep reaches the key. */
    private void expire(PriorState.Key overdue) {
        prior.replaces(overdue);
    }
}
