package dev.varve.testkit.history;

import java.util.Collections;
import java.util.HashSet;
import java.util.Set;

/**
 * One command on a set of keys as its client has observed it, for the {@link ScanChecker}. It may scan the keys, change
 * them, or both.
 *
 * @param name says what was sent
 * @param begin a time before the command was sent
 * @param end a time after its answer, on the same clock. It means nothing unless the outcome is {@code DONE}
 * @param before what a scan has found before the command's own changes
 * @param after what a scan has found after them
 */
public record SetCommand(
        String name, long begin, long end, Outcome.Kind outcome, Found before, Change change, Found after) {

    /** There was no scan, or its result is unknown. */
    public static final Found UNSEEN = new Found.Unseen();

    /** The result of a scan. */
    public sealed interface Found {

        record Unseen() implements Found {}

        record Count(int count) implements Found {}

        record Keys(Set<String> keys) implements Found {}

        default boolean matches(Set<String> present) {
            return switch (this) {
                case Unseen _ -> true;
                case Count(int count) -> count == present.size();
                case Keys(Set<String> keys) -> keys.equals(present);
            };
        }
    }

    /** Keys that are created and deleted atomically. No other command creates the same key. */
    public record Change(Set<String> creates, Set<String> deletes) {

        public static final Change NONE = new Change(Set.of(), Set.of());

        Set<String> applyTo(Set<String> present) {
            Set<String> result = new HashSet<>(present);
            result.addAll(creates);
            result.removeAll(deletes);
            return result;
        }

        boolean showsIn(Set<String> present) {
            return present.containsAll(creates) && Collections.disjoint(present, deletes);
        }
    }

    @Override
    public String toString() {
        return "%s from %d to %d: %s%s%s%s"
                .formatted(
                        name,
                        begin,
                        end,
                        outcome,
                        before.equals(UNSEEN) ? "" : ", " + before,
                        change.equals(Change.NONE) ? "" : ", " + change,
                        after.equals(UNSEEN) ? "" : ", " + after);
    }
}
