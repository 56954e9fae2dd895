package dev.varve.client;

import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;

/** Examples of the documentation, which must compile. {@code ManualExamplesTest} compares their texts. */
@SuppressWarnings({"UnusedVariable", "unused"})
final class ManualExamples {

    void calls(byte[] key, byte[] key2, byte[] value, byte[] counter, byte[] prefix) {
        // @start region=calls :
        try (VarveClient client = VarveClient.connect("http://127.0.0.1:8080")) { // separate several servers by commas
            client.put(key, value);
            byte[] stored = client.get(key); // null if the key does not exist
            client.increment(counter, 1); // counts once, even if the connection breaks
            client.write(new WriteBatch().ifAbsent(key2).put(key2, value).delete(key)); // all or nothing
            for (Entry entry : client.list(RangeQuery.prefix(prefix)).entries()) {
                use(entry.key(), entry.value());
            }
            CompletableFuture<Long> later = client.async().increment(counter, 1); // does not block
        }
        // @end
    }

    void tls(String secret) throws IOException {
        // @start region=tls :
        ClientOptions options =
                ClientOptions.defaults().withTlsCa(Path.of("ca.crt")).withSecret(secret);
        VarveClient client = VarveClient.connect("https://kv.example:8080", options);
        // @end
    }

    @SuppressWarnings("NullAway") // An entry from getEntry has a revision.
    void move(VarveClient client, Entry entry, byte[] from, byte[] to) {
        // @start region=move :
        WriteBatch move = new WriteBatch().ifRevision(from, entry.revision());
        client.write(move.delete(from).put(to, entry.value()));
        // @end
    }

    void connect(byte[] key, byte[] value, byte[] counter) {
        // @start region=connect :
        try (VarveClient client = VarveClient.connect("http://a:8080,http://b:8080")) {
            client.put(key, value);
            byte[] stored = client.get(key); // null if the key does not exist
            CompletableFuture<Long> hits = client.async().increment(counter, 1);
        }
        // @end
    }

    @SuppressWarnings("NullAway") // An entry from getEntry has a revision.
    void compareAndSet(VarveClient client, byte[] key) {
        // @start region=compareAndSet :
        Entry entry = client.getEntry(key);
        if (entry != null) {
            try {
                PutOptions options = PutOptions.onlyIfRevision(entry.revision()).keepingTtl();
                client.put(key, changed(entry.value()), options);
            } catch (ConditionFailedException e) {
                // Another client was first. Read the entry again.
            }
        }
        // @end
    }

    void watch(VarveClient client, byte[] prefix) {
        // @start region=watch :
        try (Watch watch = client.watch(prefix, null)) { // null: from now on
            for (Changes changes = watch.next(); changes != null; changes = watch.next()) {
                use(changes);
            }
        }
        // @end
    }

    void follow(VarveClient client, byte[] prefix) {
        // @start region=follow :
        Watch watch = client.async().watch(prefix, null).join();
        CompletableFuture<Void> following = client.async().follow(watch, changes -> use(changes));
        // @end
    }

    private static void use(Object... results) {}

    private static byte[] changed(byte[] value) {
        return value;
    }
}
