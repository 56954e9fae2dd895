package dev.varve.sequencer;

import dev.varve.sequencer.collections.Generation;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.sharing.FairBudget;
import java.util.List;
import java.util.Queue;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Lets a simulation in another package take the steps of expiry and the sweeps without their threads. */
public final class SequencerInternals {

    private SequencerInternals() {}

    /** See {@link EndKeys}. */
    public static Operation endKeys(List<byte[]> rows, boolean waits) {
        return new EndKeys(rows, waits);
    }

    /** See {@link EndKeys}. */
    public static Operation endKeys(List<byte[]> rows, boolean waits, long liveRevision) {
        return new EndKeys(rows, waits, liveRevision);
    }

    /** See {@link RowSweeper.Sweep}. */
    public static Operation sweep(Generation generation, StateReader state) {
        return new RowSweeper.Sweep(generation, state);
    }

    /** See {@link RowSweeper#submit}. */
    public static void sweep(
            RowSweeper sweeper, Generation generation, Queue<Generation> due, Consumer<@Nullable Result> callback) {
        sweeper.submit(generation, due, callback);
    }

    /** See {@link RowSweeper#ended}. */
    public static Queue<Generation> ended(RowSweeper sweeper) {
        return sweeper.ended;
    }

    /** Returns the budgets of a node with the least memory for values. */
    public static SequencerMemory leastMemory(StateReader state) {
        return new SequencerMemory(state, SequencerLimits.defaults(), 1);
    }

    /** See {@link SequencerMemory#values}. */
    public static FairBudget values(SequencerMemory memory) {
        return memory.values;
    }

    /** See {@link SequencerMemory#participants}. */
    public static FairBudget participants(SequencerMemory memory) {
        return memory.participants;
    }
}
