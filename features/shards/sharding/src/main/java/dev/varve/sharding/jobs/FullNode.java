package dev.varve.sharding.jobs;

import dev.varve.sharding.balance.Places;
import dev.varve.sharding.catalogue.Catalogue;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;

/** Finds the remedies for a node that lacks a place or room for a request. */
record FullNode(String node, Catalogue catalogue, Picture picture) {

    /** Returns the retired shards of which the node has a replica. */
    List<Catalogue.Listed> retired() {
        return catalogue.retired().stream().filter(this::holds).toList();
    }

    private boolean holds(Catalogue.Listed row) {
        return catalogue.nodes(row.id()).contains(node);
    }

    /** Returns whether another node has a place for one of this node's replicas. */
    boolean canMoveAny() {
        return catalogue.listed().stream().anyMatch(row -> holds(row) && canMove(row.id()));
    }

    /** Returns whether a node without a replica of a shard has a place for one. */
    boolean canMove(int shard) {
        return picture.reports().entrySet().stream()
                .anyMatch(other -> !catalogue.nodes(shard).contains(other.getKey())
                        && !catalogue.drained().contains(other.getKey())
                        && catalogue.replicasOn(other.getKey())
                                < other.getValue().replicaLimit());
    }

    /** Puts the node's retired shards, and when they go, before another remedy. */
    String remedy(String other) {
        List<Catalogue.Listed> retired = retired();
        return retired.isEmpty()
                ? other
                : "The node still holds "
                        + Places.retired(
                                retired.stream().map(Catalogue.Listed::id).toList())
                        + ", which the cluster deletes " + when(retired) + ". Try again then. Or "
                        + Character.toLowerCase(other.charAt(0)) + other.substring(1);
    }

    private String when(List<Catalogue.Listed> retired) {
        long seconds = retired.stream()
                .map(row -> Retirements.restLeft(row, catalogue, picture))
                .max(Comparator.naturalOrder())
                .orElse(Duration.ZERO)
                .toSeconds();
        if (seconds > 1) {
            return "in about " + (seconds < 120 ? seconds + " seconds" : Math.ceilDiv(seconds, 60) + " minutes")
                    + ", unless 'varve shards list' then shows a reason to wait";
        }
        return retired.stream()
                .flatMap(row -> picture.reports().values().stream()
                        .map(report -> report.waits().getOrDefault(Retirements.waitKey(row.id()), "")))
                .filter(why -> !why.isEmpty())
                .findFirst()
                .map(why -> "when this has ended: " + why)
                .orElse("in a moment");
    }
}
