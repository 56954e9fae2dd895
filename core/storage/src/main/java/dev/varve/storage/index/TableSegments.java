package dev.varve.storage.index;

import dev.varve.storage.format.BlockCursor;
import dev.varve.storage.format.BlockHandle;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.log.SegmentSet;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.LongToIntFunction;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/**
 * The segments to which a table points: its property {@link TableProperties#SEGMENTS}, and the names by which its
 * entries refer to them.
 * Only the names stay in memory.
 *
 * @param properties the place of the table's properties
 * @param numbers returns the number of a segment in this process, given its id
 */
record TableSegments(BlockHandle properties, SegmentNames names, LongToIntFunction numbers) {

    /** Segment id and number of bytes. */
    private static final int ITEM_BYTES = 16;

    /** @param version the version of the table's format */
    static TableSegments read(BlockFile file, BlockHandle properties, int version, LongToIntFunction numbers)
            throws IOException {
        ByteBuffer list = property(file, properties);
        LongStream ids = IntStream.range(0, list.remaining() / ITEM_BYTES)
                .mapToLong(i -> list.getLong(list.position() + i * ITEM_BYTES));
        return new TableSegments(properties, SegmentNames.of(ids, version), numbers);
    }

    private static ByteBuffer property(BlockFile file, BlockHandle handle) throws IOException {
        BlockCursor properties = new BlockCursor(file.read(handle), file.name(), handle.offset());
        byte[] key = TableProperties.SEGMENTS.getBytes(StandardCharsets.UTF_8);
        if (!properties.seek(key, key.length)
                || !Arrays.equals(properties.keyBytes(), 0, properties.keyLength(), key, 0, key.length)
                || properties.payload().remaining() % ITEM_BYTES != 0) {
            throw new CorruptionException(
                    file.name().toString(), handle.offset(), "the list of segments is missing or incomplete");
        }
        return properties.payload();
    }

    /**
     * Returns the number in this process of the segment that an entry names.
     *
     * @throws IllegalArgumentException if the table has no such group
     */
    int number(long name) {
        return numbers.applyAsInt(names.id(name));
    }

    /** Reads how many bytes the table points to in each segment. */
    SegmentBytes bytes(BlockFile file) throws IOException {
        ByteBuffer list = property(file, properties);
        Map<Long, Long> bytes = HashMap.newHashMap(list.remaining() / ITEM_BYTES);
        while (list.hasRemaining()) {
            bytes.merge(list.getLong(), list.getLong(), Long::sum);
        }
        return SegmentBytes.copyOf(bytes);
    }

    /** Collects the segments of a table that is being written. Not thread-safe. */
    static final class Builder {

        private final SegmentSet segments;
        private final int groupBits;
        private final Map<Long, Integer> groups = new HashMap<>();
        private final Map<Integer, Use> byNumber = new LinkedHashMap<>();

        private static final class Use {

            final long id;
            final long name;
            long bytes;

            Use(long id, long name) {
                this.id = id;
                this.name = name;
            }
        }

        /** @param grouped true if the table may have version 7 */
        Builder(SegmentSet segments, boolean grouped) {
            this.segments = segments;
            this.groupBits = grouped ? SegmentNames.GROUP_BITS : 0;
        }

        /** Counts a frame in the segment with this number, and returns the name of the segment. */
        long add(int number, long frameBytes) {
            Use use = byNumber.get(number);
            if (use == null) {
                long id = segments.get(number).id();
                long group = groups.computeIfAbsent(id >>> groupBits, _ -> groups.size());
                use = new Use(id, group << groupBits | (id & ((1 << groupBits) - 1)));
                byNumber.put(number, use);
            }
            use.bytes += frameBytes;
            return use.name;
        }

        /** True if only readers of version 7 understand the names. */
        boolean hasGroups() {
            return groupBits > 0 && !groups.isEmpty();
        }

        ByteBuffer property() {
            ByteBuffer list = ByteBuffer.allocate(byNumber.size() * ITEM_BYTES).order(ByteOrder.LITTLE_ENDIAN);
            byNumber.values().forEach(use -> list.putLong(use.id).putLong(use.bytes));
            return list.flip();
        }

        SegmentBytes bytes() {
            Map<Long, Long> bytes = HashMap.newHashMap(byNumber.size());
            byNumber.values().forEach(use -> bytes.put(use.id, use.bytes));
            return SegmentBytes.copyOf(bytes);
        }
    }
}
