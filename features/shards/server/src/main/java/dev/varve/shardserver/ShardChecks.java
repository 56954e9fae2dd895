package dev.varve.shardserver;

import static dev.varve.protocol.Finding.Severity.ERROR;
import static dev.varve.protocol.Finding.Severity.NOTE;
import static dev.varve.protocol.Finding.Severity.WARNING;

import dev.varve.http.checks.FindingText;
import dev.varve.protocol.Finding;
import dev.varve.protocol.ShardJob;
import dev.varve.protocol.ShardStatus;
import dev.varve.protocol.ShardStatus.Node;
import dev.varve.protocol.ShardStatus.Obstacle;
import dev.varve.protocol.ShardStatus.Replica;
import dev.varve.protocol.ShardStatus.Shard;
import dev.varve.protocol.TopLoad;
import dev.varve.sharding.protocol.PreparedKeys;
import dev.varve.storage.io.ByteSizes;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Checks the shards of a cluster. Shards with the same problem share a finding, so a lost node gives one and not 64.
 * Only {@link GapChecks} names keys, which the status hides from users who may not read them.
 */
final class ShardChecks {

    /** The window of the load that is judged. A longer one would still show a shard that was just split. */
    static final int LOAD_SECONDS = 10;

    // The console has the same rule, in pages/shards/troubles.js.
    private static final double LOAD_SHARE = 0.8;
    private static final double LOAD_NOTE_PER_SECOND = 100;
    private static final double LOAD_WARNING_PER_SECOND = 2000;

    /** The balancer leaves this part of a disk free. */
    private static final double FREE_SHARE = 0.2;

    private static final Duration PREPARED_WARNING = Duration.ofSeconds(10);
    private static final Duration JOB_NOTE = Duration.ofMinutes(1);
    private static final Duration JOB_WARNING = Duration.ofHours(1);

    /** The states of replicas that are not members of their shard. */
    private static final Set<String> NO_MEMBER = Set.of("fetching", "joining", "leaving");

    private static final String SEE_PROGRESS = "Wait; 'varve shards list' shows the progress.";

    private ShardChecks() {}

    /** @param load the windows of {@link #LOAD_SECONDS} of all nodes */
    static List<Finding> check(ShardStatus status, List<TopLoad.Window> load, Instant now) {
        return Stream.of(
                        GapChecks.check(status),
                        leaderless(status),
                        lost(status),
                        tooFew(status),
                        jobs(status, now),
                        RetiredShardChecks.check(status, now),
                        obstacles(status),
                        busiest(status, load))
                .flatMap(List::stream)
                .toList();
    }

    static Finding unchecked(String node) {
        return new Finding(
                "shards-unchecked",
                WARNING,
                node,
                node + " could not list the shards, so they may have unknown problems.",
                "Try again, or ask another node with --url. If this persists, read the log of " + node + ".");
    }

    private static String have(List<Shard> shards) {
        return FindingText.shards(shards.stream().map(Shard::id).toList()) + (shards.size() == 1 ? " has" : " have");
    }

    private static <K> Map<K, List<Shard>> grouped(Stream<Shard> shards, Function<Shard, K> key) {
        return shards.collect(Collectors.groupingBy(key, TreeMap::new, Collectors.toList()));
    }

    /** Returns the newest running job of a shard. That is the repair, if one runs beside a split or merge. */
    static @Nullable ShardJob jobOf(ShardStatus status, Shard shard) {
        return status.jobs().stream()
                .filter(job -> job.isRunning() && job.concerns(shard.id()))
                .reduce((_, later) -> later)
                .orElse(null);
    }

    // ---- Leaders and replicas ----

    /** The child of a split has a minute for its first election; see {@link #stoppedChild}. */
    private static List<Finding> leaderless(ShardStatus status) {
        Stream<Shard> stopped = status.shards().stream()
                .filter(shard -> shard.leader() == null && !shard.starting() && !isBeingLinked(status, shard));
        Map<List<String>, List<Shard>> byWords = stopped.collect(
                Collectors.groupingBy(shard -> outage(status, shard), LinkedHashMap::new, Collectors.toList()));
        return byWords.entrySet().stream()
                .map(each -> new Finding(
                        "shard-no-leader",
                        ERROR,
                        null,
                        have(each.getValue()) + " no leader, so requests for these keys fail."
                                + each.getKey().getFirst(),
                        each.getKey().getLast()))
                .toList();
    }

