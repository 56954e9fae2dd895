package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.UnreachableException;
import dev.varve.client.VarveClient;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A server is filled, killed with SIGKILL and started again. Its first answer must already have the last write.
 * {@code bench/startup} measures how long that takes.
 */
@Tag("proof")
class StartupTest {

    private static final int KEYS = 20_000;
    private static final int BATCH = 500;

    @Test
    void theFirstAnswerOfAKilledServerHasItsLastWrite(@TempDir Path directory) throws Exception {
        try (ServerProcess server = new ServerProcess(directory, List.of()).start();
                VarveClient client = server.client()) {
            fill(client, KEYS);
            server.kill();
            server.launch();
            server.await("the first read", () -> answers(client, KEYS - 1));
            assertThat(client.get(key(KEYS / 2))).asString(UTF_8).isEqualTo(value(KEYS / 2));
            assertThat(server.metric(client, "varve_open_seconds")).isPositive();
        }
    }

    private static void fill(VarveClient client, int keys) {
        for (int first = 0; first < keys; first += BATCH) {
            String json = IntStream.range(first, Math.min(keys, first + BATCH))
                    .mapToObj(i -> '"' + new String(key(i), UTF_8) + "\":\"" + value(i) + '"')
                    .collect(Collectors.joining(",", "{", "}"));
            client.putBatch(json.getBytes(UTF_8));
        }
    }

    private static byte[] key(int number) {
        return "user%012d".formatted(number).getBytes(UTF_8);
    }

    private static String value(int number) {
        return "%0256d".formatted(number);
    }

    /** Returns false while the server does not listen. Any answer must be right. */
    private static boolean answers(VarveClient client, int number) {
        try {
            assertThat(client.get(key(number))).asString(UTF_8).isEqualTo(value(number));
            return true;
        } catch (UnreachableException notListening) {
            return false;
        }
    }
}
