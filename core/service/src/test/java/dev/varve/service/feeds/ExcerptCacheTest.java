package dev.varve.service.feeds;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.Changes;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.WriteVisitor;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Supplier;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ExcerptCacheTest {

    /** The small cache loses each excerpt at once. */
    @ParameterizedTest
    @ValueSource(longs = {0, 300 << 10, 32 << 20})
    void readersAtAnyPlaceGetWhatTheLogHas(long cacheBytes, @TempDir Path data) throws Exception {
        SplittableRandom random = new SplittableRandom(cacheBytes);
        ExcerptCache cache = new ExcerptCache(cacheBytes);
        try (Store store = Store.open(data, StoreOptions.defaults());
                ExecutorService threads = Executors.newFixedThreadPool(4)) {
            List<Long> revisions = new ArrayList<>();
            for (int i = 0; i < 2000; i++) {
                store.write(randomWrite(random), Durability.ACCEPTED);
                revisions.add(store.revision());
            }
            List<Future<?>> readers = new ArrayList<>();
            for (int i = 0; i < 12; i++) {
                KeyRange keys = i == 0 ? KeyRange.all() : KeyRange.prefix(bytes(String.valueOf(random.nextInt(30))));
                long after = revisions.get(random.nextInt(1000));
                long last = revisions.get(random.nextInt(1000, 2000));
                readers.add(threads.submit(() -> assertThat(read(store, cache.readerOf(store), keys, after, last))
                        .isEqualTo(read(store, RecordReader.DIRECT, keys, after, last))));
            }
            for (Future<?> reader : readers) {
                reader.get();
            }
        }
    }

    private static WriteBatch randomWrite(SplittableRandom random) {
        WriteBatch batch = new WriteBatch();
        for (int i = random.nextInt(400) == 0 ? 2000 : random.nextInt(1, 4); i > 0; i--) {
            byte[] key = bytes(random.nextInt(30) + "/" + random.nextInt());
            byte[] value = new byte[random.nextInt(50) == 0 ? 5000 : 50];
            random.nextBytes(value);
            switch (random.nextInt(100)) {
                case 0 -> batch.deleteRange(KeyRange.prefix(Arrays.copyOf(key, 2)));
                case 1, 2, 3 -> batch.delete(key);
                default -> batch.put(key, value);
            }
        }
        return batch;
    }

    /** Returns the changes of some keys, each write followed by its revisions, and at last where the reader ends. */
    private static List<String> read(Store store, RecordReader reader, KeyRange keys, long after, long last) {
        List<String> lines = new ArrayList<>();
        WriteVisitor visitor = new WriteVisitor() {
            @Override
            public void put(byte[] key, boolean isHead, Supplier<byte[]> value) {
                lines.add(new String(key, US_ASCII) + " = " + Arrays.hashCode(value.get()));
            }

            @Override
            public void delete(byte[] key, boolean expired) {
                lines.add(new String(key, US_ASCII) + " deleted");
            }

            @Override
            public void deleteRange(KeyRange range) {
                lines.add(Arrays.toString(range.start()) + " to " + Arrays.toString(range.end()));
            }

            @Override
            public void message(byte[] channel, boolean sharded, int scope, Supplier<byte[]> message) {}
        };
        ClippedVisitor clip = new ClippedVisitor(keys);
        try (Changes log = store.changes(after)) {
            long passed = 0;
            while (log.position() < last) {
                passed += reader.visit(log, keys, last, clip.showingTo(visitor));
                if (clip.hasShown()) {
                    lines.add(log.position() + " commits at " + log.commitRevision());
                }
            }
            lines.add(passed + " records up to " + log.position());
        }
        return lines;
    }

    private static byte[] bytes(String text) {
        return text.getBytes(US_ASCII);
    }
}
