package dev.varve.systemtests.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.systemtests.ClusterProcesses;
import dev.varve.systemtests.Program;
import dev.varve.systemtests.RedisConnection;
import dev.varve.testkit.Seeds;
import dev.varve.testkit.network.Conditions;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Numbered jobs pass through blocking commands and a channel on all nodes, while nodes are killed and cut off. Each job
 * enters two lists, a stream and the channel in one transaction, so the stream says which jobs exist, and their order.
 *
 * <p>{@code -Dvarve.queues.faults=N} sets the number of faults. The first two hit the leader.
 */
@Tag("proof")
class QueueChaosTest {

    private static final int FAULTS = Integer.getInteger("varve.queues.faults", 2);
    private static final int JOBS_BETWEEN_FAULTS = 30;
    private static final List<String> NODES = ClusterProcesses.NAMES;
    private static final Pattern JOB = Pattern.compile("job-\\d+");

    private final Random random = new Random(Seeds.first());
    private final Map<String, Integer> ports = new HashMap<>();
    private final AtomicInteger numbers = new AtomicInteger();
    private final Map<String, String> acknowledged = new ConcurrentHashMap<>();
    private final List<Subscription> subscriptions = new CopyOnWriteArrayList<>();
    private final Workers movers = new Workers("BLMOVE", "moved", "done", "LEFT", "RIGHT", "0");
    private final Workers poppers = new Workers("BLPOP", "popped", "0");
    private final Workers readers =
            new Workers("XREADGROUP", "GROUP", "g", "c", "COUNT", "1", "BLOCK", "0", "STREAMS", "all", ">");
    private final Set<RedisConnection> open = ConcurrentHashMap.newKeySet();
    private volatile boolean producing = true;
    private volatile boolean running = true;

    @SuppressWarnings("NullAway.Init") // The test starts it first.
    private ClusterProcesses cluster;

    /** The workers that send one command. They have no timeout, so a lost wake-up leaves a job in its queue. */
    private static final class Workers {
        final String[] command;
        final List<String> received = new CopyOnWriteArrayList<>();

        /** The calls that died with their node. Only these may lose a job. */
        final AtomicInteger broken = new AtomicInteger();

        Workers(String... command) {
            this.command = command;
        }

        void work(RedisConnection client) throws IOException {
            try {
                String reply = client.call(command);
                assertThat(reply).matches("-LOADING .*|.*job-.*");
                received.addAll(jobs(reply));
                pause(reply.startsWith("-") ? 50 : 0);
            } catch (IOException e) {
                broken.incrementAndGet();
                throw e;
            }
        }
    }

    /** What one connection has received. */
    private static final class Subscription {
        final String node;
        final List<String> received = new CopyOnWriteArrayList<>();
        volatile boolean closed;

        Subscription(String node) {
            this.node = node;
        }
    }

    private interface Step {
        void run(RedisConnection client) throws IOException;
    }

    @Test
    void noJobIsDoubledOrLostAndAllSubscribersSeeOneOrder(@TempDir Path directory) throws Exception {
        for (String node : NODES) {
            ports.put(node, FreePort.find());
        }
        try (FaultNetwork network = new FaultNetwork(random);
                ClusterProcesses processes =
                        new ClusterProcesses(directory, NODES, List.of("--memory=64MiB"), network, this::command);
                ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            cluster = processes.start();
            try {
                run(network, threads);
            } finally {
                producing = false;
                running = false;
                for (RedisConnection client : open) {
                    client.close();
                }
            }
        }
    }

    private List<String> command(String node, List<String> jvmOptions, List<String> arguments) {
        return Program.command(
                jvmOptions,
                Stream.concat(arguments.stream(), Stream.of("--resp=127.0.0.1:" + ports.get(node)))
                        .toList());
    }

    private void run(FaultNetwork network, ExecutorService threads) throws Exception {
        call("XGROUP", "CREATE", "all", "g", "0", "MKSTREAM");
        List<Future<?>> consumers = new ArrayList<>();
        NODES.forEach(node ->
                consumers.add(threads.submit(() -> repeat(node, () -> running, client -> subscribe(node, client)))));
        await(
                "PUBSUB counts on all nodes",
                () -> call("PUBSUB", "NUMSUB", "news").equals("[\"news\", :3]"));
        await("PUBLISH counts on the leader", () -> call("PUBLISH", "news", "").equals(":1"));
        List<Future<?>> producers = new ArrayList<>();
        for (String node : NODES) {
            producers.add(threads.submit(() -> repeat(node, () -> producing, client -> produce(node, client))));
            for (Workers workers : List.of(movers, movers, poppers, poppers, readers)) {
                consumers.add(threads.submit(() -> repeat(node, () -> running, workers::work)));
            }
        }

        Set<String> killed = new HashSet<>();
        for (int i = 0; i < FAULTS; i++) {
            awaitJobs(NODES);
            String node = i < 2 || random.nextBoolean() ? cluster.awaitLeader(null) : NODES.get(random.nextInt(3));
            List<String> others =
                    NODES.stream().filter(other -> !other.equals(node)).toList();
            if (i % 2 == 0) {
                others.forEach(other -> network.between(node, other, Conditions.CUT));
                awaitJobs(others);
                others.forEach(other -> network.between(node, other, Conditions.GOOD));
            } else {
                killed.add(node);
                cluster.node(node).kill();
                awaitJobs(others);
                cluster.node(node).start();
            }
        }
        awaitJobs(NODES);
        producing = false;
        for (Future<?> producer : producers) {
            producer.get();
        }
        judge(killed);
        for (Future<?> consumer : consumers) {
            if (consumer.isDone()) {
                consumer.get();
            }
        }
    }

