package dev.varve.embedded;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.varve.embedded.CommandModel.Deadline;
import dev.varve.embedded.CommandModel.Value;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.testkit.OperationGenerator;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** A random update: for the store, and for the model, which tells what the store must answer. */
final class RandomUpdate {

    private static final int COUNTERS = 8;

    private sealed interface Condition {
        record Exists(byte[] key) implements Condition {}

        record Absent(byte[] key) implements Condition {}

        record Revision(byte[] key, long revision) implements Condition {}

        record Content(byte[] key, byte[] value) implements Condition {}
    }

    private sealed interface Change {
        record Put(byte[] key, byte[] value, @Nullable Duration timeToLive) implements Change {}

        record Increment(byte[] key, long by) implements Change {}

        record Delete(byte[] key) implements Change {}

        record DeleteRange(KeyRange range) implements Change {}
    }

    /**
     * What the store must answer.
     *
     * @param counters the new values of the counters
     * @param failedCondition the number of the condition that does not hold, or -1
     * @param currentRevision the revision of its key
     * @param failure the kind of failure, or null
     */
    record Expected(
            List<Long> counters, int failedCondition, long currentRevision, StoreException.@Nullable Kind failure) {

        /** Returns whether the changes are made. */
        boolean applies() {
            return failure == null && failedCondition < 0;
        }
    }

    private final RandomGenerator random;
    private final OperationGenerator generator;
    private final List<Condition> conditions = new ArrayList<>();
    private final List<Change> changes = new ArrayList<>();

    /**
     * @param model helps to draw conditions that hold
     * @param known the last revision that has been answered; later ones may turn out different
     */
    RandomUpdate(RandomGenerator random, OperationGenerator generator, CommandModel model, long known) {
        this.random = random;
        this.generator = generator;
        for (int i = random.nextInt(4) - 1; i > 0; i--) {
            conditions.add(condition(model, known));
        }
        int size = random.nextInt(3) > 0 ? 1 : 1 + random.nextInt(6);
        while (changes.size() < size) {
            Change change = change();
            if (changes.stream().noneMatch(other -> range(other).overlaps(range(change)))) {
                changes.add(change);
            } else {
                size--; // Each key may occur once.
            }
        }
    }

    private byte[] key() {
        return random.nextInt(3) == 0 ? ("counter " + random.nextInt(COUNTERS)).getBytes(US_ASCII) : generator.key();
    }

    private byte[] value() {
        return switch (random.nextInt(8)) {
            case 0 -> Long.toString(Long.MAX_VALUE - random.nextInt(3)).getBytes(US_ASCII);
            case 1, 2 -> Long.toString(random.nextInt(2_000) - 1_000).getBytes(US_ASCII);
            default -> generator.value();
        };
    }

    private Condition condition(CommandModel model, long known) {
        byte[] key = key();
        Value present = model.get(key);
        if (random.nextInt(6) == 0) { // Perhaps one that does not hold.
            return switch (random.nextInt(4)) {
                case 0 -> new Condition.Exists(key);
                case 1 -> new Condition.Absent(key);
                case 2 -> new Condition.Revision(key, known);
                default -> new Condition.Content(key, value());
            };
        }
        if (present == null) {
            return new Condition.Absent(key);
        }
        return switch (random.nextInt(present.revision() <= known ? 3 : 2)) {
            case 0 -> new Condition.Exists(key);
            case 2 -> new Condition.Revision(key, present.revision());
            default -> new Condition.Content(key, present.bytes());
        };
    }

    private Change change() {
        byte[] key = key();
        return switch (random.nextInt(20)) {
            case 0, 1, 2 -> new Change.Delete(key);
            case 3 -> new Change.DeleteRange(random.nextInt(20) == 0 ? generator.range() : KeyRange.closed(key, key));
            case 4, 5, 6, 7, 8 ->
                new Change.Increment(
                        random.nextInt(8) == 0 ? key : ("counter " + random.nextInt(COUNTERS)).getBytes(US_ASCII),
                        random.nextInt(5) - 2);
            case 9, 10, 11, 12 ->
                new Change.Put(key, value(), Duration.ofSeconds(5L + random.nextInt(1 << (4 + random.nextInt(12)))));
            default -> new Change.Put(key, value(), null);
        };
    }

