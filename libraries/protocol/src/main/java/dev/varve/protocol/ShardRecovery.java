package dev.varve.protocol;

import java.time.Instant;
import java.util.List;

/**
 * The recovery of a shard that has lost its majority: the answer of {@value Routes#SHARDS_RECOVER}.
 *
 * @param shard 0 for the root
 * @param from the node whose replica becomes the only voter
 * @param epoch counts the recoveries of the shard, with this one
 * @param lastEntry the cluster time of the last entry that this replica has. Later ones are lost
 * @param lost the nodes of the voters that do not run
 * @param recovered false if the recovery was only checked
 */
public record ShardRecovery(
        int shard, String from, int epoch, Instant lastEntry, List<String> lost, boolean recovered) {

    public String toJson() {
        return JsonWriter.line(json -> {
            json.number("shard", shard);
            json.text("from", from);
            json.number("epoch", epoch);
            json.time("lastEntry", lastEntry);
            json.texts("lost", lost);
            json.flag("recovered", recovered);
        });
    }

    /** Reads the answer of a server of any version. */
    public static ShardRecovery parse(String text) {
        JsonFields json = JsonFields.parse(text);
        return new ShardRecovery(
                (int) json.number("shard"),
                json.text("from"),
                (int) json.number("epoch"),
                json.time("lastEntry"),
                json.texts("lost"),
                json.flag("recovered"));
    }
}
