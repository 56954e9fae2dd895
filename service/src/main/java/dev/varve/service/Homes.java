package dev.varve.service;

import dev.varve.commands.Command;
import dev.varve.commands.Sender;
import dev.varve.commands.Write;
import dev.varve.commands.operations.Operation;
import dev.varve.commands.shards.Descriptor;
import dev.varve.replication.group.ForwardingTurns;
import dev.varve.sharding.Shards;
import dev.varve.sharding.catalogue.ShardMap;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Finds the shards of commands, so that a protocol can keep their order. A split may change any answer at once.
 * Thread-safe.
 */
public final class Homes {

    /** Stands for the shard of a command with keys in several shards. */
    public static final int SPANNING = -1;

    private static final byte[] FIRST_KEY = {};

    private final Shards shards;

    public Homes(Shards shards) {
        this.shards = shards;
    }

    public boolean isSharded() {
        return shards.isSharded();
    }

    /** Returns the key by which a write finds its shard. It has no bytes until the cluster is sharded. */
    public byte[] homeKey(Write write) {
        return isSharded() ? write.command(Sender.SYSTEM).homeKey() : FIRST_KEY;
    }

    /** Returns the shard that has all keys which some operations name, or {@link #SPANNING}. */
    public int shardOf(List<Operation> operations) {
        Command command = commandOf(operations);
        Descriptor home = shards.map().shardWith(command.homeKey()).descriptor();
        return command.liesIn(home) ? home.id() : SPANNING;
    }

    /** Returns the shards with the keys and ranges that some operations name. Without shards that is the root. */
    public Set<Integer> shardsOf(List<Operation> operations) {
        ShardMap map = shards.map();
        if (!map.isSharded()) {
            return Set.of(Descriptor.ROOT);
        }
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

    /** Returns whether this node knows no leader of a shard. It then begins to search for one. */
    public boolean lacksLeader(int shard) {
        return isSharded() && shards.router().leader(shard) == null;
    }

    /** Returns whether this node has lately heard from the leader of a shard. Otherwise it asks for the leader. */
    public boolean hasRecentLeader(int shard) {
        return !isSharded() || shards.router().hasRecentLeader(shard);
    }

    /** Asks for the leaders of some shards, unless this node has lately done so. */
    public void refreshLeaders(Set<Integer> all) {
        all.forEach(this::hasRecentLeader);
    }

    /** Returns whether a write spans shards, may do so after a split, or needs a turn. Others can overtake it. */
    public boolean maySpan(Write write) {
        if (!isSharded()) {
            return false;
        } else if (write.size() > 1) {
            return true;
        }
        Command command = write.command(Sender.SYSTEM);
        byte[] home = command.homeKey();
        return !command.heldRanges().isEmpty()
                || command.sizeBytes() > ForwardingTurns.FREE_BYTES
                || command.keys().stream().anyMatch(key -> !Arrays.equals(key, home));
    }
}
