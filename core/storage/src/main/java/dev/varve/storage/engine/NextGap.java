package dev.varve.storage.engine;

import dev.varve.storage.format.RevisionGap;
import dev.varve.storage.log.LogState;
import java.time.Instant;
import java.util.concurrent.TimeUnit;

/**
 * Chooses the revisions that a store without shards skips after it was opened. The store cannot know whether its files
 * are an old copy, or whether a power cut has taken writes that were not fsynced. So it skips all revisions that it may
 * have given out since. Those follow from the time, because a store takes less than one revision per microsecond.
 */
public final class NextGap {

    /** Counting from here keeps these revisions far below those of shards, which count from 1970. */
    private static final long ORIGIN_MICROS =
            TimeUnit.SECONDS.toMicros(Instant.parse("2026-01-01T00:00:00Z").getEpochSecond());

    /** If the clock is wrong, two copies of a store skip a random number of revisions below this one. */
    private static final long RANDOM_REVISIONS = 1L << 32;

    private NextGap() {}

    /** Returns the gap for the next write of a store that has applied its whole log. */
    public static RevisionGap afterOpening(StateMachine state) {
        LogState last = state.log().state();
        long wallMicros = state.clockLag().targetMicros();
        boolean isWrong = wallMicros <= last.timeMicros() || ClusterTime.isWrong(last.timeMicros(), wallMicros);
        long nowMicros = Math.max(last.timeMicros(), isWrong ? 0 : wallMicros);
        // The second term counts if the revisions are ahead of the clock, as after a random skip.
        long end = Math.max(nowMicros - ORIGIN_MICROS, last.nextRevision() + nowMicros - last.timeMicros());
        long random = isWrong ? state.environment().random().nextLong(RANDOM_REVISIONS) : 0;
        return new RevisionGap(last.nextRevision() - 1, end + random, RevisionGap.RESTART);
    }
}
