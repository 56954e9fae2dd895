package dev.varve.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.Compression;
import dev.varve.storage.Durability;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** What a store compresses with can be chosen, and chosen anew each time that it is opened. */
@Timeout(120)
@Tag("proof")
class CompressionTest {

    private static final StoreOptions OPTIONS = StoreOptions.defaults()
            .withSegmentBytes(256 << 10)
            .withMemtableBytes(64 << 10)
            .withCheckpoint(64 << 10, 10_000)
            .withInlineValueBytes(200);
    private static final List<String> WORDS =
            List.of("seam", "silt", "sand", "shale", "clay", "lake", "layer", "summer");
    private static final int KEYS = 3_000;

    /** Text, of which every third value stands in the tables, and the others in segments. */
    private static byte[] value(int key, int generation) {
        RandomGenerator random = Seeds.random(31L * key + generation);
        StringBuilder text = new StringBuilder();
        while (text.length() < (key % 3 == 0 ? 150 : 1_000)) {
            text.append(WORDS.get(random.nextInt(WORDS.size())))
                    .append(random.nextInt(1_000))
                    .append(' ');
        }
        return text.toString().getBytes(StandardCharsets.US_ASCII);
    }

    private static byte[] key(int i) {
        return ByteBuffer.allocate(4).putInt(i).array();
    }

    private static Store open(SimulatedEnvironment machine, StoreOptions options) {
        return Store.open(CheckedStore.DIRECTORY, options, machine.environment());
    }

    private static void write(Store store, int generation, int step) {
        for (int i = 0; i < KEYS; i += step) {
            store.put(key(i), value(i, generation), Durability.ACCEPTED);
        }
    }

    /** True if the mark with which a frame of zstd begins stands anywhere in the files. */
    private static boolean holdsZstd(SimulatedEnvironment machine) throws IOException {
        SimulatedDisk disk = machine.files().disk();
        for (Path file : disk.paths()) {
            if (new String(disk.bytes(file), StandardCharsets.ISO_8859_1).contains("(\u00b5/\u00fd")) {
                return true;
            }
        }
        return false;
    }

    @Test
    void theChoiceCanBeChanged() throws IOException {
        SimulatedEnvironment machine = SimulatedEnvironment.create(1);
        int generation = 0;
        for (Compression compression : List.of(Compression.LZ4, Compression.ZSTD, Compression.LZ4, Compression.ZSTD)) {
            try (Store store = open(machine, OPTIONS.withCompression(compression))) {
                write(store, ++generation, generation == 1 ? 1 : 2);
                store.compact();
            }
            assertThat(holdsZstd(machine)).isEqualTo(generation > 1);
            try (Store store = open(machine, OPTIONS)) {
                for (int i = 0; i < KEYS; i++) {
                    assertThat(store.get(key(i))).as("key " + i).isEqualTo(value(i, i % 2 == 0 ? generation : 1));
                }
            }
        }
    }
}
