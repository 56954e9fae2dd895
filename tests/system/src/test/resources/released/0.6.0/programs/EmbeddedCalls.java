package dev.varve.examples;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.backup.Backups;
import dev.varve.embedded.EmbeddedStore;
import dev.varve.embedded.StoredCollection;
import dev.varve.embedded.Update;
import dev.varve.embedded.UpdateResult;
import dev.varve.storage.Change;
import dev.varve.storage.Changes;
import dev.varve.storage.CompactedException;
import dev.varve.storage.Cursor;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.time.Duration;

/**
 * Makes the calls of the embedded store and of its backups that the manual of version 0.6.0 shows, and prints their
 * results. Never change it.
 */
final class EmbeddedCalls {

    private EmbeddedCalls() {}

    /**
     * @param served the directory of a server with the list {@code moved/list}, and the chunked string
     *     {@code long/first/dense}
     * @param directory an empty directory
     */
    static void run(Path served, Path directory, PrintStream out) throws IOException {
        StoreOptions options = StoreOptions.defaults().withMemory(32 << 20);
        try (EmbeddedStore store = EmbeddedStore.open(directory.resolve("data"), options)) {
            writes(store, out);
            Backups.Result backup = Backups.create(store, directory.resolve("repository"));
            out.println("backup: " + !backup.name().isEmpty());
            out.println("copied: " + (backup.revision() > 0 && backup.copiedBytes() > 0));
            store.checkpoint(directory.resolve("copy"));
        }
        try (Store copy = Store.open(directory.resolve("copy"), options)) {
            out.println("copy: " + text(copy.get(bytes("key"))));
        }
        byte[] chunked = bytes("long/first/dense");
        try (EmbeddedStore store = EmbeddedStore.open(served, options)) {
            collections(store, out);
            out.println("chunked: " + (store.valueLength(chunked) == store.get(chunked).length));
        }
        try (Store store = Store.open(served, options)) {
            out.println(failure(() -> store.get(chunked)));
        }
    }

    private static void writes(EmbeddedStore store, PrintStream out) {
        byte[] key = bytes("key");
        long first = store.put(key, bytes("1"));
        out.println("key: " + text(store.get(key)) + ", none: " + store.get(bytes("none")));
        store.put(bytes("session"), bytes("ann"), Duration.ofMinutes(30));
        long hits = store.increment(bytes("page"), 1);
        UpdateResult refused = store.update(new Update().ifAbsent(key).put(key, bytes("2")));
        UpdateResult made = store.update(
                new Update().ifValue(key, bytes("1")).put(key, bytes("3")).delete(bytes("page")));
        out.println("hits: " + hits + ", updates: " + refused.applied() + ", " + made.applied());
        try (Cursor cursor = store.range(KeyRange.prefix(bytes("se")))) {
            out.println("long value: " + cursor.longValueAhead());
            while (cursor.next()) {
                out.println(text(cursor.key()) + "=" + text(cursor.value()));
            }
        }
        try (Changes changes = store.changes(first)) {
            changes.next();
            out.println("change: "
                    + switch (changes.changes().getFirst()) {
                        case Change.Put(byte[] changed, byte[] value) -> text(changed) + "=" + text(value);
                        case Change.Delete(byte[] deleted) -> text(deleted) + " deleted";
                        case Change.Expire(byte[] expired) -> text(expired) + " expired";
                        case Change.DeleteRange(KeyRange range) -> range + " deleted";
                    });
        } catch (CompactedException e) {
            out.println("the log begins at " + e.oldest());
        }
    }

    private static void collections(EmbeddedStore store, PrintStream out) {
        byte[] key = bytes("moved/list");
        StoredCollection list = store.collection(key);
        out.println(text(list.key()) + " is a " + list.type() + " of " + list.size());
        out.println("collections: " + store.collections(KeyRange.prefix(bytes("moved/")), 9).size());
        out.println(failure(() -> store.get(key)));
    }

    private static String failure(Runnable call) {
        try {
            call.run();
            return "no failure";
        } catch (StoreException e) {
            return e.isWrongType() ? e.getMessage().substring(0, "wrong-type".length()) : "failed: " + e;
        }
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private static String text(byte[] bytes) {
        return new String(bytes, UTF_8);
    }
}
