package dev.varve.storage.engine;

import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.TimeJumps;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.log.ClusterClock;
import dev.varve.storage.versions.RangeReader;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets cluster time jump forward over the time in which nobody led, on a node that {@linkplain ClusterClock#lead leads}
 * it. Below {@link ClusterLevel#USERS} it stands still instead, and jumps once when the level rises.
 */
public final class ClusterTime {

    private static final Logger logger = LoggerFactory.getLogger(ClusterTime.class);

    /** A longer jump is logged as a warning, since it may come from a wrong wall clock. */
    private static final long FAR_MICROS = TimeUnit.DAYS.toMicros(7);

    /** A longer jump is not made: hardly any store is unused for so long, and a wrong wall clock would delete data. */
    private static final long WRONG_MICROS = TimeUnit.DAYS.toMicros(3 * 365);

    /** Interval of entries that hold only the time. */
    private static final long ENTRY_MICROS = TimeUnit.MINUTES.toMicros(1);

    /** The first bytes of rows in the system keyspace, see {@code docs/formats/requests.md}. */
    private static final byte USERS = 3;

    private static final byte DEADLINES = 4;

    private ClusterTime() {}

    /**
     * Jumps to the time of the wall clocks, if that is later, but not by years, and the level of the cluster allows it.
     * Called when the node has begun to lead. May read from disk.
     *
     * @param wallMicros the time of the wall clocks, less their {@linkplain ClockLag lag}
     * @return by how much it has jumped, in microseconds
     */
    public static long jump(StateMachine state, long wallMicros) {
        if (state.clusterLevel() < ClusterLevel.USERS) {
            return 0;
        }
        long jump = jumpFirst(state, wallMicros);
        if (jump > FAR_MICROS) {
            logger.warn(
                    "cluster time has jumped forward by {} days, to the time of the wall clocks; if these are wrong,"
                            + " data with a deadline expires too early",
                    TimeUnit.MICROSECONDS.toDays(jump));
        }
        return jump;
    }

    /**
     * Jumps as well, when the cluster has got a level that allows it. Nothing can have a deadline yet, so a long jump
     * is no cause for a warning.
     */
    public static long jumpFirst(StateMachine state, long wallMicros) {
        long jump = jumpTo(state, wallMicros);
        long led = state.log().clock().ledMicros();
        if (led != ClusterClock.UNKNOWN) {
            state.clockLag().observe(led);
        }
        return jump;
    }

    /** Sets the time of a new store without a cluster. The time that its creation took would otherwise stay as lag. */
    public static void begin(StateMachine state) {
        ClusterClock clock = state.log().clock();
        clock.logged(Math.max(clock.micros(), state.environment().wallMicros()));
        clock.follow();
        clock.lead();
        state.clockLag().observe(clock.micros());
    }

    /**
     * Returns the cluster time of a store without shards, including the jump that a leader would make now. The clock of
     * a member that has had no leader since its start lacks the time in which the member was off.
     */
    public static long expectedMicros(StateMachine state) {
        long micros = state.log().clock().micros();
        return state.clusterLevel() < ClusterLevel.USERS
                ? micros
                : Math.max(micros, state.clockLag().targetMicros());
    }

    /**
     * Jumps to the time of the root on the leader of a shard, if that is later. The root has judged the wall clocks, so
     * no jump is too long. May read from disk.
     *
     * @return by how much it has jumped, in microseconds
     */
    public static long follow(StateMachine state, long rootMicros) {
        return state.log().clock().jump(jumpedMicros(state), rootMicros);
    }

    private static long jumpedMicros(StateMachine state) {
        try {
            StateMachine.Found row = state.get(Frames.SYSTEM, TimeJumps.key(), Long.MAX_VALUE, false);
            return row == null ? 0 : TimeJumps.sum(row.value());
        } catch (IOException e) {
            logger.warn("cannot read how far cluster time has jumped; requests may be remembered for less time", e);
            return 0;
        }
    }

    /** Returns whether a wall clock is too far ahead of cluster time to be right. */
    static boolean isWrong(long clusterMicros, long wallMicros) {
        return clusterMicros > WRONG_MICROS
                && wallMicros - clusterMicros > WRONG_MICROS; // A new cluster begins in 1970.
    }

    /** Jumps without measuring the lag of the wall clock from then on. */
    static long jumpTo(StateMachine state, long wallMicros) {
        Ticker ticker = state.environment().ticker();
        long beginNanos = ticker.elapsedNanos();
        long before = jumpedMicros(state);
        long now = state.log().clock().micros();
        boolean wrong = isWrong(now, wallMicros);
        if (wrong) {
            logger.error(
                    "the wall clock is {} days ahead of the last write in the store. So cluster time goes on from that"
                            + " write, and nothing expires because of the clock. If the clock is wrong, set it and start"
                            + " again. If it is right, keys and secrets with a deadline stay valid for that much longer",
                    TimeUnit.MICROSECONDS.toDays(wallMicros - now));
        }
        long readMicros = TimeUnit.NANOSECONDS.toMicros(ticker.elapsedNanos() - beginNanos); // Or it would stay as lag.
        return state.log().clock().jump(before, wrong ? now : wallMicros + readMicros);
    }

    /**
     * Returns whether the log should get an entry that holds only the time: nobody has written for a minute, and
     * something may expire. Otherwise a node that restarts would be behind by the time without writes. Such an entry
     * would make the parts of an open write void. May read from disk.
     */
    public static boolean isDue(StateMachine state) {
        return isIdle(state) && state.clusterLevel() >= ClusterLevel.USERS && mayExpire(state);
    }

    /**
     * Like {@link #isDue}, for a shard. After a crash of all nodes, its last entry shows up to which revision it has
     * lost no write. Never blocks.
     */
    public static boolean isDueInShard(StateMachine state) {
        return isIdle(state) && state.clusterLevel() >= ClusterLevel.VERSION_0_7;
    }

    private static boolean isIdle(StateMachine state) {
        return state.log().clock().micros() - state.log().state().timeMicros() >= ENTRY_MICROS
                && !state.isWithinWrite();
    }

    /** Returns whether there are users, whose secrets may expire, or keys with a deadline. */
    private static boolean mayExpire(StateMachine state) {
        long revision = state.openSnapshot();
        try (RangeReader rows = state.index(
                IndexKey.of(Frames.SYSTEM, new byte[] {USERS}),
                IndexKey.of(Frames.SYSTEM, new byte[] {DEADLINES + 1}),
                true,
                revision)) {
            return rows.next() != null || !state.deadlineIndex().isEmpty();
        } catch (IOException e) {
            return true; // Damage is reported elsewhere. An entry too many does no harm.
        } finally {
            state.releaseSnapshot(revision);
        }
    }
}
