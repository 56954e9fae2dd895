package dev.varve.storage;

import java.nio.file.Path;

/** Examples of the documentation, which must compile. {@code ManualExamplesTest} compares their texts. */
@SuppressWarnings({"UnusedVariable", "unused"})
final class ManualExamples {

    void store(byte[] key, byte[] value, byte[] old, byte[] prefix) {
        // @start region=store :
        try (Store store = Store.open(Path.of("data"), StoreOptions.defaults())) {
            store.put(key, value); // durable when it returns
            byte[] stored = store.get(key); // null if the key does not exist
            store.deleteRange(KeyRange.prefix(old)); // one record, whatever the number of keys
            try (Cursor cursor = store.range(KeyRange.prefix(prefix))) {
                while (cursor.next()) {
                    use(cursor.key(), cursor.value());
                }
            }
        }
        // @end
    }

    private static void use(Object... results) {}
}
