package dev.varve.service.journal;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/**
 * Decides what stays in a full list. The result depends only on the items, and not on the order in which a node has
 * learned them. So all nodes keep the same items.
 */
final class Retention {

    private Retention() {}

    /**
     * Keeps the first item of each owner, then the second one of each, and so on. An owner who is alone keeps most.
     *
     * @param items the most valuable first
     * @return the items that stay, in their order
     */
    static <T> List<T> keep(List<T> items, int limit, Function<T, Object> owner) {
        if (items.size() <= limit) {
            return List.copyOf(items);
        }
        record Ranked(int index, int rank) {}
        Map<Object, Integer> counts = new HashMap<>();
        List<Ranked> ranked = new ArrayList<>();
        for (int i = 0; i < items.size(); i++) {
            ranked.add(new Ranked(i, counts.merge(owner.apply(items.get(i)), 1, Integer::sum)));
        }
        return ranked.stream()
                .sorted(Comparator.comparingInt(Ranked::rank))
                .limit(limit)
                .sorted(Comparator.comparingInt(Ranked::index))
                .map(each -> items.get(each.index))
                .toList();
    }
}
