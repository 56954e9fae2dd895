package dev.varve.replication.raft;

import com.alipay.sofa.jraft.JRaftServiceFactory;
import com.alipay.sofa.jraft.entity.codec.LogEntryCodecFactory;
import com.alipay.sofa.jraft.entity.codec.v2.LogEntryV2CodecFactory;
import com.alipay.sofa.jraft.option.NodeOptions;
import com.alipay.sofa.jraft.option.RaftOptions;
import com.alipay.sofa.jraft.storage.LogStorage;
import com.alipay.sofa.jraft.storage.RaftMetaStorage;
import com.alipay.sofa.jraft.storage.SnapshotStorage;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.replication.transport.TransportSource;
import dev.varve.storage.log.VoteFile;
import dev.varve.storage.manifest.ReplayStart;
import java.util.function.Supplier;

/**
 * The parts of one Raft node. The URIs that JRaft passes are ignored, since the parts belong to this node's store.
 *
 * @param transport sends calls to other nodes
 * @param log its log
 * @param vote its term and vote
 * @param checkpoint returns the checkpoint that is JRaft's last snapshot
 * @param onBehind called when the leader no longer has the entries that this node needs
 * @param heapBytes the memory budget of the node
 * @param memory the replica's part of it
 */
public record RaftParts(
        RaftTransport transport,
        VarveLogStorage log,
        VoteFile vote,
        Supplier<ReplayStart> checkpoint,
        Runnable onBehind,
        long heapBytes,
        EntryMemory.Part memory)
        implements JRaftServiceFactory, TransportSource {

    @Override
    public LogStorage createLogStorage(String uri, RaftOptions options) {
        log.onEntry(new MessagesInFlight(
                options.getMaxReplicatorInflightMsgs(), heapBytes, memory, options::setMaxReplicatorInflightMsgs)::saw);
        return log;
    }

    @Override
    public SnapshotStorage createSnapshotStorage(NodeOptions options) {
        return new CheckpointSnapshots(checkpoint, onBehind);
    }

    @Override
    public RaftMetaStorage createRaftMetaStorage(String uri, RaftOptions options) {
        return new VoteMetaStorage(vote);
    }

    /** JRaft's default. Our log does not use it. */
    @Override
    public LogEntryCodecFactory createLogEntryCodecFactory() {
        return LogEntryV2CodecFactory.getInstance();
    }
}
