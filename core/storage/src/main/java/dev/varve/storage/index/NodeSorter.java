package dev.varve.storage.index;

import java.util.Arrays;

/** Sorts links to the {@link Nodes} of a memtable. */
final class NodeSorter {
    /** Up to so many links with the same digest are sorted by insertion. */
    private static final int FEW = 16;

    private NodeSorter() {}

    /** Sorts links by the keys of their nodes: by digests first, then by the nodes themselves. */
    static void sort(Nodes nodes, long[] links) {
        Arrays.sort(links);
        for (int begin = 0, end; begin < links.length; begin = end) {
            end = begin + 1;
            while (end < links.length && Nodes.digest(links[end]) == Nodes.digest(links[begin])) {
                end++;
            }
            if (end - begin > FEW) {
                sortMany(nodes, links, begin, end);
            } else if (end - begin > 1) {
                sortFew(nodes, links, begin, end);
            }
        }
    }

    private static void sortFew(Nodes nodes, long[] links, int from, int to) {
        for (int next = from + 1; next < to; next++) {
            long link = links[next];
            int i = next;
            for (; i > from && nodes.compare(Nodes.address(links[i - 1]), Nodes.address(link)) > 0; i--) {
                links[i] = links[i - 1];
            }
            links[i] = link;
        }
    }

    private static void sortMany(Nodes nodes, long[] links, int from, int to) {
        Long[] sorted = new Long[to - from];
        Arrays.setAll(sorted, i -> links[from + i]);
        Arrays.sort(sorted, (a, b) -> nodes.compare(Nodes.address(a), Nodes.address(b)));
        for (int i = 0; i < sorted.length; i++) {
            links[from + i] = sorted[i];
        }
    }
}
