package dev.varve.storage.files;

import java.util.Arrays;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.stream.LongStream;

/**
 * The position of a scrub: the highest id that it has passed, and the passed files that it has not found intact. Ids
 * compare as unsigned numbers. Used by one thread at a time.
 */
public final class ScrubPosition {

    /** The most ids of files that a saved position lists. It stays before any further file that is not intact. */
    static final int SUSPECTS_MAX = 1_024;

    private long lastId;
    private final NavigableSet<Long> suspects = new TreeSet<>(Long::compareUnsigned);

    /** Creates the position before the first file. */
    public ScrubPosition() {}

    /** @param numbers a result of {@link #numbers} */
    ScrubPosition(long[] numbers) {
        lastId = numbers[0];
        Arrays.stream(numbers).skip(1).forEach(suspects::add);
    }

    /** True if a scrub that continues from here must read this file. */
    public boolean isDue(long id) {
        return Long.compareUnsigned(id, lastId) > 0 || suspects.contains(id);
    }

    /** Records the result for a file. All due files with lower ids must have been passed. */
    public void pass(long id, boolean intact) {
        lastId = Long.compareUnsigned(id, lastId) > 0 ? id : lastId;
        if (intact) {
            suspects.remove(id);
        } else {
            suspects.add(id);
        }
    }

    /** Returns the highest passed id, followed by the ids of the files that must be read again. */
    long[] numbers() {
        long last = suspects.stream()
                .skip(SUSPECTS_MAX)
                .findFirst()
                .map(unlisted -> unlisted - 1)
                .orElse(lastId);
        return LongStream.concat(
                        LongStream.of(last),
                        suspects.stream().limit(SUSPECTS_MAX).mapToLong(Long::longValue))
                .toArray();
    }
}
