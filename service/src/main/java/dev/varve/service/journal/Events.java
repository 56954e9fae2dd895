package dev.varve.service.journal;

import dev.varve.commands.Sender;
import dev.varve.commands.users.Right;
import dev.varve.protocol.Event;
import dev.varve.protocol.EventList;
import dev.varve.protocol.ShownKey;
import dev.varve.replication.members.ClusterView;
import dev.varve.replication.members.NodeObserver;
import dev.varve.service.AuditLog;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.RangeQuery;
import dev.varve.sharding.balance.Rule;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.jobs.JobListener;
import dev.varve.storage.KeyRange;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Records the events of this node, and lists those of all nodes that it knows. Nothing blocks. Thread-safe. */
public final class Events implements NodeObserver, AuditLog.Listener, JobListener {

    /** The actions of elections whose node has become the leader. */
    private static final Set<String> ELECTED = Set.of("first", "again", "handover", "lost");

    /** An event names at most so many shards. */
    private static final int SHARDS_MAX = 64;

    private final List<EventSeries> series =
            Event.KINDS.stream().map(_ -> new EventSeries()).toList();
    private final RangeDeletes deletes = new RangeDeletes();
    private final InstantSource clock;
    private final Runnable changed;

    private volatile String node;

    /** @param changed called after each new event */
    Events(String node, InstantSource clock, Runnable changed) {
        this.node = node;
        this.clock = clock;
        this.changed = changed;
    }

    /** Gives the node a name, unless it has one. */
    void nameNode(String name) {
        node = node.isEmpty() ? name : node;
    }

    /** Returns a part for each of {@link Event#KINDS}. */
    List<EventSeries> series() {
        return series;
    }

    EventSeries series(String kind) {
        return series.get(Event.KINDS.indexOf(kind));
    }

    Instant now() {
        return clock.instant().truncatedTo(ChronoUnit.MILLIS);
    }

    /** Describes an event of this node, until {@link Draft#record} is called. */
    Draft draft(String kind, String action) {
        return new Draft(kind, action);
    }

    /** An event whose optional parts are being set. */
    final class Draft {
        private final String kind;
        private final String action;
        private Instant time = now();
        private @Nullable String user;
        private @Nullable String subject;
        private @Nullable String detail;
        private Event.@Nullable Range range;
        private boolean warning;

        private Draft(String kind, String action) {
            this.kind = kind;
            this.action = action;
        }

        /** An event of the future would stay the newest one, so it keeps the present time. */
        Draft at(Instant when) {
            time = StatusMerge.isAhead(when, time) ? time : when;
            return this;
        }

        Draft by(@Nullable String name) {
            user = name;
            return this;
        }

        Draft about(@Nullable String name, @Nullable String more) {
            subject = name;
            detail = more;
            return this;
        }

        Draft of(KeyRange keys) {
            range = RangeDeletes.shown(keys);
            return this;
        }

        Draft warningIf(boolean failed) {
            warning = failed;
            return this;
        }

        void record(String message) {
            series(kind).add(new Event(time, kind, action, node, user, subject, detail, range, 1, warning, message));
            changed.run();
        }
    }

    // ---- Recording ----

    @Override
    public void elected(long term, @Nullable String previous, Predecessor fate) {
        boolean handedOver = fate == Predecessor.HANDED_OVER;
        String action;
        String cause;
        String before = previous;
        if (previous == null) {
            before = series("election").events().stream()
                    .filter(event -> ELECTED.contains(event.action()))
                    .map(Event::node)
                    .findFirst()
                    .orElse(null);
            action = "first";
            cause = " after its start" + (before == null ? "" : ". The last known leader was " + before);
        } else if (previous.equals(node)) {
            action = "again";
            cause = " again, after it had stepped down. Its log has the cause";
        } else {
            action = handedOver ? "handover" : "lost";
            cause = ", because "
                    + switch (fate) {
                        case HANDED_OVER -> previous + " handed over";
                        case GONE -> previous + " fell silent";
                        case UNHEARD ->
                            "it had not heard from " + previous
                                    + " in time. The cause can be on either node, or in the network";
                    };
        }
        draft("election", action)
                .about(before, "term " + term)
                .warningIf(previous != null && !handedOver)
                .record(node + " became the leader" + cause + ".");
    }

    @Override
    public void transferred(int shard, @Nullable String successor, String reason, String leader, boolean succeeded) {
        String what = "leadership" + (shard == 0 ? "" : " of shard " + shard);
        String outcome = leader.equals(node)
                ? " No other node took over in time, and " + node + " leads again."
                : " " + leader + " was elected instead.";
        draft(shard == 0 ? "election" : "shard", succeeded ? "transfer" : "transfer-failed")
                .about(shard == 0 ? node : String.valueOf(shard), reason)
                .warningIf(!succeeded)
                .record(
                        succeeded
                                ? node + " transferred " + what + " to " + leader + ", because " + reason + "."
                                : node + " tried to transfer " + what + (successor == null ? "" : " to " + successor)
                                        + ", because " + reason + "." + outcome);
    }

    /** Records that this node has known no leader for some seconds. */
    void leaderless(Instant since, String last, boolean sharded) {
        draft("election", "none")
                .at(since)
                .about(last, null)
                .warningIf(true)
                .record((last.equals(node) ? node + " stopped leading" : node + " lost the leader " + last)
                        + ", and found no new leader. "
                        + (sharded ? "Changes of users, members and shards" : "Its requests")
                        + " wait or fail until a leader reaches a majority of the nodes.");
    }

