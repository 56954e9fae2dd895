import io.lettuce.core.RedisClient;
import io.lettuce.core.SetArgs;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.support.ConnectionPoolSupport;
import java.io.IOException;
import java.util.List;
import org.apache.commons.pool2.impl.GenericObjectPool;
import org.apache.commons.pool2.impl.GenericObjectPoolConfig;

final class LettuceBursts extends Bursts {

    private final GenericObjectPool<StatefulRedisConnection<String, String>> pool;

    private LettuceBursts(RedisClient client) {
        pool = ConnectionPoolSupport.createGenericObjectPool(client::connect, new GenericObjectPoolConfig<>(), false);
    }

    public static void main(String[] arguments) throws IOException {
        try (RedisClient client = RedisClient.create("redis://127.0.0.1:" + arguments[0])) {
            new LettuceBursts(client).run(arguments[1]);
        }
    }

    @Override
    Borrowed borrow() throws Exception {
        StatefulRedisConnection<String, String> connection = pool.borrowObject();
        return new Borrowed() {

            @Override
            public Object connection() {
                return connection;
            }

            @Override
            public long id() {
                return connection.sync().clientId();
            }

            @Override
            public String set(String key, String value) {
                return connection.sync().set(key, value, SetArgs.Builder.ex(SECONDS_TO_LIVE));
            }

            @Override
            public String get(String key) {
                return connection.sync().get(key);
            }

            @Override
            public List<String> getAll(String first, String second) {
                return connection.sync().mget(first, second).stream()
                        .map(entry -> entry.getValueOrElse(null))
                        .toList();
            }

            @Override
            public long increment(String key) {
                return connection.sync().incr(key);
            }

            @Override
            public void close() {
                pool.returnObject(connection);
            }
        };
    }
}
