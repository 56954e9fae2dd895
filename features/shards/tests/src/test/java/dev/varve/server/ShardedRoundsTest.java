package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Gatherers;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A read without locks meets a write that commits after it has read one shard, and before it reads the other. */
@Tag("proof")
@Timeout(120)
class ShardedRoundsTest {

    /**
     * Runs a write between two answers of round one. A replica checks the timeout before it reads its keys, and asks
     * for the time of expiry afterwards. So the clock notices when one replica begins after another has read.
     */
    private static final class WriteBetween implements Ticker {
        final AtomicBoolean hasRead = new AtomicBoolean();
        final CompletableFuture<String> reply = new CompletableFuture<>();
        volatile RedisSocket writer;

        private boolean isInRoundOne(String method) {
            return writer != null
                    && !reply.isDone()
                    && StackWalker.getInstance()
                            .walk(frames -> frames.gather(Gatherers.windowSliding(2))
                                    .anyMatch(pair -> pair.getFirst()
                                                    .getMethodName()
                                                    .equals(method)
                                            && pair.getLast().getClassName().endsWith(".ShardHandlers")
                                            && pair.getLast().getMethodName().equals("show")));
        }

        @Override
        public long nanos() {
            if (isInRoundOne("requireTime") && hasRead.getAndSet(false)) {
                write();
            }
            return Ticker.system().nanos();
        }

        private synchronized void write() {
            try {
                String written = writer.call("MSET", "a", "2", "z", "2");
                writer.call("GET", "a"); // These wait until the write has finished in their shards.
                writer.call("GET", "z");
                reply.complete(written);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        @Override
        public long elapsedNanos() {
            if (isInRoundOne("mayBeOverdue")) {
                hasRead.set(true);
            }
            return Ticker.system().elapsedNanos();
        }
    }

    @Test
    void theReadFetchesItsKeysAgain(@TempDir Path directory) throws IOException {
        WriteBetween clock = new WriteBetween();
        Environment system = Environment.system();
        try (ShardedCluster cluster = new ShardedCluster(directory, 3, options -> options)) {
            cluster.setEnvironments(_ -> new Environment(system.files(), clock, system.wallClock(), system.random()));
            cluster.startSharded("m");
            try (RedisSocket reader = cluster.redis("a");
                    RedisSocket writer = cluster.redis("a")) {
                for (String key : List.of("a", "z")) { // A replica uses its clock once it has met a deadline.
                    assertThat(writer.call("SET", key, "1", "EX", "1000")).isEqualTo("+OK");
                    assertThat(reader.call("GET", key)).isEqualTo("$1 1");
                }
                clock.writer = writer;
                while (!clock.reply.isDone()) { // The replicas may also read at the same time.
                    clock.hasRead.set(false);
                    assertThat(reader.call("MGET", "a", "z")).isIn("*2 $1 1 $1 1", "*2 $1 2 $1 2");
                }
                assertThat(clock.reply.join()).isEqualTo("+OK");
            }
        }
    }
}
