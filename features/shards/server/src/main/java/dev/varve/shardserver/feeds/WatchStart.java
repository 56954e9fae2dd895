package dev.varve.shardserver.feeds;

import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.ServiceException;
import dev.varve.service.feeds.Interest;
import dev.varve.service.feeds.LogFeed;
import dev.varve.service.feeds.LogFeeds;
import dev.varve.service.feeds.RangeLogs;
import dev.varve.storage.KeyRange;
import dev.varve.storage.WriteVisitor;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the position at which a watch of shards begins. All its shards must have reached that revision, since a later
 * write could otherwise get a lower one. Their logs must have what follows. One step runs at a time, on any thread.
 */
final class WatchStart {

    private static final long POLL_MILLIS_MIN = 5;
    private static final long POLL_MILLIS_MAX = 500;

    /** The nodes' views of cluster time differ by less than this. */
    private static final long SKEW_MICROS = TimeUnit.SECONDS.toMicros(1);

    private final ShardLogs logs;
    private final Tenant tenant;
    private final KeyRange keys;
    private final long deadlineNanos;
    private final boolean fromNow;
    private final RangeLogs.Start outcome;
    private final LogFeeds probes;

    private long position;
    private long pauseMillis = POLL_MILLIS_MIN;

    /** The failure of the shard whose log begins latest. */
    private @Nullable ServiceException compacted;

    private boolean ended;

    /** @param after a revision, or {@link ShardFeed#NOW} */
    WatchStart(ShardLogs logs, Tenant tenant, KeyRange keys, long after, long deadlineNanos, RangeLogs.Start outcome) {
        this.logs = logs;
        this.tenant = tenant;
        this.keys = keys;
        this.position = after;
        this.fromNow = after == LogFeed.NOW;
        this.deadlineNanos = deadlineNanos;
        this.outcome = outcome;
        this.probes = new LogFeeds(
                logs.node,
                tenant,
                Interest.Kind.KEYS,
                Stream::empty,
                () -> logs.node.pool().goOn(tenant, this::probe));
    }

    void begin() {
        logs.confirm(List.of(keys), logs.node.startDeadline(deadlineNanos), this::confirmed);
    }

    private void confirmed(List<RangeLogs.Confirmed> shards, @Nullable ServiceException failure) {
        if (failure != null) {
            outcome.refused(failure);
        } else {
            place(shards);
        }
    }

    private static long highest(List<RangeLogs.Confirmed> shards) {
        return shards.stream().mapToLong(RangeLogs.Confirmed::revision).max().orElse(0);
    }

    private void place(List<RangeLogs.Confirmed> shards) {
        for (RangeLogs.Confirmed shard : shards) {
            if (position == LogFeed.NOW && shard.inDoubt().stream().anyMatch(keys::overlaps)) {
                askAgain("a write across shards has locked keys of shard "
                        + shard.range().id() + ", and its outcome"
                        + " is open. Try again when all its shards have a leader (`varve shards list`)");
                return;
            }
        }
        long highest = highest(shards);
        position = position == LogFeed.NOW ? highest : position;
        List<RangeLogs.Confirmed> lower =
                shards.stream().filter(shard -> shard.revision() < position).toList();
        if (!lower.isEmpty()) {
            long now = Math.max(highest, logs.newestPosition());
            if (position <= now) {
                raise(lower);
            } else if (position <= now + SKEW_MICROS) { // No floor comes from a client.
                askAgain(lower.getFirst());
            } else {
                placeAhead(lower);
            }
        } else if (fromNow || position == highest) {
            found(false);
        } else if (!logs.node.pool().begin(tenant, this::beginProbes)) {
            outcome.refused(
                    new ServiceException(ServiceException.Kind.OVERLOADED, "too many reads are waiting for the disk"));
        }
    }

    private void raise(List<RangeLogs.Confirmed> lower) {
        lower.forEach(shard -> logs.raise(shard.range().id(), position));
        askAgain(lower.getFirst());
    }

    /** A position in the future is that of a lost write, unless a shard has it. The time would reach it one day. */
    private void placeAhead(List<RangeLogs.Confirmed> lower) {
        logs.confirm(List.of(KeyRange.all()), logs.node.startDeadline(deadlineNanos), (all, failure) -> {
            if (failure != null) {
                outcome.refused(failure);
            } else if (position <= highest(all)) {
                raise(lower);
            } else {
                outcome.refused(ServiceException.compacted(
                        "no shard has reached revision " + position + "; its write may have been lost",
                        logs.newestPosition()));
            }
        });
    }

    private void found(boolean isBehind) {
        logs.answered(position);
        outcome.found(position, isBehind);
    }

    private void askAgain(RangeLogs.Confirmed lower) {
        askAgain("shard " + lower.range().id() + " did not reach the requested revision before the deadline; it is at"
                + " revision " + lower.revision());
    }

    /** @param why the message of the refusal, if no time is left */
    private void askAgain(String why) {
        if (deadlineNanos - logs.nanos() <= TimeUnit.MILLISECONDS.toNanos(pauseMillis)) {
            outcome.refused(new ServiceException(ServiceException.Kind.NO_LEADER, why));
            return;
        }
        long pause = pauseMillis;
        pauseMillis = Math.min(POLL_MILLIS_MAX, pause + pause / 2);
        logs.later(this::begin, pause);
    }

    private synchronized void beginProbes() {
        probes.addRange(keys, position);
        probe();
    }

    /** Closes each feed that has found a log with the position. */
    private synchronized void probe() {
        if (ended) {
            return;
        }
        ServiceException failure = null;
        try {
            probes.all().forEach(this::probe);
            if (!probes.all().isEmpty() && logs.nanos() - deadlineNanos < 0) {
                probes.fetch();
                return;
            }
            failure = probes.all().isEmpty()
                    ? compacted
                    : new ServiceException(
                            ServiceException.Kind.NO_LEADER,
                            "no replica of shard " + probes.all().getFirst().range() + " has answered in time");
        } catch (RuntimeException e) {
            failure = ServiceException.ofRead(e);
        }
        ended = true;
        probes.close();
        if (failure == null) {
            found(true);
        } else {
            outcome.refused(failure);
        }
    }

    private void probe(LogFeed feed) {
        try {
            feed.refresh();
            boolean more = true;
            while (more && feed.end() < 0) {
                more = feed.next(WriteVisitor.NONE);
            }
            if (feed.end() >= 0) {
                feed.close();
            }
        } catch (ServiceException e) {
            compacted = compacted == null || e.oldest() > compacted.oldest() ? e : compacted;
            feed.close();
        }
    }
}
