package dev.varve.embedded;

import dev.varve.storage.Cursor;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreOptions;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/** Examples of the documentation, which must compile. {@code ManualExamplesTest} compares their texts. */
@SuppressWarnings({"UnusedVariable", "unused"})
final class ManualExamples {

    void reference(byte[] key, byte[] value, byte[] session, byte[] user, byte[] page, byte[] other, byte[] prefix) {
        // @start region=reference :
        try (EmbeddedStore store = EmbeddedStore.open(Path.of("data"), StoreOptions.defaults())) {
            store.put(key, value); // on disk when it returns
            byte[] stored = store.get(key); // null if the key does not exist
            List<byte[]> values = store.getAll(List.of(key, other)); // one snapshot
            store.put(session, user, Duration.ofMinutes(30)); // expires
            long hits = store.increment(page, 1);
            store.update(new Update().ifAbsent(key).put(key, value).delete(other)); // all or nothing
            try (Cursor cursor = store.range(KeyRange.prefix(prefix))) { // a snapshot
                while (cursor.next()) {
                    use(cursor.key(), cursor.value());
                }
            }
        }
        // @end
    }

    private static void use(Object... results) {}
}