    private static boolean isBeingLinked(ShardStatus status, Shard shard) {
        ShardJob job = jobOf(status, shard);
        return job != null
                && Objects.equals(job.child(), shard.id())
                && Set.of("write", "link").contains(job.step());
    }

    /** Returns the cause and the remedy for a shard without a leader. */
    private static List<String> outage(ShardStatus status, Shard shard) {
        ShardOutage outage = new ShardOutage(shard, jobOf(status, shard));
        return List.of(outage.cause(), outage.remedy());
    }

    private static List<Finding> lost(ShardStatus status) {
        List<Finding> found = new ArrayList<>();
        for (Node node : status.nodes()) {
            grouped(
                            status.shards().stream().filter(shard -> hasLost(status, shard, node.name())),
                            shard -> Objects.requireNonNull(shard.on(node.name()))
                                    .state())
                    .forEach((state, shards) -> found.add(lost(status, node.name(), state, shards)));
        }
        return found;
    }

    /** The target of a move has nothing to lose yet, and the nodes of a split link its child one by one. */
    private static boolean hasLost(ShardStatus status, Shard shard, String node) {
        Replica replica = shard.on(node);
        if (shard.leader() == null || replica == null || !replica.isLost()) {
            return false;
        }
        ShardJob job = jobOf(status, shard);
        return job == null
                || !((job.kind().equals("move") && node.equals(job.to()))
                        || (Objects.equals(job.child(), shard.id())
                                && replica.state().equals("missing")));
    }

    private static Finding lost(ShardStatus status, String node, String state, List<Shard> shards) {
        String trouble = Objects.requireNonNull(shards.getFirst().on(node)).trouble();
        String cause = switch (state) {
            case "silent" -> ", which is away.";
            case "missing" -> ", which lacks the data.";
            default ->
                trouble == null ? ", where it has failed." : ", where it has failed: " + FindingText.stopped(trouble);
        };
        String first = switch (state) {
            case "silent" ->
                "Start " + node + "." + replacement(status, node, shards, "its replicas once it has been silent");
            case "missing" -> node + " fetches the data again by itself.";
            default ->
                "Read the log of " + node + ", check its disk with 'dmesg', and restart it."
                        + replacement(status, node, shards, "a replica once it has been out of service");
        };
        return new Finding(
                "shard-replica",
                WARNING,
                node,
                have(shards) + (state.equals("silent") ? " a replica on " : " lost the replica on ") + node + cause,
                first + " " + moveAway(status, node, shards));
    }

    /** Announces a replacement unless something prevents it. The console has the same rule. */
    private static String replacement(ShardStatus status, String node, List<Shard> shards, String when) {
        ShardStatus.Balancer balancer = status.balancer();
        List<Node> voters = status.nodes().stream().filter(Node::votes).toList();
        List<Node> counted = status.nodes().stream()
                .filter(each -> each.answers() || each.replicas() > 0 || each.votes())
                .toList();
        return balancer == null
                        || balancer.paused()
                        || 2 * countSilent(voters) >= voters.size()
                        || 3 * countSilent(counted) > counted.size()
                        || balancer.obstacles().stream()
                                .anyMatch(each -> each.rule().equals("replace") && node.equals(each.node()))
                        || shards.stream()
                                .anyMatch(shard -> targets(status, shard).noneMatch(to -> fits(shard, to)))
                ? ""
                : " The balancer replaces " + when + " for "
                        + FindingText.length(Duration.ofSeconds(balancer.replaceAfterSeconds())) + ".";
    }

    private static long countSilent(List<Node> nodes) {
        return nodes.stream().filter(node -> !node.answers()).count();
    }

    private static boolean fits(Shard shard, Node node) {
        return node.roomBytes() - shard.sizeBytes() >= FREE_SHARE * node.diskBytes();
    }

