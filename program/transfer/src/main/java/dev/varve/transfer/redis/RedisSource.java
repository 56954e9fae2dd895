package dev.varve.transfer.redis;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.client.CollectionPart;
import dev.varve.protocol.ItemsJson;
import dev.varve.protocol.ParameterText;
import dev.varve.redis.StringItem;
import dev.varve.sequencer.operations.Database;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.io.Ticker;
import dev.varve.transfer.Prefix;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.Wording;
import dev.varve.transfer.importer.Item;
import dev.varve.transfer.importer.Loss;
import dev.varve.transfer.importer.Source;
import dev.varve.transfer.redis.RedisConnection.Refusal;
import java.io.EOFException;
import java.io.IOException;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import javax.net.ssl.SSLHandshakeException;
import org.jspecify.annotations.Nullable;

/**
 * The keys of a Redis database, which may change meanwhile: keys that are there all the time come at least once.
 *
 * <p>Keys come in pages of {@code SCAN}. The types and lengths of a page are asked for together, then values in groups
 * of bounded size, each value in one transaction with the time that its key has left. If the connection breaks, it goes
 * on at the same cursor, which another process of Redis would not understand. {@link RedisCollections} reads the keys
 * that are not strings, and the long strings.
 *
 * <p>The masters of a cluster are read one after the other, as are several databases. Before and after each scan, the
 * server must show that it has all its keys: see {@link RedisInfo#requireData} and
 * {@link RedisCluster#requireSameSlots}. At the end, each server shows whether it has taken writes meanwhile.
 */
public final class RedisSource implements Source {

    private static final int PAGE_KEYS = 1000;
    private static final int GROUP_BYTES_MAX = 1 << 20;
    private static final int GROUP_KEYS_MAX = 200;
    private static final Duration PAUSE = Duration.ofMillis(250);

    /** If the source is a Varve, it may send a longer string only outside of a transaction. */
    private static final int TRANSACTION_BYTES_MAX = StoreOptions.defaults().maxValueBytes();

    /** In place of the type of a key that the user may not read. */
    private static final String FORBIDDEN = "forbidden";

    /** In place of the type of a key that has got another one. */
    private static final String CHANGED = "changed";

    /** Without {@code INFO}, so many databases are tried. */
    private static final int DATABASES_MAX = 4096;

    /** The reply to {@code PTTL} if the key does not exist. */
    static final long NO_KEY = -2;

    /** Opens a connection. */
    public interface Connector {
        RedisConnection connect(RedisAddress node) throws IOException;
    }

    /** A string whose value is to be read. */
    private record Sized(byte[] key, long bytes) {}

    private final RedisAddress address;
    private final Connector connector;
    private final Promotions promotions;
    private final byte @Nullable [] match;
    private final boolean allDatabases;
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

    private boolean fieldsMayExpire;
    private long size;
    private byte[] cursor = "0".getBytes(UTF_8);
    private boolean isScanned;
    private final Deque<Sized> waiting = new ArrayDeque<>();
    private final Deque<Item> items = new ArrayDeque<>();
    private long next;
    private long steps;

    /** The counts of each server before the first key was read. The end removes those it has compared. */
    private final Map<RedisAddress, WriteCounts> counts = new LinkedHashMap<>();

    private final List<Loss> losses = new ArrayList<>();
    private final Omissions omissions = new Omissions();
    private final RedisCollections collections = new RedisCollections(omissions, this::add);

