package dev.varve.sharding.protocol;

import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Takes locks for the reads of one node. A read locks its keys and opens snapshots. These count only if
 * {@link LockSet#confirm} succeeds afterwards. Thread-safe.
 */
public final class ReadLocks {

    /** Writers queue behind a read that waits. So it waits only this long for a script, and then steps aside. */
    private static final long PATIENCE_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    private static final long ASIDE_MILLIS = 1000;

    /** A read that steps aside loses its place. Scripts that follow each other would starve it without this limit. */
    private static final int ASIDES_MAX = 3;

    /** Receives the locks, which it must confirm or close, or else why there are none. It must not block. */
    @FunctionalInterface
    public interface Callback {
        void locked(@Nullable LockSet locks, @Nullable StoreException failure);
    }

    private final ShardCalls calls;
    private final long session;
    private final LockMemory limit;
    private final AtomicLong attempts = new AtomicLong();

    /** @param session a random number, drawn when the node starts */
    public ReadLocks(ShardCalls calls, long session, LockMemory limit) {
        this.calls = calls;
        this.session = session;
        this.limit = limit;
    }

    /**
     * Locks keys and ranges. It tries again after elections and splits, until the deadline.
     *
     * @param deadlineNanos on the clock of {@link ShardCalls#nanos}
     */
    public void lock(Tenant tenant, List<byte[]> keys, List<KeyRange> ranges, long deadlineNanos, Callback callback) {
        new Read(tenant, keys, ranges, deadlineNanos, callback).attempt();
    }

    private AttemptId nextId() {
        return new AttemptId(AttemptId.READ, session, attempts.incrementAndGet());
    }

    private final class Read implements LockSet.Owner {
        private final Tenant tenant;
        private final List<byte[]> keys;
        private final List<KeyRange> ranges;
        private final long deadlineNanos;
        private final Callback callback;
        private final long startNanos = calls.nanos();
        private int tries;
        private int asides;
        private long beginNanos;
        private boolean gaveWay;

        /** When the work for which the read waits has last advanced, or null. */
        private volatile @Nullable Long advancedNanos;

        Read(Tenant tenant, List<byte[]> keys, List<KeyRange> ranges, long deadlineNanos, Callback callback) {
            this.tenant = tenant;
            this.keys = keys;
            this.ranges = ranges;
            this.deadlineNanos = deadlineNanos;
            this.callback = callback;
        }

        @Override
        public boolean isLate() {
            return calls.nanos() - deadlineNanos > 0;
        }

        /** A read that steps aside comes back within the first half of its time. */
        @Override
        public boolean givesWay() {
            long now = calls.nanos();
            long backNanos = now + TimeUnit.MILLISECONDS.toNanos(ASIDE_MILLIS);
            gaveWay = now - beginNanos > PATIENCE_NANOS
                    && asides < ASIDES_MAX
                    && backNanos - startNanos < deadlineNanos - backNanos;
            asides += gaveWay ? 1 : 0;
            return gaveWay;
        }

        /** The writers behind the locks of this read wait for the same work, so they learn of its progress. */
        @Override
        public int idleMillis() {
            Long nanos = advancedNanos;
            return nanos == null
                    ? ShardRequest.NEVER
                    : Math.clamp(TimeUnit.NANOSECONDS.toMillis(calls.nanos() - nanos), 0, ShardRequest.NEVER);
        }

        @Override
        public void advanced(int idleMillis) {
            advancedNanos = calls.nanos() - TimeUnit.MILLISECONDS.toNanos(idleMillis);
        }

        void attempt() {
            tries++;
            beginNanos = calls.nanos();
            gaveWay = false;
            LockSet locks = new LockSet(calls, nextId(), tenant, limit, this);
            locks.lock(keys, ranges, setback -> {
                if (setback == null) {
                    callback.locked(locks, null);
                    return;
                }
                locks.close();
                long pauseMillis = gaveWay ? ASIDE_MILLIS : setback.pauseMillis(tries);
                if (setback.isFinal()
                        || calls.nanos() + TimeUnit.MILLISECONDS.toNanos(pauseMillis) - deadlineNanos > 0) {
                    callback.locked(null, setback.failure());
                } else {
                    calls.later(this::attempt, pauseMillis);
                }
            });
        }
    }
}
