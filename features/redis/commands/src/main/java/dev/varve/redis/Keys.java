package dev.varve.redis;

import dev.varve.sequencer.operations.Numbers;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Which arguments of a command are keys. The numbers are those that {@code COMMAND INFO} shows.
 *
 * @param first the index of the first key; 0 for none
 * @param last the index of the last one; negative to count from the end
 * @param step from one key to the next
 * @param finder returns the indexes of all keys if they depend on other arguments. It throws nothing, and returns what
 *     it can for arguments that the command will refuse
 * @param changedMax how many of the keys, from the first on, a writing command may change
 */
public record Keys(int first, int last, int step, @Nullable Function<Arguments, int[]> finder, int changedMax) {

    public static final Keys NONE = range(0, 0, 0);
    public static final Keys FIRST = range(1, 1, 1);
    public static final Keys FIRST_TWO = range(1, 2, 1);
    public static final Keys ALL = range(1, -1, 1);

    public static Keys range(int first, int last, int step) {
        return new Keys(first, last, step, null, Integer.MAX_VALUE);
    }

    /** Adds the keys that follow an argument with their number. */
    public Keys andCounted(int countIndex) {
        return foundBy(arguments -> {
            Long count = Numbers.parse(arguments.bytes(countIndex));
            int counted = count == null || count < 0 || count >= arguments.size() - countIndex ? 0 : count.intValue();
            return IntStream.concat(
                            IntStream.of(indexes(arguments)),
                            IntStream.rangeClosed(countIndex + 1, countIndex + counted))
                    .toArray();
        });
    }

    public Keys foundBy(Function<Arguments, int[]> finder) {
        return new Keys(first, last, step, finder, changedMax);
    }

    /** Says that the command changes only its first key, and reads the others. */
    public Keys changingFirst() {
        return new Keys(first, last, step, finder, 1);
    }

    /** Returns the indexes of the keys among arguments that have the right number. */
    public int[] indexes(Arguments arguments) {
        if (finder != null) {
            return finder.apply(arguments);
        }
        int end = Math.min(last < 0 ? arguments.size() + last : last, arguments.size() - 1);
        int[] indexes = new int[first == 0 || end < first ? 0 : (end - first) / step + 1];
        for (int i = 0; i < indexes.length; i++) {
            indexes[i] = first + i * step;
        }
        return indexes;
    }
}
