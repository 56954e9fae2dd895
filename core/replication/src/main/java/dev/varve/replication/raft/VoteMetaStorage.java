package dev.varve.replication.raft;

import com.alipay.sofa.jraft.entity.EnumOutter.ErrorType;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.error.RaftException;
import com.alipay.sofa.jraft.option.RaftMetaStorageOptions;
import com.alipay.sofa.jraft.storage.RaftMetaStorage;
import dev.varve.storage.log.VoteFile;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores term and vote in the store's vote file. They are durable when a call returns. If a vote cannot be saved, it is
 * not given, and the node stops. JRaft calls this class under the lock of its node. The file belongs to the node's
 * owner, who closes it.
 */
final class VoteMetaStorage implements RaftMetaStorage {

    private static final Logger logger = LoggerFactory.getLogger(VoteMetaStorage.class);

    private final VoteFile file;
    private @Nullable VotingNode node;

    VoteMetaStorage(VoteFile file) {
        this.file = file;
    }

    @Override
    public boolean init(RaftMetaStorageOptions options) {
        node = (VotingNode) options.getNode();
        return true;
    }

    @Override
    public void shutdown() {}

    @Override
    public long getTerm() {
        return file.term();
    }

    @Override
    public PeerId getVotedFor() {
        String candidate = file.votedFor();
        PeerId peer = candidate == null ? PeerId.emptyPeer() : PeerId.parsePeer(candidate);
        if (peer == null) {
            throw new IllegalStateException("the vote file names an invalid candidate: " + candidate);
        }
        return peer;
    }

    @Override
    public boolean setTerm(long term) {
        return save(term, file.votedFor());
    }

    @Override
    public boolean setVotedFor(PeerId candidate) {
        return save(file.term(), name(candidate));
    }

    /**
     * Saves nothing if JRaft enters a term that {@link VotingNode} has just saved together with its vote.
     *
     * @throws IllegalStateException if a term without a vote cannot be saved. JRaft would ignore the result, and accept
     *     entries in that term. After a restart, an older leader could replace them
     */
    @Override
    public boolean setTermAndVotedFor(long term, PeerId candidate) {
        if (node != null && candidate.equals(node.getServerId())) {
            return node.voteForItself(() -> save(term, name(candidate)));
        }
        if (!candidate.isEmpty()) {
            return save(term, name(candidate));
        }
        if (term != file.term() && !save(term, null)) {
            throw new IllegalStateException("term " + term + " cannot be saved");
        }
        return true;
    }

    private static @Nullable String name(PeerId candidate) {
        return candidate.isEmpty() ? null : candidate.toString();
    }

    @SuppressWarnings("CatchingUnchecked") // After any error the vote was not saved and must not be given.
    private boolean save(long term, @Nullable String candidate) {
        try {
            file.save(term, candidate);
            return true;
        } catch (Throwable e) {
            logger.error("the vote in term {} cannot be saved; the node stops", term, e);
            report(e);
            return false;
        }
    }

    private void report(Throwable cause) {
        if (node != null) {
            RaftException error = new RaftException(ErrorType.ERROR_TYPE_META);
            error.getStatus().setError(RaftError.EIO, "the vote file cannot be written: %s", cause);
            node.onError(error);
        }
    }
}
