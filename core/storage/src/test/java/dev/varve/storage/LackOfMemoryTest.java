package dev.varve.storage;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.lang.ref.Reference;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What happens where the JVM has no memory outside the heap for a large record. */
@Tag("proof")
class LackOfMemoryTest {

    /** Writes small values around a large one. */
    static final class Program {
        /** Leaves less than a mebibyte. */
        private static List<ByteBuffer> takeDirectMemory() {
            List<ByteBuffer> taken = new ArrayList<>();
            try {
                while (true) {
                    taken.add(ByteBuffer.allocateDirect(256 << 10));
                }
            } catch (OutOfMemoryError full) {
                taken.removeLast();
                return taken;
            }
        }

        public static void main(String[] args) {
            StoreOptions options = StoreOptions.defaults().withCacheBytes(0);
            byte[] key = {1};
            try (Store store = Store.open(Path.of(args[0]), options)) {
                store.put(key, new byte[1]);
                List<ByteBuffer> taken = takeDirectMemory();
                try {
                    store.put(key, new byte[1_000_000]); // A larger record is written in pieces.
                    System.out.println("taken");
                } catch (StoreException e) {
                    System.out.println(e.kind() + ", outcome unknown: " + e.outcomeUnknown());
                } finally {
                    Reference.reachabilityFence(taken);
                }
                System.out.println(store.put(key, new byte[2]) + ", " + Objects.requireNonNull(store.get(key)).length);
            }
        }
    }

    @Test
    void aRecordForWhichThereIsNoMemoryIsRefusedAndTheLogGoesOn(@TempDir Path directory) throws Exception {
        Process program = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-XX:TieredStopAtLevel=1",
                        "-XX:MaxDirectMemorySize=7m",
                        "--enable-native-access=ALL-UNNAMED",
                        "-cp",
                        System.getProperty("java.class.path"),
                        Program.class.getName(),
                        directory.resolve("data").toString())
                .redirectErrorStream(true)
                .start();
        String said = new String(program.getInputStream().readAllBytes(), UTF_8);
        assertThat(said).contains("OVERLOADED, outcome unknown: false").contains("2, 2");
    }
}
