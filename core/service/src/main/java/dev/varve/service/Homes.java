package dev.varve.service;

import dev.varve.sequencer.Write;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.shards.Descriptor;
import java.util.List;
import java.util.Set;

/**
 * Finds the ranges of commands, so that a protocol can keep their order. A split may change any answer at once. The
 * default methods are those of one range. Thread-safe.
 */
public interface Homes {

    /** Stands for the range of a command with keys in several ones. */
    int SPANNING = -1;

    /** The root has all keys. */
    Homes ROOT = new Homes() {
        private static final byte[] FIRST_KEY = {};

        @Override
        public byte[] homeKey(Write write) {
            return FIRST_KEY;
        }
    };

    /** Returns a key by which a write finds its range. */
    byte[] homeKey(Write write);

    default boolean isSharded() {
        return false;
    }

    /** Returns the range that has all keys which some operations name, or {@link #SPANNING}. */
    default int shardOf(List<Operation> operations) {
        return Descriptor.ROOT;
    }

    /** Returns the ranges with the keys that some operations name. */
    default Set<Integer> shardsOf(List<Operation> operations) {
        return Set.of(Descriptor.ROOT);
    }

    /** Returns whether this node knows no leader of a shard. It then begins to search for one. */
    default boolean lacksLeader(int shard) {
        return false;
    }

    /** Returns whether this node has lately heard from the leader of a shard. Otherwise it asks for the leader. */
    default boolean hasRecentLeader(int shard) {
        return true;
    }

    /** Asks for the leaders of some shards, unless this node has lately done so. */
    default void refreshLeaders(Set<Integer> all) {
        all.forEach(this::hasRecentLeader);
    }

    /** Returns whether a write spans ranges, may do so after a split, or needs a turn. Others can overtake it. */
    default boolean maySpan(Write write) {
        return false;
    }
}
