package dev.varve.sharding.protocol;

import dev.varve.sequencer.shards.AttemptId;

/**
 * A scan with its sender. It may hold no lock, so its shard checks for each page that the sender has the shard's users.
 *
 * @param usersRevision the revision of the root on the sender's node when the attempt began. It counts only for a read,
 *     since the home of a write checks the rights again when users change
 */
public record CheckedScan(AttemptId attempt, long usersRevision, ShardRequest.Scan scan) {

    public CheckedScan {
        scan = new ShardRequest.Scan(scan.tenant(), scan.range(), scan.descending(), scan.itemsMax(), attempt);
    }
}
