package dev.varve.bench.peers;

import dev.varve.cli.Failure;
import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Clients of one server, each with a thread and a connection. They count the requests that fail, and go on, so that a
 * long run shows how often that happens. For one run.
 */
final class Writers {

    /** The figure with the number of pipelines that got an error, or no answer. */
    static final String FAILED = "failedWrites";

    private static final int FAILURES_MAX = 1_000;

    private final int port;
    private final AtomicInteger failures = new AtomicInteger();
    private final AtomicReference<@Nullable String> firstFailure = new AtomicReference<>();

    /** The loop of one client. */
    interface Work {
        void run(Client client) throws IOException;
    }

    /** Sends a pipeline, and returns the first line of its last reply. */
    interface Request {
        String send(RespConnection connection) throws IOException;
    }

    /** One connection, which is replaced after a failure. */
    final class Client implements Closeable {

        private RespConnection connection = new RespConnection(port);

        private Client() throws IOException {}

        boolean send(List<List<String>> commands) throws IOException {
            return send(open -> open.call(commands));
        }

        /**
         * Sends a pipeline, and waits for its replies.
         *
         * @return false if it has failed
         * @throws Failure if the clients have had too many failures
         */
        boolean send(Request request) throws IOException {
            try {
                var _ = request.send(connection);
                return true;
            } catch (Failure | IOException e) {
                firstFailure.compareAndSet(null, String.valueOf(e.getMessage()));
                if (failures.incrementAndGet() >= FAILURES_MAX) {
                    throw new Failure(FAILURES_MAX + " requests have failed", e);
                }
                connection.close(); // Further replies may be on their way.
                connection = new RespConnection(port);
                return false;
            }
        }

        @Override
        public void close() throws IOException {
            connection.close();
        }
    }

    Writers(int port) {
        this.port = port;
    }

    /**
     * Runs the clients to their end.
     *
     * @param eachSecond is called about once a second meanwhile, by the calling thread
     */
    void run(int clients, Work work, Runnable eachSecond) {
        try (ExecutorService threads = Executors.newFixedThreadPool(clients)) {
            List<Future<?>> running = new ArrayList<>();
            while (running.size() < clients) {
                running.add(threads.submit(() -> {
                    try (Client client = new Client()) {
                        work.run(client);
                    }
                    return null;
                }));
            }
            for (Future<?> client : running) {
                while (!endsWithinASecond(client)) {
                    eachSecond.run();
                }
            }
        } catch (ExecutionException e) {
            String first = failures() == 0 ? "" : ". The first failure: " + firstFailure.get();
            throw new Failure("A client has given up: " + e.getMessage() + first, e);
        } catch (InterruptedException e) {
            throw new Failure("Interrupted.", e);
        }
    }

    private static boolean endsWithinASecond(Future<?> client) throws ExecutionException, InterruptedException {
        try {
            client.get(1, TimeUnit.SECONDS);
            return true;
        } catch (TimeoutException e) {
            return false;
        }
    }

    int failures() {
        return failures.get();
    }

    /** Describes the failures, or returns null if there were none. */
    @Nullable
    String problem() {
        return failures() == 0 ? null : failures() + " requests have failed. The first one: " + firstFailure.get();
    }
}
