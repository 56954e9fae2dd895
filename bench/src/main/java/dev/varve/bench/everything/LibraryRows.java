package dev.varve.bench.everything;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.Objects.requireNonNull;

import dev.varve.bench.everything.Row.Action;
import dev.varve.bench.everything.Row.Trial;
import dev.varve.bench.everything.Row.Use;
import dev.varve.bench.everything.Servers.Port;
import dev.varve.cli.Failure;
import dev.varve.client.PutOptions;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.VarveClient;
import dev.varve.client.Watch;
import dev.varve.database.Codec;
import dev.varve.database.Database;
import dev.varve.database.Key;
import dev.varve.database.Table;
import dev.varve.embedded.EmbeddedStore;
import dev.varve.embedded.Update;
import dev.varve.storage.Changes;
import dev.varve.storage.Cursor;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Snapshot;
import dev.varve.storage.WriteBatch;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.stream.IntStream;

/**
 * The calls of the Java client and of the embedded store. The reference of each is the nearest command of Valkey. A
 * call gets the keys that its reference names, and a new input each time if the reference does.
 */
final class LibraryRows {

    private static final String GET = "GET $text";
    private static final String MGET = "MGET <$key#>";
    private static final String EXISTS = "EXISTS <$key#>";
    private static final String SET = "SET $out $value";
    private static final String MSET = "MSET <$out# $item>";
    private static final String UNLINK = "UNLINK <$key#> // fresh";
    private static final Duration HOUR = Duration.ofHours(1);

    /** The keys and values of an input, as the libraries take them. */
    private static final class Data {
        final byte[] text;
        final byte[] out;
        final byte[] hash;
        final byte[] prefix;
        final byte[] value;
        final byte[] item;
        final List<byte[]> keys;
        final List<byte[]> newKeys;

        /** The revision before the stored keys, as the client and as the embedded store have it. */
        String revision = "";

        long embeddedRevision;

        Data(Input input) {
            text = input.keyBytes("text");
            out = input.keyBytes("out");
            hash = input.keyBytes("hash");
            prefix = input.keyBytes("key");
            value = input.value().getBytes(ISO_8859_1);
            item = input.item().getBytes(ISO_8859_1);
            keys = numbered(input, "key");
            newKeys = numbered(input, "out");
        }

        private static List<byte[]> numbered(Input input, String name) {
            return IntStream.rangeClosed(1, input.size())
                    .mapToObj(number -> input.keyBytes(name + number))
                    .toList();
        }

        RangeQuery query() {
            return RangeQuery.prefix(prefix);
        }

        KeyRange range() {
            return KeyRange.prefix(prefix);
        }

        /** Fails unless a call has found all keys. */
        void expect(long count) {
            if (count != keys.size()) {
                throw new Failure("The call found " + count + " of " + keys.size() + " keys.");
            }
        }
    }

    private interface Call<T> {
        void run(T library, Data data) throws IOException;
    }

    private final List<Row> rows = new ArrayList<>();

    private LibraryRows() {}

    static List<Row> all() {
        LibraryRows library = new LibraryRows();
        library.addClientReads();
        library.addClientWrites();
        library.addEmbeddedReads();
        library.addEmbeddedWrites();
        library.addDatabase("client", servers -> servers.client().database());
        library.addDatabase("embedded", servers -> servers.embedded().database());
        return library.rows;
    }

