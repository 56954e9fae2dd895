package dev.varve.quotas;

/** Work on one part, which the keeper does in short steps. Used by the keeper's thread. */
interface QuotaJob {

    /** What a job needs after a step. */
    enum Next {
        STEP,
        /** An answer, which wakes the keeper. */
        ANSWER,
        NOTHING
    }

    /** Takes a step. It may wait for the disk, but for no other thread. A failure ends the job. */
    Next step();
}
