package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;

/**
 * Clients that repeat answered writes after later ones, with the same {@code Idempotency-Key} and through any node,
 * until they are stopped. A repetition must get the first answer, and change nothing. The clients also increment one
 * counter: each increment must get a sum of its own, and the last sum must be their number.
 */
final class Repetitions implements AutoCloseable {

    private static final String COUNTER = "counter";
    private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    private final ClusterProcesses cluster;
    private final List<Thread> threads = new ArrayList<>();

    private final HttpClient http = HttpClient.newBuilder()
            .version(HttpClient.Version.HTTP_1_1)
            .connectTimeout(Duration.ofSeconds(5))
            .build();

    private final AtomicInteger done = new AtomicInteger();
    private final AtomicInteger unanswered = new AtomicInteger();
    private final Queue<String> failures = new ConcurrentLinkedQueue<>();
    private volatile boolean stopped;

    /** What the increments were answered with. */
    private final Set<Long> sums = ConcurrentHashMap.newKeySet();

    /** A write as it is sent, whenever it is. */
    private record Write(String method, String target, boolean onlyIfAbsent, String body, String name) {}

    /** What matters of an answer. */
    private record Answer(int status, String revision, String body) {

        @Override
        public String toString() {
            return status + " at revision " + revision + ": " + body;
        }
    }

    /** Has two keys of its own, so that it knows what they hold. */
    private final class Client implements Runnable {

        private final int number;
        private final SplittableRandom random;
        private int writes;
        private int increments;

        Client(int number) {
            this.number = number;
            this.random = new SplittableRandom(number);
        }

        @Override
        public void run() {
            try {
                while (!stopped && failures.isEmpty()) {
                    retryOnce();
                    done.incrementAndGet();
                }
            } catch (InterruptedException | RuntimeException e) {
                failures.add("client " + number + ": " + e);
            }
        }

        private void retryOnce() throws InterruptedException {
            String key = "client" + number + "a";
            String other = "client" + number + "b";
            String value = number + "." + writes;
            Write first = switch (random.nextInt(4)) {
                case 0 -> write("DELETE", "/delete?key=" + key, false, "");
                case 1 -> write("PUT", "/put?key=" + key, true, "absent " + value);
                case 2 ->
                    write(
                            "POST",
                            "/batchput",
                            false,
                            "{\"%s\":\"batch %s\",\"%s\":\"batch %s\"}".formatted(key, value, other, value));
                default -> write("PUT", "/put?key=" + key, false, "put " + value);
            };
            Answer answer = send(first);
            Write increment = increment();
            Answer sum = send(increment);
            if (sum.status() == 200 && !sums.add(Long.valueOf(sum.body()))) {
                failures.add(increment + " was answered with " + sum + ", as another one was");
            }
            // The key is there afterwards, or is not: whichever the first write, made once more, would change.
            boolean gone = random.nextInt(3) == 0;
            String later = "later " + value;
            send(write("PUT", "/put?key=" + key, false, later));
            if (gone) {
                send(write("DELETE", "/delete?key=" + key, false, ""));
            }
            for (int i = 1 + random.nextInt(2); i > 0; i--) {
                repeat(first, answer);
                repeat(increment, sum);
            }
            Answer read = send(new Write("GET", "/read?key=" + key, false, "", ""));
            if (gone ? read.status() != 404 : !read.body().equals(later)) {
                failures.add(key + " holds " + read + " after a repetition of " + first + ", and before it "
                        + (gone ? "nothing" : later));
            }
        }

        private void repeat(Write first, Answer answer) throws InterruptedException {
            Answer again = send(first);
            if (!again.equals(answer)) {
                failures.add(first + " was answered with " + answer + ", and then with " + again);
            }
        }

        /** Its name has the slot of this client, so the store remembers only the last one. */
        private Write increment() {
            String name = "@increments-of-many-clients/%d/%d".formatted(number, ++increments);
            return new Write("POST", "/v1/increment?key=" + COUNTER, false, "", name);
        }

        private Write write(String method, String target, boolean onlyIfAbsent, String body) {
            return new Write(method, target, onlyIfAbsent, body, "client-" + number + "-write-" + writes++);
        }

        /** Sends a request to some node, and to others until it is answered. */
        private Answer send(Write write) throws InterruptedException {
            for (int node = random.nextInt(3); ; node++) {
                String url = cluster.node(ClusterProcesses.NAMES.get(node % 3)).url();
                HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(url + write.target()))
                        .method(write.method(), BodyPublishers.ofString(write.body()))
                        .timeout(Duration.ofSeconds(Program.PATIENCE_SECONDS));
                if (!write.name().isEmpty()) {
                    request.header("Idempotency-Key", write.name());
                }
                if (write.onlyIfAbsent()) {
                    request.header("If-None-Match", "*");
                }
                try {
                    HttpResponse<String> response = http.send(request.build(), BodyHandlers.ofString(UTF_8));
                    if (response.statusCode() != 503 && response.statusCode() != 504) {
                        return answer(write, response);
                    }
                } catch (IOException away) {
                    LockSupport.parkNanos(PAUSE_NANOS);
                }
                unanswered.incrementAndGet();
            }
        }

        private Answer answer(Write write, HttpResponse<String> response) {
            int status = response.statusCode();
            boolean sound = status == 200
                    || (status == 404 && write.method().equals("GET"))
                    || (status == 412 && write.onlyIfAbsent())
                    || (status == 500
                            && write.method().equals("DELETE")
                            && response.body().contains("key-not-found"));
            if (!sound) {
                failures.add(write + " was answered with " + status + ": " + response.body());
            }
            String revision = response.headers().firstValue("Varve-Revision").orElse("");
            return new Answer(status, write.method().equals("GET") ? "" : revision, response.body());
        }
    }

    /** Starts so many clients. */
    Repetitions(ClusterProcesses cluster, int clients) {
        this.cluster = cluster;
        for (int i = 0; i < clients; i++) {
            threads.add(Thread.startVirtualThread(new Client(i)));
        }
    }

    /** Waits until so many more writes have been repeated. */
    void await(int more, ServerProcess alive) {
        int goal = done.get() + more;
        alive.await(more + " more writes are repeated", () -> done.get() >= goal || !failures.isEmpty());
        assertThat(failures).isEmpty();
    }

    /** Lets the clients finish their rounds, and checks their answers and the counter. All nodes must be running. */
    void stopAndCheck() throws IOException, InterruptedException {
        stopped = true;
        for (Thread thread : threads) {
            thread.join();
        }
        assertThat(failures).isEmpty();
        assertThat(sums).hasSize(done.get());
        assertThat(cluster.read("n2", COUNTER)).isEqualTo(sums.isEmpty() ? null : Integer.toString(done.get()));
    }

    String summary() {
        return "%,d writes and as many increments were repeated after later ones; %d requests got no answer at first"
                .formatted(done.get(), unanswered.get());
    }

    @Override
    public void close() {
        stopped = true;
        threads.forEach(Thread::interrupt);
        http.shutdownNow();
    }
}
