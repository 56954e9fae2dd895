package dev.varve.cli.transfer;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.cli.Durations;
import dev.varve.cli.Failure;
import dev.varve.cli.transfer.RedisConnection.Refusal;
import dev.varve.client.Keys;
import dev.varve.protocol.ParameterText;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.io.Ticker;
import java.io.IOException;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.SSLHandshakeException;
import org.jspecify.annotations.Nullable;

/**
 * The strings of a Redis database, which may change meanwhile: keys that are there all the time come at least once.
 *
 * <p>Keys come in pages of {@code SCAN}. The types and lengths of a page are asked for together, then values in groups
 * of bounded size, each value in one transaction with the time that its key has left. If the connection breaks, it goes
 * on at the same cursor, which another process of Redis would not understand.
 */
final class RedisSource implements Source {

    private static final int PAGE_KEYS = 1000;
    private static final int GROUP_BYTES_MAX = 1 << 20;
    private static final int GROUP_KEYS_MAX = 200;
    private static final int NAMED_MAX = 5;
    private static final Duration PAUSE = Duration.ofMillis(250);

    private static final Pattern RUN_ID = Pattern.compile("(?m)^run_id:(\\w+)");
    private static final Pattern IN_CLUSTER = Pattern.compile("(?m)^cluster_enabled:1");
    private static final Pattern DATABASE = Pattern.compile("(?m)^db([0-9]+):keys=([0-9]+)");

    /** Opens a connection. */
    interface Connector {
        RedisConnection connect() throws IOException;
    }

    /** A string whose value is to be read. */
    private record Sized(byte[] key, long bytes) {}

    private final RedisAddress address;
    private final Connector connector;
    private final byte[] prefix;
    private final Duration wait;
    private final Ticker ticker;
    private final Consumer<String> say;

    private RedisConnection redis;
    private String info = "";
    private long size = -1;
    private byte[] cursor = "0".getBytes(UTF_8);
    private boolean isScanned;
    private final Deque<Sized> waiting = new ArrayDeque<>();
    private final Deque<Item> items = new ArrayDeque<>();
    private long next;
    private long steps;

    private final Map<String, Long> others = new TreeMap<>();
    private final List<String> named = new ArrayList<>();

    /**
     * Connects.
     *
     * @param wait how long Redis may be away, once it was there
     * @param say tells people when it is
     */
    RedisSource(
            RedisAddress address,
            Connector connector,
            byte[] prefix,
            Duration wait,
            Ticker ticker,
            Consumer<String> say) {
        this.address = address;
        this.connector = connector;
        this.prefix = prefix;
        this.wait = wait;
        this.ticker = ticker;
        this.say = say;
        try {
            this.redis = connector.connect();
        } catch (IOException e) {
            throw unreachable(e);
        }
        try {
            info = info();
            size = redis.call("DBSIZE") instanceof Long count ? count : -1L;
        } catch (IOException e) {
            close();
            throw unreachable(e);
        } catch (RuntimeException e) {
            close();
            throw e;
        }
    }

    private Failure unreachable(IOException cause) {
        return new Failure("Cannot connect to " + address + ": " + describe(cause) + ".", cause);
    }

    private static String describe(IOException e) {
        return switch (e) {
            case UnknownHostException _ -> "the host is unknown";
            case SSLHandshakeException _ ->
                "its certificate is not for this host, or from an authority that --tls-ca does not name";
            default -> IoErrors.describe(e);
        };
    }

    /** What the server says about itself; nothing if this user may not know. */
    private String info() throws IOException {
        redis.send("INFO".getBytes(UTF_8));
        redis.flush();
        return redis.receive() instanceof byte[] text ? new String(text, UTF_8) : "";
    }

    @Override
    public String fingerprint() {
        return address.toString();
    }

    @Override
    public long steps() {
        return size;
    }

    @Override
    public boolean countsKeys() {
        return true;
    }

    @Override
    public List<String> remarks() {
        List<String> remarks = new ArrayList<>();
        if (IN_CLUSTER.matcher(info).find()) {
            remarks.add("This is a node of a Redis cluster, which has only some of the keys. Import from each master.");
        }
        Matcher database = DATABASE.matcher(info);
        while (database.find()) {
            if (Integer.parseInt(database.group(1)) != address.database()) {
                remarks.add("Another database has " + database.group(2) + " keys: " + address.other(database.group(1)));
            }
        }
        return remarks;
    }

    @Override
    public @Nullable Item next() throws IOException {
        while (items.isEmpty()) {
            if (waiting.isEmpty() && isScanned) {
                return null;
            }
            try {
                if (waiting.isEmpty()) {
                    scan();
                } else {
                    read();
                }
            } catch (IOException e) {
                reconnect(e);
            }
        }
        return items.removeFirst();
    }

