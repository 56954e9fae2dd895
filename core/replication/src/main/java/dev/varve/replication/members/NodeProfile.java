package dev.varve.replication.members;

import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.NodeLimits;
import dev.varve.sequencer.operations.ValueLimits;
import dev.varve.storage.Store;
import dev.varve.storage.format.ClusterLevel;
import java.time.Instant;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * What the operator has given a node, and what the node therefore reports in its status.
 *
 * @param maxLevel the highest {@link ClusterLevel} to which this node lets its cluster rise. A level that this version
 *     does not know counts as the highest one that it knows
 * @param certificates returns the certificates in use, which change when they are renewed; called on any thread
 * @param decoder reads the operations of higher modules that other nodes forward
 * @param observer learns of elections and of deletes of ranges
 * @param limits the limits for values; null for those of the store's options
 */
public record NodeProfile(
        int maxLevel,
        Supplier<List<Certificate>> certificates,
        EncodedOperation.Decoder decoder,
        NodeObserver observer,
        @Nullable ValueLimits limits) {

    /** No limit of the level, and no certificate. */
    public static final NodeProfile DEFAULT =
            new NodeProfile(ClusterLevel.HIGHEST, List::of, EncodedOperation.Decoder.NONE);

    /**
     * A certificate in use.
     *
     * @param port {@code http} for the ports for clients, or {@code raft}
     * @param expires when it expires, or one above it in its chain if that expires first
     */
    public record Certificate(String port, Instant expires) {}

    public NodeProfile {
        maxLevel = Math.min(maxLevel, ClusterLevel.HIGHEST);
    }

    /** Creates a profile without an observer. */
    public NodeProfile(int maxLevel, Supplier<List<Certificate>> certificates, EncodedOperation.Decoder decoder) {
        this(maxLevel, certificates, decoder, NodeObserver.NONE, null);
    }

    /** Gives the limits for values to a store that was just opened, and to its node. */
    public void defineLimits(Store store) {
        if (limits != null) {
            NodeLimits.of(store).define(limits);
            store.writer().limitValues(limits.valueBytesMax(), limits.stringBytesMax());
        }
    }

    /** Returns whether {@link #maxLevel} forbids a level that this version can read. */
    public boolean limitsLevel() {
        return maxLevel < ClusterLevel.HIGHEST;
    }
}
