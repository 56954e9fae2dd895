package dev.varve.cli.shards;

import dev.varve.cli.Durations;
import dev.varve.cli.Printable;
import dev.varve.cli.insight.Figures;
import dev.varve.cli.insight.Table;
import dev.varve.protocol.ShardJob;
import dev.varve.protocol.ShardStatus;
import dev.varve.protocol.ShardStatus.Node;
import dev.varve.protocol.ShardStatus.Replica;
import dev.varve.protocol.ShardStatus.Shard;
import dev.varve.protocol.ShownKey;
import dev.varve.storage.io.ByteSizes;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Gatherers;
import org.jspecify.annotations.Nullable;

/** Shards and jobs as lines for people. Keys and the texts of servers are escaped. */
public final class ShardText {

    /** A drawing of so many shards fits into 120 columns. */
    private static final int SHARDS_IN_A_DRAWING = 16;

    /** The list gives the reasons for so many of the balancer's last splits and merges. */
    private static final int REASONS = 5;

    private ShardText() {}

    /** Returns the table of shards, their drawing by node, and a line for each other thing that the status has. */
    static List<String> list(ShardStatus status) {
        List<String> lines = new ArrayList<>();
        if (!status.shards().isEmpty()) {
            lines.addAll(table(status));
            for (List<Shard> part : status.shards().stream()
                    .gather(Gatherers.windowFixed(SHARDS_IN_A_DRAWING))
                    .toList()) {
                lines.add("");
                lines.addAll(drawing(part, status.nodes()));
            }
            lines.add(
                    "L leads, o follows, + catches up, ? waits for a leader, - leaves, ! is away or lost, . has no replica");
        }
        List<String> notes = new ArrayList<>(problems(status));
        status.kept().forEach(prefix -> notes.add("kept together: " + key(prefix)));
        status.retired().forEach(retired -> notes.add(line(retired)));
        notes.addAll(lastBoundaries(status));
        status.jobs().stream().filter(ShardJob::isRunning).forEach(job -> notes.add(line(job)));
        notes.addAll(balancer(status));
        if (!lines.isEmpty() && !notes.isEmpty()) {
            lines.add("");
        }
        lines.addAll(notes);
        return lines;
    }

    private static List<String> table(ShardStatus status) {
        Table table = new Table().numbers("SHARD", "DATA", "FILES").texts("LEADER", "NODES", "KEYS");
        for (Shard shard : status.shards()) {
            table.add(
                    Integer.toString(shard.id()),
                    shard.dataBytes() == null ? "-" : ByteSizes.show(shard.dataBytes()),
                    ByteSizes.show(shard.sizeBytes()),
                    shard.leader() == null ? "none" : Printable.of(shard.leader()),
                    nodes(shard),
                    keys(shard) + (shard.pinned() ? " (start pinned)" : ""));
        }
        return table.lines();
    }

    private static List<String> drawing(List<Shard> shards, List<Node> nodes) {
        Table table = new Table().texts("NODE");
        shards.forEach(shard -> table.numbers(Integer.toString(shard.id())));
        table.numbers("REPLICAS", "FREE");
        boolean hasZones = nodes.stream().anyMatch(node -> node.zone() != null);
        if (hasZones) {
            table.texts("ZONE");
        }
        for (Node node : nodes) {
            List<String> cells = new ArrayList<>(List.of(Printable.of(node.name())));
            shards.forEach(shard -> cells.add(mark(shard, node.name())));
            cells.add(node.answers() ? node.replicas() + " of " + node.replicaLimit() : "-");
            cells.add(node.answers() ? ByteSizes.show(node.roomBytes()) : "-");
            if (hasZones) {
                cells.add(node.zone() == null ? "-" : Printable.of(node.zone()));
            }
            table.add(cells.toArray(String[]::new));
        }
        return table.lines();
    }

    private static String mark(Shard shard, String node) {
        Replica replica = shard.on(node);
        if (replica == null) {
            return ".";
        }
        if (shard.leader() == null && (replica.serves() || replica.state().equals("behind"))) {
            return "?";
        }
        if (replica.serves()) {
            return replica.leads() ? "L" : "o";
        }
        return replica.isLost() && !shard.starting() ? "!" : replica.state().equals("leaving") ? "-" : "+";
    }

