package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.ClientOptions;
import dev.varve.client.PrefixCopy;
import dev.varve.client.VarveClient;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.LongStream;

/**
 * One Java client that increments a counter many times at once, and keeps a copy of it. Each increment must count once,
 * and have a result of its own. For one thread.
 */
final class Increments implements AutoCloseable {

    private static final byte[] COUNTER = "increments".getBytes(UTF_8);

    private final VarveClient client;
    private final PrefixCopy copy;
    private final List<CompletableFuture<Long>> results = new ArrayList<>();
    private final AtomicInteger done = new AtomicInteger();

    Increments(ClusterProcesses cluster) {
        client = VarveClient.connect(
                cluster.names().stream().map(name -> cluster.node(name).url()).collect(Collectors.joining(",")),
                ClientOptions.defaults().withRetryFor(Duration.ofSeconds(Program.PATIENCE_SECONDS)));
        copy = client.copy(COUNTER);
    }

    /** Sends so many increments at once, and waits for half of the answers. */
    void sendAndAwaitHalf(int count, ServerProcess alive) {
        int goal = results.size() + count / 2;
        for (int i = 0; i < count; i++) {
            results.add(client.async().increment(COUNTER, 1).whenComplete((_, _) -> done.incrementAndGet()));
        }
        alive.await(goal + " increments", () -> done.get() >= goal);
    }

    /** Waits for all answers, and checks them, the counter and its copy. */
    void awaitAndCheck(ServerProcess alive) {
        if (results.isEmpty()) {
            return;
        }
        assertThat(results.stream().map(CompletableFuture::join).sorted().toList())
                .isEqualTo(LongStream.rangeClosed(1, results.size()).boxed().toList());
        byte[] last = Integer.toString(results.size()).getBytes(UTF_8);
        assertThat(client.get(COUNTER)).isEqualTo(last);
        alive.await("the copy", () -> Arrays.equals(copy.entries().get(COUNTER), last));
    }

    String summary() {
        return "%,d increments of the Java client counted once each".formatted(results.size());
    }

    @Override
    public void close() {
        try (client) {
            copy.close();
        }
    }
}
