package dev.varve.service.journal;

import dev.varve.protocol.Event;
import dev.varve.protocol.EventList;
import dev.varve.protocol.ShownKey;
import dev.varve.replication.members.ClusterView;
import dev.varve.replication.members.NodeObserver;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.users.Right;
import dev.varve.service.AuditLog;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.RangeQuery;
import dev.varve.storage.KeyRange;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Records the events of this node, and lists those of all nodes that it knows. Nothing blocks. Thread-safe. */
public final class Events implements NodeObserver, AuditLog.Listener {

    /** The actions of elections whose node has become the leader. */
    private static final Set<String> ELECTED = Set.of("first", "again", "handover", "lost");

    private final List<EventSeries> series =
            Event.KINDS.stream().map(_ -> new EventSeries()).toList();
    private final RangeDeletes deletes = new RangeDeletes();
    private final InstantSource clock;
    private final Runnable changed;

    private volatile String node;

    /** @param changed called after each new event */
    public Events(String node, InstantSource clock, Runnable changed) {
        this.node = node;
        this.clock = clock;
        this.changed = changed;
    }

    /** Gives the node a name, unless it has one. */
    void nameNode(String name) {
        node = node.isEmpty() ? name : node;
    }

    /** Returns the name of this node. */
    public String node() {
        return node;
    }

    /** Returns a part for each of {@link Event#KINDS}. */
    List<EventSeries> series() {
        return series;
    }

    EventSeries series(String kind) {
        return series.get(Event.KINDS.indexOf(kind));
    }

    /** Returns all known events of a kind, the newest first. It checks no rights. */
    public List<Event> ofKind(String kind) {
        return series(kind).events();
    }

    /** Returns the time that a new event gets. */
    public Instant now() {
        return clock.instant().truncatedTo(ChronoUnit.MILLIS);
    }

    /** Describes an event of this node, until {@link Draft#record} is called. */
    public Draft draft(String kind, String action) {
        return new Draft(kind, action);
    }

    /** An event whose optional parts are being set. */
    public final class Draft {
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
        public Draft at(Instant when) {
            time = StatusMerge.isAhead(when, time) ? time : when;
            return this;
        }

        public Draft by(@Nullable String name) {
            user = name;
            return this;
        }

        public Draft about(@Nullable String name, @Nullable String more) {
            subject = name;
            detail = more;
            return this;
        }

        public Draft of(KeyRange keys) {
            range = RangeDeletes.shown(keys);
            return this;
        }

        public Draft warningIf(boolean failed) {
            warning = failed;
            return this;
        }

        public void record(String message) {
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
            before = ofKind("election").stream()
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
                .flatMap(kind -> ofKind(kind).stream())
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
