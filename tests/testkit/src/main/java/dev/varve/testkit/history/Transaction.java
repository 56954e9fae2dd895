package dev.varve.testkit.history;

import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * One command as its client has observed it, for the {@link SerializabilityChecker}. A write appends its id to the
 * values of its keys, so each value lists its writers.
 *
 * @param id unique in the history
 * @param begin a time before the command was sent
 * @param end a time after its answer, on the same clock. It means nothing unless the outcome is {@code DONE}
 * @param reads the writers that the values had before this command, in their order. Only those of a command that is
 *     {@code DONE} count
 * @param appends the keys to which the command appends its id
 */
public record Transaction(
        String id, long begin, long end, Outcome.Kind outcome, Map<String, List<String>> reads, Set<String> appends) {}