    /** @param last what the last process has left in the file */
    void started(JournalFile.State last) {
        boolean crashed = last == JournalFile.State.RUNNING;
        draft("start", last == JournalFile.State.NEVER_STARTED ? "first" : crashed ? "unclean" : "clean")
                .about(null, ClusterView.BUILD)
                .warningIf(crashed)
                .record(node + " started with version " + ClusterView.BUILD
                        + (crashed ? ". It had not shut down: it crashed, was killed, or lost power." : "."));
    }

    void stopping() {
        draft("start", "stop").record(node + " shut down.");
    }

    @Override
    public void deleted(Sender sender, List<KeyRange> ranges) {
        deletes.add(now(), sender.user(), ranges);
        changed.run();
    }

    /** Turns the waiting deletes into events. */
    void settle() {
        series("delete").count(deletes.take(node));
    }

    @Override
    public void done(String user, String action, String target) {
        if (action.startsWith("user-") || action.startsWith("secret-")) {
            draft("user", action).by(user).about(target, null).record(userMessage(action, target));
        } else {
            ofShards(user, action, target, true);
        }
    }

    @Override
    public void memberChanged(MemberEvent event, String member, @Nullable String user) {
        switch (event) {
            case JOINED_AS_VOTER -> member(user, "add", member, " joined as a voter.");
            case JOINED_AS_LEARNER -> member(user, "add", member, " joined as a learner.");
            case PROMOTED -> member(user, "promote", member, " became a voter.");
            case REMOVED -> member(user, "remove", member, " was removed from the cluster.");
            case WITHDRAWN -> member(user, "remove", member, " was removed before it had joined.");
        }
    }

    @Override
    public void unfinished(String user, String action, String target) {
        ofShards(user, action, target, false);
    }

    /** Records an administrator's order for shards, unless it is a job. */
    private void ofShards(String user, String action, String target, boolean isDone) {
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
            draft("shard", action.substring("shards-".length()))
                    .by(user)
                    .about(null, target)
                    .warningIf(!isDone || action.equals("shards-recover") || action.equals("shards-restore"))
                    .record(message + (isDone ? "" : " The request ended before its outcome was known."));
        }
    }

    @Override
    public void leaderless(List<Integer> shards, Duration time, String cause) {
        draft("shard", "outage")
                .at(now().minusMillis(time.toMillis()))
                .about(ids(shards), null)
                .warningIf(true)
                .record(have(shards) + " no leader that " + node + " can reach, because " + cause + ".");
    }

    @Override
    public void led(List<Integer> shards, Duration time) {
        draft("shard", "outage-end")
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
        draft("shard", "drained").about(null, name).record(name + " is drained: it has no replica and no vote.");
    }

    /** The key of a split or merge is only in the range of the event, which is hidden from other readers. */
    @Override
    public void ended(Job job) {
        boolean cancelled = job.step() == Job.Step.CANCELLED;
        Draft draft = draft("shard", cancelled ? "cancel" : job.kind().name().toLowerCase(Locale.ROOT))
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

    private void member(@Nullable String user, String action, String member, String predicate) {
        draft("member", action).by(user).about(member, null).record(member + predicate);
    }

    private static String userMessage(String action, @Nullable String name) {
        return (name == null ? "A user" : "The user " + name)
                + switch (action) {
                    case "user-add" -> " was added.";
                    case "user-remove" -> " was removed.";
                    case "secret-add" -> " got a new secret.";
                    case "secret-remove" -> " lost a secret.";
                    default -> " was added or changed.";
                };
    }

    /** Records that {@code varve restore --into} has written keys. The caller needs the right to write all of them. */
    public void restoredKeys(Caller caller, RangeQuery range, Instant moment) {
        caller.require(Permission.WRITE, range);
        draft("restore", "keys")
                .by(caller.name())
                .about(null, moment.toString())
                .of(range.asked())
                .record("Keys were restored to their state of " + moment + ".");
    }

    // ---- Listing ----

    /** Returns the newest events of some kinds within a period, as far as the caller may see them. */
    public EventList list(Caller caller, Collection<String> kinds, Instant from, Instant to, int limit) {
        Caller reader = caller.current();
        reader.require(Permission.MONITOR);
        settle();
        List<Event> found = Event.KINDS.stream()
                .filter(kinds::contains)
                .flatMap(kind -> series(kind).events().stream())
                .filter(event -> !event.time().isBefore(from) && !event.time().isAfter(to))
                .sorted(Comparator.comparing(Event::time))
                .toList();
        Stream<Event> newest = found.stream().skip(Math.max(0, found.size() - limit));
        return new EventList(newest.map(event -> shown(event, reader)).toList(), found.size() > limit);
    }

    private static Event shown(Event event, Caller reader) {
        boolean ofUser = event.kind().equals("user");
        String subject = ofUser ? shown(event.subject(), reader) : event.subject();
        Event.Range range = event.range();
        return new Event(
                event.time(),
                event.kind(),
                event.action(),
                event.node(),
                shown(event.user(), reader),
                subject,
                event.detail(),
                range == null || reader.user().may(Right.Kind.READ, covering(range)) ? range : Event.Range.HIDDEN,
                event.count(),
                event.warning(),
                ofUser ? userMessage(event.action(), subject) : event.message());
    }

    /** Only administrators see the names of other users. */
    private static @Nullable String shown(@Nullable String user, Caller reader) {
        return reader.has(Permission.ADMIN) || Objects.equals(user, reader.name()) ? user : null;
    }

    /** Returns a range that includes the original one, also if its bounds were cut. */
    private static KeyRange covering(Event.Range range) {
        ShownKey start = range.start();
        ShownKey end = range.end();
        return new KeyRange(
                start == null ? null : start.bytes(),
                end == null ? null : end.isCut() ? KeyRange.prefix(end.bytes()).end() : end.bytes());
    }
}
