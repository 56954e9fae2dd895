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
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import javax.net.ssl.SSLHandshakeException;
import org.jspecify.annotations.Nullable;

/**
 * The strings of a Redis database, which may change meanwhile: keys that are there all the time come at least once.
 *
 * <p>Keys come in pages of {@code SCAN}. The types and lengths of a page are asked for together, then values in groups
 * of bounded size, each value in one transaction with the time that its key has left. If the connection breaks, it goes
 * on at the same cursor, which another process of Redis would not understand.
 *
 * <p>The masters of a cluster are read one after the other. Before and after each scan, the server must show that it
 * has all its keys: see {@link RedisInfo#requireData} and {@link RedisCluster#requireSameSlots}.
 */
final class RedisSource implements Source {

    private static final int PAGE_KEYS = 1000;
    private static final int GROUP_BYTES_MAX = 1 << 20;
    private static final int GROUP_KEYS_MAX = 200;
    private static final int NAMED_MAX = 5;
    private static final Duration PAUSE = Duration.ofMillis(250);

    /** In place of the type of a key that the user may not read. */
    private static final String FORBIDDEN = "forbidden";

    /** The reply to {@code PTTL} if the key does not exist. */
    private static final long NO_KEY = -2;

    /** Opens a connection. */
    interface Connector {
        RedisConnection connect(RedisAddress node) throws IOException;
    }

    /** A string whose value is to be read. */
    private record Sized(byte[] key, long bytes) {}

    private final RedisAddress address;
    private final Connector connector;
    private final byte @Nullable [] match;
    private final byte[] prefix;
    private final Duration wait;
    private final Ticker ticker;
    private final Consumer<String> say;

    /** Null for a single server. */
    private final @Nullable RedisCluster cluster;
    /** The servers that are not read completely. The connection leads to the first one. */
    private final Deque<RedisAddress> nodes = new ArrayDeque<>();

    private RedisConnection redis;
    private RedisInfo info;
    /** Whether the user may send {@code MULTI}. One with only {@code +@read} may not. */
    private boolean hasTransactions;

    private long size;
    private byte[] cursor = "0".getBytes(UTF_8);
    private boolean isScanned;
    private final Deque<Sized> waiting = new ArrayDeque<>();
    private final Deque<Item> items = new ArrayDeque<>();
    private long next;
    private long steps;

    private final Map<String, Long> others = new TreeMap<>();
    private final List<String> named = new ArrayList<>();
    private long forbidden;
    private final List<String> namedForbidden = new ArrayList<>();

    /**
     * Connects.
     *
     * @param match the pattern of the keys; null for all
     * @param wait how long Redis may be away, once it was there
     * @param say tells people when it is
     */
    RedisSource(
            RedisAddress address,
            Connector connector,
            byte @Nullable [] match,
            byte[] prefix,
            Duration wait,
            Ticker ticker,
            Consumer<String> say) {
        this.address = address;
        this.connector = connector;
        this.match = match;
        this.prefix = prefix;
        this.wait = wait;
        this.ticker = ticker;
        this.say = say;
        this.redis = connect(address);
        try {
            info = RedisInfo.of(redis, address);
            cluster = info.isInCluster() ? RedisCluster.of(redis, address) : null;
            nodes.addAll(cluster == null ? List.of(address) : cluster.masters().keySet());
            // Each node is checked before anything is imported. The connection stays with the first one.
            for (RedisAddress node : nodes.reversed()) {
                begin(node);
                size = size >= 0 && match == null && redis.ask("DBSIZE") instanceof Long count ? size + count : -1;
            }
        } catch (IOException e) {
            close();
            throw unreachable(address, e);
        } catch (RuntimeException e) {
            close();
            throw e;
        }
    }

    private RedisConnection connect(RedisAddress node) {
        try {
            return connector.connect(node);
        } catch (IOException e) {
            throw unreachable(node, e);
        }
    }

    /** Prepares the scan of a node. */
    private void begin(RedisAddress node) {
        try {
            if (!node.equals(info.address())) {
                redis.close();
                redis = connect(node);
                info = RedisInfo.of(redis, node);
            }
            requireAllKeys(info);
            hasTransactions = !(redis.ask("MULTI") instanceof Refusal);
            if (hasTransactions) {
                redis.call("EXEC");
            }
        } catch (IOException e) {
            throw unreachable(node, e);
        }
        cursor = "0".getBytes(UTF_8);
        isScanned = false;
    }

    /** Checks the node that was scanned, and goes on to the next one. */
    private void finish() throws IOException {
        requireAllKeys(RedisInfo.of(redis, info.address()));
        nodes.removeFirst();
        if (!nodes.isEmpty()) {
            begin(nodes.getFirst());
        }
    }

    private void requireAllKeys(RedisInfo now) throws IOException {
        if (cluster != null) {
            cluster.requireSameSlots(redis, now.address());
        }
        now.requireData();
    }

    private static Failure unreachable(RedisAddress node, IOException cause) {
        return new Failure("Cannot connect to " + node + ": " + describe(cause) + ".", cause);
    }