    private void judge(Set<String> killed) {
        List<String> all = jobs(call("XRANGE", "all", "-", "+"));
        assertThat(all).doesNotHaveDuplicates().containsAll(acknowledged.keySet());
        await("the lists are empty", () -> call("EXISTS", "moved", "popped").equals(":0"));
        assertThat(jobs(call("LRANGE", "done", "0", "-1"))).isEqualTo(all);
        await("all entries are pending", () -> call("XPENDING", "all", "g").startsWith("[:" + all.size() + ","));
        for (Workers workers : List.of(movers, poppers, readers)) {
            String name = workers.command[0];
            await(name + " returns all jobs", () -> workers.received.size() + workers.broken.get() >= all.size());
            assertThat(workers.received).as(name).doesNotHaveDuplicates().isSubsetOf(all);
            System.out.printf(
                    "%s: %d of %d jobs, %d broken calls%n",
                    name, workers.received.size(), all.size(), workers.broken.get());
        }
        for (int i = 0; i < subscriptions.size(); i++) {
            Subscription each = subscriptions.get(i);
            boolean fromStart = i < NODES.size();
            await(
                    "a subscriber gets the last job",
                    () -> each.closed
                            || each.received.contains(all.getLast())
                            || (!fromStart && each.received.isEmpty()));
            assertThat(Collections.indexOfSubList(all, List.copyOf(each.received)))
                    .as("the start of the messages on %s, which have no gap", each.node)
                    .isBetween(0, fromStart ? 0 : all.size());
            if (each.closed && !killed.contains(each.node)) { // A slow machine may need 10 s to find a leader.
                assertThat(cluster.node(each.node).log()).contains("has had no leader");
            }
        }
    }

    // ---- Clients ----

    /** Repeats a step on a connection to a node, and connects again when that fails. */
    private void repeat(String node, BooleanSupplier wanted, Step step) {
        while (wanted.getAsBoolean()) {
            try (RedisConnection client = new RedisConnection(Objects.requireNonNull(ports.get(node)))) {
                open.add(client);
                client.call("PING"); // A connection that a dying node has not accepted breaks no call.
                while (wanted.getAsBoolean()) {
                    step.run(client);
                }
            } catch (IOException e) {
                pause(100);
            }
        }
    }

    private void produce(String node, RedisConnection client) throws IOException {
        String job = "job-" + numbers.incrementAndGet();
        if (client.call("MULTI").equals("+OK")) {
            String queued = client.call("RPUSH", "moved", job)
                    + client.call("RPUSH", "popped", job)
                    + client.call("XADD", "all", "*", "name", job)
                    + client.call("PUBLISH", "news", job);
            if (client.call(queued.contains("-") ? "DISCARD" : "EXEC").startsWith("[")) {
                acknowledged.put(job, node);
            }
        }
        pause(50);
    }

    private void subscribe(String node, RedisConnection client) throws IOException {
        if (client.call("SUBSCRIBE", "news").startsWith("-")) {
            pause(50);
            return;
        }
        Subscription subscription = new Subscription(node);
        subscriptions.add(subscription);
        try {
            while (running) {
                subscription.received.addAll(jobs(client.reply()));
            }
        } finally {
            subscription.closed = true;
        }
    }

    /** Sends a command to any node until it succeeds. */
    private String call(String... command) {
        String[] reply = {""};
        await(command[0] + " succeeds", () -> {
            int port = Objects.requireNonNull(ports.get(NODES.get(random.nextInt(3))));
            try (RedisConnection client = new RedisConnection(port)) {
                reply[0] = client.call(command);
                return !reply[0].startsWith("-LOADING") && !reply[0].startsWith("-UNKNOWN");
            } catch (IOException e) {
                return false;
            }
        });
        return reply[0];
    }

    /** Waits until each of these nodes has acknowledged more jobs. */
    private void awaitJobs(List<String> nodes) {
        for (String node : nodes) {
            int wanted = Collections.frequency(acknowledged.values(), node) + JOBS_BETWEEN_FAULTS / nodes.size();
            await("jobs flow through " + node, () -> Collections.frequency(acknowledged.values(), node) >= wanted);
        }
    }

    private void await(String what, BooleanSupplier condition) {
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(Program.PATIENCE_SECONDS);
        while (!condition.getAsBoolean()) {
            assertThat(System.nanoTime() - end)
                    .as(() -> "in time: " + what + "\n" + cluster.logs())
                    .isNegative();
            pause(20);
        }
    }

    private static List<String> jobs(String reply) {
        return JOB.matcher(reply).results().map(job -> job.group()).toList();
    }

    private static void pause(int millis) {
        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(millis));
    }
}
