import io.lettuce.core.RedisClient;
import io.lettuce.core.TrackingArgs;
import io.lettuce.core.api.sync.RedisCommands;
import io.lettuce.core.support.caching.CacheAccessor;
import io.lettuce.core.support.caching.CacheFrontend;
import io.lettuce.core.support.caching.ClientSideCaching;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** Lettuce with its cache: a value stays in it, until another client changes the key or the key expires. */
@SuppressWarnings("deprecation")
final class LettuceCache {

    public static void main(String[] arguments) throws Exception {
        RedisCommands<String, String> writer =
                RedisClient.create("redis://127.0.0.1:" + Steps.PORTS.getLast()).connect().sync();
        Map<String, String> cached = new ConcurrentHashMap<>();
        CacheFrontend<String, String> reader = ClientSideCaching.enable(
                CacheAccessor.forMap(cached),
                RedisClient.create("redis://127.0.0.1:" + Steps.PORTS.getFirst()).connect(),
                TrackingArgs.Builder.enabled());

        for (int item = 0; item < 100; item++) {
            String key = "lettuce:" + item;
            writer.set(key, "1");
            Steps.until("a new key is cached", () -> "1".equals(reader.get(key)) && cached.containsKey(key));
            writer.set(key, "2");
            Steps.until("the old value of " + key + " leaves the cache", () -> !cached.containsKey(key));
            Steps.expect("the new value", reader.get(key), "2");
        }
        writer.pexpire("lettuce:0", 50);
        Steps.until("the key expires", () -> writer.exists("lettuce:0") == 0 && !cached.containsKey("lettuce:0"));
        Steps.expect("an expired key", reader.get("lettuce:0"), null);
        System.out.println("end");
        System.exit(0);
    }
}
