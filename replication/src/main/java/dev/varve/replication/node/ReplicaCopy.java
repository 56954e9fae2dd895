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
 * The outcome of an attempt to make the {@link SavedCopy} of a replica. A failure stops no recovery, since a full or
 * damaged disk would then keep a shard down.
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
     * See {@link ReplicaRecoveries#saveCopy}.
     *
     * @param replica may be closed; null if the store has not been opened
     * @param writes false to only check that the copy fits
     */
    static @Nullable ReplicaCopy of(NodeParts node, int shard, @Nullable ReplicatedStore replica, boolean writes) {
        SavedCopy.End end = replica == null ? null : end(replica.store().state());
        String name = shard == 0 ? "the root" : "shard " + shard;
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

    private static SavedCopy.End end(StateMachine state) {
        LogState log = state.log().state();
        return new SavedCopy.End(Math.max(log.lastTerm(), state.lastCheckpoint().appliedTerm()), log.lastIndex());
    }
}