    /** Returns a line for each silent node, gap, shard without a leader, and other replica in trouble. */
    public static List<String> problems(ShardStatus status) {
        List<String> lines = new ArrayList<>();
        status.nodes().stream()
                .filter(node -> !node.answers())
                .forEach(node -> lines.add(Printable.of(node.name()) + " DOES NOT ANSWER for its shards"));
        status.gaps().forEach(gap -> lines.add("NO SHARD has " + keys(gap) + "; 'varve doctor' names the remedy"));
        for (Shard shard : status.shards()) {
            if (shard.starting()) {
                lines.add("shard " + shard.id() + " is new, and elects its first leader");
                continue;
            } else if (shard.leader() == null) {
                lines.add("shard " + shard.id() + " has NO LEADER");
            }
            for (Replica replica : shard.replicas()) {
                boolean told = replica.state().equals("silent");
                if (!told && (replica.isLost() || replica.trouble() != null)) {
                    lines.add(Printable.line("shard " + shard.id() + " on " + replica.node() + ": " + replica.state()
                            + (replica.trouble() == null ? "" : ", " + replica.trouble())));
                }
            }
        }
        return lines;
    }

    /** Returns a line for each drained node, for a pause of the balancer, and for each of its obstacles. */
    private static List<String> balancer(ShardStatus status) {
        List<String> lines = new ArrayList<>();
        status.nodes().stream()
                .filter(Node::draining)
                .forEach(node -> lines.add(Printable.of(node.name())
                        + (node.replicas() == 0 && !node.votes()
                                ? " is drained, and can be removed"
                                : " is being drained: " + left(node))));
        ShardStatus.Balancer balancer = status.balancer();
        if (balancer != null) {
            if (balancer.paused()) {
                lines.add("the balancer is paused");
            }
            balancer.obstacles().forEach(obstacle -> lines.add("balancer: " + Printable.line(obstacle.text())));
        }
        return lines;
    }

    /** Returns what a drain has yet to move. */
    static String left(Node node) {
        String replicas = Figures.counted(node.replicas(), "replica");
        return (node.replicas() == 0 ? "the vote" : node.votes() ? replicas + " and the vote" : replicas) + " left";
    }

    /** Returns the settings of the balancer. */
    static List<String> settings(ShardStatus status) {
        ShardStatus.Balancer balancer = status.balancer();
        if (balancer == null) {
            return List.of("There are no shards, and so no balancer. See 'varve help shards enable'.");
        }
        return List.of(
                balancer.paused() ? "The balancer is paused." : "The balancer runs.",
                "--max-shard-size  " + ByteSizes.exact(balancer.maxShardBytes())
                        + (balancer.splitBytes() < balancer.maxShardBytes()
                                ? ", but the smallest disk lowers it to " + ByteSizes.show(balancer.splitBytes())
                                : ""),
                "--replace-after   " + Durations.show(Duration.ofSeconds(balancer.replaceAfterSeconds())),
                "--rest            " + Durations.show(Duration.ofSeconds(balancer.restSeconds())));
    }

    /** Returns a line about a running job. */
    static String line(ShardJob job) {
        String since = ", since " + job.started().truncatedTo(ChronoUnit.SECONDS);
        return "job " + job.number() + " " + purpose(job) + rule(job) + since + ": " + step(job, true);
    }

    private static String rule(ShardJob job) {
        String reason = job.reason() == null ? "" : ": " + Printable.line(job.reason());
        return job.rule() == null ? "" : " (rule '" + Printable.of(job.rule()) + "'" + reason + ")";
    }

    private static String line(ShardStatus.Retired retired) {
        Shard shard = retired.shard();
        return "shard " + shard.id() + " is retired: it was merged into shard " + retired.mergedInto() + ", and has "
                + ByteSizes.show(shard.sizeBytes()) + " of files on " + nodes(shard) + " until it is deleted"
                + (retired.note() == null ? "" : " (" + Printable.line(retired.note()) + ")");
    }

