package dev.varve.storage.compaction;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.index.TableInfo;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Simulates two threads that compact while several prefixes are each loaded in key order. One thread is often slow, so
 * the other one finishes many compactions meanwhile. A table is a map from keys to revisions.
 */
class ConcurrentCompactionsTest {

    private static final int PREFIXES = 5;
    private static final int FLUSHES = 1_500;
    private static final int FLUSH_KEYS = 4;
    private static final int ENTRY_BYTES = 1_000;

    private final CompactionPicker picker = new CompactionPicker(64 * FLUSH_KEYS * ENTRY_BYTES);
    private final List<List<TableInfo>> levels = Stream.<List<TableInfo>>generate(ArrayList::new)
            .limit(CompactionPicker.LEVELS)
            .toList();
    private final Map<Long, NavigableMap<Long, Long>> contents = new HashMap<>();
    private final Map<Long, Long> newest = new HashMap<>();
    private final long[] loaded = new long[PREFIXES];
    private final List<Compaction> running = new ArrayList<>();
    private long revision;
    private int joins;

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3, 4})
    void levelsStayDisjointAndLookupsFindTheNewestVersions(int seed) {
        Random random = new Random(seed);
        for (int level = 2; level <= 4; level++) { // A deep store, whose lower tables are large enough for joins.
            levels.get(level).add(table(new TreeMap<>(Map.of((long) -level >>> 1, 0L))));
        }
        Compaction slow = null;
        int prefix = 0;
        for (int i = 0; i < FLUSHES; i++) {
            prefix = random.nextInt(3) == 0 ? random.nextInt(PREFIXES) : prefix;
            flush(prefix, i > FLUSHES / 2 && random.nextInt(100) == 0);
            for (Compaction next; (next = begin(random)) != null; ) {
                if (slow == null && (next.joins() || random.nextInt(20) == 0)) {
                    slow = next;
                } else {
                    finish(next);
                }
            }
            if (slow != null && random.nextInt(slow.joins() ? 60 : 10) == 0) {
                finish(slow);
                slow = null;
            }
        }
        assertThat(joins).isPositive();
        newest.forEach((key, written) -> assertThat(get(key)).isEqualTo(written));
    }

    private void flush(int prefix, boolean overwrites) {
        NavigableMap<Long, Long> entries = new TreeMap<>();
        long first = overwrites ? loaded[prefix] / 2 : loaded[prefix];
        for (int i = 0; i < FLUSH_KEYS; i++) {
            entries.put(((long) prefix << 32) + first + i, ++revision);
        }
        loaded[prefix] += overwrites ? 0 : FLUSH_KEYS;
        newest.putAll(entries);
        levels.getFirst().addFirst(table(entries));
        picker.flushed(levels);
    }

    private @Nullable Compaction begin(Random random) {
        Set<Long> held = running.stream()
                .flatMap(compaction -> compaction.held(levels))
                .map(TableInfo::id)
                .collect(Collectors.toSet());
        Compaction next = picker.pick(levels, held);
        if (next == null && random.nextInt(10) == 0) {
            next = other(random, held);
        }
        if (next != null) {
            running.add(next);
        }
        return next;
    }

    /** A compaction that is not due, as idleness, cursors, garbage collection and repairs start them. */
    private @Nullable Compaction other(Random random, Set<Long> held) {
        int level = random.nextInt(4);
        List<TableInfo> tables = levels.get(level);
        if (level == 0 || tables.isEmpty()) {
            return random.nextInt(10) == 0 ? CompactionPicker.young(levels, held) : null;
        }
        TableInfo table = tables.get(random.nextInt(tables.size()));
        Compaction other = random.nextBoolean()
                ? Compaction.rewriting(level, table)
                : CompactionPicker.compaction(level, List.of(table), levels);
        return other.inputs().anyMatch(input -> held.contains(input.id())) ? null : other;
    }

    private void finish(Compaction compaction) {
        running.remove(compaction);
        joins += compaction.joins() ? 1 : 0;
        List<TableInfo> result = compaction.isMove() ? compaction.upper() : merged(compaction);
        Set<Long> inputs = compaction.inputs().map(TableInfo::id).collect(Collectors.toSet());
        levels.forEach(tables -> tables.removeIf(table -> inputs.contains(table.id())));
        List<TableInfo> target = levels.get(compaction.target());
        target.addAll(result);
        target.sort(Comparator.comparing(TableInfo::smallestKey, Arrays::compareUnsigned));
        for (int i = 1; i < target.size(); i++) {
            if (Arrays.compareUnsigned(
                            target.get(i - 1).largestKey(), target.get(i).smallestKey())
                    >= 0) {
                throw new AssertionError("tables overlap in level " + compaction.target());
            }
        }
    }

    private List<TableInfo> merged(Compaction compaction) {
        NavigableMap<Long, Long> all = new TreeMap<>();
        compaction.inputs().forEach(table -> entries(table).forEach(all::putIfAbsent));
        long tableBytes = picker.outputBytes(levels, compaction.target());
        List<TableInfo> result = new ArrayList<>();
        while (!all.isEmpty()) {
            NavigableMap<Long, Long> part = new TreeMap<>();
            while (!all.isEmpty() && (long) part.size() * ENTRY_BYTES < tableBytes) {
                Map.Entry<Long, Long> entry = all.pollFirstEntry();
                part.put(entry.getKey(), entry.getValue());
            }
            result.add(table(part));
        }
        return result;
    }

    private @Nullable Long get(long key) {
        for (int level = 0; level < levels.size(); level++) {
            List<TableInfo> tables = levels.get(level);
            for (TableInfo table : level == 0 ? tables : CompactionPicker.overlapping(key(key), key(key), tables)) {
                Long found = entries(table).get(key);
                if (found != null) {
                    return found;
                }
            }
        }
        return null;
    }

    private NavigableMap<Long, Long> entries(TableInfo table) {
        return Objects.requireNonNull(contents.get(table.id()));
    }

    private TableInfo table(NavigableMap<Long, Long> entries) {
        long id = contents.size() + 1L;
        contents.put(id, entries);
        long bytes = (long) entries.size() * ENTRY_BYTES;
        return new TableInfo(id, bytes, entries.size(), 0, key(entries.firstKey()), key(entries.lastKey()), 1, 1, 0);
    }

    private static byte[] key(long key) {
        return ByteBuffer.allocate(Long.BYTES).putLong(key).array();
    }
}
