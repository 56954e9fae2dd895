package dev.varve.cli.shards;

import dev.varve.cli.Printable;
import dev.varve.protocol.ShardRestore;
import dev.varve.protocol.ShardRestoreAnswer;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;

/** The words for the recovery of a shard that has no usable replica. */
final class RestoreWords {

    private RestoreWords() {}

    /**
     * Returns the lines that precede the question.
     *
     * @param donors names the replicas of older shards that have keys of the range; empty if there are none
     */
    static List<String> warnings(ShardRestoreAnswer answer, String donors) {
        ShardRestore plan = answer.restore();
        String shard = "shard " + plan.shard();
        Instant last = plan.lastEntry();
        List<String> lines = new ArrayList<>();
        if (plan.mergedInto() != null) {
            lines.add("Shard " + plan.shard() + " has been merged into shard " + plan.mergedInto()
                    + ", which has its keys. It is only removed.");
            lines.add("Warning: a write across shards from just before the merge can be left half done.");
        } else if (last == null) {
            lines.add("Warning: all keys of " + shard + " are lost. Writes across shards keep their other parts, and"
                    + " are left half done.");
        } else {
            lines.add("The archive of shard " + plan.archiveOf() + " on node " + node(plan) + " ends at "
                    + last.truncatedTo(ChronoUnit.SECONDS) + ".");
            lines.add("Warning: later writes are lost, also acknowledged ones.");
            lines.add("Warning: writes across shards near or after that time can be left half done.");
        }
        if (plan.partial()) {
            String keys = answer.missing().stream()
                    .map(range -> ShardText.keys(range.start(), range.end()))
                    .collect(Collectors.joining(", and "));
            lines.add("Warning: that archive lacks a part of the range of " + shard
                    + (keys.isEmpty() ? "" : ": the keys " + keys) + ". "
                    + (Objects.equals(plan.archiveOf(), plan.shard())
                            ? "Put these keys back afterwards, with 'varve restore --into'."
                            : "To get all keys, first run 'varve restore REPOSITORY --shard " + plan.shard()
                                    + " --data DIR' on that node."));
        }
        if (!donors.isEmpty()) {
            lines.add("Warning: older replicas still have keys of this range"
                    + (last == null ? "" : ", perhaps with later writes than the archive") + ": " + donors
                    + ". The new shard does not get these keys. The nodes save copies, and 'varve restore COPY --all"
                    + " --into URL' puts the keys back.");
        }
        lines.add("Warning: this cannot be undone. All other replicas of " + shard
                + " are deleted, also if their nodes come back.");
        return lines;
    }

    static String result(ShardRestore plan) {
        String shard = "Shard " + plan.shard();
        if (plan.mergedInto() != null) {
            return shard + (plan.recovered() ? " is removed." : " can be removed. Nothing was changed.");
        }
        String how = (plan.archiveOf() == null ? " without keys" : " from its archive") + " on node " + node(plan);
        return plan.recovered()
                ? shard + " is recovered" + how + ", in epoch " + plan.epoch()
                        + ". It has one replica until others are added."
                : shard + " can be recovered" + how + ". Nothing was changed.";
    }

    private static String node(ShardRestore plan) {
        return Printable.line(String.valueOf(plan.from()));
    }
}
