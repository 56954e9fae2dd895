package dev.varve.replication.raft;

import dev.varve.replication.transport.TransportIdentity;
import java.util.List;

/**
 * The options of a member of a group.
 *
 * @param identity cluster and name of the node
 * @param founders ids of all members with which the group starts, if it starts with several; only used while the log is
 *     empty, since afterwards the log has the members
 * @param electionMillis time that a follower waits for its leader before it starts an election, 50 to 60,000. A shorter
 *     time means a shorter outage after a leader's death, but more false alarms when a machine or disk stalls. Default
 *     500
 * @param roundMillis time between two attempts to elect a leader, from 50 to {@code electionMillis}. Heartbeats and
 *     {@link ReadLease} derive from it, so all members need the same. Default 500
 * @param electionSpreadMillis largest random delay that is added, so that not all followers start an election at once.
 *     Default 100
 * @param logRetentionBytes approximate size of the log that is kept for disconnected followers and new members; those
 *     that need more get a checkpoint. The kept log takes disk space. 0 keeps everything, {@link #RETENTION_BY_DISK} is
 *     the default. While the disk is full, nothing is kept
 * @param logMemoryBytes memory for entries that are not applied or not on disk yet; beyond it, proposals and appends
 *     are refused for a while. Default 64 MiB
 */
public record ReplicaOptions(
        TransportIdentity identity,
        List<String> founders,
        int electionMillis,
        int roundMillis,
        int electionSpreadMillis,
        long logRetentionBytes,
        long logMemoryBytes) {

    /** Means 1 GiB, or an eighth of the disk if that is less. */
    public static final long RETENTION_BY_DISK = Long.MAX_VALUE;

    public ReplicaOptions {
        founders = List.copyOf(founders);
        if (electionMillis < 50 || electionMillis > 60_000) {
            throw new IllegalArgumentException(
                    "electionMillis is " + electionMillis + ", but must lie between 50 and 60000");
        }
        if (roundMillis < 50 || roundMillis > electionMillis) {
            throw new IllegalArgumentException(
                    "roundMillis is " + roundMillis + ", but must lie between 50 and " + electionMillis);
        }
        if (electionSpreadMillis < 1 || logRetentionBytes < 0 || logMemoryBytes < 1 << 20) {
            throw new IllegalArgumentException("electionSpreadMillis must be at least 1, logRetentionBytes at least 0,"
                    + " logMemoryBytes at least 1 MiB");
        }
    }

    /** Returns options with the defaults that are documented at the parameters. */
    public static ReplicaOptions of(TransportIdentity identity, List<String> founders) {
        return new ReplicaOptions(identity, founders, 500, 500, 100, RETENTION_BY_DISK, 64L << 20);
    }
}