    private void addClientReads() {
        client("get", GET, (client, data) -> requireNonNull(client.get(data.text)));
        client("getEntry", GET, (client, data) -> requireNonNull(client.getEntry(data.text)));
        client(
                "async().get",
                GET,
                (client, data) -> requireNonNull(client.async().get(data.text).join()));
        client("open", GET, (client, data) -> {
            try (InputStream value = requireNonNull(client.open(data.text))) {
                value.transferTo(OutputStream.nullOutputStream());
            }
        });
        client("collection", "HLEN $hash", (client, data) -> requireNonNull(client.collection(data.hash)));
        client("range", MGET, (client, data) -> data.expect(count(client.range(data.query()))));
        client("entries", MGET, (client, data) -> data.expect(count(client.entries(data.query()))));
        client(
                "entriesWithItems",
                "HGETALL $hash",
                (client, data) -> count(client.entriesWithItems(RangeQuery.prefix(data.hash))));
        client(
                "list",
                MGET,
                (client, data) ->
                        data.expect(client.list(data.query()).entries().size()));
        client("read", MGET, (client, data) -> client.read(data.keys, List.of()));
        client("count", EXISTS, (client, data) -> data.expect(client.count(data.query())));
        client("copy", MGET, (client, data) -> {
            try (var copy = client.copy(data.prefix)) {
                data.expect(copy.entries().size());
            }
        });
        client("watch", MGET + " // fresh", (client, data) -> {
            try (Watch watch = client.watch(data.prefix, data.revision)) {
                data.expect(requireNonNull(watch.next()).changes().size());
            }
        });
    }

    private void addClientWrites() {
        client("put", SET, (client, data) -> client.put(data.out, data.value));
        client(
                "async().put",
                SET,
                (client, data) -> client.async().put(data.out, data.value).join());
        client(
                "put of a stream",
                SET,
                (client, data) -> client.put(
                        data.out,
                        data.value.length,
                        () -> new ByteArrayInputStream(data.value),
                        PutOptions.defaults()));
        client("delete", "DEL $text // fresh", (client, data) -> client.delete(data.text));
        client("increment", "INCR $out", (client, data) -> client.increment(data.out, 1));
        client("write", MSET, (client, data) -> {
            var batch = new dev.varve.client.WriteBatch();
            data.newKeys.forEach(key -> batch.put(key, data.item));
            client.write(batch);
        });
        client("deletePrefix", UNLINK, (client, data) -> client.deletePrefix(data.prefix));
        client("deleteRange", UNLINK, (client, data) -> client.deleteRange(data.prefix, data.out));
    }

    private void addEmbeddedReads() {
        embedded("get", GET, (store, data) -> requireNonNull(store.get(data.text)));
        embedded("getEntry", GET, (store, data) -> requireNonNull(store.getEntry(data.text)));
        embedded("getAll", MGET, (store, data) -> store.getAll(data.keys));
        embedded("keyRevision", "EXISTS $text", (store, data) -> store.keyRevision(data.text));
        embedded("valueLength", "STRLEN $text", (store, data) -> store.valueLength(data.text));
        embedded("range", MGET, (store, data) -> data.expect(count(store.range(data.range()))));
        embedded(
                "range, descending",
                MGET,
                (store, data) -> data.expect(count(store.range(data.range(), Order.DESCENDING))));
        embedded("snapshot().keys", EXISTS, (store, data) -> {
            try (Snapshot snapshot = store.snapshot()) {
                data.expect(count(snapshot.keys(data.range(), Order.ASCENDING)));
            }
        });
        embedded("collections", EXISTS, (store, data) -> store.collections(data.range(), 1));
        embedded("changes", MGET + " // fresh", (store, data) -> {
            try (Changes changes = store.changes(data.embeddedRevision)) {
                data.expect(changes.next() ? changes.changes().size() : 0);
            }
        });
    }

    private void addEmbeddedWrites() {
        embedded("put", SET, (store, data) -> store.put(data.out, data.value));
        embedded("put with a deadline", SET + " EX 3600", (store, data) -> store.put(data.out, data.value, HOUR));
        embedded("delete", "DEL $text // fresh", (store, data) -> store.delete(data.text));
        embedded("increment", "INCR $out", (store, data) -> store.increment(data.out, 1));
        embedded("write", MSET, (store, data) -> store.write(puts(data.newKeys, data.item), Durability.MAJORITY));
        embedded(
                "writeAsync",
                MSET,
                (store, data) -> store.writeAsync(puts(data.newKeys, data.item), Durability.MAJORITY)
                        .join());
        embedded("update", EXISTS + " ; SET $out v", (store, data) -> {
            Update update = new Update().put(data.out, data.item);
            data.keys.forEach(update::ifExists);
            data.expect(store.update(update).applied() ? data.keys.size() : 0);
        });
        embedded("deleteRange", UNLINK, (store, data) -> store.deleteRange(data.range()));
    }

