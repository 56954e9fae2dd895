package dev.varve.sharding.admin;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.NodeHost;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Rpc;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.catalogue.MapKeeper;
import dev.varve.sharding.catalogue.ShardMap;
import dev.varve.sharding.jobs.KnownShards;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.sharding.replicas.ShardParts;
import dev.varve.storage.StoreException;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.Epochs;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Asks all nodes what they know of a shard. Any of them may be the last one to know a split or merge. Thread-safe. */
final class DescriptorSearch {

    /** The answer has the descriptors of a shard, its ancestors, its children, and the shards of its merge. */
    static final Rpc<Integer, List<Descriptor>> CALL = Rpc.of(
            MessageIds.SHARD_DESCRIPTORS,
            Codec.ofFields(BodyWriter::i32, BodyReader::i32),
            Codec.ofFields(DescriptorSearch::write, DescriptorSearch::read).orFailure());

    private static final long ANSWER_MILLIS = 3000;

    private final ShardHost host;
    private final MapKeeper keeper;

    /** @param failures why some nodes have not answered */
    record Found(KnownShards known, Map<String, RuntimeException> failures) {}

    DescriptorSearch(ShardHost host, MapKeeper keeper) {
        this.host = host;
        this.keeper = keeper;
        host.nodeHost().serve(CALL, shard -> host.peers().tasks().startOnDisk(() -> own(shard)));
    }

    /** Waits for the answers. */
    Found ask(Collection<String> nodes, int shard) {
        Peers peers = host.peers();
        Peers.Answers<List<Descriptor>> answers = peers.all(nodes, NodeHost.NODE, CALL, shard, peers.in(ANSWER_MILLIS));
        List<Descriptor> seen =
                answers.values().values().stream().flatMap(List::stream).toList();
        return new Found(new KnownShards(keeper.catalogue(), seen), answers.failures());
    }

    private List<Descriptor> own(int shard) {
        ShardMap map = keeper.map();
        List<Descriptor> all = new ArrayList<>(map.descriptors());
        host.replicas().stream()
                .filter(replica -> ShardParts.view(replica).trouble() == null)
                .forEach(replica -> all.add(ShardParts.view(replica).descriptor()));
        host.replicas().forEach(replica -> inherited(replica, shard).ifPresent(all::add));
        List<Integer> line = new KnownShards(map.catalogue(), all).line(shard);
        return all.stream()
                .filter(each -> each.id() == shard
                        || line.contains(each.id())
                        || each.parent() == shard
                        || KnownShards.mergesIn(each).stream()
                                .anyMatch(merge -> merge.source() == shard || merge.merged() == shard))
                .distinct()
                .toList();
    }

    /** A younger shard has the descriptor of its split. The map forgets that when an older shard is recovered. */
    private Optional<Descriptor> inherited(ShardReplica replica, int shard) {
        StateMachine state = replica.store().state();
        try {
            return replica.shard() > shard && Epochs.of(state.appliedTerm()) >= host.epoch(shard)
                    ? Optional.ofNullable(Descriptor.storedIn(state, shard))
                    : Optional.empty();
        } catch (IOException | StoreException e) { // Such as a replica that has just been closed.
            return Optional.empty();
        }
    }

    private static BodyWriter write(BodyWriter out, List<Descriptor> descriptors) {
        out.i32(descriptors.size());
        descriptors.forEach(each -> out.longBytes(each.encode()));
        return out;
    }

    private static List<Descriptor> read(BodyReader in) {
        List<Descriptor> descriptors = new ArrayList<>();
        for (int left = in.i32(); left > 0; left--) {
            descriptors.add(Descriptor.decode(in.longBytes()));
        }
        return descriptors;
    }
}