    /** Reads a page of keys. Nothing is noted before all replies are there, so that it can be repeated. */
    private void scan() throws IOException {
        redis.send("SCAN".getBytes(UTF_8), cursor, "COUNT".getBytes(UTF_8), ("" + PAGE_KEYS).getBytes(UTF_8));
        redis.flush();
        if (!(checked(redis.receive()) instanceof List<?> page
                && page.size() == 2
                && page.get(0) instanceof byte[] following
                && page.get(1) instanceof List<?> found)) {
            throw new Failure("Redis answers SCAN in another form.");
        }
        List<byte[]> keys = found.stream().map(byte[].class::cast).toList();
        for (byte[] key : keys) {
            redis.send("TYPE".getBytes(UTF_8), key);
            redis.send("STRLEN".getBytes(UTF_8), key);
        }
        redis.flush();
        List<String> types = new ArrayList<>();
        List<Long> lengths = new ArrayList<>();
        for (int i = 0; i < keys.size(); i++) {
            types.add(String.valueOf(checked(redis.receive())));
            lengths.add(redis.receive() instanceof Long length ? length : 0L);
        }
        for (int i = 0; i < keys.size(); i++) {
            if (types.get(i).equals("string")) {
                waiting.add(new Sized(keys.get(i), lengths.get(i)));
            } else {
                leaveOut(keys.get(i), types.get(i));
            }
        }
        cursor = following;
        isScanned = new String(following, UTF_8).equals("0");
    }

    private void leaveOut(byte[] key, String type) {
        steps++;
        if (type.equals("none")) {
            return; // It has ended.
        }
        others.merge(type, 1L, Long::sum);
        if (named.size() < NAMED_MAX) {
            named.add(Keys.show(key));
        }
    }

    /** Reads the values of the next keys; of a value that no server takes, only the length. */
    private void read() throws IOException {
        List<Sized> group = new ArrayList<>();
        long bytes = 0;
        for (Sized string : waiting) {
            if (!group.isEmpty() && (group.size() == GROUP_KEYS_MAX || bytes + string.bytes() > GROUP_BYTES_MAX)) {
                break;
            }
            group.add(string);
            bytes += string.bytes();
        }
        if (group.getFirst().bytes() > StoreOptions.VALUE_BYTES_BOUND) {
            Sized huge = waiting.removeFirst();
            items.add(new Item(next++, Prefix.add(prefix, huge.key()), huge.bytes(), 1, 0, () -> new byte[0]));
            return;
        }
        for (Sized string : group) {
            redis.send("MULTI".getBytes(UTF_8));
            redis.send("GET".getBytes(UTF_8), string.key());
            redis.send("PTTL".getBytes(UTF_8), string.key());
            redis.send("EXEC".getBytes(UTF_8));
        }
        redis.flush();
        List<List<?>> replies = new ArrayList<>();
        for (int i = 0; i < group.size(); i++) {
            for (int queued = 0; queued < 3; queued++) {
                checked(redis.receive());
            }
            replies.add(checked(redis.receive()) instanceof List<?> both && both.size() == 2 ? both : List.of("", ""));
        }
        for (int i = 0; i < group.size(); i++) {
            add(
                    waiting.removeFirst().key(),
                    replies.get(i).get(0),
                    replies.get(i).get(1));
        }
    }

    private void add(byte[] key, @Nullable Object value, @Nullable Object millisLeft) {
        if (!(value instanceof byte[] bytes) || !(millisLeft instanceof Long millis)) {
            leaveOut(key, value instanceof Refusal ? "changed" : "none");
            return;
        }
        byte[] whole = Prefix.add(prefix, key);
        if (whole.length == 0) {
            items.add(Item.unreadable(next++, 1, "Redis has an empty key, which Varve does not take."));
            return;
        }
        Duration ttl = millis < 0
                ? null
                : Duration.ofMillis(Math.clamp(
                        millis,
                        ParameterText.TIME_TO_LIVE_LISTED_MIN.toMillis(),
                        ParameterText.TIME_TO_LIVE_MAX.toMillis()));
        items.add(Item.of(next++, whole, bytes, ttl, 1 + steps));
        steps = 0;
    }

    private static @Nullable Object checked(@Nullable Object reply) {
        if (reply instanceof Refusal refusal) {
            throw RedisConnection.refused(refusal);
        }
        return reply;
    }

    /** Connects again, to the same process. */
    private void reconnect(IOException cause) throws IOException {
        redis.close();
        say.accept("The connection to " + address + " is broken: " + describe(cause) + ". Retrying for up to "
                + Durations.show(wait) + ".");
        long began = ticker.nanos();
        IOException last = cause;
        do {
            try {
                Thread.sleep(PAUSE);
                redis = connector.connect();
                String now = info();
                if (!now.isEmpty() && runId(now).equals(runId(info))) { // Varve has no such ID, but checks the cursor.
                    return;
                }
                throw new Failure(address + " was restarted meanwhile.");
            } catch (IOException e) {
                last = e;
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new IOException("interrupted", e);
            }
        } while (ticker.nanos() - began < wait.toNanos());
        throw unreachable(last);
    }

    private static String runId(String info) {
        Matcher id = RUN_ID.matcher(info);
        return id.find() ? id.group(1) : "";
    }

    @Override
    public boolean isWhole() {
        return others.isEmpty();
    }

    @Override
    public List<String> findings() {
        List<String> findings = new ArrayList<>();
        if (!others.isEmpty()) {
            List<String> counts = new ArrayList<>();
            others.forEach((type, count) -> counts.add(count + " " + type));
            findings.add("Left out, because they are not strings: " + String.join(", ", counts) + ", such as "
                    + String.join(", ", named) + ".");
        }
        return findings;
    }

    @Override
    public void close() {
        redis.close();
    }
}
