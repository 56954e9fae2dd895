import io.lettuce.core.KeyScanCursor;
import io.lettuce.core.RedisClient;
import io.lettuce.core.ScanArgs;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.SetArgs;
import io.lettuce.core.api.sync.RedisCommands;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

final class Lettuce extends Scenario {

    private final RedisCommands<String, String> commands;

    private Lettuce(RedisCommands<String, String> commands) {
        this.commands = commands;
    }

    public static void main(String[] arguments) {
        try (RedisClient client = RedisClient.create("redis://" + arguments[0] + ":" + arguments[1])) {
            new Lettuce(client.connect().sync()).run(arguments[2]);
        }
    }

    @Override
    void set(String key, String value) {
        commands.set(key, value);
    }

    @Override
    void setAll(Map<String, String> values) {
        commands.mset(values);
    }

    @Override
    String get(String key) {
        return commands.get(key);
    }

    @Override
    long increment(String key) {
        return commands.incr(key);
    }

    @Override
    void setFor(String key, long millis, String value) {
        commands.set(key, value, SetArgs.Builder.px(millis));
    }

    @Override
    long secondsLeft(String key) {
        return commands.ttl(key);
    }

    @Override
    List<Object> incrementAndGet(String key) {
        commands.multi();
        commands.incr(key);
        commands.get(key);
        return commands.exec().stream().toList();
    }

    @Override
    boolean lock(String key, String token) {
        return commands.set(key, token, SetArgs.Builder.nx().px(30_000)) != null;
    }

    @Override
    long release(String key, String token) {
        Long released = commands.eval(RELEASE, ScriptOutputType.INTEGER, new String[] {key}, token);
        return released;
    }

    @Override
    Set<String> scan(String pattern) {
        Set<String> found = new HashSet<>();
        ScanArgs matching = ScanArgs.Builder.matches(pattern);
        KeyScanCursor<String> part = commands.scan(matching);
        found.addAll(part.getKeys());
        while (!part.isFinished()) {
            part = commands.scan(part, matching);
            found.addAll(part.getKeys());
        }
        return found;
    }
}
