package dev.varve.systemtests.steps;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * What happens to a cluster at a step.
 *
 * @param nodes the nodes to which it happens; of a partition, one side
 */
record Disturbance(Kind kind, List<String> nodes) {

    enum Kind {
        SILENT_PARTITION("silent partition of"),
        RESET_PARTITION("partition with resets of"),
        KILL("kill of"),
        KILL_OF_ALL("kill of"),
        WIPE("wipe of"),
        LOST_MAJORITY("loss of"),
        /** Each fsync of each node takes a second. The named nodes are killed, so their groups must elect. */
        SLOW_DISKS("slow disks and kill of");

        private final String words;

        Kind(String words) {
            this.words = words;
        }
    }

    /** Returns the disturbances of a kind that a cluster must survive during a procedure. */
    static List<Disturbance> of(Kind kind, Procedure procedure) {
        String sets = switch (kind) {
            case SILENT_PARTITION, RESET_PARTITION -> "a b c d ab ac ad";
            case KILL -> "a b c d";
            case KILL_OF_ALL -> "abcd";
            case WIPE -> "a b c d";
            case LOST_MAJORITY -> "ab ac bc bd cd";
            case SLOW_DISKS -> " " + Layout.LEADERS.get(procedure.group);
        };
        List<Disturbance> all = new ArrayList<>();
        for (String set : sets.split(" ", -1)) {
            List<String> nodes = Cluster.NODES.stream().filter(set::contains).toList();
            Set<String> lost = new HashSet<>(procedure.lost);
            lost.addAll(kind == Kind.WIPE || kind == Kind.LOST_MAJORITY ? nodes : List.of());
            if (Layout.VOTERS.stream().noneMatch(lost::containsAll)) {
                all.add(new Disturbance(kind, nodes));
            }
        }
        return all;
    }

    static List<Disturbance> all(Procedure procedure) {
        return Stream.of(Kind.values())
                .flatMap(kind -> of(kind, procedure).stream())
                .toList();
    }

    /** Takes effect at once. */
    void begin(Cluster cluster) {
        switch (kind) {
            case SILENT_PARTITION -> cluster.network.partition(Set.copyOf(nodes), false);
            case RESET_PARTITION -> cluster.network.partition(Set.copyOf(nodes), true);
            case KILL, KILL_OF_ALL -> cluster.kill(nodes);
            case WIPE, LOST_MAJORITY -> cluster.lose(nodes);
            case SLOW_DISKS -> {
                Cluster.NODES.forEach(node -> cluster.node(node).setSlow(true));
                cluster.kill(nodes);
            }
        }
    }

    boolean isPartition() {
        return kind == Kind.SILENT_PARTITION || kind == Kind.RESET_PARTITION;
    }

    @Override
    public String toString() {
        return kind.words + " " + (nodes.isEmpty() ? "none" : nodes.stream().collect(Collectors.joining()));
    }
}
