package dev.varve.systemtests.chaos;

import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/** The findings of a run, by their checks. A check holds only if it was completed without a finding. Thread-safe. */
final class Verdicts {

    /** Further findings of a check are only counted. */
    private static final int SHOWN_MAX = 10;

    /** A longer finding loses its middle. It may quote a whole log. */
    private static final int CHARS_MAX = 6_000;

    private final Map<Check, Findings> checks = new EnumMap<>(Check.class);
    private final Consumer<String> alarm;

    private static final class Findings {
        final List<String> shown = new ArrayList<>();
        int violations;
        int doubts;
    }

    /** @param alarm gets each finding that is shown, at once */
    Verdicts(List<Check> checks, Consumer<String> alarm) {
        checks.forEach(check -> this.checks.put(check, new Findings()));
        this.alarm = alarm;
    }

    synchronized void violated(Check check, String words) {
        of(check).violations++;
        show(check, "VIOLATION of " + check + ": " + words);
    }

    /** Records that a part of a check could not be made. */
    synchronized void undecided(Check check, String words) {
        of(check).doubts++;
        show(check, "UNDECIDED " + check + ": " + words);
    }

    private void show(Check check, String finding) {
        if (of(check).shown.size() < SHOWN_MAX) {
            String text = finding.length() <= CHARS_MAX
                    ? finding
                    : finding.substring(0, CHARS_MAX / 2) + " [...] "
                            + finding.substring(finding.length() - CHARS_MAX / 2);
            of(check).shown.add(text);
            alarm.accept(text);
        }
    }

    private Findings of(Check check) {
        return Objects.requireNonNull(checks.get(check));
    }

    synchronized boolean endFaults() {
        return checks.keySet().stream().anyMatch(check -> check.endsFaults() && of(check).violations > 0);
    }

    /** Returns the first findings of each check. */
    synchronized List<String> findings() {
        return checks.values().stream().flatMap(each -> each.shown.stream()).toList();
    }

    /** Returns one line for each check. */
    @Override
    public synchronized String toString() {
        return checks.keySet().stream()
                .map(check -> "verdict on " + check + ": " + verdict(of(check)))
                .collect(Collectors.joining("\n"));
    }

    private static String verdict(Findings findings) {
        if (findings.violations > 0) {
            return "VIOLATED (" + findings.violations + ")";
        }
        return findings.doubts > 0 ? "UNDECIDED (" + findings.doubts + ")" : "ok";
    }
}
