package dev.varve.storage.index;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.function.Predicate;

/**
 * Digests of index keys for the links of a memtable: 37 bits with a sign. Digests have the order of their keys, or are
 * equal. The key space is cut into ranges with one {@link KeyFamily} each, such as {@code session:} and {@code user:}.
 * A digest has the number of the range, and then what distinguishes the key from others of its family. Immutable.
 */
public final class KeyDigests {

    /** The first key that is not a user's. A range always starts here. */
    private static final byte[] SYSTEM = {1};

    private static final byte[] LOWEST = {};

    /** Digests that assume nothing about keys. */
    public static final KeyDigests PLAIN = like(List.of(), List.of());

    /** Each doubling of the ranges takes a bit from the keys. */
    private static final int RANGES_MAX = 16;

    /** A memtable has about a thousand keys between two examples, and their digests should differ, too. */
    private static final long DISTANCE_MIN = 1 << 10;

    /** So many examples of each range are passed on, so that a family is not forgotten during a pause. */
    private static final int KEPT_EXAMPLES = 4;

    /** Later bytes of an example are ignored. */
    private static final int EXAMPLE_BYTES_MAX = 512;

    private final Range[] ranges;

    /** The number of bits that the families give up for the numbers of the ranges. */
    private final int shift;

    /**
     * The keys from {@code start} up to the next range.
     *
     * @param examples sorted keys in it
     * @param crowded how many of them have nearly the digest of their predecessor
     */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    private record Range(byte[] start, KeyFamily family, List<byte[]> examples, int crowded) {

        static Range of(byte[] start, List<byte[]> examples) {
            KeyFamily family = examples.isEmpty() ? KeyFamily.PLAIN : KeyFamily.like(examples, examples);
            long[] digests = examples.stream()
                    .mapToLong(key -> family.digest(key, key.length))
                    .toArray();
            int crowded = 0;
            for (int i = 1; i < digests.length; i++) {
                crowded += digests[i] - digests[i - 1] < DISTANCE_MIN ? 1 : 0;
            }
            return new Range(start, family, examples, crowded);
        }

        /** Cuts the range between the two examples that have least in common, and as near to its middle as possible. */
        List<Range> halves() {
            int size = examples.size();
            int cut = 1;
            for (int i = 2; i < size; i++) {
                int order = Integer.compare(common(i), common(cut));
                cut = order < 0 || (order == 0 && Math.abs(2 * i - size) < Math.abs(2 * cut - size)) ? i : cut;
            }
            byte[] middle = Arrays.copyOf(examples.get(cut), common(cut) + 1);
            return List.of(of(start, examples.subList(0, cut)), of(middle, examples.subList(cut, size)));
        }

        private int common(int example) {
            return Arrays.mismatch(examples.get(example - 1), examples.get(example));
        }

        Range withFewExamples() {
            int size = examples.size();
            int kept = Math.min(size, KEPT_EXAMPLES);
            List<byte[]> few = new ArrayList<>(kept);
            for (int i = 0; i < kept; i++) {
                few.add(examples.get((2 * i + 1) * size / (2 * kept)));
            }
            return new Range(start, family, few, 0);
        }
    }

    private KeyDigests(List<Range> ranges) {
        this.ranges = ranges.stream().map(Range::withFewExamples).toArray(Range[]::new);
        this.shift = Integer.SIZE - 1 - Integer.numberOfLeadingZeros(ranges.size() - 1);
    }

    /**
     * Digests that distinguish the keys of some ranges, if most users' keys have one prefix, and most others too.
     *
     * @param smallest the first index keys of the ranges, sorted
     * @param largest their last index keys, sorted
     */
    public static KeyDigests like(List<byte[]> smallest, List<byte[]> largest) {
        return new KeyDigests(List.of(
                range(LOWEST, smallest, largest, KeyDigests::isOfUser),
                range(SYSTEM, smallest, largest, key -> !isOfUser(key))));
    }

    private static Range range(byte[] start, List<byte[]> smallest, List<byte[]> largest, Predicate<byte[]> within) {
        List<byte[]> first = smallest.stream().filter(within).toList();
        List<byte[]> last = largest.stream().filter(within).toList();
        KeyFamily family = first.isEmpty() && last.isEmpty()
                ? KeyFamily.PLAIN
                : KeyFamily.like(first.isEmpty() ? last : first, last.isEmpty() ? first : last);
        return new Range(start, family, List.of(), 0);
    }

    private static boolean isOfUser(byte[] indexKey) {
        return indexKey.length == 0 || indexKey[0] == 0;
    }

    /** Returns digests for keys like the given index keys, and as far as possible for the families of this object. */
    KeyDigests learn(List<byte[]> keys) {
        NavigableSet<byte[]> examples = new TreeSet<>(Arrays::compareUnsigned);
        keys.forEach(key -> examples.add(Arrays.copyOf(key, Math.min(key.length, EXAMPLE_BYTES_MAX))));
        for (Range range : ranges) {
            examples.addAll(range.examples);
        }
        List<Range> learned = new ArrayList<>();
        learned.add(Range.of(LOWEST, List.copyOf(examples.headSet(SYSTEM))));
        learned.add(Range.of(SYSTEM, List.copyOf(examples.tailSet(SYSTEM))));
        while (learned.size() < RANGES_MAX) {
            Range worst = Collections.max(learned, Comparator.comparingInt(Range::crowded));
            if (worst.crowded == 0) {
                break;
            }
            int index = learned.indexOf(worst);
            learned.remove(index);
            learned.addAll(index, worst.halves());
        }
        return new KeyDigests(learned);
    }

    /**
     * The digest of an index key.
     *
     * @param indexKey the key, from index 0 to {@code keyLength}
     */
    public long of(byte[] indexKey, int keyLength) {
        int low = 0;
        for (int high = ranges.length - 1; low < high; ) {
            int middle = (low + high + 1) >>> 1;
            if (isBefore(indexKey, keyLength, ranges[middle].start)) {
                high = middle - 1;
            } else {
                low = middle;
            }
        }
        long digest = (long) low << KeyFamily.DIGEST_BITS | ranges[low].family.digest(indexKey, keyLength);
        return (digest >>> shift) - (1L << KeyFamily.DIGEST_BITS);
    }

    /** Most starts have one or two bytes, for which a loop is faster than {@link Arrays#compareUnsigned}. */
    private static boolean isBefore(byte[] indexKey, int keyLength, byte[] start) {
        for (int i = 0; i < start.length; i++) {
            if (i == keyLength || indexKey[i] != start[i]) {
                return i == keyLength || Byte.compareUnsigned(indexKey[i], start[i]) < 0;
            }
        }
        return false;
    }
}
