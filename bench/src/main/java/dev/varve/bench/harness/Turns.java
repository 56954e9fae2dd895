package dev.varve.bench.harness;

import java.util.ArrayList;
import java.util.List;

/**
 * The order in which contenders take their turns. A contender can slow the next one, and in a rotating order each would
 * always follow the same other one. So the rounds form a balanced Latin square (Williams, 1949).
 */
public final class Turns {

    private Turns() {}

    /**
     * Returns the order of a round. In as many rounds as there are contenders, each is first once, and follows each
     * other one once. An odd number of contenders needs twice as many rounds for the latter.
     *
     * @param round counted from 0
     */
    public static <T> List<T> order(List<T> contenders, int round) {
        int count = contenders.size();
        List<T> order = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            int offset = i % 2 == 1 ? (i + 1) / 2 : -i / 2;
            order.add(contenders.get(Math.floorMod(round + offset, count)));
        }
        return count % 2 == 1 && round / count % 2 == 1 ? order.reversed() : order;
    }
}
