package dev.varve.sharding.jobs;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.replication.messages.MessageIds;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Intake;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.replicas.ReplicaReport;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** A catalogue and the reports of the nodes a to e, for tests of the pure decisions. */
final class Scene {

    static final List<String> NODES = List.of("a", "b", "c", "d", "e");
    static final List<String> ALL = List.of("a:1", "b:1", "c:1", "d:1", "e:1");
    static final List<String> THREE = ALL.subList(0, 3);
    static final Descriptor ROOT = Descriptor.UNSHARDED.split(null, 1, ALL);
    static final Descriptor FIRST = child(ROOT);
    static final long SIZE_BYTES = 100 << 20;

    Catalogue catalogue = Catalogue.EMPTY;
    long nowMicros = 1;
    int replicaLimit = 8;
    long roomBytes = 1 << 30;

    /** 0 stands for twice the room. */
    long diskBytes;

    final Map<String, String> zones = new HashMap<>();
    final Map<Integer, Long> ownBytes = new HashMap<>();
    final Set<String> silent = new HashSet<>();

    /** The nodes that are no members of the root. */
    final Set<String> outsiders = new HashSet<>();

    private final Map<String, Map<Integer, Fake>> replicas = new HashMap<>();

    /** A replica whose report a test can change. */
    static final class Fake {
        String member = "";
        ReplicaReport.State state = ReplicaReport.State.RUNNING;
        List<String> voters = List.of();
        List<String> learners = List.of();

        @Nullable
        Descriptor descriptor;

        @Nullable
        Intake intake;

        long term = 2;
        long fetchedBytes;
        boolean leads;
        boolean joint;
        boolean halted;
        boolean upToDate = true;
    }

    static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    static Descriptor child(Descriptor parent) {
        return parent.first(parent.children().getLast());
    }

    static Scene unsharded() {
        Scene scene = new Scene();
        scene.group(Descriptor.UNSHARDED, ALL);
        return scene;
    }

    /** Returns a cluster whose only shard is on a, b and c. */
    static Scene sharded() {
        Scene scene = new Scene();
        scene.group(ROOT, ALL);
        scene.group(FIRST, THREE);
        scene.write(new Catalogue.Replicas(3), new Catalogue.Listed(FIRST, THREE));
        return scene;
    }

    /** Gives each voter a replica. The first one leads. */
    void group(Descriptor shard, List<String> voters) {
        for (String member : voters) {
            Fake replica = add(member, shard.id());
            replica.voters = voters;
            replica.descriptor = shard;
            replica.leads = member.equals(voters.getFirst());
        }
    }

    Fake add(String member, int shard) {
        Fake replica = new Fake();
        replica.member = member;
        on(MessageIds.node(member)).put(shard, replica);
        return replica;
    }

    Map<Integer, Fake> on(String node) {
        return replicas.computeIfAbsent(node, _ -> new TreeMap<>());
    }

    Fake replica(String node, int shard) {
        return Objects.requireNonNull(on(node).get(shard));
    }

    void write(Catalogue.Change... changes) {
        catalogue = catalogue.with(List.of(changes));
    }

    /** Makes a request, and writes its rows. */
    void request(Request.Wish wish) {
        catalogue = catalogue.with(check(wish).changes());
    }

    RequestCheck check(Request.Wish wish) {
        Request request = new Request(1, false, Sender.SYSTEM, wish);
        return new RequestCheck(Request.decode(request.encode()), catalogue, picture());
    }

    Picture picture() {
        Map<String, NodeReport> reports = new HashMap<>();
        for (String node : NODES) {
            Map<Integer, NodeReport.Replica> reported = new TreeMap<>();
            on(node).forEach((shard, fake) -> reported.put(
                    shard,
                    new NodeReport.Replica(
                            node, report(shard, fake), fake.descriptor, fake.leads, fake.halted, fake.intake)));
            NodeReport report = new NodeReport(
                    replicaLimit,
                    replicaLimit * 3 / 4,
                    roomBytes,
                    reported,
                    Map.of(1L, "w"),
                    new NodeReport.Machine(
                            zones.getOrDefault(node, ""), diskBytes == 0 ? 2 * roomBytes : diskBytes, roomBytes),
                    ownBytes,
                    BalancerReport.NONE);
            if (!silent.contains(node)) {
                reports.put(node, NodeReport.decode(node, report.encode()));
            }
        }
        return new Picture(
                NODES.stream().filter(node -> !outsiders.contains(node)).toList(), reports, nowMicros);
    }

    private static ReplicaReport report(int shard, Fake fake) {
        return new ReplicaReport(
                shard,
                fake.member,
                fake.state,
                null,
                fake.term,
                fake.voters,
                fake.learners,
                fake.joint,
                10,
                fake.upToDate ? 10 : 4,
                fake.upToDate,
                SIZE_BYTES,
                SIZE_BYTES,
                0,
                fake.fetchedBytes,
                fake.state == ReplicaReport.State.FETCHING ? SIZE_BYTES : 0,
                "");
    }

    /** Returns the orders of an action as their nodes get them; none unless it sends some. */
    static List<Order> orders(@Nullable Action action) {
        return action instanceof Action.Send send
                ? send.orders().stream()
                        .map(order -> Order.decode(order.node(), order.encode()))
                        .toList()
                : List.of();
    }

    /** Writes the rows of an action, as if all its orders had succeeded. */
    void succeed(@Nullable Action action) {
        switch (action) {
            case Action.Send send -> succeed(send.then());
            case Action.Write write -> catalogue = catalogue.with(write.changes());
            case null, default -> {}
        }
    }
}
