package dev.varve.shardserver.reads;

import dev.varve.replication.group.ForwardingTurns;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.service.Homes;
import dev.varve.sharding.Shards;
import dev.varve.sharding.catalogue.ShardMap;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** Finds the shards of commands by the latest map. Thread-safe. */
final class ShardHomes implements Homes {

    private final Shards shards;

    ShardHomes(Shards shards) {
        this.shards = shards;
    }

    @Override
    public boolean isSharded() {
        return true;
    }

    @Override
    public byte[] homeKey(Write write) {
        return write.command(Sender.SYSTEM).homeKey();
    }

    @Override
    public int shardOf(List<Operation> operations) {
        Command command = commandOf(operations);
        Descriptor home = shards.map().shardWith(command.homeKey()).descriptor();
        return command.liesIn(home) ? home.id() : SPANNING;
    }

    @Override
    public Set<Integer> shardsOf(List<Operation> operations) {
        ShardMap map = shards.map();
        Command command = commandOf(operations);
        Set<Integer> all = new HashSet<>();
        all.add(map.shardWith(command.homeKey()).id());
        command.keys().forEach(key -> all.add(map.shardWith(key).id()));
        command.ranges().forEach(range -> map.shardsIn(range).forEach(shard -> all.add(shard.id())));
        return all;
    }

    private static Command commandOf(List<Operation> operations) {
        Write write = new Write();
        operations.forEach(write::add);
        return write.command(Sender.SYSTEM);
    }

    @Override
    public boolean lacksLeader(int shard) {
        return shards.router().leader(shard) == null;
    }

    @Override
    public boolean hasRecentLeader(int shard) {
        return shards.router().hasRecentLeader(shard);
    }

    @Override
    public boolean maySpan(Write write) {
        if (write.size() > 1) {
            return true;
        }
        Command command = write.command(Sender.SYSTEM);
        byte[] home = command.homeKey();
        return !command.heldRanges().isEmpty()
                || command.sizeBytes() > ForwardingTurns.FREE_BYTES
                || command.keys().stream().anyMatch(key -> !Arrays.equals(key, home));
    }
}
