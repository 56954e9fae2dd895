package dev.varve.cli.shards;

import dev.varve.cli.Printable;
import dev.varve.protocol.RecoveryCopy;
import dev.varve.protocol.ShardRecovery;
import dev.varve.storage.io.ByteSizes;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Collects the copies that the answers to recoveries name, and describes them. For one thread. */
final class CopyReport {

    private final Map<Integer, List<RecoveryCopy>> planned = new TreeMap<>();
    private final Map<Integer, List<RecoveryCopy>> saved = new TreeMap<>();

    /** Takes the copies from the answer to a recovery or its check. Returns that answer. */
    String read(int shard, boolean confirmed, String answer) {
        (confirmed ? saved : planned).put(shard, RecoveryCopy.parseAll(answer));
        return answer;
    }

    /** A node checks each copy alone, but all copies of one plan share its disk. */
    private List<RecoveryCopy> planned() {
        Map<String, Long> taken = new HashMap<>();
        List<RecoveryCopy> copies = new ArrayList<>();
        for (RecoveryCopy copy : all(planned)) {
            long sum = taken.getOrDefault(copy.node(), 0L) + copy.sizeBytes();
            if (copy.sizeBytes() > 0 && sum > copy.roomBytes()) {
                String why = "its disk has only " + ByteSizes.show(copy.roomBytes()) + " for all copies";
                copies.add(new RecoveryCopy(copy.shard(), copy.node(), null, copy.sizeBytes(), copy.roomBytes(), why));
            } else {
                taken.put(copy.node(), sum);
                copies.add(copy);
            }
        }
        return copies;
    }

    /** Several shards can be recovered from one replica, which has only one copy. */
    private static List<RecoveryCopy> all(Map<Integer, List<RecoveryCopy>> byShard) {
        Set<String> seen = new HashSet<>();
        return byShard.values().stream()
                .flatMap(List::stream)
                .filter(copy -> seen.add(copy.shard() + " " + copy.node() + " " + copy.path()))
                .toList();
    }

    /** Returns a line for each copy that the checks have found impossible. */
    List<String> planWarnings() {
        return warnings(planned(), "cannot keep a");
    }

    /** Returns the warnings of the last check of one shard. */
    List<String> planWarnings(int shard) {
        return warnings(planned.getOrDefault(shard, List.of()), "cannot keep a");
    }

    /** Returns the replicas of other shards that the last check of a shard has named, as words; empty if none. */
    String donors(int shard) {
        return planned.getOrDefault(shard, List.of()).stream()
                .filter(copy -> copy.shard() != shard)
                .map(copy -> "shard " + copy.shard() + " on node " + Printable.line(copy.node()))
                .collect(Collectors.joining(", "));
    }

    /**
     * Returns a warning if the last check has planned to recover a shard from the replica of another shard.
     *
     * @param shard the id in the request. The plan has another one if that id stands for a range without a shard
     */
    List<String> donorWarnings(int shard, ShardRecovery plan) {
        if (donors(shard).isEmpty()) {
            return List.of();
        }
        return plan.shard() != shard
                ? List.of("Warning: the new shard " + plan.shard() + " gets keys that have no shard. They come from"
                        + " older replicas, such as " + donors(shard) + ", which may lack later writes. To keep these"
                        + " writes, start the nodes that had them.")
                : List.of("Warning: no running node has a replica of shard " + shard + ". Its keys come from older"
                        + " replicas, such as " + donors(shard) + ", which lack the writes since a split or merge. To"
                        + " keep these writes, start its nodes, or restore it from a log archive.");
    }

    /** Returns a line for each copy that a recovery has gone without. */
    List<String> resultWarnings() {
        return warnings(all(saved), "has kept no");
    }

    private static List<String> warnings(List<RecoveryCopy> copies, String verb) {
        return copies.stream()
                .filter(copy -> copy.warning() != null)
                .map(copy -> Printable.line("Warning: node " + copy.node() + " " + verb + " copy of "
                        + RecoverCommand.name(copy.shard()) + ": " + copy.warning() + "."))
                .toList();
    }

    /** Returns the lines that name the saved copies. */
    List<String> result() {
        List<String> lines = new ArrayList<>();
        for (RecoveryCopy copy : all(saved)) {
            if (copy.path() != null) {
                lines.add(Printable.line("Node " + copy.node() + " keeps a copy of " + RecoverCommand.name(copy.shard())
                        + " in " + copy.path()));
            }
        }
        if (!lines.isEmpty()) {
            lines.add(
                    "'varve restore COPY --all --into URL' reads the keys of a copy. Remove the copies when no write is"
                            + " missing.");
        }
        return lines;
    }

    /** Adds the saved copies to a JSON object, or the planned ones for a dry run. */
    String addTo(String json, boolean dryRun) {
        return RecoveryCopy.addTo(json, dryRun ? planned() : all(saved));
    }
}
