package dev.varve.redisserver.resp;

import dev.varve.protocol.ClusterStatus;
import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.redis.ReplyWriter;
import dev.varve.service.admin.ClusterAdmin;
import dev.varve.service.admin.Questions.Topic;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Answers as a Redis Sentinel would: the master is the leader, the other sentinels are the other members, and there are
 * no replicas. An answer that is out of date does no harm, because every member takes writes. A node that was removed
 * names a member, or none. Thread-safe.
 */
final class Sentinel {

    static final long LOOK_MILLIS = 100;

    /** Addresses change only when a node restarts, so they are asked for at every tenth look. */
    private static final int ASKING_LOOKS = 10;

    /** During an election a node names itself. After so many looks without a leader, it sends clients elsewhere. */
    private static final int ELECTION_LOOKS = 50;

    private static final List<String> HELP = List.of(
            "SENTINEL <subcommand> [<arg> ...]. Subcommands are:",
            "GET-MASTER-ADDR-BY-NAME <name>: the address of the leader.",
            "MASTERS, MASTER <name>: the state of the leader.",
            "SENTINELS <name>: the other members.",
            "REPLICAS <name>, SLAVES <name>: always none.",
            "MYID: the id of this node.");

    private record Address(String host, String port) {

        static Address of(String text) {
            int colon = text.lastIndexOf(':');
            return new Address(text.substring(0, colon).replaceAll("[\\[\\]]", ""), text.substring(colon + 1));
        }
    }

    private final String name;
    private final Address own;

    /** How {@link ClusterAdmin#leader} begins while this node leads. */
    private final String leaderPrefix;

    private final ClusterAdmin admin;
    private final Consumer<String> switched;

    /** The addresses of the other nodes, by their names. */
    private final Map<String, Address> addresses = new ConcurrentHashMap<>();

    /** The master of the last {@code +switch-master}. Written under the monitor. */
    private volatile Address master;

    private volatile int looksWithoutLeader;
    private int looks;
    private Address lastSeen;

    /**
     * Starts to tell the other nodes the address of this one.
     *
     * @param switched receives the message of {@code +switch-master}
     */
    Sentinel(String name, String address, ClusterAdmin admin, Consumer<String> switched) {
        this.name = name;
        this.own = Address.of(address);
        this.leaderPrefix = admin.status().node() + "=";
        this.admin = admin;
        this.switched = switched;
        this.master = own;
        this.lastSeen = own;
        byte[] answer = address.getBytes(StandardCharsets.UTF_8);
        admin.questions().answer(Topic.ADDRESS, question -> CompletableFuture.completedFuture(answer));
    }

    /**
     * Returns whether to close the connection in place of an error. After {@code -LOADING} from one sentinel, redis-rb
     * and Predis give up; after a lost connection, they ask the next one.
     */
    static boolean hangsUp(String command, String error) {
        return command.equals("sentinel") && error.startsWith(Errors.LOADING);
    }

    /** Follows the leader. Called by one thread, every {@value #LOOK_MILLIS} ms. */
    void look() {
        if (looks++ % ASKING_LOOKS == 0) {
            var _ = admin.questions()
                    .askOthers(Topic.ADDRESS, new byte[0])
                    .thenAccept(answers -> answers.forEach((node, address) ->
                            addresses.put(node, Address.of(new String(address, StandardCharsets.UTF_8)))));
        }
        String leader = admin.leader();
        boolean isLed = leader != null || admin.knowsShardLeader();
        looksWithoutLeader = isLed ? 0 : Math.min(looksWithoutLeader + 1, ELECTION_LOOKS);
        Address seen = leader == null ? own : addresses.getOrDefault(leader.substring(0, leader.indexOf('=')), own);
        if (!admin.isMember()) {
            String member = masterOf(admin.status());
            seen = member == null ? lastSeen : addresses.getOrDefault(member, lastSeen);
        }
        if (!seen.equals(lastSeen)) { // An answer may have replaced a dead leader already.
            lastSeen = announce(seen);
        }
    }

    /** Returns whether this node, or another one, names this node as the master. */
    boolean isMaster() {
        String leader = admin.leader();
        return leader == null || leader.startsWith(leaderPrefix) || master.equals(own);
    }

    /** Makes an address the master, and publishes that if it is a change. */
    private synchronized Address announce(Address address) {
        if (!address.equals(master)) {
            switched.accept(String.join(" ", name, master.host, master.port, address.host, address.port));
            master = address;
        }
        return address;
    }

    /** {@code SENTINEL subcommand [name]}. */
    Consumer<ReplyWriter> answer(Arguments arguments) {
        String subcommand = arguments.text(1).toUpperCase(Locale.ROOT);
        boolean known = arguments.size() > 2 && arguments.text(2).equals(name);
        ClusterStatus status = admin.status();
        String node = masterOf(status);
        if (subcommand.equals("GET-MASTER-ADDR-BY-NAME")) {
            Address now = node == null ? null : announce(addresses.getOrDefault(node, own));
            return now != null && known && !isCutOff()
                    ? ServerCommands.texts(List.of(now.host, now.port))
                    : ReplyWriter::nilArray;
        }
        if ((arguments.size() > 2 && !known) || (node == null && subcommand.equals("MASTER"))) {
            throw new CommandException("ERR No such master with that name");
        }
        return switch (subcommand) {
            case "MASTER" -> fields(master(status, Objects.requireNonNull(node)));
            case "MASTERS" -> list(node == null ? List.of() : List.of(master(status, node)));
            case "SENTINELS" -> list(sentinels(status));
            case "MYID" -> out -> out.bulk(id(status.node()));
            case "HELP" -> ServerCommands.texts(HELP);
            default -> list(List.of());
        };
    }

