package dev.varve.bench.check;

import dev.varve.cli.Failure;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * A cost that a change must have. It is reported, and does not fail the check.
 *
 * @param ratio the largest ratio that it covers
 */
record DeclaredCost(List<Workload> workloads, Figure figure, double ratio) {

    private static final Pattern FORM = Pattern.compile("([^:]+):([^=]+)=([0-9]+(?:\\.[0-9]+)?|any)");

    /** Parses {@code WORKLOAD:FIGURE=RATIO}. The workload may be {@code all}, and the ratio {@code any}. */
    static DeclaredCost parse(String text) {
        Matcher parts = FORM.matcher(text);
        if (!parts.matches()) {
            throw new Failure("'" + text + "' is not a cost. Write WORKLOAD:FIGURE=RATIO, such as put:allocated=1.25.");
        }
        return new DeclaredCost(
                parts.group(1).equals("all") ? List.of(Workload.values()) : List.of(Workload.named(parts.group(1))),
                figure(parts.group(2)),
                parts.group(3).equals("any") ? Double.POSITIVE_INFINITY : Double.parseDouble(parts.group(3)));
    }

    private static Figure figure(String id) {
        return Arrays.stream(Figure.values())
                .filter(figure -> figure.id.equals(id))
                .findAny()
                .orElseThrow(() -> new Failure("There is no figure '" + id + "'. The figures are: "
                        + Arrays.stream(Figure.values())
                                .map(figure -> figure.id)
                                .collect(Collectors.joining(", "))));
    }

    boolean covers(Comparison comparison) {
        return workloads.contains(comparison.workload())
                && figure == comparison.figure()
                && comparison.ratio() <= ratio;
    }
}
