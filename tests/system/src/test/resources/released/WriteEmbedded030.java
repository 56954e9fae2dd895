import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.embedded.EmbeddedStore;
import dev.varve.storage.StoreOptions;
import java.nio.file.Path;

/**
 * The program that embeds version 0.3.0. Its store first gets data at rest: values that a quiet store has compressed
 * and put in key order. Then the program goes on as {@link WriteEmbedded020}, since it cannot write collections.
 */
final class WriteEmbedded030 {

    private static final int VALUES = 500;
    private static final int QUIET_SECONDS_MAX = 120;

    private WriteEmbedded030() {}

    public static void main(String[] arguments) throws InterruptedException {
        StoreOptions options = WriteEmbedded020.OPTIONS.withLogRetentionBytes(1 << 20);
        try (EmbeddedStore store = EmbeddedStore.open(Path.of(arguments[0]), options)) {
            for (int i = 0; i < VALUES; i++) {
                String key = "rested/%03d".formatted(i * 37 % VALUES);
                byte[] value = StoreArchive.value(i, i % 2 == 0 ? 2000 : 100_000);
                WriteEmbedded020.change(store, key, value, () -> store.put(key.getBytes(UTF_8), value));
            }
            store.compact();
            for (int seconds = 0; store.stats().valueSegments() == 0; seconds++) {
                if (seconds == QUIET_SECONDS_MAX) {
                    throw new IllegalStateException("the quiet store has rewritten nothing");
                }
                Thread.sleep(1000);
            }
        }
        WriteEmbedded020.main(arguments);
    }
}
