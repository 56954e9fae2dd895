import java.util.List;
import java.util.function.ToLongFunction;
import java.util.stream.IntStream;
import org.redisson.Redisson;
import org.redisson.api.RBloomFilter;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;

/** Redisson adds batches to a large Bloom filter; see {@code grown} and {@code large-values}. */
final class RedissonGrown {

    private static final int BATCH = 1000;

    private static List<String> batch(String prefix) {
        return IntStream.range(0, BATCH).mapToObj(number -> prefix + number).toList();
    }

    private static long sum(int entries, String prefix, ToLongFunction<List<String>> call) {
        return IntStream.range(0, entries / BATCH)
                .mapToLong(number -> call.applyAsLong(batch(prefix + number + ":")))
                .sum();
    }

    public static void main(String[] arguments) {
        int entries = arguments.length > 1 ? Integer.parseInt(arguments[1]) : BATCH;
        Config config = new Config();
        config.useSingleServer().setAddress("redis://127.0.0.1:" + Steps.PORTS.getFirst());
        RedissonClient client = Redisson.create(config);
        try {
            RBloomFilter<String> filter = client.getBloomFilter("redisson:seen");
            Steps.expect("a new filter", filter.tryInit(Long.parseLong(arguments[0]), 0.01), true);
            Steps.expect("the first entry", filter.add("first"), true);

            long begun = System.nanoTime();
            long added = sum(entries, "user", filter::add);
            System.out.println("took " + (System.nanoTime() - begun) / 1e9 + " add() in batches of " + BATCH);

            // The filter is nearly empty and its hashes are fixed, so these entries have no false positives.
            Steps.expect("the added entries", added, (long) entries);
            Steps.expect("the entries found", sum(entries, "user", filter::contains), (long) entries);
            Steps.expect("the first entry afterwards", filter.contains("first"), true);
            Steps.expect("other entries found", filter.contains(batch("stranger")), 0L);
            Steps.expect("the entries added again", sum(entries, "user", filter::add), 0L);
            Steps.expect("the estimate is near", Math.abs(filter.count() - entries) < entries / 20, true);
            System.out.println("end");
        } finally {
            client.shutdown();
        }
    }
}
