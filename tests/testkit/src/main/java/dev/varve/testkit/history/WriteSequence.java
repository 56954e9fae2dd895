package dev.varve.testkit.history;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.TreeSet;

/**
 * The writes of one client, numbered from 0, and a checker of the watches and snapshots that show them. Each write
 * begins after the answer to the one before it, or follows it in a pipeline. So each acknowledged write precedes all
 * writes with higher numbers. A write with an unknown outcome may take effect at any later time. Thread-safe.
 */
public final class WriteSequence {

    private record Write(int number, String key, int pipeline, Outcome.Kind outcome) {

        boolean mayShow() {
            return outcome == Outcome.Kind.DONE || outcome == Outcome.Kind.UNKNOWN;
        }

        @Override
        public String toString() {
            return "write " + number + " of " + key;
        }
    }

    private final List<Write> writes = new ArrayList<>();

    /** The acknowledged writes of each key. */
    private final Map<String, NavigableSet<Integer>> acknowledged = new HashMap<>();

    /** The acknowledged writes that the present watch has yet to report. */
    private final NavigableSet<Integer> due = new TreeSet<>();

    private final BitSet reported = new BitSet();

    /**
     * Adds the next write, once its outcome is known or given up.
     *
     * @param pipeline the same for writes that were sent together
     */
    public synchronized void add(String key, int pipeline, Outcome.Kind outcome) {
        int number = writes.size();
        writes.add(new Write(number, key, pipeline, outcome));
        if (outcome == Outcome.Kind.DONE) {
            acknowledged.computeIfAbsent(key, _ -> new TreeSet<>()).add(number);
            due.add(number);
        }
    }

    /** Notes that another watch has begun, before the write with this number was sent. */
    public synchronized void watchFrom(int number) {
        due.headSet(number).clear();
        reported.clear();
    }

    /** Returns whether the watch has reported all acknowledged writes. */
    public synchronized boolean isReported() {
        return due.isEmpty();
    }

    /**
     * Checks the next line of the watch, and returns its violations in words. Each write must come once, and in a later
     * line than all writes that precede it.
     *
     * @param line the numbers of writes that have been added
     */
    public synchronized List<String> checkLine(List<Integer> line) {
        List<String> violations = new ArrayList<>();
        for (int number : line) {
            Write write = writes.get(number);
            Integer earlier = due.lower(number);
            if (!write.mayShow()) {
                violations.add("a watch reports " + write + ", which was refused");
            } else if (reported.get(number)) {
                violations.add("a watch reports " + write + " twice");
            } else if (earlier != null) {
                violations.add("a watch reports %s %s %s"
                        .formatted(
                                write,
                                line.contains(earlier) ? "in one line with" : "before",
                                precedes(earlier, write)));
            }
            reported.set(number);
        }
        line.stream()
                .max(Integer::compare)
                .ifPresent(last -> due.headSet(last, true).clear());
        return violations;
    }

    /**
     * Checks that a snapshot shows one moment of real time, and returns its violations in words. If it has a write, it
     * must have all that precede that write, unless later ones have replaced them.
     *
     * @param keys some keys that are never deleted
     * @param values for each of these that the snapshot has, the number of the write that it shows
     */
    public synchronized List<String> checkSnapshot(List<String> keys, Map<String, Integer> values) {
        int last = values.values().stream().max(Integer::compare).orElse(0);
        List<String> violations = new ArrayList<>();
        for (String key : keys) {
            Integer number = values.get(key);
            // A write with an unknown outcome, or without an answer so far, may replace any other.
            Write shown = number != null && number < writes.size() ? writes.get(number) : null;
            Integer needed = acknowledged.getOrDefault(key, new TreeSet<>()).lower(last);
            if (shown != null && !shown.mayShow()) {
                violations.add("it has " + shown + ", which was refused");
            } else if (needed != null
                    && (number == null || (shown != null && shown.outcome == Outcome.Kind.DONE && number < needed))) {
                violations.add("it has write %d, but not the earlier %s".formatted(last, writes.get(needed)));
            }
        }
        return violations;
    }

    private String precedes(int earlier, Write later) {
        Write write = writes.get(earlier);
        return write
                + (write.pipeline == later.pipeline
                        ? ", which precedes it in a pipeline"
                        : ", which was acknowledged before it began");
    }
}
