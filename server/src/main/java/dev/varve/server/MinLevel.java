package dev.varve.server;

import dev.varve.replication.node.ServedStore;
import dev.varve.server.net.EventLoops;
import dev.varve.storage.StoreException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Raises the level of the data to {@code --min-level}. It tries until all members allow that. */
final class MinLevel {

    private static final Logger logger = LoggerFactory.getLogger(MinLevel.class);

    private static final long PAUSE_MILLIS = 1000;
    private static final long ATTEMPT_NANOS = TimeUnit.SECONDS.toNanos(5);

    private final int level;
    private final ServedStore served;
    private final EventLoops loops;

    /** The reason that was logged last. One attempt runs at a time. */
    private volatile @Nullable String logged;

    MinLevel(int level, ServedStore served, EventLoops loops) {
        this.level = level;
        this.served = served;
        this.loops = loops;
    }

    /** Makes an attempt, and further ones until it succeeds or the ports are closed. Never blocks. */
    void raise() {
        try {
            served.replica().requireLevel(level, loops.network().now() + ATTEMPT_NANOS, this::ended);
        } catch (StoreException e) { // The store is being replaced.
            ended(e);
        }
    }

    private void ended(@Nullable StoreException failure) {
        if (failure == null) {
            return;
        }
        String reason = String.valueOf(failure.getMessage());
        if (!reason.equals(logged)) {
            logged = reason;
            logger.warn(
                    "This node waits to raise the level to {} (--min-level). Its request was refused: {}",
                    level,
                    reason);
        }
        loops.later(this::raise, PAUSE_MILLIS);
    }
}
