package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.storage.io.Environment;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import dev.varve.testkit.Eventually;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Large messages stay charged to the allocator until their subscriber has read them. */
@Tag("proof")
@Timeout(120)
class SubscriberMemoryTest {

    private static final int MIB = 1 << 20;
    private static final int MESSAGES = 6;
    private static final String MESSAGE = "x".repeat(4 * MIB);

    private VarveServer server;
    private Allocator allocator;
    private RedisSocket subscriber;
    private RedisSocket publisher;

    @BeforeEach
    void publishWithoutReading(@TempDir Path directory) throws IOException {
        Environment real = Environment.system();
        server = VarveServer.start(
                ServerOptions.builder(directory)
                        .http("127.0.0.1", 0)
                        .resp(new ClusterSettings.Address("127.0.0.1", 0))
                        .requestMemoryBytes(64 * MIB)
                        .build(),
                new Environment(real.files(), real.ticker(), real.wallClock(), real.random(), 192 * MIB));
        allocator = Accounts.of(server);
        int port = Objects.requireNonNull(server.respAddress()).getPort();
        subscriber = new RedisSocket(port);
        publisher = new RedisSocket(port);
        subscriber.call("SUBSCRIBE", "a");
        for (int i = 0; i < MESSAGES; i++) {
            assertThat(publisher.call("PUBLISH", "a", MESSAGE)).isEqualTo(":1");
        }
        publisher.call("PING");
        Eventually.until("the messages are charged", () -> allocator.usedBytes(Purpose.REQUEST) >= 15 * MIB);
    }

    @AfterEach
    void stop() throws IOException {
        subscriber.close();
        publisher.close();
        server.close();
    }

    @Test
    void theMemoryIsFreeWhenTheSubscriberHasRead() throws IOException {
        for (int i = 0; i < MESSAGES; i++) {
            assertThat(subscriber.reply().length()).isGreaterThan(MESSAGE.length());
        }
        Accounts.awaitEmpty(server);
    }

    @Test
    void aSlowSubscriberIsClosedWhenARequestWaitsForThatMemory() {
        try (Account request = allocator.open(Purpose.REQUEST)) {
            request.await(allocator.sureBytes(Purpose.REQUEST), () -> {});
            Eventually.until("the request has its memory", () -> request.heldBytes() > 0);
        }
        Eventually.until(
                "the subscriber is gone",
                () -> publisher.call("PUBLISH", "a", "1").equals(":0"));
        Accounts.awaitEmpty(server);
    }
}
