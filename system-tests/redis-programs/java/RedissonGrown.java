import java.util.List;
import java.util.stream.IntStream;
import org.redisson.Redisson;
import org.redisson.api.RBloomFilter;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;

/** Redisson adds a batch to a large Bloom filter; see {@code grown} and {@code large-values}. */
final class RedissonGrown {

    private static List<String> batch(String prefix, int size) {
        return IntStream.range(0, size).mapToObj(number -> prefix + number).toList();
    }

    public static void main(String[] arguments) {
        int size = arguments.length > 1 ? Integer.parseInt(arguments[1]) : 1000;
        Config config = new Config();
        config.useSingleServer().setAddress("redis://127.0.0.1:" + Steps.PORTS.getFirst());
        RedissonClient client = Redisson.create(config);
        try {
            RBloomFilter<String> filter = client.getBloomFilter("redisson:seen");
            Steps.expect("a new filter", filter.tryInit(Long.parseLong(arguments[0]), 0.01), true);
            Steps.expect("the first entry", filter.add("first"), true);

            long begun = System.nanoTime();
            long added = filter.add(batch("user", size));
            System.out.println("took " + (System.nanoTime() - begun) / 1e9 + " add() of a batch");

            // The filter is nearly empty and its hashes are fixed, so these entries have no false positives.
            Steps.expect("the added entries", added, (long) size);
            Steps.expect("the entries found", filter.contains(batch("user", size)), (long) size);
            Steps.expect("the first entry afterwards", filter.contains("first"), true);
            Steps.expect("other entries found", filter.contains(batch("stranger", size)), 0L);
            Steps.expect("the entries added again", filter.add(batch("user", size)), 0L);
            Steps.expect("the estimate is near", Math.abs(filter.count() - size) < size / 20, true);
            System.out.println("end");
        } finally {
            client.shutdown();
        }
    }
}