    private interface TableCall {
        void run(Database database, Table<String> table, List<Key> keys);
    }

    private void addDatabase(String library, Function<Servers, Database> open) {
        String prefix = library + ".database().";
        table(prefix + "getRows", MGET, open, (database, table, keys) -> database.getRows(table, keys));
        table(
                prefix + "put",
                "SET $key1 v",
                open,
                (database, table, keys) -> database.put(table, keys.getFirst(), "v"));
        table(
                prefix + "transact",
                "WATCH <$key#> ; " + MGET + " ; MULTI ; SET $key1 v ; EXEC",
                open,
                (database, table, keys) -> database.transact(transaction -> {
                    var _ = transaction.getRows(table, keys);
                    transaction.put(table, keys.getFirst(), "v");
                }));
    }

    private void table(String title, String reference, Function<Servers, Database> open, TableCall call) {
        add(title, reference, (servers, input) -> {
            Table<String> table = open.apply(servers).table(input.key("table").replace(":", ""), Codec.STRING);
            List<Key> keys = IntStream.range(0, input.size())
                    .mapToObj(i -> Key.of("key" + i))
                    .toList();
            open.apply(servers).transact(transaction -> keys.forEach(key -> transaction.put(table, key, input.item())));
            return new Trial(() -> call.run(open.apply(servers), table, keys));
        });
    }

    private void client(String title, String reference, Call<VarveClient> call) {
        add("client." + title, reference, (servers, input) -> {
            Data data = new Data(input);
            data.revision = RequestRows.revision(servers, input);
            var _ = RequestRows.store(new Template(reference), servers, Port.VARVE, input);
            return new Trial(() -> call.run(servers.client(), data));
        });
    }

    private void embedded(String title, String reference, Call<EmbeddedStore> call) {
        add("embedded." + title, reference, (servers, input) -> {
            Data data = new Data(input);
            data.embeddedRevision = servers.embedded().put(input.keyBytes("first"), new byte[0]);
            if (reference.contains("$text")) {
                servers.embedded().put(data.text, data.value);
            }
            if (reference.contains("$key")) {
                WriteBatch batch = new WriteBatch();
                data.keys.forEach(key -> batch.put(key, input.item().getBytes(ISO_8859_1)));
                servers.embedded().write(batch, Durability.MAJORITY);
            }
            return new Trial(() -> call.run(servers.embedded(), data));
        });
    }

    private void add(String title, String reference, Row.Setup setup) {
        Row peer = RequestRows.parse(reference);
        boolean readsChanges = title.endsWith(".watch") || title.endsWith(".changes"); // Old changes are not kept.
        Use use = peer.reference().use();
        rows.add(new Row(
                title,
                List.of(),
                new Action(use, setup),
                peer.reference(),
                peer.isSized(),
                peer.readsStore() && !readsChanges));
    }

    private static WriteBatch puts(List<byte[]> keys, byte[] value) {
        WriteBatch batch = new WriteBatch();
        keys.forEach(key -> batch.put(key, value));
        return batch;
    }

    private static long count(RangeReader reader) {
        try (reader) {
            long count = 0;
            while (reader.nextListed() != null) {
                count++;
            }
            return count;
        }
    }

    private static long count(Cursor cursor) {
        try (cursor) {
            long count = 0;
            while (cursor.next()) {
                count++;
            }
            return count;
        }
    }
}
