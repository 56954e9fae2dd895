package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.protocol.Event;
import dev.varve.server.ProductSources.Source;
import dev.varve.sharding.catalogue.Job;
import dev.varve.testkit.GoldenFile;
import dev.varve.testkit.Markdown;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/**
 * Generates docs/reference/events.md. The kinds and actions come from the code that records events, and the limits from
 * their constants. Only the sentences are written here.
 */
class EventsReferenceTest {

    private static final String INTRODUCTION = """
            # Events

            [`varve events`](../manual/monitoring.md#see-what-happened) and the console list these events. `--kind` selects them by
            their kind.
            """;

    private static final List<String> RULES = List.of("""
            A node keeps {EventSeries.EVENTS_MAX} events of each kind. Equal deletes within {EventSeries.BURST} are \
            one event with a count. Events are not backed up, and a crash can lose the newest ones. The audit log is \
            the complete record of what administrators have changed.""", """
            Only administrators see the names of other users. The bounds of a range appear only to a user who may read \
            all of it.""");

    /** Lines with a kind, an action and its meaning. Write a limit as its constant, never as a number. */
    private static final String MEANINGS = """
            election first A node became the leader, and had known no other leader since its start.
            election handover A node became the leader, because the last leader handed over, as it does at a shutdown.
            election lost A node became the leader, because it no longer heard from the last leader.
            election again The leader stepped down, and was elected again. Its log has the cause, after `stops leading`.
            election transfer The leader passed leadership on. The message has the reason, such as a slow disk.
            election transfer-failed The leader tried to pass leadership on, and failed.
            election none A node has known no leader for some seconds. The time is the start of the outage.
            start first A node started for the first time.
            start clean A node started after a shutdown.
            start unclean A node started after a crash, a kill or a power cut.
            start stop A node shut down.
            member add A node joined the cluster.
            member promote A learner became a voter.
            member remove A node was removed.
            user user-add A user was added.
            user user-change A user was added or changed.
            user user-remove A user was removed.
            user secret-add A user got a new secret.
            user secret-remove A user's secret was removed.
            backup made A backup was made.
            backup failed A backup or a prune failed, or the log archive has been failing for {FailureEvents.LASTING}.
            backup recovered The task that had failed works again.
            backup drill `varve backup verify --restore` succeeded.
            backup drill-failed `varve backup verify --restore` failed.
            backup dropped An administrator dropped a repository from the status of the backups.
            restore store The store was restored from a backup.
            restore keys `varve restore --into` restored some keys.
            delete range A range of keys was deleted.
            delete flushdb All keys of a Redis database were deleted.
            delete flushall All keys were deleted.
            shard enable Shards were enabled.
            shard split A shard was split. If the balancer did it, the message has its rule and reason.
            shard merge Two shards were merged.
            shard move A replica was moved, added or removed.
            shard refill A node has fetched a replica that it had lost.
            shard cancel A job, such as a split or a move, was cancelled. The message says why.
            shard outage Shards have had no leader for {Lookout.OUTAGE_NANOS}. The time is the start of the outage. \
            One node records it, so it can appear twice, or lack its end, if that node fails too.
            shard outage-end The shards have a leader again.
            shard transfer The leader of a shard passed leadership on.
            shard transfer-failed The leader of a shard tried to pass leadership on, and failed.
            shard recover An administrator recovered a shard or the root that had lost its majority.
            shard restore An administrator recovered a shard that had lost all its replicas.
            shard drain An administrator began to drain a node.
            shard drain-stop An administrator stopped a drain.
            shard drained A drained node has no replica and no vote left.
            shard balancer An administrator paused or resumed the balancer, or changed its settings.
            """;

    private final ProductSources sources =
            new ProductSources("core/service", "core/http", "features", "program/server");

    /** Each as its kind and its action. */
    private final Set<String> events = new TreeSet<>();

    EventsReferenceTest() throws IOException {}

    private void add(String kind, List<String> actions) {
        assertThat(actions).as("actions of the kind %s", kind).isNotEmpty();
        actions.forEach(action -> events.add(kind + " " + action));
    }

    /** Reads each {@code draft(kind, action)}. Returns the calls that do not spell out their event. */
    private List<String> collectDrafts() {
        List<String> computed = new ArrayList<>();
        for (Source source : sources.containing("draft(")) {
            for (List<String> call : source.calls("(?<!Draft )draft")) {
                if (call.size() != 2) { // The values of Redis have drafts, too.
                    continue;
                }
                List<String> kinds = ProductSources.ids(call.getFirst());
                List<String> actions = ProductSources.ids(call.getLast());
                if (kinds.isEmpty() || actions.isEmpty()) {
                    computed.add(source.simpleName() + " " + call.getFirst());
                } else {
                    kinds.forEach(kind -> add(kind, actions));
                }
            }
        }
        return computed;
    }

    /** Reads the actions that the code names before it records them. */
    private void collectComputed() {
        Source journal = sources.named("Events");
        add("election", ProductSources.ids(String.join(" ", journal.find("\\baction = ([^;]*);"))));
        add("member", journal.find("\\bmember\\(user, \"([a-z-]+)\""));
        add("user", sources.named("UserAdmin").find("\"((?:user|secret)-[a-z-]+)\""));
        add("delete", sources.named("RangeDeletes").find("new Source\\(user, \"([a-z-]+)\""));
        add("shard", sources.named("ShardEvents").find("case \"shards-([a-z-]+)\""));
        for (Job.Kind job : Job.Kind.values()) {
            add("shard", List.of(job.name().toLowerCase(Locale.ROOT)));
        }
    }

    @Test
    void thePageHasEachEvent() throws IOException {
        assertThat(collectDrafts())
                .as("calls whose actions collectComputed() reads")
                .containsExactlyInAnyOrder(
                        "Events \"election\"", "Events \"member\"", "Events \"user\"", "ShardEvents \"shard\"");
        collectComputed();

        List<String[]> rows = sources.withConstants(MEANINGS)
                .lines()
                .map(line -> line.split(" ", 3))
                .toList();
        assertThat(rows.stream().map(row -> row[0] + " " + row[1]))
                .as("the lines of MEANINGS")
                .containsExactlyInAnyOrderElementsOf(events);
        assertThat(rows.stream().map(row -> row[0]).distinct()).containsExactlyElementsOf(Event.KINDS);

        StringBuilder page = new StringBuilder(INTRODUCTION);
        RULES.forEach(rule -> page.append(Markdown.paragraph(sources.withConstants(rule))));
        page.append("\n| kind | action | what happened |\n| --- | --- | --- |\n");
        rows.forEach(row -> page.append(Markdown.row("`" + row[0] + "`", "`" + row[1] + "`", row[2])));
        GoldenFile.comparePage("events.md", page.toString());
    }
}
