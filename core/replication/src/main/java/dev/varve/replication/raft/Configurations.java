package dev.varve.replication.raft;

import com.alipay.sofa.jraft.conf.Configuration;
import com.alipay.sofa.jraft.conf.ConfigurationEntry;
import com.alipay.sofa.jraft.entity.LogEntry;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.entity.RaftOutter.SnapshotMeta;
import dev.varve.storage.files.Founding;
import dev.varve.storage.format.RaftConfiguration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Converts the members of a group between JRaft and our log. For "none" JRaft uses null, and our log an empty list. */
final class Configurations {

    private Configurations() {}

    /** Returns the members in a configuration entry of JRaft. */
    static RaftConfiguration of(LogEntry entry) {
        return new RaftConfiguration(
                names(entry.getPeers()),
                names(entry.getOldPeers()),
                names(entry.getLearners()),
                names(entry.getOldLearners()));
    }

    /** Returns the members in the metadata of a snapshot. */
    static RaftConfiguration of(SnapshotMeta meta) {
        return new RaftConfiguration(
                meta.getPeersList(), meta.getOldPeersList(), meta.getLearnersList(), meta.getOldLearnersList());
    }

    /** Returns the members in a configuration of JRaft. */
    static RaftConfiguration of(Configuration members) {
        return new RaftConfiguration(names(members.listPeers()), List.of(), names(members.listLearners()), List.of());
    }

    private static List<String> names(@Nullable List<PeerId> peers) {
        return peers == null ? List.of() : peers.stream().map(PeerId::toString).toList();
    }

    /** Sets the members of a configuration entry of JRaft. */
    static void set(LogEntry entry, RaftConfiguration configuration) {
        entry.setPeers(peers(configuration.voters()));
        entry.setLearners(peers(configuration.learners()));
        if (!configuration.oldVoters().isEmpty()) {
            entry.setOldPeers(peers(configuration.oldVoters()));
            entry.setOldLearners(peers(configuration.oldLearners()));
        }
    }

    private static List<PeerId> peers(List<String> names) {
        return names.stream().map(Configurations::peer).toList();
    }

    /**
     * Converts a member's name. A single node that became a cluster once had a name without a number, which stays in
     * its log.
     */
    private static PeerId peer(String name) {
        PeerId peer = name.indexOf(Founding.SEPARATOR) < 0 ? new PeerId(name, 0) : PeerId.parsePeer(name);
        if (peer == null) {
            throw new IllegalArgumentException("a configuration names an invalid member: " + name);
        }
        return peer;
    }

    /** Returns JRaft's record of a configuration entry. */
    static ConfigurationEntry entry(LogEntry entry) {
        List<PeerId> old = entry.getOldPeers();
        return new ConfigurationEntry(
                entry.getId(),
                new Configuration(entry.getPeers(), orEmpty(entry.getLearners())),
                old == null ? new Configuration() : new Configuration(old, orEmpty(entry.getOldLearners())));
    }

    private static List<PeerId> orEmpty(@Nullable List<PeerId> peers) {
        return peers == null ? List.of() : peers;
    }

    private static List<String> normal(List<String> names) {
        return names.stream().map(name -> peer(name).toString()).toList();
    }

    /** Returns the metadata of a snapshot after the entry with this index and term. */
    static SnapshotMeta snapshotMeta(RaftConfiguration configuration, long index, long term) {
        return SnapshotMeta.newBuilder()
                .setLastIncludedIndex(index)
                .setLastIncludedTerm(term)
                .addAllPeers(normal(configuration.voters()))
                .addAllOldPeers(normal(configuration.oldVoters()))
                .addAllLearners(normal(configuration.learners()))
                .addAllOldLearners(normal(configuration.oldLearners()))
                .build();
    }
}
