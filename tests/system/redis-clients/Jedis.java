import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import redis.clients.jedis.AbstractTransaction;
import redis.clients.jedis.RedisClient;
import redis.clients.jedis.params.ScanParams;
import redis.clients.jedis.params.SetParams;
import redis.clients.jedis.resps.ScanResult;

final class Jedis extends Scenario {

    private final RedisClient client;

    private Jedis(RedisClient client) {
        this.client = client;
    }

    public static void main(String[] arguments) {
        try (RedisClient client = RedisClient.create(arguments[0], Integer.parseInt(arguments[1]))) {
            new Jedis(client).run(arguments[2]);
        }
    }

    @Override
    void set(String key, String value) {
        client.set(key, value);
    }

    @Override
    void setAll(Map<String, String> values) {
        client.mset(values.entrySet().stream()
                .flatMap(each -> List.of(each.getKey(), each.getValue()).stream())
                .toArray(String[]::new));
    }

    @Override
    String get(String key) {
        return client.get(key);
    }

    @Override
    long increment(String key) {
        return client.incr(key);
    }

    @Override
    void setFor(String key, long millis, String value) {
        client.set(key, value, SetParams.setParams().px(millis));
    }

    @Override
    long secondsLeft(String key) {
        return client.ttl(key);
    }

    @Override
    List<Object> incrementAndGet(String key) {
        try (AbstractTransaction transaction = client.multi()) {
            transaction.incr(key);
            transaction.get(key);
            return transaction.exec();
        }
    }

    @Override
    boolean lock(String key, String token) {
        return client.set(key, token, SetParams.setParams().nx().px(30_000)) != null;
    }

    @Override
    long release(String key, String token) {
        return (Long) client.eval(RELEASE, List.of(key), List.of(token));
    }

    @Override
    Set<String> scan(String pattern) {
        Set<String> found = new HashSet<>();
        String cursor = ScanParams.SCAN_POINTER_START;
        do {
            ScanResult<String> part = client.scan(cursor, new ScanParams().match(pattern));
            found.addAll(part.getResult());
            cursor = part.getCursor();
        } while (!cursor.equals(ScanParams.SCAN_POINTER_START));
        return found;
    }
}
