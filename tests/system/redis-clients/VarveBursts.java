import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.client.PutOptions;
import dev.varve.client.VarveClient;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;

/** The Java client has its pool inside, so all workers share the client. */
final class VarveBursts extends Bursts implements Bursts.Borrowed {

    private final VarveClient client;

    private VarveBursts(VarveClient client) {
        this.client = client;
    }

    public static void main(String[] arguments) throws IOException {
        try (VarveClient client = VarveClient.connect(arguments[0])) {
            new VarveBursts(client).run(arguments[1]);
        }
    }

    @Override
    Borrowed borrow() {
        return this;
    }

    @Override
    boolean countsExactly() {
        return true;
    }

    @Override
    public Object connection() {
        return client;
    }

    @Override
    public long id() {
        return 0; // Both sides may close an idle HTTP connection.
    }

    @Override
    public String set(String key, String value) {
        PutOptions options = PutOptions.defaults().withTtl(Duration.ofSeconds(SECONDS_TO_LIVE));
        client.put(key.getBytes(UTF_8), value.getBytes(UTF_8), options);
        return "OK";
    }

    @Override
    public String get(String key) {
        byte[] value = client.get(key.getBytes(UTF_8));
        return value == null ? null : new String(value, UTF_8);
    }

    @Override
    public List<String> getAll(String first, String second) {
        return Arrays.asList(get(first), get(second));
    }

    @Override
    public long increment(String key) {
        return client.increment(key.getBytes(UTF_8), 1);
    }

    @Override
    public void close() {}
}
