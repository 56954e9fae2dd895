package dev.varve.sequencer;

import dev.varve.sequencer.operations.Result;
import dev.varve.storage.StoreException;
import java.util.List;

/**
 * How a {@link Command} has ended. Its receiver is called once, without any lock of the sequencer: by the committing
 * thread, by a thread of the read pool, or by a thread that submits this command or another one. So the receiver must
 * be quick, and must not block or throw.
 */
public sealed interface Outcome {

    /**
     * All conditions held. The changes are visible to reads, and as durable as was asked.
     *
     * @param revision the revision of the write; 0 if the command has changed nothing
     * @param results one for each operation. Empty if the answer repeats an earlier one, and they are not remembered
     */
    record Committed(long revision, List<Result> results) implements Outcome {

        /** The outcome of a command without operations. */
        public Committed(long revision) {
            this(revision, List.of());
        }
    }

    /**
     * A condition did not hold, and nothing was changed.
     *
     * @param condition the index of the first condition that did not hold
     * @param keyRevision the committed revision of its {@linkplain Condition#key key}, or 0 if the key does not exist;
     *     or {@link #TOO_OLD}
     */
    record ConditionFailed(int condition, long keyRevision) implements Outcome {

        /** The revision of a {@link Condition.Unchanged} is too old to tell whether its keys have changed. */
        public static final long TOO_OLD = -1;

        /** See {@link #TOO_OLD}. */
        public boolean isTooOld() {
            return keyRevision == TOO_OLD;
        }
    }

    /** The command has failed. {@link StoreException#outcomeUnknown} tells whether its changes may still appear. */
    record Failed(StoreException failure) implements Outcome {}
}