    /**
     * Connects.
     *
     * @param match the pattern of the keys; null for all
     * @param allDatabases whether to read every database, each into the same database of Varve
     * @param wait how long Redis may be away, once it was there
     * @param say tells people when it is
     */
    public RedisSource(
            RedisAddress address,
            Connector connector,
            Promotions promotions,
            byte @Nullable [] match,
            boolean allDatabases,
            byte[] prefix,
            Duration wait,
            Ticker ticker,
            Consumer<String> say) {
        this.address = address;
        this.connector = connector;
        this.promotions = promotions;
        this.match = match;
        this.allDatabases = allDatabases;
        this.prefix = prefix;
        this.wait = wait;
        this.ticker = ticker;
        this.say = say;
        this.redis = connect(connector, address);
        try {
            info = RedisInfo.of(redis, address);
            promotions.note(info);
            cluster = info.isInCluster() ? RedisCluster.of(redis, address) : null;
            for (RedisAddress node :
                    cluster == null ? List.of(address) : cluster.masters().keySet()) {
                nodes.add(node);
                if (allDatabases) {
                    begin(node);
                    nodes.addAll(otherDatabases(node));
                }
            }
            // Each node is checked before anything is imported. The connection stays with the first one.
            for (RedisAddress node : nodes.reversed()) {
                begin(node);
                size = size >= 0 && match == null && redis.ask("DBSIZE") instanceof Long count ? size + count : -1;
                if (node.database() == address.database()) {
                    counts.put(node, WriteCounts.of(redis, node));
                }
            }
        } catch (IOException e) {
            close();
            throw unreachable(address, e);
        } catch (RuntimeException e) {
            close();
            throw e;
        }
    }

    /** Throws a {@link TransferException} if this source is the target itself. */
    public void requireOtherThan(OwnStore target) {
        target.requireOtherThan(info);
    }

    /** Returns the further databases with keys. */
    private List<RedisAddress> otherDatabases(RedisAddress node) throws IOException {
        SortedSet<Integer> numbers = new TreeSet<>(info.databases());
        numbers.addAll(sizes(redis, info).keySet());
        return numbers.tailSet(1).stream().map(node::withDatabase).toList();
    }

    /**
     * Asks each database for its number of keys, since {@code INFO} may not tell them. Leaves out the empty ones. A
     * number that the user may not see is -1.
     *
     * @throws TransferException if the user may not select a database
     */
    private static Map<Integer, Long> sizes(RedisConnection server, RedisInfo known) throws IOException {
        Map<Integer, Long> sizes = new TreeMap<>();
        int count = known.databases().isEmpty() ? DATABASES_MAX : Database.COUNT;
        for (int number = 0; number < count; number++) {
            if (server.ask("SELECT", "" + number) instanceof Refusal refusal) {
                if (refusal.message().startsWith("NOPERM")) {
                    throw RedisConnection.refused(refusal);
                }
                break;
            }
            long keys = server.ask("DBSIZE") instanceof Long size ? size : -1;
            if (keys != 0) {
                sizes.put(number, keys);
            }
        }
        server.ask("SELECT", "" + known.address().database());
        return sizes;
    }

