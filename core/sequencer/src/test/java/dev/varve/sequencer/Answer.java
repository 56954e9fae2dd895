package dev.varve.sequencer;

import dev.varve.sequencer.operations.Result;
import dev.varve.storage.StoreException;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The answer to a command. A second answer fails the test. */
public final class Answer implements Consumer<Outcome> {

    public boolean given;
    /** The revision of the commit, or -1. */
    public long committed = -1;

    /** The results of the commit. */
    List<Result> results = List.of();

    /** The numbers in these results. */
    public long[] counters = {};

    /** The index of the failed condition, or -1. */
    public int failedCondition = -1;

    public long currentRevision = -1;

    public @Nullable StoreException failure;

    /** Runs after the answer is recorded. */
    Runnable then = () -> {};

    @Override
    public void accept(Outcome outcome) {
        switch (outcome) {
            case Outcome.Committed done -> {
                committed = done.revision();
                results = done.results();
                counters = results.stream().mapToLong(Result::number).toArray();
            }
            case Outcome.ConditionFailed unmet -> {
                failedCondition = unmet.condition();
                currentRevision = unmet.keyRevision();
            }
            case Outcome.Failed failed -> failure = failed.failure();
        }
        if (given) {
            throw new AssertionError("answered twice");
        }
        given = true;
        then.run();
    }

    @Override
    public String toString() {
        if (!given) {
            return "no answer";
        }
        if (failure != null) {
            return "failed: " + failure.kind();
        }
        return failedCondition < 0 ? "committed " + committed : "condition failed, current " + currentRevision;
    }
}
