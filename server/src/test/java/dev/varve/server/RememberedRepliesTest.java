package dev.varve.server;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.commands.Command;
import dev.varve.commands.Outcome;
import dev.varve.commands.RequestId;
import dev.varve.commands.Sender;
import dev.varve.commands.Write;
import dev.varve.redis.Arguments;
import dev.varve.redis.RedisCall;
import dev.varve.redis.RedisCommands;
import dev.varve.redis.RedisNode;
import dev.varve.replication.node.StandaloneStore;
import dev.varve.server.resp.RedisSocket;
import dev.varve.storage.Durability;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A Redis command that is repeated under its name takes effect once, and gets its first reply. */
@Timeout(300)
class RememberedRepliesTest {

    private static final int ELEMENTS = 10_000;
    private static final int POPS_FOR_EACH_LEADER = 100;

    @TempDir
    private Path directory;

    private StandaloneStore open() {
        return new StandaloneStore(Store.open(directory, StoreOptions.defaults()), "n", Thread::startVirtualThread);
    }

    /** Submits commands as the leader gets them from another node. Returns the replies; none if they are forgotten. */
    private static List<String> forward(StandaloneStore store, int number, String... lines) throws Exception {
        RedisNode node = new RedisNode();
        Write write = new Write().continueOnFailure(Integer.MAX_VALUE);
        for (String line : lines) {
            byte[][] words = Stream.of(line.split(" ", -1))
                    .map(word -> word.getBytes(ISO_8859_1))
                    .toArray(byte[][]::new);
            RedisCall call = new RedisCall(
                    Objects.requireNonNull(RedisCommands.find(words[0])), new Arguments(words), false, node);
            write.add(node.decode(call.encode()));
        }
        Command command = write.command(Sender.ANONYMOUS).named(RequestId.ofNode(1, 0, number));
        CompletableFuture<Outcome> ended = new CompletableFuture<>();
        store.submit(command, Durability.MAJORITY, store.nanos() + TimeUnit.MINUTES.toNanos(2), ended::complete);
        assertThat(ended.get()).isInstanceOf(Outcome.Committed.class);
        return ((Outcome.Committed) ended.get())
                .results().stream()
                        .map(result -> new String(Objects.requireNonNull(result.value()), ISO_8859_1))
                        .toList();
    }

    @Test
    void theRowOfARequestHoldsUpToAMebibyteOfReplies() throws Exception {
        String large = "x".repeat(600_000);
        String[] pipeline = {"LPOP l", "LPOP l", "INCR l"};
        List<String> first;
        try (StandaloneStore store = open()) {
            forward(store, 1, "RPUSH l a " + large + " " + large + " " + large + " z");
            first = forward(store, 2, pipeline);
            assertThat(first).hasSize(3).startsWith("$1\r\na\r\n");
        }
        try (StandaloneStore store = open()) {
            assertThat(forward(store, 2, pipeline)).isEqualTo(first);

            assertThat(forward(store, 3, "LPOP l 2")).hasSize(1);
            assertThat(forward(store, 3, "LPOP l 2")).as("too large").isEmpty();
            assertThat(forward(store, 4, "LRANGE l 0 -1")).containsExactly("*1\r\n$1\r\nz\r\n");
        }
    }

    @Test
    @Tag("proof")
    void clientsOfAllNodesLoseNoElementWhenTheLeaderChanges() throws Exception {
        ClusterSettings.Address free = new ClusterSettings.Address("127.0.0.1", 0);
        Queue<String> replies = new ConcurrentLinkedQueue<>();
        AtomicBoolean done = new AtomicBoolean();
        try (HttpCluster cluster = new HttpCluster(directory, options -> options.resp(free));
                ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            cluster.startAll();
            fill(cluster.resp("a"));
            List<Future<?>> workers = new ArrayList<>();
            try {
                for (int i = 0; i < 12; i++) {
                    int port = cluster.resp(HttpCluster.NODES.get(i % 3));
                    workers.add(threads.submit(() -> pop(port, done, replies)));
                }
                for (String next : List.of("a", "b", "c", "a")) {
                    int wanted = replies.size() + POPS_FOR_EACH_LEADER;
                    HttpCluster.until("elements flow", () -> replies.size() >= wanted);
                    HttpCluster.until(next + " leads", () -> {
                        cluster.status(next, "POST /v1/cluster/transfer-leadership?to=" + next, null, "");
                        return cluster.leader(next).equals(next);
                    });
                }
            } finally {
                done.set(true);
            }
            for (Future<?> worker : workers) {
                worker.get();
            }

            List<String> popped =
                    replies.stream().filter(reply -> reply.matches("\\$\\d.*")).toList();
            // On an overloaded machine a reply may miss its time.
            long late = replies.stream()
                    .filter(reply -> reply.startsWith("-UNKNOWN"))
                    .count();
            assertThat(replies).noneMatch(reply -> reply.contains("not remembered"));
            assertThat(popped).doesNotHaveDuplicates();
            assertThat(ELEMENTS - length(cluster.resp("a")) - popped.size()).isBetween(0L, late);
        }
    }

    private static void fill(int port) throws IOException {
        String[] push = Stream.concat(
                        Stream.of("RPUSH", "jobs"), IntStream.range(0, ELEMENTS).mapToObj(Integer::toString))
                .toArray(String[]::new);
        try (RedisSocket client = new RedisSocket(port)) {
            for (int tries = 0; tries < 20 && length(port) == 0; tries++) {
                client.call("WATCH", "jobs"); // A push that has missed its time may still arrive.
                if (client.call("EXISTS", "jobs").equals(":0")) {
                    client.call("MULTI");
                    client.call(push);
                    client.call("EXEC");
                }
            }
        }
    }

    private static long length(int port) throws IOException {
        try (RedisSocket client = new RedisSocket(port)) {
            String reply = client.call("LLEN", "jobs");
            for (int tries = 0; tries < 20 && !reply.startsWith(":"); tries++) {
                reply = client.call("LLEN", "jobs");
            }
            return Long.parseLong(reply.substring(1));
        }
    }

    private static boolean pop(int port, AtomicBoolean done, Queue<String> replies) throws IOException {
        try (RedisSocket client = new RedisSocket(port)) {
            while (!done.get()) {
                replies.add(client.call("LPOP", "jobs"));
            }
        }
        return true;
    }
}