    private static String moveAway(ShardStatus status, String node, List<Shard> shards) {
        List<Shard> idle =
                shards.stream().filter(shard -> jobOf(status, shard) == null).toList();
        for (Shard shard : idle) {
            String target = target(status, shard);
            if (target != null) {
                return "To replace a replica now, run 'varve shards move " + shard.id() + " --from " + node + " --to "
                        + target + "'.";
            }
        }
        return idle.isEmpty()
                ? "A job runs for each of these shards; 'varve shards list' shows it."
                : "No other node can take a replica, so add a node if " + node + " is lost for good.";
    }

    /** Returns the node with the fewest replicas that can take one of a shard, or null. */
    private static @Nullable String target(ShardStatus status, Shard shard) {
        return targets(status, shard)
                .min(Comparator.comparingInt(Node::replicas))
                .map(Node::name)
                .orElse(null);
    }

    private static Stream<Node> targets(ShardStatus status, Shard shard) {
        return status.nodes().stream()
                .filter(node -> node.answers() && !node.draining() && shard.on(node.name()) == null)
                .filter(node -> node.replicas() - retiredOn(status, node) < node.replicaLimit())
                .filter(node -> node.roomBytes() > shard.sizeBytes());
    }

    /** A repair may take the places of these replicas. */
    private static long retiredOn(ShardStatus status, Node node) {
        return status.retired().stream()
                .filter(retired -> retired.shard().on(node.name()) != null)
                .count();
    }

    /** Finds the shards with too few members, and those whose lost replica is still being fetched again. */
    private static List<Finding> tooFew(ShardStatus status) {
        List<Shard> shards = status.shards().stream()
                .filter(shard -> shard.isWhole() && members(shard) < status.replicas())
                .toList();
        if (shards.isEmpty()) {
            return List.of();
        }
        String remedy = shards.stream()
                .filter(shard -> jobOf(status, shard) == null)
                .findFirst()
                .map(shard -> addReplica(shard, target(status, shard)))
                .orElse(SEE_PROGRESS);
        return List.of(new Finding(
                "shard-replica",
                WARNING,
                null,
                have(shards) + " fewer than " + status.replicas() + " replicas.",
                remedy));
    }

    private static String addReplica(Shard shard, @Nullable String target) {
        return target == null
                ? "No node can take another replica, so add a node."
                : "Add a replica with 'varve shards move " + shard.id() + " --to " + target + "'.";
    }

    private static long members(Shard shard) {
        return shard.replicas().stream()
                .filter(replica -> !NO_MEMBER.contains(replica.state()))
                .count();
    }

    // ---- Users ----

    /**
     * A new leader of the root does not know which shards have confirmed the users to its predecessor.
     *
     * @param unconfirmed the shards that have not confirmed the users to the present leader of the root
     * @param lacks returns whether such a shard has a leader, or a change has failed because of that shard
     */
    static List<Finding> users(List<Integer> unconfirmed, Predicate<Integer> lacks) {
        return Stream.of(
                        usersLacking(unconfirmed.stream().filter(lacks).toList()),
                        usersUnknown(unconfirmed.stream().filter(lacks.negate()).toList()))
                .flatMap(List::stream)
                .toList();
    }

    private static List<Finding> usersLacking(List<Integer> lacking) {
        if (lacking.isEmpty()) {
            return List.of();
        }
        return List.of(new Finding(
                "shard-users",
                ERROR,
                null,
                FindingText.shards(lacking) + (lacking.size() == 1 ? " has" : " have")
                        + " not confirmed the last change of users, secrets, quotas or functions. A removed user or"
                        + " secret may still work there.",
                "Start the nodes of each shard, or repair their network to the leader of the cluster; 'varve shards"
                        + " list' shows them. A shard then gets the change by itself. To lock a user out before that,"
                        + " stop the nodes that are cut off."));
    }

