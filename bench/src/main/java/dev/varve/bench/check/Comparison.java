package dev.varve.bench.check;

import dev.varve.bench.harness.Results;
import java.util.List;

/**
 * A figure of a workload in both builds.
 *
 * @param pairs the measurements; at least one
 * @param remark how a build differed from what the workload asks for, or an empty text
 */
record Comparison(Workload workload, Figure figure, List<Pair> pairs, String remark) {

    Comparison(Workload workload, Figure figure, List<Pair> pairs) {
        this(workload, figure, pairs, "");
    }

    /** A measurement of the other build, and one of this build under the same conditions. */
    record Pair(double other, double ours) {

        double ratio() {
            return ours == other ? 1 : ours / other;
        }
    }

    enum Verdict {
        PASSED,
        /** The figure exceeds its limit, but not what was declared for it. */
        DECLARED,
        FAILED
    }

    double other() {
        return Results.median(pairs.stream().mapToDouble(Pair::other).toArray());
    }

    double ours() {
        return Results.median(pairs.stream().mapToDouble(Pair::ours).toArray());
    }

    /** Returns the median of the ratios within the pairs. It is infinite for a cost that the other build lacks. */
    double ratio() {
        return Results.median(pairs.stream().mapToDouble(Pair::ratio).toArray());
    }

    /** With many clients or none, timing decides which requests or heartbeats share a message or an fsync. */
    private double limit() {
        return workload.isOfClusterPart() && workload.setting.clients() != 1 ? Figure.TIMING_LIMIT : figure.limit;
    }

    Verdict verdict(List<DeclaredCost> declared) {
        double growth = Results.median(
                pairs.stream().mapToDouble(pair -> pair.ours() - pair.other()).toArray());
        if (ratio() <= limit() || growth <= figure.slack) {
            return Verdict.PASSED;
        }
        return declared.stream().anyMatch(cost -> cost.covers(this)) ? Verdict.DECLARED : Verdict.FAILED;
    }
}
