package dev.varve.storage.format;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/**
 * The revisions in some {@linkplain RevisionGap gaps}. A merged shard keeps those of its sources in one row of the
 * system keyspace. They are no gaps of its log, which may have writes there. Needs {@link ClusterLevel#VERSION_0_7}.
 * Immutable.
 *
 * <pre>
 * key   = 39:u8
 * value = (start:u64 end:u64)*      big-endian; ascending, and without overlap
 * </pre>
 */
public record LostSpans(List<RevisionGap> spans) {

    public static final LostSpans NONE = new LostSpans(List.of());

    private static final int SPAN_BYTES = 2 * Long.BYTES;

    public LostSpans {
        spans = List.copyOf(spans);
    }

    /** Returns whether a key of the system keyspace is that of the row. */
    public static boolean isKey(byte[] key) {
        return key.length == 1 && key[0] == RevisionGap.KIND;
    }

    public static LostSpans decode(byte[] value) {
        List<RevisionGap> spans = new ArrayList<>();
        ByteBuffer in = ByteBuffer.wrap(value);
        while (in.remaining() >= SPAN_BYTES) {
            spans.add(new RevisionGap(in.getLong(), in.getLong(), RevisionGap.RESTART));
        }
        return new LostSpans(spans);
    }

    /** Returns these revisions and those of some gaps. Beyond {@code spansMax} spans, the oldest ones become one. */
    public LostSpans with(Stream<RevisionGap> gaps, int spansMax) {
        List<RevisionGap> ascending = Stream.concat(spans.stream(), gaps)
                .sorted(Comparator.comparingLong(RevisionGap::start))
                .toList();
        List<RevisionGap> joined = new ArrayList<>();
        for (RevisionGap gap : ascending) {
            boolean overlaps =
                    !joined.isEmpty() && gap.start() < joined.getLast().end();
            joined.add(hull(overlaps ? joined.removeLast() : gap, gap));
        }
        int excess = Math.max(0, joined.size() - spansMax);
        if (excess > 0) {
            joined.set(excess, hull(joined.getFirst(), joined.get(excess)));
        }
        return new LostSpans(joined.subList(excess, joined.size()));
    }

    private static RevisionGap hull(RevisionGap first, RevisionGap later) {
        return new RevisionGap(first.start(), Math.max(first.end(), later.end()), RevisionGap.RESTART);
    }

    public boolean contains(long revision) {
        return revision < end() && spans.stream().anyMatch(span -> span.contains(revision));
    }

    /** Returns the end of the last span, or 0. */
    public long end() {
        return spans.isEmpty() ? 0 : spans.getLast().end();
    }

    public boolean isEmpty() {
        return spans.isEmpty();
    }

    public byte[] encode() {
        ByteBuffer value = ByteBuffer.allocate(spans.size() * SPAN_BYTES);
        spans.forEach(span -> value.putLong(span.start()).putLong(span.end()));
        return value.array();
    }

    /** Adds the row to a write that has begun. */
    public void addTo(FrameEncoder frames) {
        frames.add(FrameKind.PUT, false, Frames.SYSTEM, new byte[] {RevisionGap.KIND}, encode());
    }
}
