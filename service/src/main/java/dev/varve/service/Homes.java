package dev.varve.service;

import dev.varve.commands.Command;
import dev.varve.commands.Sender;
import dev.varve.commands.Write;
import dev.varve.commands.operations.Operation;
import dev.varve.commands.shards.Descriptor;
import dev.varve.sharding.Shards;
import java.util.Arrays;
import java.util.List;

/**
 * Finds the shards of commands, so that a protocol can keep their order. A split may change any answer at once.
 * Thread-safe.
 */
public final class Homes {

    /** Stands for the shard of a command with keys in several shards. */
    public static final int SPANNING = -1;

    /**
     * An answered write.
     *
     * @param home the key by which it has found its shard
     */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    public record Written(byte[] home, long revision) {}

    private static final byte[] FIRST_KEY = {};

    private final Shards shards;

    Homes(Shards shards) {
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
        Write write = new Write();
        operations.forEach(write::add);
        Command command = write.command(Sender.SYSTEM);
        Descriptor home = shards.map().shardWith(command.homeKey()).descriptor();
        return command.liesIn(home) ? home.id() : SPANNING;
    }

    /** Returns whether a write spans shards, or may do so after a split. Other writes can then overtake it. */
    public boolean maySpan(Write write) {
        if (!isSharded()) {
            return false;
        } else if (write.size() > 1) {
            return true;
        }
        Command command = write.command(Sender.SYSTEM);
        byte[] home = command.homeKey();
        return !command.ranges().isEmpty() || command.keys().stream().anyMatch(key -> !Arrays.equals(key, home));
    }

    /** Returns how many replicas, besides the first one, certainly have an answered write of a sharded cluster. */
    public int majorityOthers(Written write) {
        return shards.router().majorityOthers(write.home);
    }
}