    private static String describe(IOException e) {
        return switch (e) {
            case UnknownHostException _ -> "the host is unknown";
            case RedisConnection.HandshakeRejectedException _ ->
                "the server ended the TLS handshake. By default, Redis demands a client certificate (tls-auth-clients)."
                        + " With --redis-tls-cert and --redis-tls-key, give one from an authority in its tls-ca-cert-file";
            case SSLHandshakeException _ ->
                "its certificate is not for this host, or from an authority that --tls-ca does not name";
            default -> IoErrors.describe(e);
        };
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
        return cluster == null
                ? info.otherDatabases()
                : List.of("This is a Redis Cluster. Import reads its "
                        + cluster.masters().size() + " masters.");
    }

    @Override
    public @Nullable Item next() throws IOException {
        while (items.isEmpty()) {
            if (nodes.isEmpty()) {
                return null;
            }
            try {
                if (!waiting.isEmpty()) {
                    read();
                } else if (!isScanned) {
                    scan();
                } else {
                    finish();
                }
            } catch (IOException e) {
                reconnect(e);
            }
        }
        return items.removeFirst();
    }

    /** Reads a page of keys. Nothing is noted before all replies are there, so that it can be repeated. */
    private void scan() throws IOException {
        List<byte[]> command = new ArrayList<>(
                List.of("SCAN".getBytes(UTF_8), cursor, "COUNT".getBytes(UTF_8), ("" + PAGE_KEYS).getBytes(UTF_8)));
        if (match != null) {
            command.addAll(List.of("MATCH".getBytes(UTF_8), match));
        }
        redis.send(command.toArray(byte[][]::new));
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
            Object type = redis.receive();
            types.add(isForbidden(type) ? FORBIDDEN : String.valueOf(checked(type)));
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
        List<String> examples = named;
        if (type.equals(FORBIDDEN)) {
            forbidden++;
            examples = namedForbidden;
        } else {
            others.merge(type, 1L, Long::sum);
        }
        if (examples.size() < NAMED_MAX) {
            examples.add(Keys.show(key));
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
            if (hasTransactions) {
                redis.send("MULTI".getBytes(UTF_8));
            }
            redis.send("GET".getBytes(UTF_8), string.key());
            redis.send("PTTL".getBytes(UTF_8), string.key());
            if (hasTransactions) {
                redis.send("EXEC".getBytes(UTF_8));
            }
        }
        redis.flush();
        List<List<?>> replies = new ArrayList<>();
        for (int i = 0; i < group.size(); i++) {
            replies.add(receiveValueAndTime());
        }
        for (int i = 0; i < group.size(); i++) {
            add(
                    waiting.removeFirst().key(),
                    replies.get(i).get(0),
                    replies.get(i).get(1));
        }
    }

    /** Returns the replies to {@code GET} and {@code PTTL} of one key. */
    private List<?> receiveValueAndTime() throws IOException {
        if (hasTransactions) {
            checked(redis.receive());
        }
        List<?> both = Arrays.asList(redis.receive(), redis.receive());
        if (!hasTransactions) {
            return both;
        }
        Object executed = redis.receive();
        boolean wasQueued = both.stream().noneMatch(Refusal.class::isInstance);
        return wasQueued && checked(executed) instanceof List<?> results && results.size() == 2 ? results : both;
    }

    private static boolean isForbidden(@Nullable Object reply) {
        return reply instanceof Refusal refusal && refusal.isAboutKey();
    }

    private void add(byte[] key, @Nullable Object value, @Nullable Object millisLeft) {
        if (isForbidden(value)) {
            leaveOut(key, FORBIDDEN);
            return;
        }
        if (value instanceof Refusal refusal && refusal.message().startsWith("WRONGTYPE")) {
            leaveOut(key, "changed");
            return;
        }
        checked(value);
        if (!(checked(millisLeft) instanceof Long millis)) {
            throw new Failure("Redis answers PTTL in another form.");
        }
        if (!(value instanceof byte[] bytes) || millis == NO_KEY) {
            leaveOut(key, "none");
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
        RedisAddress node = info.address();
        say.accept("The connection to " + node + " is broken: " + describe(cause) + ". Retrying for up to "
                + Durations.show(wait) + ".");
        long began = ticker.nanos();
        IOException last = cause;
        do {
            try {
                Thread.sleep(PAUSE);
                redis = connector.connect(node);
                if (RedisInfo.of(redis, node).isSameProcess(info)) {
                    return;
                }
                throw new Failure(node + " was restarted meanwhile.");
            } catch (IOException e) {
                last = e;
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new IOException("interrupted", e);
            }
        } while (ticker.nanos() - began < wait.toNanos());
        throw unreachable(node, last);
    }

    @Override
    public boolean isWhole() {
        return others.isEmpty() && forbidden == 0;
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
        if (forbidden > 0) {
            findings.add("Left out, because this user may not read them: " + forbidden + " keys, such as "
                    + String.join(", ", namedForbidden) + ". Select the user's own keys with --match.");
        }
        return findings;
    }

    @Override
    public void close() {
        redis.close();
    }
}
