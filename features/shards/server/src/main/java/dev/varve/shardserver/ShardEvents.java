package dev.varve.shardserver;

import dev.varve.service.ServiceException;
import dev.varve.service.journal.Events;
import dev.varve.sharding.balance.Rule;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.jobs.JobListener;
import dev.varve.storage.KeyRange;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Records the jobs, outages and recoveries of shards among the events of a node. Nothing blocks. Thread-safe. */
public final class ShardEvents implements JobListener {

    /** An event names at most so many shards. */
    private static final int SHARDS_MAX = 64;

    private final Events events;

    public ShardEvents(Events events) {
        this.events = events;
    }

    /** Records an administrator's order for shards, unless it is a job or has certainly failed. */
    void ordered(String user, String action, String target, @Nullable ServiceException failure) {
        boolean isDone = failure == null;
        if (failure != null && failure.kind() != ServiceException.Kind.OUTCOME_UNKNOWN) {
            return;
        }
        String message = switch (action) {
            case "shards-recover" ->
                (isDone ? "Recovered " : "Began to recover ") + target.replaceFirst("^shard 0 ", "the root ")
                        + ". Writes that only the lost replicas had are lost.";
            case "shards-restore" ->
                (isDone ? "Recovered " : "Began to recover ") + target
                        + ". Writes that only the lost replicas had are lost.";
            case "shards-drain" -> "The drain of " + target + " was begun.";
            case "shards-drain-stop" -> "The drain of " + target + " was stopped.";
            case "shards-balancer" -> "The settings of the balancer were changed: " + target + ".";
            default -> null;
        };
        if (message != null) {
            events.draft("shard", action.substring("shards-".length()))
                    .by(user)
                    .about(null, target)
                    .warningIf(!isDone || action.equals("shards-recover") || action.equals("shards-restore"))
                    .record(message + (isDone ? "" : " The request ended before its outcome was known."));
        }
    }

    @Override
    public void leaderless(List<Integer> shards, Duration time, String cause) {
        events.draft("shard", "outage")
                .at(events.now().minusMillis(time.toMillis()))
                .about(ids(shards), null)
                .warningIf(true)
                .record(have(shards) + " no leader that " + events.node() + " can reach, because " + cause + ".");
    }

    @Override
    public void led(List<Integer> shards, Duration time) {
        events.draft("shard", "outage-end")
                .about(ids(shards), time.toSeconds() + " s")
                .record(have(shards) + " a leader again, after " + time.toSeconds() + " s.");
    }

    private static String have(List<Integer> shards) {
        return shards.size() == 1 ? "Shard " + ids(shards) + " has" : "Shards " + ids(shards) + " have";
    }

    private static String ids(List<Integer> shards) {
        return shards.stream().sorted().limit(SHARDS_MAX).map(String::valueOf).collect(Collectors.joining(", "))
                + (shards.size() > SHARDS_MAX ? " and " + (shards.size() - SHARDS_MAX) + " more" : "");
    }

    @Override
    public void drained(String name) {
        events.draft("shard", "drained").about(null, name).record(name + " is drained: it has no replica and no vote.");
    }

    /** The key of a split or merge is only in the range of the event, which is hidden from other readers. */
    @Override
    public void ended(Job job) {
        boolean cancelled = job.step() == Job.Step.CANCELLED;
        Events.Draft draft = events.draft(
                        "shard", cancelled ? "cancel" : job.kind().name().toLowerCase(Locale.ROOT))
                .about(String.valueOf(job.child() == 0 ? job.shard() : job.child()), "job " + job.number())
                .warningIf(
                        cancelled || job.kind() == Job.Kind.REFILL || job.rule().equals(Rule.REPLACE.label()));
        byte[] key = job.key();
        draft = key == null ? draft : draft.of(KeyRange.prefix(key));
        String reason = job.reason().isEmpty() ? "" : ": " + job.reason();
        (job.user().isEmpty() ? draft : draft.by(job.user()))
                .record("The job to " + job.describe()
                        + (job.rule().isEmpty() ? "" : " (by the balancer's rule '" + job.rule() + "'" + reason + ")")
                        + (cancelled ? " was cancelled, because " + job.note() + "." : " is done."));
    }
}
