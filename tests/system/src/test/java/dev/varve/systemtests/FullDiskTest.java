package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;

import dev.varve.client.RefusedException;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** The disk of a server becomes full, and later larger: a small file system in memory. */
@Execution(ExecutionMode.CONCURRENT)
@Tag("proof")
class FullDiskTest {

    private static final int VALUE_BYTES = 256 << 10;
    private static final int REFUSALS = 11;
    private static final int DELETES = 10;
    private static final int PUTS_AFTERWARDS = 100;

    @TempDir
    private Path directory;

    private @Nullable SmallDisk mounted;

    @BeforeEach
    void mount() throws Exception {
        mounted = SmallDisk.mount(directory.resolve("disk"), 192);
        assumeThat(mounted)
                .as("A file system cannot be mounted here, which takes root.")
                .isNotNull();
    }

    @AfterEach
    void unmount() {
        if (mounted != null) {
            mounted.close();
        }
    }

    @Test
    void onAFullDiskReadsAndDeletesGoOnAndWritingResumesByItself() throws Exception {
        SmallDisk disk = Objects.requireNonNull(mounted);
        List<byte[]> keys = new ArrayList<>();
        try (ServerProcess server = new ServerProcess(disk.root(), List.of("-Xmx256m")).start();
                VarveClient client = server.client()) {
            fill(client, keys);
            disk.fill(); // So that there is no space for tables either.
            double refusedMillis = medianMillisOfRefusals(client);
            assertThat(ToolClient.of(client).page("/readyz").text()).contains("not-ready", "disk is full");
            for (int i = 0; i < DELETES; i++) {
                client.delete(keys.removeLast());
            }

            server.kill();
            server.launch();
            server.awaitLive(); // Opening needs no space.
            assertReadable(client, keys);
            assertRefused(client);

            disk.resize(320);
            long begin = System.nanoTime();
            server.awaitReady();
            double resumedSeconds = (System.nanoTime() - begin) / 1e9;
            for (int i = 0; i < PUTS_AFTERWARDS; i++) {
                keys.add(key(1_000_000 + i));
                client.put(keys.getLast(), value(keys.getLast()));
            }
            server.kill();
            server.start();
            assertReadable(client, keys);
            System.out.printf(
                    Locale.ROOT,
                    "disk full: puts refused in %.1f ms (median); taken again %.1f s after there was space%n",
                    refusedMillis,
                    resumedSeconds);
        }
    }

    /** Puts until the server refuses it. */
    private static void fill(VarveClient client, List<byte[]> keys) {
        while (true) {
            byte[] key = key(keys.size());
            try {
                client.put(key, value(key));
                keys.add(key);
            } catch (RefusedException refusal) {
                assertThat(refusal.status()).as(refusal.getMessage()).isEqualTo(507);
                return;
            }
        }
    }

    private static double medianMillisOfRefusals(VarveClient client) {
        long[] nanos = new long[REFUSALS];
        for (int i = 0; i < REFUSALS; i++) {
            long begin = System.nanoTime();
            assertRefused(client);
            nanos[i] = System.nanoTime() - begin;
        }
        Arrays.sort(nanos);
        return nanos[REFUSALS / 2] / 1e6;
    }

    private static void assertRefused(VarveClient client) {
        assertThatThrownBy(() -> client.put("refused".getBytes(UTF_8), value("refused".getBytes(UTF_8))))
                .isInstanceOfSatisfying(
                        RefusedException.class,
                        refusal -> assertThat(refusal.status()).isEqualTo(507));
        assertThat(client.get("refused".getBytes(UTF_8))).isNull();
    }

    private static void assertReadable(VarveClient client, List<byte[]> keys) {
        assertThat(keys.stream()
                        .filter(key -> !Arrays.equals(client.get(key), value(key)))
                        .map(key -> new String(key, UTF_8)))
                .isEmpty();
    }

    private static byte[] key(int number) {
        return "key%07d".formatted(number).getBytes(UTF_8);
    }

    /** Differs from key to key. */
    private static byte[] value(byte[] key) {
        byte[] value = new byte[VALUE_BYTES];
        for (int i = 0; i < value.length; i++) {
            value[i] = (byte) (key[i % key.length] * (i / key.length + 1));
        }
        return value;
    }
}