    /** Returns what {@code CLUSTER} shows. This node is the master if it does not know the leader's address. */
    Topology topology() {
        ClusterStatus status = admin.status();
        String master = masterOf(status);
        if (master == null) {
            throw new CommandException("CLUSTERDOWN This node is no member of its cluster; connect to another node");
        }
        var _ = announce(addresses.getOrDefault(master, own));
        boolean serves = master.equals(status.node()) || admin.isMember();
        Map<String, Topology.Node> nodes = new TreeMap<>(Map.of(status.node(), node(status.node(), own, serves)));
        for (ClusterStatus.Member member : status.members()) {
            Address address = addresses.get(member.name());
            if (address != null && (member.voter() || member.learner())) {
                nodes.putIfAbsent(
                        member.name(),
                        node(
                                member.name(),
                                address,
                                member.reachable() || member.name().equals(master)));
            }
        }
        Topology.Node first = nodes.remove(nodes.containsKey(master) ? master : status.node());
        return new Topology(
                Stream.concat(Stream.of(first), nodes.values().stream()).toList(),
                id(status.node()),
                id("shard " + name),
                status.term(),
                isCutOff());
    }

    private static Topology.Node node(String name, Address address, boolean reachable) {
        return new Topology.Node(id(name), address.host, Integer.parseInt(address.port), reachable);
    }

    /**
     * Returns the node to which clients should connect now. The status has no leader as soon as the leader's connection
     * is lost, before an election begins. A Celery worker tries only at that moment to return its prefetched jobs.
     * Returns null if this node is no member, and reaches none.
     */
    private @Nullable String masterOf(ClusterStatus status) {
        if (admin.isMember()) {
            return Objects.requireNonNullElse(status.leader(), status.node());
        }
        return status.members().stream()
                .filter(member -> (member.voter() || member.learner()) && member.reachable())
                .filter(member -> addresses.containsKey(member.name()))
                .max(Comparator.comparing(member -> "leader".equals(member.role())))
                .map(ClusterStatus.Member::name)
                .orElse(null);
    }

    private boolean isCutOff() {
        return looksWithoutLeader == ELECTION_LOOKS;
    }

    private Map<String, String> master(ClusterStatus status, String leader) {
        long voters =
                status.members().stream().filter(ClusterStatus.Member::voter).count();
        Address address = announce(addresses.getOrDefault(leader, own));
        Map<String, String> fields = instance(name, address, leader, isCutOff() ? "s_down,o_down,master" : "master");
        fields.put("role-reported", "master");
        fields.put("config-epoch", Long.toString(status.term()));
        fields.put("num-slaves", "0");
        fields.put("num-other-sentinels", Integer.toString(sentinels(status).size()));
        fields.put("quorum", Long.toString(voters / 2 + 1));
        // Clients read these numbers, which mean nothing here.
        Stream.of("info-refresh", "role-reported-time", "failover-timeout", "parallel-syncs")
                .forEach(field -> fields.put(field, "0"));
        return fields;
    }

    private List<Map<String, String>> sentinels(ClusterStatus status) {
        List<Map<String, String>> sentinels = new ArrayList<>();
        for (ClusterStatus.Member member : status.members()) {
            Address address = addresses.get(member.name());
            if (address != null && (member.voter() || member.learner())) {
                String flags = member.reachable() ? "sentinel" : "s_down,sentinel,disconnected";
                sentinels.add(instance(id(member.name()), address, member.name(), flags));
            }
        }
        return sentinels;
    }

    private static Map<String, String> instance(String name, Address address, String node, String flags) {
        Map<String, String> fields = new LinkedHashMap<>();
        fields.put("name", name);
        fields.put("ip", address.host);
        fields.put("port", address.port);
        fields.put("runid", id(node));
        fields.put("flags", flags);
        Stream.of(
                        "link-pending-commands",
                        "link-refcount",
                        "last-ping-sent",
                        "last-ok-ping-reply",
                        "last-ping-reply",
                        "down-after-milliseconds")
                .forEach(field -> fields.put(field, "0"));
        return fields;
    }

    /** Returns 40 hexadecimal digits that stand for a node, as clients expect them. */
    private static String id(String node) {
        String digits =
                UUID.nameUUIDFromBytes(node.getBytes(StandardCharsets.UTF_8)).toString();
        return digits.replace("-", "00");
    }

    private static Consumer<ReplyWriter> list(List<Map<String, String>> instances) {
        return out -> {
            out.array(instances.size());
            instances.forEach(instance -> fields(instance).accept(out));
        };
    }

    private static Consumer<ReplyWriter> fields(Map<String, String> fields) {
        return out -> {
            out.map(fields.size());
            fields.forEach((field, value) -> {
                out.bulk(field);
                out.bulk(value);
            });
        };
    }
}