    /** Returns a line for each of the last splits and merges that the balancer has made. */
    private static List<String> lastBoundaries(ShardStatus status) {
        List<String> lines = new ArrayList<>();
        for (ShardJob job : status.jobs()) {
            Instant ended = job.ended();
            if (ended != null && job.step().equals(ShardJob.DONE) && job.rule() != null && job.child() != null) {
                String how = job.partner() == null ? "split off shard " + job.shard() : "merged from " + partners(job);
                lines.add("shard " + job.child() + " was " + how + " at " + ended.truncatedTo(ChronoUnit.SECONDS)
                        + rule(job));
            }
        }
        return lines.subList(Math.max(0, lines.size() - REASONS), lines.size());
    }

    private static String partners(ShardJob merge) {
        int partner = Objects.requireNonNullElse(merge.partner(), 0);
        return "the shards " + Math.min(merge.shard(), partner) + " and " + Math.max(merge.shard(), partner);
    }

    /** Returns a sentence about the keys and the nodes of a shard. */
    static String sentence(Shard shard) {
        String keys = shard.start() == null && shard.end() == null ? "all keys" : "the keys " + keys(shard);
        return "Shard " + shard.id() + " has " + keys + ", on " + nodes(shard) + ".";
    }

    static String nodes(Shard shard) {
        return shard.replicas().stream()
                .filter(replica -> !replica.state().equals("leaving"))
                .map(replica -> Printable.of(replica.node()))
                .sorted()
                .collect(Collectors.joining(" "));
    }

    /** Returns words such as "the keys from 'm' on (after shard 1)". */
    static String keys(ShardStatus.Gap gap) {
        return gap.describe(ShardText::key);
    }

    static String keys(Shard shard) {
        return keys(shard.start(), shard.end());
    }

    static String keys(@Nullable ShownKey start, @Nullable ShownKey end) {
        return ShardStatus.range(start, end, ShardText::key);
    }

    static String key(ShownKey key) {
        return key.isHidden() ? Figures.key(key) : "'" + Figures.key(key) + "'";
    }

    /** Returns what a job does, without the subject. */
    static String purpose(ShardJob job) {
        String replica = " replica of shard " + job.shard();
        String from = job.from() == null ? null : Printable.of(job.from());
        String to = job.to() == null ? null : Printable.of(job.to());
        return switch (job.kind()) {
            case "enable" -> "enables shards";
            case String kind
            when kind.equals("split") && job.child() == null -> "pins the first key of shard " + job.shard();
            case "merge" -> "merges " + partners(job);
            case "split" -> "splits shard " + job.shard() + (job.key() == null ? "" : " at " + key(job.key()));
            case "refill" -> "replaces the lost" + replica + " on " + to;
            default ->
                from == null
                        ? "adds a" + replica + " on " + to
                        : (to == null ? "removes the" : "moves the") + replica + " from " + from
                                + (to == null ? "" : " to " + to);
        };
    }

    static boolean copies(ShardJob job) {
        return (job.step().equals("fetch") || job.step().equals("copy")) && job.totalBytes() > 0;
    }

    /** Returns the present step of a job, and what it waits for. */
    static String step(ShardJob job, boolean withBytes) {
        String words = switch (job.step()) {
            case "flush" -> "flushing the replicas";
            case "copy" -> "copying shard " + job.partner();
            case "write" -> job.kind().equals("merge") ? "writing the merge" : "writing the split";
            case "link" -> "starting the new shard";
            case "members" -> "choosing the replicas";
            case "trim" -> "cleaning up";
            case "fetch" -> "copying the data";
            case "swap" -> "changing the members";
            default -> job.step();
        };
        String bytes = withBytes && copies(job)
                ? ", " + ByteSizes.show(job.doneBytes()) + " of " + ByteSizes.show(job.totalBytes())
                : "";
        return Printable.line(words + bytes + (job.note() == null ? "" : " (" + job.note() + ")"));
    }
}
