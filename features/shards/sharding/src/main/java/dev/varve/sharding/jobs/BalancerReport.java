package dev.varve.sharding.jobs;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.sharding.balance.Plan;
import dev.varve.sharding.balance.Rule;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * What the root's leader has found at the last plan of the balancer.
 *
 * @param splitBytes the size above which a shard is split; 0 before the first plan
 * @param silent the nodes that did not answer
 */
public record BalancerReport(
        long splitBytes, int emptyShards, List<Plan.Obstacle> obstacles, Map<String, Silent> silent) {

    /** The report of all other nodes. */
    static final BalancerReport NONE = new BalancerReport(0, 0, List.of(), Map.of());

    /** A node that does not answer, with the zone that it had last, or no letters. */
    public record Silent(Duration time, String zone) {}

    void write(BodyWriter out) {
        out.i64(splitBytes).i32(emptyShards).i32(obstacles.size());
        for (Plan.Obstacle obstacle : obstacles) {
            out.text(obstacle.rule().name())
                    .text(obstacle.cause().name())
                    .i32(obstacle.shard())
                    .optionalText(obstacle.node())
                    .text(obstacle.text());
        }
        out.i32(silent.size());
        silent.forEach(
                (node, known) -> out.text(node).i64(known.time.toMillis()).text(known.zone));
    }

    static BalancerReport read(BodyReader in) {
        BalancerReport report = new BalancerReport(in.i64(), in.i32(), new ArrayList<>(), new HashMap<>());
        for (int left = in.i32(); left > 0; left--) {
            report.obstacles.add(new Plan.Obstacle(
                    Rule.valueOf(in.text()), Plan.Cause.valueOf(in.text()), in.i32(), in.optionalText(), in.text()));
        }
        for (int left = in.i32(); left > 0; left--) {
            report.silent.put(in.text(), new Silent(Duration.ofMillis(in.i64()), in.text()));
        }
        return report;
    }
}
