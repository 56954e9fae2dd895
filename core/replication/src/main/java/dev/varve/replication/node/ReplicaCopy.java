package dev.varve.replication.node;

import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.files.SavedCopy;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.log.LogState;
import java.io.IOException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The outcome of an attempt to make the {@link SavedCopy} of a replica. After a failure, the replica is neither changed
 * nor deleted.
 *
 * @param path the directory on that node; null after a failure
 * @param trouble why there is no copy, or null
 */
public record ReplicaCopy(
        int shard,
        String node,
        @Nullable String path,
        long sizeBytes,
        long roomBytes,
        @Nullable String trouble) {

    private static final Logger logger = LoggerFactory.getLogger(ReplicaCopy.class);

    public static ReplicaCopy failed(int shard, String node, String trouble) {
        return new ReplicaCopy(shard, node, null, 0, 0, trouble);
    }

    /**
     * Saves a copy of a replica with its whole log, unless that copy exists. Returns null if the replica is empty.
     *
     * @param replica may be closed; null if the store has not been opened
     * @param writes false to only check that the copy fits
     */
    public static @Nullable ReplicaCopy of(
            NodeParts node, int shard, @Nullable ReplicatedStore replica, boolean writes) {
        SavedCopy.End end = end(replica);
        String name = name(shard);
        try {
            SavedCopy copy =
                    end != null && end.index() == 0 ? null : node.directories().save(shard, end, writes);
            if (copy == null) {
                return null;
            }
            String path = copy.path().toAbsolutePath().normalize().toString();
            if (writes && copy.sizeBytes() > 0) {
                logger.info("saved a copy of {} from before its recovery in {}", name, path);
            }
            return new ReplicaCopy(shard, node.options().node(), path, copy.sizeBytes(), copy.roomBytes(), null);
        } catch (IOException e) {
            String trouble = IoErrors.isDiskFull(e) ? "its disk is full" : IoErrors.describe(e);
            if (writes) {
                logger.warn("this node cannot keep a copy of {} from before its recovery: {}", name, trouble);
            }
            return failed(shard, node.options().node(), trouble);
        }
    }

    /** Saves the copy, and throws if that fails. */
    public static void require(NodeParts node, int shard, @Nullable ReplicatedStore replica) throws IOException {
        ReplicaCopy copy = of(node, shard, replica, true);
        if (copy != null && copy.trouble != null) {
            throw new IOException(copy.describeFailure());
        }
    }

    /** Says which copy is missing, and why. */
    public String describeFailure() {
        return "node '" + node + "' cannot keep a copy of " + name(shard) + ": " + trouble;
    }

    private static String name(int shard) {
        return shard == 0 ? "the root" : "shard " + shard;
    }

    public static SavedCopy.@Nullable End end(@Nullable ReplicatedStore replica) {
        if (replica == null) {
            return null;
        }
        StateMachine state = replica.store().state();
        LogState log = state.log().state();
        return new SavedCopy.End(Math.max(log.lastTerm(), state.lastCheckpoint().appliedTerm()), log.lastIndex());
    }
}
