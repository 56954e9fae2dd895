import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.redisson.Redisson;
import org.redisson.api.DeletedObjectListener;
import org.redisson.api.FunctionMode;
import org.redisson.api.FunctionResult;
import org.redisson.api.RBucket;
import org.redisson.api.RFunction;
import org.redisson.api.RMapCacheNative;
import org.redisson.api.RedissonClient;
import org.redisson.api.listener.MapExpiredListener;
import org.redisson.api.listener.MapPutListener;
import org.redisson.api.listener.SetObjectListener;
import org.redisson.api.listener.TrackingListener;
import org.redisson.api.redisnode.RedisNodes;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.Config;
import org.redisson.config.Protocol;

/** Redisson: listeners for changes, a map whose entries expire, and functions. RedissonObjects has the Bloom filter. */
final class RedissonFeatures {

    private static final List<String> HEARD = new CopyOnWriteArrayList<>();

    private static RedissonClient connect(String port, Config config) {
        config.useSingleServer().setAddress("redis://127.0.0.1:" + port);
        return Redisson.create(config);
    }

    public static void main(String[] arguments) {
        try {
            RedissonClient one = connect(Steps.PORTS.getFirst(), new Config());
            RedissonClient other = connect(Steps.PORTS.getLast(), new Config());
            one.getRedisNodes(RedisNodes.SINGLE).getInstance().setConfig("notify-keyspace-events", "KEg$h");
            listeners(one, other);
            expiringEntries(one, other);
            functions(one, other);
            System.out.println("end");
        } catch (Exception e) {
            e.printStackTrace();
        }
        System.exit(0);
    }

    private static void await(String event) throws InterruptedException {
        Steps.until("the listener hears " + event, () -> HEARD.remove(event));
    }

    private static void listeners(RedissonClient one, RedissonClient other) throws InterruptedException {
        RBucket<String> bucket = one.getBucket("redisson:mode");
        bucket.addListener((SetObjectListener) name -> HEARD.add("set " + name));
        bucket.addListener((DeletedObjectListener) name -> HEARD.add("del " + name));
        other.getBucket(bucket.getName()).set("open");
        await("set redisson:mode");

        RBucket<String> tracked = connect(Steps.PORTS.getFirst(), new Config().setProtocol(Protocol.RESP3))
                .getBucket(bucket.getName());
        tracked.addListener((TrackingListener) name -> HEARD.add("changed " + name));
        Steps.expect("the value", tracked.get(), "open");
        other.getBucket(bucket.getName()).delete();
        await("del redisson:mode");
        await("changed redisson:mode");
    }

    private static void expiringEntries(RedissonClient one, RedissonClient other) throws InterruptedException {
        RMapCacheNative<String, Integer> map = one.getMapCacheNative("redisson:sessions");
        map.addListener((MapPutListener) (name, field) -> HEARD.add("put " + name));
        map.addListener((MapExpiredListener) (name, field) -> HEARD.add("expired " + name));
        RMapCacheNative<String, Integer> same = other.getMapCacheNative(map.getName());
        same.put("ann", 1, Duration.ofHours(1));
        await("put redisson:sessions");
        Steps.expect("the entry", map.get("ann"), 1);
        Steps.expect("its whole minutes", map.remainTimeToLive("ann") / 60_000 >= 50, true);
        same.fastPut("bob", 2, Duration.ofMillis(50));
        await("expired redisson:sessions");
        Steps.expect("the entries that stay", List.copyOf(map.readAllKeySet()), List.of("ann"));
        Steps.expect("clearing a deadline", map.clearExpire("ann"), true);
        Steps.expect("no deadline", map.remainTimeToLive("ann"), -1L);
    }

    private static void functions(RedissonClient one, RedissonClient other) {
        one.getFunction().load("shop", """
                redis.register_function('add', function(keys, args) return redis.call('incrby', keys[1], args[1]) end)
                redis.register_function{function_name='total', flags={'no-writes'},
                    callback=function(keys) return redis.call('get', keys[1]) end}""");
        RFunction functions = one.getFunction(StringCodec.INSTANCE);
        List<Object> keys = List.of("redisson:total");
        Steps.expect("a write", functions.call(FunctionMode.WRITE, "add", FunctionResult.LONG, keys, "5"), 5L);
        Steps.expect("a read", functions.call(FunctionMode.READ, "total", FunctionResult.VALUE, keys), "5");
        Steps.expect("the functions", other.getFunction().list().getFirst().getFunctions().size(), 2);
        byte[] dump = functions.dump();
        functions.delete("shop");
        Steps.expect("the libraries that stay", other.getFunction().list(), List.of());
        functions.restore(dump);
        Steps.expect("a restored one", functions.call(FunctionMode.WRITE, "add", FunctionResult.LONG, keys, "1"), 6L);
    }
}