    private static List<Finding> usersUnknown(List<Integer> unknown) {
        if (unknown.isEmpty()) {
            return List.of();
        }
        return List.of(new Finding(
                "shard-users-unchecked",
                NOTE,
                null,
                FindingText.shards(unknown)
                        + " cannot be asked for the last change of users without a leader. If that change"
                        + " succeeded, every shard has it.",
                "If it failed, a removed user or secret may still work on nodes that are cut off. Stop these nodes."));
    }

    // ---- Prepared rows ----

    /** @param oldest the oldest prepared row of each shard that a node leads */
    static List<Finding> prepared(String node, Map<Integer, PreparedKeys.Waiting> oldest) {
        Map<Integer, List<Integer>> byHome = new TreeMap<>();
        oldest.forEach((shard, row) -> {
            if (row.age().compareTo(PREPARED_WARNING) > 0) {
                byHome.computeIfAbsent(row.home(), _ -> new ArrayList<>()).add(shard);
            }
        });
        return byHome.entrySet().stream()
                .map(
                        each -> new Finding(
                                "shard-prepared",
                                ERROR,
                                node,
                                FindingText.shards(each.getValue()) + " on " + node
                                        + (each.getValue().size() == 1 ? " has" : " have")
                                        + " waited for more than " + FindingText.length(PREPARED_WARNING)
                                        + " for the outcome of a write from shard " + each.getKey()
                                        + ". Requests for the keys of that write fail.",
                                "Shard " + each.getKey() + " needs a leader that " + node
                                        + " can reach; 'varve shards list'"
                                        + " shows its nodes. Start them, or repair the network. The write then ends by itself."))
                .toList();
    }

    // ---- Jobs and the balancer ----

    private static List<Finding> jobs(ShardStatus status, Instant now) {
        return status.jobs().stream()
                .filter(job -> job.isRunning() && !job.started().plus(JOB_NOTE).isAfter(now))
                .map(job -> hasStoppedChild(status, job)
                        ? stoppedChild(status, job)
                        : job(job, Duration.between(job.started(), now)))
                .toList();
    }

    /** The child of a split has its keys from the step "link" on. */
    private static boolean hasStoppedChild(ShardStatus status, ShardJob job) {
        return job.step().equals("link")
                && status.shards().stream()
                        .noneMatch(shard -> Objects.equals(job.child(), shard.id())
                                && (shard.leader() != null || shard.starting()));
    }

    private static Finding stoppedChild(ShardStatus status, ShardJob job) {
        Shard child = status.shard(Objects.requireNonNullElse(job.child(), 0));
        ShardOutage outage = child == null ? null : new ShardOutage(child, job);
        return new Finding(
                "shard-no-leader",
                ERROR,
                null,
                "Job " + job.number() + " (" + job.kind() + ") has created shard " + job.child()
                        + ", which has no leader, so requests for its keys fail.",
                outage != null && outage.canElect()
                        ? outage.remedy()
                        : "An election takes a few seconds. If this persists, start the nodes that had "
                                + (job.shard() == 0 ? "the root" : "shard " + job.shard())
                                + ", and check their disks. If they are lost for good, run 'varve shards recover "
                                + job.child()
                                + " --from NODE'. If no node has a replica, start a"
                                + " lost node with its data, or " + ShardOutage.restoreAlone(job.child()));
    }