    /** Connects, or throws a {@link TransferException} that says why it cannot. */
    public static RedisConnection connect(Connector connector, RedisAddress node) {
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
                redis = connect(connector, node);
                info = RedisInfo.of(redis, node);
            }
            requireAllKeys(info);
            fieldsMayExpire = info.fieldsMayExpire(redis);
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
        if (nodes.size() == 1) {
            findLosses();
        }
        nodes.removeFirst();
        if (!nodes.isEmpty()) {
            begin(nodes.getFirst());
        }
    }

    private void findLosses() throws IOException {
        for (WriteCounts before : List.copyOf(counts.values())) {
            RedisAddress node = before.info().address();
            if (node.equals(info.address())) {
                findLosses(redis, before);
            } else {
                try (RedisConnection other = connect(connector, node)) {
                    findLosses(other, before);
                }
            }
            counts.remove(node);
        }
    }

    private void findLosses(RedisConnection server, WriteCounts before) throws IOException {
        WriteCounts now = WriteCounts.of(server, before.info().address());
        if (!before.isKnown() || !now.isKnown()) {
            losses.add(new Loss(
                    Loss.Kind.WRITES,
                    "Import cannot tell whether " + now.info().address().place() + " has taken writes meanwhile,"
                            + " since this user gets no count of changes from INFO. Give the user +info."));
        } else if (now.hasWritesSince(before)) {
            losses.add(new Loss(
                    Loss.Kind.WRITES,
                    now.describeSince(before, "during the import", RedisClients.of(server))
                            + " Varve may lack these writes. Stop the writers, and repeat the import with --overwrite,"
                            + " or use --follow."));
        }
        losses.addAll(promotions.find(now.info(), say));
        Loss databases = allDatabases ? null : ofOtherDatabases(server, now);
        if (databases != null) {
            losses.add(databases);
        }
    }

    private static @Nullable Loss ofOtherDatabases(RedisConnection server, WriteCounts now) throws IOException {
        if (now.isKnown()) {
            return Omissions.ofOtherDatabases(now.info());
        }
        try {
            Map<Integer, Long> sizes = sizes(server, now.info());
            if (!sizes.containsValue(-1L)) {
                return Omissions.ofOtherDatabases(sizes, now.info().address().database());
            }
        } catch (TransferException e) {
            // The user may not select them either.
        }
        return new Loss(
                Loss.Kind.DATABASES,
                "Import cannot tell whether other databases have keys. Give the user +info,"
                        + " or end the address with the number of its database.");
    }

    private void requireAllKeys(RedisInfo now) throws IOException {
        if (cluster != null) {
            cluster.requireSameSlots(redis, now.address().withDatabase(address.database()));
        }
        now.requireData();
    }

    public static TransferException unreachable(RedisAddress node, IOException cause) {
        return new TransferException("Cannot connect to " + node + ": " + describe(cause) + ".", cause);
    }

    /** Says why a connection has failed, as a part of a sentence. */
    public static String describe(IOException e) {
        return switch (e) {
            case EOFException _ -> "the server has closed the connection";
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
        if (cluster != null) {
            return List.of("This is a Redis Cluster. Import reads its "
                    + Wording.count(cluster.masters().size(), "master") + ".");
        }
        if (!allDatabases) {
            return info.otherDatabases();
        }
        return nodes.stream()
                .map(RedisAddress::database)
                .filter(number -> number >= Database.COUNT)
                .map(number -> "Varve has no database " + number + ". Its keys are imported below " + Database.PREFIX
                        + number + "/, where SELECT does not reach them.")
                .toList();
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
                } else if (!collections.isEmpty()) {
                    collections.read(redis, hasTransactions, fieldsMayExpire);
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
            throw new TransferException("Redis answers SCAN in another form.");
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
            boolean isString = types.get(i).equals(StringItem.TYPE);
            if (isString && lengths.get(i) <= StringItem.WHOLE_BYTES_MAX) {
                waiting.add(new Sized(keys.get(i), lengths.get(i)));
            } else if (isString || ItemsJson.TYPES.contains(types.get(i))) {
                collections.add(keys.get(i), types.get(i));
            } else {
                leaveOut(keys.get(i), types.get(i));
            }
        }
        cursor = following;
        isScanned = new String(following, UTF_8).equals("0");
    }

    private void leaveOut(byte[] key, String type) {
        steps++;
        switch (type) {
            case "none" -> {} // It has ended.
            case FORBIDDEN -> omissions.add(Omissions.Reason.FORBIDDEN, key);
            case CHANGED -> omissions.add(Omissions.Reason.CHANGED, key);
            default -> omissions.addType(type, key);
        }
    }

    /** Reads the values of the next keys. */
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
        boolean inTransaction = hasTransactions && bytes <= TRANSACTION_BYTES_MAX;
        for (Sized string : group) {
            if (inTransaction) {
                redis.send("MULTI".getBytes(UTF_8));
            }
            redis.send("GET".getBytes(UTF_8), string.key());
            redis.send("PTTL".getBytes(UTF_8), string.key());
            if (inTransaction) {
                redis.send("EXEC".getBytes(UTF_8));
            }
        }
        redis.flush();
        List<List<?>> replies = new ArrayList<>();
        for (int i = 0; i < group.size(); i++) {
            replies.add(receiveValueAndTime(inTransaction));
        }
        for (int i = 0; i < group.size(); i++) {
            add(
                    waiting.removeFirst().key(),
                    replies.get(i).get(0),
                    replies.get(i).get(1));
        }
    }

    /** Returns the replies to {@code GET} and {@code PTTL} of one key. */
    private List<?> receiveValueAndTime(boolean inTransaction) throws IOException {
        if (inTransaction) {
            checked(redis.receive());
        }
        List<?> both = Arrays.asList(redis.receive(), redis.receive());
        if (!inTransaction) {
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
            leaveOut(key, CHANGED);
            return;
        }
        checked(value);
        Duration ttl = timeToLive(millisLeft);
        if (!(value instanceof byte[] bytes) || Long.valueOf(NO_KEY).equals(millisLeft)) {
            leaveOut(key, "none");
            return;
        }
        String refusal = refusal(key);
        items.add(
                refusal != null
                        ? Item.unreadable(next++, 1, refusal)
                        : dated(Item.of(next++, key(key), bytes, ttl, 1 + steps)));
        steps = 0;
    }

    private void add(CollectionPart part) {
        String refusal = refusal(part.key());
        if (refusal == null) {
            CollectionPart renamed =
                    new CollectionPart(key(part.key()), part.type(), part.part(), part.items(), part.ttl());
            items.add(dated(Item.of(next++, renamed, (part.part() == 0 ? 1 : 0) + steps)));
            steps = 0;
        } else if (part.part() == 0) {
            items.add(Item.unreadable(next++, 1, refusal));
        }
    }

    /** The time that a key has left counts from now, however long its write takes. */
    private static Item dated(Item item) {
        return item.ttl() == null
                ? item
                : item.readAt(Environment.system().wallClock().instant());
    }

    /** Returns why a key of the database that is being read cannot be imported, or null. */
    private @Nullable String refusal(byte[] name) {
        byte[] key = Prefix.add(prefix, name);
        if (key.length == 0) {
            return KeyMapping.EMPTY_KEY;
        }
        if (allDatabases && info.address().database() == 0 && new String(key, ISO_8859_1).startsWith(Database.PREFIX)) {
            return KeyMapping.LOOKS_LIKE_OTHER_DATABASE;
        }
        return null;
    }

    /** Returns the key in Varve for a key of the database that is being read. */
    private byte[] key(byte[] name) {
        int database = allDatabases ? info.address().database() : 0;
        byte[] key = Prefix.add(prefix, name);
        return database == 0 ? key : Prefix.add((Database.PREFIX + database + "/").getBytes(UTF_8), key);
    }

    /** Returns the time to live in a reply to {@code PTTL}; null if there is none. */
    static @Nullable Duration timeToLive(@Nullable Object reply) {
        if (!(checked(reply) instanceof Long millis)) {
            throw new TransferException("Redis answers PTTL in another form.");
        }
        return millis < 0
                ? null
                : Duration.ofMillis(Math.clamp(
                        millis,
                        ParameterText.TIME_TO_LIVE_LISTED_MIN.toMillis(),
                        ParameterText.TIME_TO_LIVE_MAX.toMillis()));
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
                + Wording.duration(wait) + ".");
        long began = ticker.nanos();
        IOException last = cause;
        do {
            try {
                Thread.sleep(PAUSE);
                redis = connector.connect(node);
                if (RedisInfo.of(redis, node).isSameProcess(info)) {
                    return;
                }
                throw new TransferException(node + " was restarted meanwhile.");
            } catch (IOException e) {
                last = e;
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new IOException("interrupted", e);
            }
        } while (ticker.nanos() - began < wait.toNanos());
        throw unreachable(node, last);
    }

    /** In a cluster these are the libraries of one master. All masters should have the same. */
    @Override
    public Map<String, byte[]> libraries() throws IOException {
        while (true) {
            try {
                return RedisFunctions.list(redis);
            } catch (IOException e) {
                reconnect(e);
            } catch (TransferException refused) {
                if ("0".equals(info.fields().get("number_of_libraries"))) {
                    return Map.of();
                }
                throw refused;
            }
        }
    }

    @Override
    public List<Loss> losses() {
        return List.copyOf(losses);
    }

    public Promotions promotions() {
        return promotions;
    }

    /** Returns the keys that were left out so far. */
    public Omissions omissions() {
        return omissions;
    }

    @Override
    public boolean isWhole() {
        return omissions.isEmpty();
    }

    @Override
    public List<String> findings() {
        return omissions.findings();
    }

    @Override
    public void close() {
        redis.close();
    }
}
