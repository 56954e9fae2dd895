package dev.varve.sharding.admin;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.NodeHost;
import dev.varve.replication.node.ReplicaCopy;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Deadline;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Rpc;
import dev.varve.sharding.catalogue.MapKeeper;
import dev.varve.sharding.jobs.RequestCheck;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.storage.StoreException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/** Asks the running nodes of a group to save copies of their replicas, before a recovery changes any. Thread-safe. */
final class CopyRequests {

    /** @param writes false to only check that the copy fits */
    record Save(int shard, boolean writes) {}

    static final Rpc<Save, Optional<ReplicaCopy>> CALL = Rpc.of(
            MessageIds.SHARD_SAVE,
            Codec.<Save>ofFields(
                    (out, save) -> out.i32(save.shard).flag(save.writes), in -> new Save(in.i32(), in.flag())),
            Codec.ofFields(CopyRequests::write, CopyRequests::read).orFailure());

    private final ShardHost host;
    private final MapKeeper keeper;

    CopyRequests(ShardHost host, MapKeeper keeper) {
        this.host = host;
        this.keeper = keeper;
        host.nodeHost().serve(CALL, save -> host.peers().tasks().startOnDisk(() -> answer(save)));
    }

    private Optional<ReplicaCopy> answer(Save save) {
        return Optional.ofNullable(
                save.writes
                        ? host.recoveries().saveCopy(save.shard)
                        : host.recoveries().planCopy(save.shard));
    }

    /**
     * Returns the copies in the order of their nodes. Leaves half of the time to the recovery. A node that does not
     * answer is listed as a failure; it saves its replica when it learns of the recovery.
     *
     * @param known nodes that are asked even if the catalogue does not name them
     * @throws StoreException if a node answers that it cannot keep a copy
     */
    List<ReplicaCopy> ask(int shard, Set<String> known, boolean writes, Deadline deadline) {
        Set<String> nodes = new TreeSet<>(keeper.map().nodes(shard));
        List<String> reachable = host.nodeHost().members().reachable();
        nodes.removeIf(node -> !node.equals(host.node()) && !reachable.contains(node));
        nodes.addAll(known);
        return askOnly(shard, nodes, writes, deadline);
    }

    /** Like {@link #ask}, but for exactly these nodes. */
    List<ReplicaCopy> askOnly(int shard, Set<String> nodes, boolean writes, Deadline deadline) {
        Peers.Answers<Optional<ReplicaCopy>> answers = host.peers()
                .all(nodes, NodeHost.NODE, CALL, new Save(shard, writes), deadline.minus(deadline.leftMillis() / 2));
        Map<String, ReplicaCopy> copies = new TreeMap<>();
        answers.values().forEach((node, answer) -> answer.ifPresent(copy -> copies.put(node, copy)));
        for (ReplicaCopy copy : copies.values()) {
            if (copy.trouble() != null) {
                throw RequestCheck.invalid(
                        copy.describeFailure(),
                        "Free some space on that node, or repair its disk. If the recovery does not need its replica,"
                                + " you can also stop the node");
            }
        }
        answers.failures()
                .forEach((node, failure) -> copies.put(
                        node, ReplicaCopy.failed(shard, node, "the request has failed: " + failure.getMessage())));
        return List.copyOf(copies.values());
    }

    private static BodyWriter write(BodyWriter out, Optional<ReplicaCopy> answer) {
        return answer.map(copy -> out.flag(true)
                        .i32(copy.shard())
                        .text(copy.node())
                        .optionalText(copy.path())
                        .i64(copy.sizeBytes())
                        .i64(copy.roomBytes())
                        .optionalText(copy.trouble()))
                .orElseGet(() -> out.flag(false));
    }

    private static Optional<ReplicaCopy> read(BodyReader in) {
        return in.flag()
                ? Optional.of(
                        new ReplicaCopy(in.i32(), in.text(), in.optionalText(), in.i64(), in.i64(), in.optionalText()))
                : Optional.empty();
    }
}
