package dev.varve.systemtests.requests;

import dev.varve.testkit.Seeds;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;

/**
 * Divides the rows between the cluster with shards and the one without, and among the ways to a cluster. Each division
 * is a shuffle of its own. So it is independent of the others, and of the steps that use {@link Seeds#offset}.
 *
 * @param split one in so many rows goes to the cluster with shards, and the others to the one without. With 0 each
 *     cluster gets all rows
 * @param shards whether this run has the cluster with shards
 * @param oneWay whether a row goes by only one of a test's ways, such as to a follower with TLS
 * @param seed must be the same for both clusters
 */
record Division(int split, boolean shards, boolean oneWay, long seed) {

    static final Division OF_THIS_RUN = new Division(
            Integer.getInteger("varve.requests.split", 0),
            ShardLayout.IS_WANTED,
            Boolean.getBoolean("varve.requests.one-way"),
            Seeds.first());

    /** A row, and the number of the way by which it is sent. */
    record Sending(Row row, int way) {}

    private enum Purpose {
        CLUSTERS,
        WAYS,
        TLS
    }

    Division {
        if (split < 0 || split == 1) {
            throw new IllegalArgumentException("varve.requests.split is " + split + ", but must be 0, or 2 or more");
        }
    }

    /** Returns the items for the cluster of this run, in their order. */
    <T> List<T> forCluster(List<T> items, Predicate<T> goesToBoth) {
        if (split == 0) {
            return items;
        }
        List<Integer> places = deal(Purpose.CLUSTERS, items.size(), split);
        return IntStream.range(0, items.size())
                .filter(i -> (places.get(i) == 0) == shards || goesToBoth.test(items.get(i)))
                .mapToObj(items::get)
                .toList();
    }

    /** Gives each row one way. The rows keep their order, since a row reads the keys that earlier rows have written. */
    List<Sending> byOneWay(List<Row> rows, int ways) {
        List<Integer> places = deal(Purpose.WAYS, rows.size(), ways);
        return IntStream.range(0, rows.size())
                .mapToObj(i -> new Sending(rows.get(i), places.get(i)))
                .toList();
    }

    /** Returns whether to use TLS, for each pass of a test. With one way, only one of the two clusters has TLS. */
    List<Boolean> encryptions() {
        return oneWay ? List.of((deal(Purpose.TLS, 1, 2).getFirst() == 0) == shards) : List.of(false, true);
    }

    /** Returns a place for each item. The numbers of items in two places differ by at most one. */
    private List<Integer> deal(Purpose purpose, int items, int places) {
        RandomGenerator random = Seeds.random(seed ^ ((long) purpose.name().hashCode() << Integer.SIZE));
        int first = random.nextInt(places);
        List<Integer> dealt = new ArrayList<>(
                IntStream.range(first, first + items).mapToObj(i -> i % places).toList());
        Collections.shuffle(dealt, random);
        return dealt;
    }
}
