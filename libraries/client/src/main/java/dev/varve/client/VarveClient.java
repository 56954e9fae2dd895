package dev.varve.client;

import static java.util.Objects.requireNonNull;

import dev.varve.database.Database;
import dev.varve.protocol.Headers;
import dev.varve.protocol.KeysJson;
import dev.varve.protocol.QueryParameters;
import dev.varve.protocol.RequestTarget;
import dev.varve.protocol.Routes;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A client of one server, or of several servers with the same data. Its calls block; those of {@link #async} do not.
 * Any number of threads may use it. Keys must have at least one byte. Every failure is a {@link VarveException},
 * except that files and streams fail with an {@link IOException}.
 */
public final class VarveClient implements AutoCloseable {

    private static final Pattern NUMBER = Pattern.compile("-?[0-9]{1,19}");
    private static final Pattern COUNT = Pattern.compile("\\{\"count\":([0-9]{1,18})}");

    private final Transport transport;

    private VarveClient(Transport transport) {
        this.transport = transport;
    }

    /**
     * Creates a client with the default options. Nothing is sent yet.
     *
     * @param urls {@code http://HOST:PORT}, several separated by commas. If one cannot be reached, the client uses the
     *     next
     * @throws IllegalArgumentException if one of them is not such a URL
     */
    public static VarveClient connect(String urls) {
        return connect(urls, ClientOptions.defaults());
    }

    /** Creates a client with the given options. Nothing is sent yet. */
    public static VarveClient connect(String urls, ClientOptions options) {
        return connect(urls, options, Waiter.system());
    }

    static VarveClient connect(String urls, ClientOptions options, Waiter waiter) {
        return new VarveClient(new Transport(ServerUrls.parse(urls), options, waiter));
    }

    Transport transport() {
        return transport;
    }

    /** Returns the addresses, in the given order. */
    public List<URI> servers() {
        return transport.servers();
    }

    /** Returns the same calls in a form that does not block. */
    public AsyncVarveClient async() {
        return new AsyncVarveClient(this, transport);
    }

    /** Returns tables, transactions and locks on this client. They need servers of 0.7.0 or later. */
    public Database database() {
        return new ClientBackend(this).database();
    }

    // ---- One key ----

    /**
     * Returns the value of a key, or null if the key does not exist.
     *
     * @throws RefusedException with the code {@code wrong-type} if the key holds a collection
     */
    public byte @Nullable [] get(byte[] key) {
        try {
            return transport
                    .send(Call.get(target(Routes.READ, key)), BodyHandlers.ofByteArray())
                    .body();
        } catch (NotFoundException missing) {
            return null;
        }
    }

    /**
     * Opens a value of any size, or returns null if the key does not exist. Close the stream.
     *
     * @throws RefusedException with the code {@code wrong-type} if the key holds a collection
     */
    public @Nullable ValueStream open(byte[] key) {
        try {
            return new ValueStream(transport, Call.get(target(Routes.KEY, key)));
        } catch (NotFoundException missing) {
            return null;
        }
    }

    /** Returns a key with its value, its revision and the time that it has left, or null if the key does not exist. */
    public @Nullable Entry getEntry(byte[] key) {
        return refresh(new Entry(key, new byte[0]));
    }

    /**
     * Reads an entry again. The server sends the value only if the revision has changed; otherwise the new entry has
     * the array of the old one. Returns null if the key does not exist any more.
     */
    public @Nullable Entry refresh(Entry known) {
        String revision = known.revision();
        Call call = Call.get(target(Routes.KEY, known.key()))
                .with("If-None-Match", revision == null ? null : '"' + revision + '"');
        try {
            Transport.Answer<byte[]> answer = transport.send(call, BodyHandlers.ofByteArray());
            String left = answer.header(Headers.EXPIRES_IN);
            return new Entry(
                    known.key(),
                    answer.isUnchanged() ? known.value() : answer.body(),
                    left == null ? null : Duration.ofMillis(Math.max(1, Long.parseLong(left))),
                    answer.tag());
        } catch (NotFoundException missing) {
            return null;
        }
    }

    /** Returns the type and size of a collection, or null if the key does not exist or holds a string. */
    public @Nullable CollectionInfo collection(byte[] key) {
        try (RangeReader reader =
                entriesWithTypes(RangeQuery.between(Keys.require(key), key).withKeysOnly())) {
            Listed found = reader.nextListed();
            reader.nextListed(); // A response that was read to its end leaves the connection usable.
            return found instanceof CollectionInfo collection ? collection : null;
        }
    }

    /** Stores a value. It is durable when this method returns. */
    public void put(byte[] key, byte[] value) {
        write(Call.change("PUT", target(Routes.PUT, key), requireNonNull(value, "value")));
    }

    /**
     * Stores a value that expires, or under a condition. It is durable when this method returns.
     *
     * @return the revision of the key
     * @throws ConditionFailedException if the condition does not hold
     */
    public String put(byte[] key, byte[] value, PutOptions options) {
        return put(Call.change("PUT", putTarget(key, options), requireNonNull(value, "value")), options);
    }

    /** Like {@link #put(byte[], Path, PutOptions)}, without expiry or condition. */
    public String put(byte[] key, Path file) throws IOException {
        return put(key, file, PutOptions.defaults());
    }

    /**
     * Stores the content of a regular file, as {@link #put(byte[], long, ValueSource, PutOptions)} does. The file must
     * not change meanwhile.
     */
    public String put(byte[] key, Path file, PutOptions options) throws IOException {
        BasicFileAttributes attributes = Files.readAttributes(file, BasicFileAttributes.class);
        if (!attributes.isRegularFile()) { // A pipe would give a second attempt other bytes.
            throw new FileSystemException(file.toString(), null, "not a regular file");
        }
        return put(key, attributes.size(), () -> Files.newInputStream(file), options);
    }

    /**
     * Stores a value atomically, without holding it in memory. It is durable when this method returns. The request
     * timeout limits each pause of the server, and not the whole upload.
     *
     * @param length the length in bytes, or -1 if it is unknown
     * @return the revision of the key
     * @throws IOException if the source fails, or has another length. Nothing was stored
     * @throws ConditionFailedException if the condition does not hold
     */
    public String put(byte[] key, long length, ValueSource value, PutOptions options) throws IOException {
        Upload.Content content = new Upload.Content(requireNonNull(value, "value"), length);
        try {
            return put(Call.upload(putTarget(key, options), content), options);
        } catch (UncheckedIOException e) {
            throw requireNonNull(e.getCause());
        }
    }

    private static String putTarget(byte[] key, PutOptions options) {
        return new RequestTarget(target(Routes.KEY, key))
                .with(QueryParameters.TTL, options.keepsTtl() ? EntryJson.KEEP : ttlText(options.ttl()))
                .text();
    }

    private static @Nullable String ttlText(@Nullable Duration ttl) {
        return ttl == null ? null : EntryJson.ttlText(ttl);
    }

    private String put(Call call, PutOptions options) {
        return write(call.with("If-None-Match", options.ifAbsent() ? "*" : null)
                .with("If-Match", ifMatch(options.ifMatch())));
    }

    /**
     * Deletes a key.
     *
     * @throws NotFoundException if the key does not exist
     */
    public void delete(byte[] key) {
        write(Call.change("DELETE", target(Routes.DELETE, key), null));
    }

    /**
     * Deletes a key if it still has this revision.
     *
     * @return the revision of the deletion
     * @throws ConditionFailedException if the key has another revision or does not exist
     */
    public String delete(byte[] key, String revision) {
        return write(Call.change("DELETE", target(Routes.KEY, key), null)
                .with("If-Match", ifMatch(requireNonNull(revision, "revision"))));
    }

    /**
     * Adds to a counter and returns its new value. A missing key counts as 0.
     *
     * @throws RefusedException with status 409 if the value or the result is not a number of 64 bits
     */
    public long increment(byte[] key, long by) {
        return increment(key, by, null);
    }

    /** Like {@link #increment(byte[], long)}. If this creates the key, it expires after a time, or never for null. */
    public long increment(byte[] key, long by, @Nullable Duration ttl) {
        RequestTarget target = new RequestTarget(target(Routes.INCREMENT, key))
                .with(QueryParameters.BY, Long.toString(by))
                .with(QueryParameters.TTL, ttlText(ttl));
        String answer = transport
                .write(Call.change("POST", target.text(), null), BodyHandlers.ofString(StandardCharsets.UTF_8))
                .body()
                .strip();
        if (!NUMBER.matcher(answer).matches()) {
            throw new OutcomeUnknownException(
                    "The answer to an increment is not a number. Is this a Varve server?", null);
        }
        return Long.parseLong(answer);
    }

    // ---- Several keys ----

    /** Reads up to 10,000 keys and 1,000 ranges at one moment, into memory. Give each long range a limit. */
    public ReadResult read(List<byte[]> keys, List<RangeQuery> ranges) {
        ReadRequest request = new ReadRequest(keys);
        for (RangeQuery range : ranges) {
            request.range(
                    range.start(),
                    range.exclusiveEnd(),
                    range.after(),
                    range.limit(),
                    range.reverse(),
                    range.keysOnly());
        }
        return read(request);
    }

    ReadResult read(ReadRequest request) {
        Call call = Call.query(Routes.V1_READ, request.json());
        return ReadResult.parse(transport.send(call, BodyHandlers.ofByteArray()).body(), request);
    }

    /**
     * Makes several changes atomically, if their conditions hold. The server cannot recognise the repetition of a batch
     * with more than 16 increments. Such a batch is never sent again after a lost response, and fails with an
     * {@link OutcomeUnknownException} instead.
     *
     * @throws ConditionFailedException if a condition does not hold. Nothing was changed
     */
    public BatchResult write(WriteBatch batch) {
        Call call = batch.hasChanges()
                ? Call.change("POST", Routes.BATCH, batch.json())
                : Call.query(Routes.BATCH, batch.json());
        Transport.Answer<byte[]> answer = call.write() && batch.isRepeatable()
                ? transport.write(call, BodyHandlers.ofByteArray())
                : transport.send(call, BodyHandlers.ofByteArray());
        return BatchResult.parse(answer.body());
    }

    /**
     * Makes several changes atomically, if their conditions hold.
     *
     * @param json the body of {@code POST /v1/batch} in UTF-8, with at most 16 increments
     * @return the answer as JSON: the revision, and the new values of counters
     * @throws ConditionFailedException if a condition does not hold. Nothing was changed
     */
    public String batch(byte[] json) {
        return transport
                .write(Call.change("POST", Routes.BATCH, json), BodyHandlers.ofString(StandardCharsets.UTF_8))
                .body();
    }

    /**
     * Stores all members of a JSON object atomically. Each name is a key, and its string is the value.
     *
     * @param object the JSON text in UTF-8
     */
    public void putBatch(byte[] object) {
        write(Call.change("POST", Routes.BATCH_PUT, object));
    }

    /**
     * Deletes all keys that start with the prefix. An empty prefix means all keys. The server refuses a prefix that
     * ends within the number of a Redis database, such as {@code @redis-db/1}.
     */
    public void deletePrefix(byte[] prefix) {
        RequestTarget keys = new RequestTarget(Routes.KEYS);
        RequestTarget target =
                prefix.length == 0 ? keys.with(QueryParameters.ALL, "true") : keys.with(QueryParameters.PREFIX, prefix);
        write(Call.change("DELETE", target.text(), null));
    }

    /** Deletes all keys from {@code start}, inclusive, to {@code end}, exclusive. */
    public void deleteRange(byte[] start, byte[] end) {
        RequestTarget target = new RequestTarget(Routes.KEYS)
                .with(QueryParameters.START, Keys.require(start))
                .with(QueryParameters.END, Keys.require(end));
        write(Call.change("DELETE", target.text(), null));
    }

    /** Opens the strings of a range. They are a consistent snapshot, and are read as they arrive. Close the reader. */
    public RangeReader range(RangeQuery range) {
        return range(range.target(), false);
    }

    /**
     * Like {@link #range(RangeQuery)}, but the range also has collections with their types, and can be in descending
     * order or without values. The entries have the time until their keys expire.
     */
    public RangeReader entries(RangeQuery range) {
        return entries(range, null);
    }

    /** Like {@link #entries}, and each entry has its {@linkplain Entry#revision revision}. */
    public RangeReader entriesWithRevisions(RangeQuery range) {
        return entriesWith(QueryParameters.REVISIONS, range, null);
    }

    /**
     * Like {@link #entries}, for {@link RangeReader#nextListed}: a string of more than 64 MiB has its size in place of
     * its value, like a collection. This range also has the collections of a server of 0.6.0.
     */
    public RangeReader entriesWithTypes(RangeQuery range) {
        return entriesWith(QueryParameters.TYPES, range, null);
    }

    /**
     * Like {@link #entries}, but {@link RangeReader#nextListed} also returns the parts of each collection. The limit of
     * the range counts keys, not parts.
     *
     * @throws IllegalArgumentException if the range has only keys
     */
    public RangeReader entriesWithItems(RangeQuery range) {
        return entriesWith(QueryParameters.ITEMS, range, null);
    }

    static RequestTarget target(String parameter, RangeQuery range) {
        if (range.keysOnly() && parameter.equals(QueryParameters.ITEMS)) {
            throw new IllegalArgumentException("a range with only keys has no items");
        }
        return range.keysTarget().with(parameter, "true");
    }

    RangeReader entriesWith(String parameter, RangeQuery range, @Nullable String consistency) {
        RequestTarget target = target(parameter, range).with(QueryParameters.CONSISTENCY, consistency);
        String accept = parameter.equals(QueryParameters.ITEMS) ? KeysJson.TTL_FROM_START : null;
        return range(Call.get(target.text()).with("Accept", accept), range.keysOnly());
    }

    /**
     * Reads a range into memory. For one that may be long, set {@link RangeQuery#withLimit}, and continue after the
     * page with {@link EntryPage#next}. Each page is from a state of its own.
     */
    public EntryPage list(RangeQuery range) {
        try (RangeReader reader = entries(range)) {
            return reader.page();
        }
    }

    RangeReader entries(RangeQuery range, @Nullable String consistency) {
        return range(range.keysTarget().with(QueryParameters.CONSISTENCY, consistency), range.keysOnly());
    }

    /** Does the same as {@link #count}. */
    public long countWithTypes(RangeQuery range) {
        return count(range);
    }

    /** Returns the number of keys in a range, strings and collections. */
    public long count(RangeQuery range) {
        String target = range.keysTarget()
                .with(QueryParameters.TYPES, "true") // Not the default in 0.6.0.
                .with(QueryParameters.COUNT_ONLY, "true")
                .text();
        String answer = transport
                .send(Call.get(target), BodyHandlers.ofString(StandardCharsets.UTF_8))
                .body();
        Matcher count = COUNT.matcher(answer.strip());
        if (!count.matches()) {
            throw new InterruptedAnswerException("The answer is not a count. Is this a Varve server?", null);
        }
        return Long.parseLong(count.group(1));
    }

    RangeReader range(RequestTarget target, boolean keysOnly) {
        return range(Call.get(target.text()), keysOnly);
    }

    private RangeReader range(Call call, boolean keysOnly) {
        Transport.Answer<InputStream> answer = transport.send(call, BodyHandlers.ofInputStream());
        String revision = answer.header(Headers.REVISION);
        boolean countsFromStart = KeysJson.TTL_FROM_START.equals(answer.header("Content-Type"));
        return new RangeReader(answer.body(), revision == null ? "" : revision, keysOnly, countsFromStart);
    }

    // ---- Changes ----

    /**
     * Follows the changes of the keys with a prefix. Returns when a server has begun to report them. Close the watch.
     *
     * @param prefix an empty one means all keys
     * @param after the revision after which the watch starts, such as that of a range; null to start now
     * @throws PositionLostException if the changes after this revision are lost
     */
    public Watch watch(byte[] prefix, @Nullable String after) {
        return new Watch(transport, prefix, after).start();
    }

    /** Like {@link #watch}, for one key. */
    public Watch watchKey(byte[] key, @Nullable String after) {
        return new Watch(transport, new byte[0], after).ofKey(key).start();
    }

    /** Does the same as {@link #watch}. */
    public Watch watchWithTypes(byte[] prefix, @Nullable String after) {
        return watch(prefix, after);
    }

    /**
     * Like {@link #watch}, but {@link Changes#collections} also has each changed string that the server stores
     * in chunks, with the type {@code string} and its length. Other watches lose their position if such a string
     * changes again before it is reported, or if it exceeds the server's value limit.
     */
    public Watch watchWithSizes(byte[] prefix, @Nullable String after) {
        return new Watch(transport, prefix, after).withSizes().start();
    }

    /** Reads all strings with a prefix into memory, and keeps them up to date. Close the copy. */
    public PrefixCopy copy(byte[] prefix) {
        return new PrefixCopy(this, transport, prefix).start();
    }

    /** Sends a write and returns its revision. */
    private String write(Call call) {
        String revision = transport.write(call, BodyHandlers.ofByteArray()).header(Headers.REVISION);
        return revision == null ? "" : revision;
    }

    private static @Nullable String ifMatch(@Nullable String revision) {
        return revision == null || revision.equals("*") ? revision : '"' + revision + '"';
    }

    private static String target(String path, byte[] key) {
        return new RequestTarget(path)
                .with(QueryParameters.KEY, Keys.require(key))
                .text();
    }

    /**
     * Aborts all requests in flight, ends all watches and copies, and closes the connections. Later calls fail with an
     * {@link UnreachableException}.
     */
    @Override
    public void close() {
        transport.close();
    }
}
