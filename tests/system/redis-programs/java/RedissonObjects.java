import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.redisson.Redisson;
import org.redisson.api.RLock;
import org.redisson.api.RMap;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;

/** Redisson: a lock never has two holders, and a map loses no entry. */
final class RedissonObjects {

    private static RedissonClient connect() {
        Config config = new Config().setPassword(Steps.SECRET);
        String[] addresses = Steps.PORTS.stream().map(port -> "redis://127.0.0.1:" + port).toArray(String[]::new);
        if (Steps.HAS_SENTINELS) {
            config.useSentinelServers()
                    .setMasterName("varve")
                    .setSentinelPassword(Steps.SECRET)
                    .addSentinelAddress(addresses);
        } else {
            config.useSingleServer().setAddress(addresses[0]);
        }
        return Redisson.create(config);
    }

    public static void main(String[] arguments) throws Exception {
        RedissonClient one = connect();
        RedissonClient other = connect();
        RMap<Integer, String> map = one.getMap("redisson:map");
        Set<Integer> stored = new HashSet<>();
        Steps.eachNumber(number -> {
            RLock lock = one.getLock("redisson:lock:" + number);
            lock.lock(1000, TimeUnit.SECONDS);
            Steps.expect("a second holder", other.getLock(lock.getName()).tryLock(), false);
            map.put(number, "value " + number);
            stored.add(number);
            if (number % 10 == 0 && !Steps.FAILS_OVER) {
                var waiting = other.getLock(lock.getName()).tryLockAsync(100, 1, TimeUnit.SECONDS);
                lock.unlock();
                Steps.expect("the waiting client's lock", waiting.get(), true);
                otherObjects(one, other, "redisson:" + number);
            } else {
                lock.unlock();
            }
        });
        Steps.expect("all entries are there", other.getMap(map.getName()).readAllKeySet().containsAll(stored), true);
        System.out.println("end");
    }

    private static void otherObjects(RedissonClient one, RedissonClient other, String name) throws Exception {
        var taken = other.getBlockingQueue(name + ":queue").takeAsync();
        one.getBlockingQueue(name + ":queue").put("job");
        Steps.expect("the queue", taken.get(), "job");
        one.getMapCache(name + ":cache").put("a", 1, 1, TimeUnit.HOURS);
        Steps.expect("the cache", other.getMapCache(name + ":cache").get("a"), 1);
        one.getSemaphore(name + ":permits").trySetPermits(1);
        Steps.expect("a permit", other.getSemaphore(name + ":permits").tryAcquire(), true);
        Steps.expect("a second permit", one.getSemaphore(name + ":permits").tryAcquire(), false);
        one.getBloomFilter(name + ":filter").tryInit(1000, 0.01);
        one.getBloomFilter(name + ":filter").add("a");
        Steps.expect("the filter", other.getBloomFilter(name + ":filter").contains("a"), true);
        one.getScoredSortedSet(name + ":board").add(1.5, "ann");
        Steps.expect("the score", other.getScoredSortedSet(name + ":board").getScore("ann"), 1.5);
    }
}
