package dev.varve.systemtests;

import dev.varve.client.ClientOptions;
import dev.varve.client.VarveClient;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;

/**
 * Threads that repeat a request until they are stopped. The Java client repeats it after a 503 or a lost connection.
 * Any other error, such as a 507, ends its thread and fails the test. For one thread.
 */
final class Crew implements AutoCloseable {

    private static final ClientOptions PATIENT =
            ClientOptions.defaults().withRetryFor(Duration.ofSeconds(Program.PATIENCE_SECONDS));

    private final List<CompletableFuture<Void>> threads = new ArrayList<>();
    private volatile boolean stopped;

    static VarveClient connect(List<String> urls) {
        return VarveClient.connect(String.join(",", urls), PATIENT);
    }

    /**
     * Adds threads. Each begins with another node.
     *
     * @param request returns the pause after it
     */
    void start(List<String> urls, int count, Function<VarveClient, Duration> request) {
        stopped = false;
        for (int i = 0; i < count; i++) {
            List<String> rotated = new ArrayList<>(urls);
            Collections.rotate(rotated, -threads.size());
            threads.add(CompletableFuture.runAsync(() -> work(rotated, request), Thread::startVirtualThread));
        }
    }

    private void work(List<String> urls, Function<VarveClient, Duration> request) {
        try (VarveClient client = connect(urls)) {
            while (!stopped) {
                LockSupport.parkNanos(request.apply(client).toNanos());
            }
        }
    }

    /** Throws the failure of a thread, if there was one. */
    void checkRunning() {
        threads.stream().filter(CompletableFuture::isDone).forEach(CompletableFuture::join);
    }

    /** Waits for the present requests, and throws the failure of a thread. */
    void stop() {
        stopped = true;
        threads.forEach(CompletableFuture::join);
        threads.clear();
    }

    /** Lets the threads end after their present requests. */
    @Override
    public void close() {
        stopped = true;
    }
}
