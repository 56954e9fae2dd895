import java.io.IOException;
import java.util.List;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.RedisClient;
import redis.clients.jedis.params.SetParams;

final class JedisBursts extends Bursts {

    private final RedisClient client;

    private JedisBursts(RedisClient client) {
        this.client = client;
    }

    public static void main(String[] arguments) throws IOException {
        try (RedisClient client = RedisClient.create("127.0.0.1", Integer.parseInt(arguments[0]))) {
            new JedisBursts(client).run(arguments[1]);
        }
    }

    @Override
    Borrowed borrow() {
        return new Commands(new Jedis(client.getPool().getResource()));
    }

    private record Commands(Jedis jedis) implements Borrowed {

        @Override
        public Object connection() {
            return jedis.getConnection();
        }

        @Override
        public long id() {
            return jedis.clientId();
        }

        @Override
        public String set(String key, String value) {
            return jedis.set(key, value, SetParams.setParams().ex(SECONDS_TO_LIVE));
        }

        @Override
        public String get(String key) {
            return jedis.get(key);
        }

        @Override
        public List<String> getAll(String first, String second) {
            return jedis.mget(first, second);
        }

        @Override
        public long increment(String key) {
            return jedis.incr(key);
        }

        @Override
        public void close() {
            jedis.getConnection().close();
        }
    }
}
