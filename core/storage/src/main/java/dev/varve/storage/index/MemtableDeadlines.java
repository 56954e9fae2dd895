package dev.varve.storage.index;

import java.util.Arrays;
import java.util.List;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;

/**
 * The indexed deadlines of a {@link Memtable}. Readers sort the nodes when they need them. Most memtables are flushed
 * before their first deadline, and then cost nothing.
 *
 * <p>Thread safety: the thread that adds calls {@link #adding}, and any thread reads.
 */
final class MemtableDeadlines implements DeadlineSource {

    private final Memtable memtable;
    private final Nodes nodes;
    private volatile long earliestMicros = NONE;

    /** The nodes with an indexed deadline among the first {@link #seen} arrivals, in order. Guarded by this. */
    private int[] sorted = {};

    private int size;
    private int seen;

    MemtableDeadlines(Memtable memtable, Nodes nodes) {
        this.memtable = memtable;
        this.nodes = nodes;
    }

    /** Called before a node with an indexed deadline counts as an entry. */
    void adding(long deadlineMicros) {
        if (earliestMicros == NONE || deadlineMicros < earliestMicros) {
            earliestMicros = deadlineMicros;
        }
    }

    @Override
    public synchronized long count() {
        sortNewNodes();
        return size;
    }

    @Override
    public long nextMicros(long fromMicros) {
        long earliest = earliestMicros;
        return earliest == NONE ? NONE : Math.max(earliest, fromMicros);
    }

    @Override
    public Cursor cursor(IndexedKey from) {
        return new Cursor() {
            private IndexedKey place = from;
            private long nextMicros = MemtableDeadlines.this.nextMicros(from.deadlineMicros());

            @Override
            public long nextMicros() {
                return nextMicros;
            }

            @Override
            public List<IndexedKey> next() {
                List<IndexedKey> first = firstFrom(place);
                nextMicros = first.isEmpty() ? NONE : first.getFirst().deadlineMicros();
                if (!first.isEmpty()) { // Other versions of the key with this deadline are skipped.
                    place = new IndexedKey(
                            nextMicros, KeyStretch.behind(first.getFirst().indexKey()), 0);
                }
                return first;
            }
        };
    }

    private synchronized List<IndexedKey> firstFrom(IndexedKey place) {
        sortNewNodes();
        int at = countWhile(size, node -> {
            int order = Long.compare(nodes.deadlineMicros(node), place.deadlineMicros());
            return (order != 0 ? order : nodes.compareKey(node, place.indexKey(), place.indexKey().length)) < 0;
        });
        return at == size ? List.of() : List.of(key(sorted[at]));
    }

    @Override
    public synchronized List<Sampled> sample(int wanted) {
        sortNewNodes();
        int taken = Math.min(size, wanted);
        return IntStream.range(0, taken)
                .mapToObj(i -> new Sampled(key(sorted[(int) ((2L * i + 1) * size / (2L * taken))]), 1))
                .toList();
    }

    private IndexedKey key(int node) {
        return new IndexedKey(nodes.deadlineMicros(node), nodes.key(node), nodes.revision(node));
    }

    /** Inserts the nodes that have arrived since the last call, from the last one on. So each old one moves once. */
    private void sortNewNodes() {
        int entries = memtable.entries();
        if (entries == seen || earliestMicros == NONE) {
            return;
        }
        List<Integer> added = IntStream.range(seen, entries)
                .map(number -> Nodes.address(nodes.arrival(number)))
                .filter(nodes::isIndexed)
                .mapToLong(node -> (long) roughRank(node) << Integer.SIZE | node)
                .sorted()
                .mapToObj(ranked -> (int) ranked)
                .sorted(this::compare)
                .toList();
        if (size + added.size() > sorted.length) {
            sorted = Arrays.copyOf(sorted, Math.max(size + added.size(), size + size / 2));
        }
        int unmoved = size;
        for (int i = added.size() - 1; i >= 0; i--) {
            int node = added.get(i);
            int at = countWhile(unmoved, old -> compare(old, node) < 0);
            System.arraycopy(sorted, at, sorted, at + i + 1, unmoved - at);
            sorted[at + i] = node;
            unmoved = at;
        }
        size += added.size();
        seen = entries;
    }

    /**
     * Returns a number that grows with the deadline. Sorting by it first spares most comparisons of nodes, which miss
     * the processor's cache while keys wait for their expiry.
     */
    private int roughRank(int node) {
        return Float.floatToIntBits((float) (nodes.deadlineMicros(node) - earliestMicros));
    }

    private int compare(int node, int other) {
        int order = Long.compare(nodes.deadlineMicros(node), nodes.deadlineMicros(other));
        return order != 0 ? order : nodes.compare(node, other);
    }

    /** Returns how many of the first sorted nodes come before a place. */
    private int countWhile(int end, IntPredicate isBefore) {
        int low = 0;
        int high = end;
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (isBefore.test(sorted[middle])) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }
}
