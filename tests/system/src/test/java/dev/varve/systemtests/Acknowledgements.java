package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.client.OutcomeUnknownException;
import dev.varve.client.OverloadedException;
import dev.varve.client.RefusedException;
import dev.varve.client.UnreachableException;
import dev.varve.client.VarveClient;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;

/**
 * Clients that write until they are stopped, also while nodes fail. Each client has its own keys, and overwrites them
 * repeatedly with unique values. For each key it remembers the last acknowledged value, and the later values whose
 * outcome is unknown.
 */
final class Acknowledgements implements AutoCloseable {

    private static final int KEYS = 20;
    private static final int DISK_FULL = 507;
    private static final long PAUSE_NANOS = 10_000_000;

    private final List<Thread> threads = new ArrayList<>();
    private final List<Client> clients = new ArrayList<>();
    private final ConcurrentLinkedQueue<Long> times = new ConcurrentLinkedQueue<>();
    private final ConcurrentLinkedQueue<Throwable> defects = new ConcurrentLinkedQueue<>();
    private volatile boolean stopped;

    /** One client. Its maps are its own until it has ended. */
    private final class Client implements Runnable {

        private final VarveClient client;
        private final String prefix;
        private final Map<String, String> acknowledged = new HashMap<>();
        private final Map<String, Set<String>> unknown = new HashMap<>();
        private long refused;

        Client(VarveClient client, String prefix) {
            this.client = client;
            this.prefix = prefix;
        }

        @Override
        public void run() {
            try {
                for (long i = 0; !stopped; i++) {
                    write(prefix + i % KEYS, prefix + "value " + i);
                }
            } catch (RuntimeException e) {
                defects.add(e);
            }
        }

        private void write(String key, String value) {
            try {
                client.put(key.getBytes(UTF_8), value.getBytes(UTF_8));
                acknowledged.put(key, value);
                unknown.remove(key);
                times.add(System.nanoTime());
            } catch (OutcomeUnknownException e) {
                unknown.computeIfAbsent(key, any -> new HashSet<>()).add(value);
            } catch (OverloadedException | UnreachableException e) {
                refused++;
            } catch (RefusedException e) {
                if (e.status() != DISK_FULL) {
                    throw e;
                }
                refused++;
                LockSupport.parkNanos(PAUSE_NANOS);
            }
        }
    }

    /** Starts so many clients, which begin with the nodes in turn. */
    Acknowledgements(ClusterProcesses cluster, int count) {
        this(IntStream.range(0, count)
                .mapToObj(i -> cluster.client(ClusterProcesses.NAMES.get(i % ClusterProcesses.NAMES.size())))
                .toList());
    }

    /** Lets these clients write; closes them in the end. */
    Acknowledgements(List<VarveClient> writing) {
        for (VarveClient each : writing) {
            Client client = new Client(each, "w%02d/".formatted(clients.size()));
            clients.add(client);
            threads.add(Thread.ofVirtual().start(client));
        }
    }

    /** Waits until so many more writes have been acknowledged. */
    void await(int more, ServerProcess alive) {
        int goal = times.size() + more;
        alive.await(more + " more writes are acknowledged", () -> times.size() >= goal || !defects.isEmpty());
    }

    /** Stops all of them, and waits for their last answers. */
    void stop() throws InterruptedException {
        stopped = true;
        for (Thread thread : threads) {
            thread.join();
        }
    }

    /** How many writes were acknowledged. */
    int count() {
        return times.size();
    }

    /** The number of keys with an unknown outcome. */
    long unknowns() {
        return clients.stream().mapToLong(client -> client.unknown.size()).sum();
    }

    /** How many writes were refused, after the client's own retries. */
    long refusals() {
        return clients.stream().mapToLong(client -> client.refused).sum();
    }

    /** What no client should have met. */
    List<Throwable> defects() {
        return List.copyOf(defects);
    }

    /**
     * The longest time without any acknowledgement that begins before a moment plus some seconds, and ends after the
     * moment.
     */
    long longestGapNanos(long fromNanos, long toNanos) {
        long[] sorted = times.stream().mapToLong(Long::longValue).sorted().toArray();
        long longest = 0;
        for (int i = 1; i < sorted.length; i++) {
            if (sorted[i] > fromNanos && sorted[i - 1] < toNanos) {
                longest = Math.max(longest, sorted[i] - sorted[i - 1]);
            }
        }
        return longest;
    }

    /** Keys that have neither the value acknowledged last nor one that was sent later with an unknown outcome. */
    List<String> lost(Map<String, String> found) {
        List<String> lost = new ArrayList<>();
        for (Client client : clients) {
            client.acknowledged.forEach((key, value) -> {
                String there = found.get(key);
                if (!value.equals(there)
                        && !client.unknown.getOrDefault(key, Set.of()).contains(there)) {
                    lost.add(key + ": " + value + " was acknowledged, " + there + " is there");
                }
            });
        }
        return lost;
    }

    @Override
    public void close() {
        try {
            stop();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        clients.forEach(client -> client.client.close());
    }
}