    private static Finding job(ShardJob job, Duration age) {
        String copied = Set.of("fetch", "copy").contains(job.step()) && job.totalBytes() > 0
                ? ", and has copied " + ByteSizes.show(job.doneBytes()) + " of " + ByteSizes.show(job.totalBytes())
                        + (job.partner() == null ? " to " + job.to() : " from shard " + job.partner())
                : "";
        String slow = "A slow copy may need a higher --catch-up-bytes-per-second on the leader of the shard.";
        return new Finding(
                "shard-job",
                age.compareTo(JOB_WARNING) < 0 ? NOTE : WARNING,
                null,
                "Job " + job.number() + " (" + job.kind() + (job.shard() == 0 ? "" : " of shard " + job.shard())
                        + ") has run for " + FindingText.length(age) + copied
                        + (job.note() == null ? "." : ": " + FindingText.stopped(job.note())),
                switch (job.kind()) {
                    case String kind
                    when kind.equals("split") && List.of("flush", "write").contains(job.step()) ->
                        "A split waits for long scripts, and for unfinished writes across shards. To give it up, run"
                                + " 'varve shards cancel " + job.number() + "'.";
                    case String kind
                    when kind.equals("merge")
                            && List.of("copy", "flush", "write").contains(job.step()) ->
                        (job.step().equals("copy")
                                        ? slow
                                        : "A merge waits for long scripts, and for unfinished writes across shards.")
                                + " To give up the merge, run 'varve shards cancel " + job.number() + "'.";
                    case "move" -> slow + " To give up the move, run 'varve shards cancel " + job.number() + "'.";
                    case "refill" ->
                        slow + " To use another node, run 'varve shards move " + job.shard() + " --from " + job.to()
                                + " --to NODE'.";
                    default ->
                        "This job cannot be cancelled. It goes on when the nodes of its shard run, and have free"
                                + " space; 'varve shards list' shows them.";
                });
    }

    private static List<Finding> obstacles(ShardStatus status) {
        ShardStatus.Balancer balancer = status.balancer();
        return Stream.ofNullable(balancer)
                .flatMap(present -> present.obstacles().stream())
                .filter(obstacle -> !obstacle.cause().equals(Obstacle.NO_MAJORITY)) // The shard has no leader.
                .map(ShardChecks::obstacle)
                .toList();
    }

    /** The first sentence of an obstacle is its cause, and the others are its remedy. */
    private static Finding obstacle(Obstacle obstacle) {
        String[] parts = obstacle.text().split("(?<=\\.) ", 2);
        boolean limit = Set.of(Obstacle.EMPTY_SHARDS, Obstacle.REPLICA_LIMIT).contains(obstacle.cause());
        return new Finding(
                limit ? "shard-limit" : "shard-balancer",
                obstacle.cause().equals(Obstacle.PAUSED)
                                || Set.of("merge", "load", "spread", "leaders").contains(obstacle.rule())
                        ? NOTE
                        : WARNING,
                obstacle.node(),
                FindingText.stopped(parts[0]),
                parts.length > 1 ? FindingText.stopped(parts[1]) : "See 'varve shards list'.");
    }

    // ---- Load ----

    /** A single shard on all nodes is left alone: it has the load of a cluster without shards. */
    private static List<Finding> busiest(ShardStatus status, List<TopLoad.Window> load) {
        Map<Integer, Double> rates = new TreeMap<>();
        double total = 0;
        for (TopLoad.Window window : load) {
            total += window.perSecond(window.total().requests());
            window.shards()
                    .forEach(shard -> rates.merge(
                            shard.id(), window.perSecond(shard.load().requests()), Double::sum));
        }
        Map.Entry<Integer, Double> most =
                rates.entrySet().stream().max(Map.Entry.comparingByValue()).orElse(null);
        if (most == null
                || most.getValue() < Math.max(LOAD_NOTE_PER_SECOND, LOAD_SHARE * total)
                || (status.shards().size() == 1 && status.nodes().size() <= status.replicas())) {
            return List.of();
        }
        int id = most.getKey();
        boolean divisible = load.stream()
                .flatMap(window -> window.shards().stream())
                .anyMatch(shard -> shard.id() == id && shard.middle() != null);
        return List.of(new Finding(
                "shard-load",
                most.getValue() < LOAD_WARNING_PER_SECOND || !divisible ? NOTE : WARNING,
                null,
                "Shard " + id + " gets " + Math.round(100 * Math.min(1, most.getValue() / total))
                        + "% of the load, with " + FindingText.count(Math.round(most.getValue()), "request")
                        + " a second.",
                divisible
                        ? "The balancer splits a shard that stays above 1,000 requests a second. Otherwise 'varve top"
                                + " --once' shows the middle of its load. Split there with 'varve shards split KEY',"
                                + " and move the new shard to other nodes with 'varve shards move'."
                        : "No split would divide this load: most of it goes to one key or kept prefix. 'varve top'"
                                + " shows the busiest keys and clients."));
    }
}
