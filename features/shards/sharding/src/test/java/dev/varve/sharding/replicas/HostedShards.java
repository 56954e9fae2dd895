package dev.varve.sharding.replicas;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.messages.Commands;
import dev.varve.replication.node.InProcessCluster;
import dev.varve.replication.node.ShardReplica;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.storage.Durability;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.SplitMark;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Splits the groups of an {@link InProcessCluster} and uses their replicas, without a catalogue or a router. */
final class HostedShards {

    private static final long PATIENCE_SECONDS = 20;

    private final InProcessCluster cluster;
    private final Map<Integer, Descriptor> descriptors = new HashMap<>(Map.of(0, Descriptor.UNSHARDED));

    HostedShards(InProcessCluster cluster) {
        this.cluster = cluster;
    }

    /** Starts a cluster whose nodes run shards. */
    static InProcessCluster cluster() throws Exception {
        return InProcessCluster.with(ShardHost::install);
    }

    /** Like {@link #cluster}, with leaders that outlast short stalls of the machine. */
    static InProcessCluster calmCluster() throws Exception {
        return InProcessCluster.calmWith(InProcessCluster.RETENTION_BYTES, ShardHost::install);
    }

    static long soon() {
        return System.nanoTime() + TimeUnit.SECONDS.toNanos(PATIENCE_SECONDS);
    }

    /** Waits for the callback of an operation. */
    static <T extends @Nullable Object> T result(Consumer<Consumer<T>> operation) {
        CompletableFuture<T> ended = new CompletableFuture<>();
        operation.accept(ended::complete);
        return ended.orTimeout(2 * PATIENCE_SECONDS, TimeUnit.SECONDS).join();
    }

    /** Waits for an operation, and returns why it has failed, or null. */
    static @Nullable StoreException failure(Consumer<Consumer<@Nullable StoreException>> operation) {
        return HostedShards.<@Nullable StoreException>result(operation);
    }

    ShardHost host(String node) {
        return ShardHost.of(cluster.node(node));
    }

    /** Waits until a node runs a replica. */
    ShardReplica replica(String node, int shard) {
        InProcessCluster.until(node + " runs shard " + shard, () -> host(node).replica(shard) != null);
        return Objects.requireNonNull(host(node).replica(shard));
    }

    ReplicaReport report(String node, int shard) {
        return Objects.requireNonNull(host(node).report(shard));
    }

    void awaitUpToDate(String node, int shard) {
        InProcessCluster.until(node + " is up to date in shard " + shard, () -> {
            ReplicaReport report = host(node).report(shard);
            return report != null && report.upToDate();
        });
    }

    /** Returns the leader of a group, as a node with a replica knows it. */
    String leader(String node, int shard) {
        String[] found = new String[1];
        InProcessCluster.until(
                "shard " + shard + " has a leader",
                () -> (found[0] = replica(node, shard).leader()) != null);
        return found[0];
    }

    /** Splits the root into shard 1, and waits until all nodes have it. */
    void enable() {
        split(0, null, 1);
        InProcessCluster.NAMES.forEach(node -> awaitUpToDate(node, 1));
    }

    /** Writes a split on the leader of the parent. */
    void split(int parent, @Nullable String key, int child) {
        String leader = leader("n1", parent);
        List<String> members = report(leader, parent).voters();
        Descriptor kept =
                Objects.requireNonNull(descriptors.get(parent)).split(key == null ? null : bytes(key), child, members);
        Descriptor first = kept.first(kept.children().getLast());
        descriptors.put(parent, kept);
        descriptors.put(child, first);
        Command split = Command.changeUsers(
                frames -> new SplitMark(child, null)
                        .addTo(frames.add(
                                        FrameKind.PUT,
                                        frames.frames() == 0,
                                        Frames.SYSTEM,
                                        Descriptor.key(parent),
                                        kept.encode())
                                .add(FrameKind.PUT, false, Frames.SYSTEM, Descriptor.key(child), first.encode())),
                Sender.SYSTEM);
        assertThat(submit(leader, parent, split)).isInstanceOf(Outcome.Committed.class);
    }

    Outcome submit(String node, int shard, Command command) {
        return HostedShards.<Outcome>result(
                done -> replica(node, shard).submit(command, Durability.MAJORITY, soon(), done));
    }

    /** Puts a key with itself as the value, and returns the revision. */
    long put(String node, int shard, String key) {
        Outcome outcome = submit(node, shard, Commands.put(bytes(key), bytes(key)));
        assertThat(outcome).isInstanceOf(Outcome.Committed.class);
        return ((Outcome.Committed) outcome).revision();
    }

    /** Returns whether a linearizable read finds a key. */
    boolean has(String node, int shard, String key) {
        ShardReplica replica = replica(node, shard);
        assertThat(failure(done -> replica.awaitCurrent(Consistency.LINEARIZABLE, soon(), done)))
                .isNull();
        return replica.store().get(bytes(key)) != null;
    }

    /** Repeats an order at the leader, as a job would. */
    void changeMembers(String via, int shard, List<String> expected, List<String> wanted) {
        InProcessCluster.until("the voters are " + wanted, () -> {
            ShardReplica leader = replica(leader(via, shard), shard);
            StoreException failure = failure(done -> leader.changeMembers(expected, wanted, done));
            if (failure != null && failure.kind() == StoreException.Kind.INVALID_ARGUMENT) {
                throw failure;
            }
            return failure == null;
        });
    }

    static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }
}
