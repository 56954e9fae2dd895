package dev.varve.http.traffic;

import dev.varve.protocol.ShownKey;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;

/**
 * Finds the names with the largest {@link Amounts} in a fixed space: a weighted sketch of Misra and Gries for each of
 * the four measures, in one table. Not thread-safe.
 *
 * <p>When the table is full, each measure lowers all its scores by the one at rank {@value #KEPT} + 1. Names without a
 * positive score leave. So a name stays if it has more than 1 / ({@value #KEPT} + 1) of any measure. Its amounts count
 * from its last entry into the table: they are never too large, and too small by at most that share of the total.
 */
final class FrequentItems {

    static final int CAPACITY = 128;

    /** At most so many names stay for each measure. */
    static final int KEPT = 24;

    private static final class Item {
        final Amounts amounts = new Amounts();
        final double[] scores = new double[Amounts.MEASURES];
    }

    private final Map<ShownKey, Item> items = new HashMap<>();

    void add(ShownKey name, Amounts amounts) {
        Item item = items.get(name);
        if (item == null) {
            item = new Item();
            items.put(name, item);
        }
        item.amounts.add(amounts);
        for (int measure = 0; measure < Amounts.MEASURES; measure++) {
            item.scores[measure] += amounts.get(measure);
        }
        if (items.size() == CAPACITY) {
            purge();
        }
    }

    private void purge() {
        Item[] all = items.values().toArray(new Item[0]);
        double[] scores = new double[all.length];
        for (int measure = 0; measure < Amounts.MEASURES; measure++) {
            for (int i = 0; i < all.length; i++) {
                scores[i] = all[i].scores[measure];
            }
            Arrays.sort(scores);
            double cut = scores[all.length - 1 - KEPT];
            for (Item item : all) {
                item.scores[measure] = Math.max(0, item.scores[measure] - cut);
            }
        }
        items.values().removeIf(item -> item.scores[0] + item.scores[1] + item.scores[2] + item.scores[3] == 0);
    }

    /** Adds the amounts of all names to sums. */
    void addTo(Map<ShownKey, Amounts> sums) {
        items.forEach(
                (name, item) -> sums.computeIfAbsent(name, _ -> new Amounts()).add(item.amounts));
    }
}