    private static KeyRange range(Change change) {
        return switch (change) {
            case Change.Put put -> KeyRange.closed(put.key, put.key);
            case Change.Increment increment -> KeyRange.closed(increment.key, increment.key);
            case Change.Delete delete -> KeyRange.closed(delete.key, delete.key);
            case Change.DeleteRange delete -> delete.range;
        };
    }

    /** Returns the update for the store. */
    Update build() {
        Update update = new Update();
        for (Condition condition : conditions) {
            switch (condition) {
                case Condition.Exists is -> update.ifExists(is.key);
                case Condition.Absent is -> update.ifAbsent(is.key);
                case Condition.Revision is -> update.ifRevision(is.key, is.revision);
                case Condition.Content is -> update.ifValue(is.key, is.value);
            }
        }
        for (Change change : changes) {
            switch (change) {
                case Change.Put put -> {
                    Duration timeToLive = put.timeToLive;
                    if (timeToLive == null) {
                        update.put(put.key, put.value);
                    } else {
                        update.put(put.key, put.value, timeToLive);
                    }
                }
                case Change.Increment increment -> update.increment(increment.key, increment.by);
                case Change.Delete delete -> update.delete(delete.key);
                case Change.DeleteRange delete -> update.deleteRange(delete.range);
            }
        }
        return update;
    }

    /** Returns what the store must answer in the present state. */
    Expected expected(CommandModel model) {
        for (int i = 0; i < conditions.size(); i++) {
            Value present = model.get(key(conditions.get(i)));
            if (!holds(conditions.get(i), present)) {
                return new Expected(List.of(), i, present == null ? 0 : present.revision(), null);
            }
        }
        List<Long> counters = new ArrayList<>();
        try {
            for (Change change : changes) {
                if (change instanceof Change.Increment increment) {
                    counters.add(model.sum(increment.key, increment.by));
                }
            }
            return new Expected(counters, -1, 0, null);
        } catch (StoreException e) {
            return new Expected(List.of(), -1, 0, e.kind());
        }
    }

    /**
     * Makes the changes in the model, as its next write.
     *
     * @param sentMicros the time of the store when the update was sent
     * @return the deadlines that the write sets
     */
    List<Deadline> apply(CommandModel model, long sentMicros) {
        model.begin();
        List<Deadline> deadlines = new ArrayList<>();
        for (Change change : changes) {
            switch (change) {
                case Change.Put put -> {
                    Deadline deadline = null;
                    if (put.timeToLive != null) {
                        deadline = new Deadline(random.nextLong(), sentMicros, put.timeToLive);
                        deadlines.add(deadline);
                    }
                    model.put(put.key, put.value, deadline);
                }
                case Change.Increment increment -> {
                    Value present = model.get(increment.key);
                    byte[] sum = Long.toString(model.sum(increment.key, increment.by))
                            .getBytes(US_ASCII);
                    model.put(increment.key, sum, present == null ? null : present.deadline());
                }
                case Change.Delete delete -> model.delete(delete.key);
                case Change.DeleteRange delete -> model.deleteRange(delete.range);
            }
        }
        return deadlines;
    }

    private static byte[] key(Condition condition) {
        return switch (condition) {
            case Condition.Exists is -> is.key;
            case Condition.Absent is -> is.key;
            case Condition.Revision is -> is.key;
            case Condition.Content is -> is.key;
        };
    }

    private static boolean holds(Condition condition, @Nullable Value present) {
        return switch (condition) {
            case Condition.Exists _ -> present != null;
            case Condition.Absent _ -> present == null;
            case Condition.Revision is -> present != null && present.revision() == is.revision;
            case Condition.Content is -> present != null && Arrays.equals(present.bytes(), is.value);
        };
    }
}
