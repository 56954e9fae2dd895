package dev.varve.sharding.jobs;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.storage.KeyRange;
import dev.varve.storage.engine.KeySample;
import dev.varve.storage.engine.StateMachine;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Chooses where to split a shard, from a sample of its keys. It takes the shortest key in the middle third of the data,
 * or else the key nearest to the middle, and none inside a kept prefix. A short key tends to lie between two
 * applications or folders, whose keys seldom meet in one command. Not thread-safe.
 */
final class SplitKey implements KeySample.Visitor {

    /** The most keys that are kept in memory, and about the number of blocks that the sample reads. */
    private static final int POINTS_MAX = 1024;

    private static final int ENTRIES_PER_READ = 4096;

    /** Otherwise a large collection would have the keys beside it split off again and again. */
    private static final int LEAST_PARTS = 8;

    private final KeySample.Gap gap;
    private List<Point> points = new ArrayList<>();

    /** Two points are at least so many bytes apart, except for the last one. */
    private long spacingBytes;

    private long totalBytes;

    /** A key, with the size of all keys below it. */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    private record Point(byte[] key, long bytesBelow) {}

    SplitKey(long expectedBytes) {
        this.gap = new KeySample.Gap(Integer.MAX_VALUE, expectedBytes / POINTS_MAX, null);
    }

    /**
     * Returns the first key of the child, or null if no key would leave data on both sides. Waits for the disk.
     *
     * @param parts the child should get one of so many parts of the data, and each side must get an eighth of such a
     *     part. With 0 it should get half, and any key will do
     */
    static byte @Nullable [] choose(StateMachine state, KeyRange range, int parts, List<byte[]> keptPrefixes)
            throws IOException {
        SplitKey visitor = new SplitKey(state.sizes().space().liveBytes());
        visit(state, range, visitor);
        return visitor.choose(parts, keptPrefixes);
    }

    /** Shows a sample of a range to a visitor. Waits for the disk. */
    static void visit(StateMachine state, KeyRange range, KeySample.Visitor visitor) throws IOException {
        KeySample sample = state.sample(Descriptor.start(range), range.end(), 0, visitor);
        boolean more = true;
        while (more) {
            more = sample.read(ENTRIES_PER_READ);
        }
    }

    @Override
    public KeySample.Gap gap() {
        return gap;
    }

    @Override
    public void row(byte[] key, long bytes, int weight) {
        key(key, bytes, weight);
    }

    @Override
    public void key(byte[] key, long bytes, int weight) {
        int count = points.size();
        if (count == 0 || !Arrays.equals(points.getLast().key, key)) {
            if (count > 1 && points.getLast().bytesBelow - points.get(count - 2).bytesBelow < spacingBytes) {
                points.removeLast();
            }
            points.add(new Point(key, totalBytes));
        }
        totalBytes += bytes * weight;
        if (points.size() > POINTS_MAX) {
            thin();
        }
    }

    /** Keeps at most half of the points, and the first and the last one. */
    private void thin() {
        spacingBytes = 2 * totalBytes / POINTS_MAX + 1;
        List<Point> fewer = new ArrayList<>(List.of(points.getFirst()));
        for (Point point : points.subList(1, points.size() - 1)) {
            if (point.bytesBelow - fewer.getLast().bytesBelow >= spacingBytes) {
                fewer.add(point);
            }
        }
        fewer.add(points.getLast());
        points = fewer;
    }

    /** Of two neighbours that no kept prefix joins, the shortest key between them lies outside all kept prefixes. */
    byte @Nullable [] choose(int parts, List<byte[]> keptPrefixes) {
        long childBytes = totalBytes / Math.max(2, parts);
        long leastBytes = parts == 0 ? 0 : childBytes / LEAST_PARTS;
        ToLongFunction<Point> offCentreBytes = point -> Math.abs(totalBytes - point.bytesBelow - childBytes);
        List<Point> boundaries = new ArrayList<>();
        for (int i = 1; i < points.size(); i++) {
            Point above = points.get(i);
            byte[] key = Arrays.copyOf(above.key, Arrays.mismatch(points.get(i - 1).key, above.key) + 1);
            if (Math.min(above.bytesBelow, totalBytes - above.bytesBelow) >= leastBytes
                    && keptPrefixes.stream().noneMatch(prefix -> Catalogue.cuts(key, prefix))) {
                boundaries.add(new Point(key, above.bytesBelow));
            }
        }
        return boundaries.stream()
                .min(Comparator.<Point>comparingInt(point -> 3 * offCentreBytes.applyAsLong(point) <= childBytes
                                ? point.key.length
                                : Integer.MAX_VALUE)
                        .thenComparingLong(offCentreBytes))
                .map(Point::key)
                .orElse(null);
    }
}
