package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ServerOptions;
import dev.varve.http.options.Timeouts;
import dev.varve.storage.io.Environment;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import dev.varve.testkit.Eventually;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Parsing a large batch copies its values. So it takes turns with other work that needs much memory. */
@Timeout(120)
class BatchMemoryTest {

    private static final String START = "{\"do\":[{\"put\":{\"key\":\"a\",\"value\":\"" + "x".repeat(2 << 20);
    private static final String END = "\"}}]}";

    @TempDir
    Path directory;

    private VarveServer start(Duration timeout) throws IOException {
        Environment real = Environment.system();
        return VarveServer.start(
                ServerOptions.builder(directory)
                        .http("127.0.0.1", 0)
                        .requestMemoryBytes(32 << 20)
                        .timeouts(Timeouts.defaults().withRequest(timeout))
                        .build(),
                new Environment(real.files(), real.ticker(), real.wallClock(), real.random(), 96 << 20));
    }

    private static String post(String body) {
        return RawClient.head("POST /v1/batch", "Content-Length: " + body.length() + "\r\n") + body;
    }

    /** Leaves room for the request, which has three times its body, but not for more. */
    private static Account otherWork(Allocator allocator) {
        Account work = allocator.open(Purpose.WORK);
        work.adopt(allocator.clientBytes() - 4L * START.length());
        return work;
    }

    /** The body is incomplete, so nothing but the parser needs memory for it. */
    @Test
    void aLargeBatchIsParsedWhenOtherWorkHasEnded() throws IOException {
        try (VarveServer server = start(Duration.ofHours(1));
                RawClient client = new RawClient(server.httpAddress())) {
            Allocator allocator = Accounts.of(server);
            try (Account _ = otherWork(allocator)) {
                client.send(post(START));
                Eventually.until("the batch waits", () -> allocator.isWanted(Purpose.WORK));
            }
            assertThat(client.answer().status()).isEqualTo(400);
            assertThat(client.exchange(post(START + END)).status()).isEqualTo(200);
            Accounts.awaitEmpty(server);
        }
    }

    @Test
    void theKeysOfAReadStayCountedWhileItWaitsForALongValue() throws IOException {
        String value = "x".repeat(7 << 20);
        String keys = "{\"keys\":[\"a\"" + ",\"none\"".repeat(2000) + "]}";
        try (VarveServer server = start(Duration.ofHours(1));
                RawClient client = new RawClient(server.httpAddress())) {
            assertThat(client.exchange(RawClient.put("a", value)).status()).isEqualTo(200);
            Accounts.awaitEmpty(server);
            Allocator allocator = Accounts.of(server);
            try (Account work = allocator.open(Purpose.WORK)) {
                work.adopt(allocator.clientBytes() - (4 << 20));
                client.send(RawClient.head("POST /v1/read", "Content-Length: " + keys.length() + "\r\n") + keys);
                Eventually.until("the read waits", () -> allocator.isWanted(Purpose.REQUEST));

                assertThat(allocator.usedBytes(Purpose.REQUEST)).isGreaterThan(2000 * 256);
            }
            assertThat(client.answer().text().replace(value, "x")).contains("\"value\":\"x\"", "null],");
            Accounts.awaitEmpty(server);
        }
    }

    @Test
    void aBatchThatWaitsInVainLeavesNoMemory() throws IOException {
        try (VarveServer server = start(Duration.ofSeconds(2));
                RawClient client = new RawClient(server.httpAddress())) {
            Allocator allocator = Accounts.of(server);
            try (Account _ = otherWork(allocator)) {
                assertThat(client.exchange(post(START)).status()).isEqualTo(503);
                assertThat(allocator.isWanted(Purpose.WORK)).isFalse();
            }
            Accounts.awaitEmpty(server);
        }
    }
}
