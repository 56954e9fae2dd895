package dev.varve.systemtests.steps;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.io.Ticker;
import dev.varve.systemtests.RedisConnection;
import dev.varve.systemtests.steps.Machine.Answer;
import dev.varve.testkit.history.Call;
import dev.varve.testkit.history.LinearizabilityChecker;
import dev.varve.testkit.history.Operation;
import dev.varve.testkit.history.Outcome;
import dev.varve.testkit.history.Recorder;
import dev.varve.testkit.history.Verdict;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BiPredicate;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Reads and writes through each node, and checks what it has seen. Each write sets its keys to a new value, and leaves
 * a <em>trace</em> beside each of them: a key that no other write has. Thread-safe.
 */
final class Clients {

    /** One key for each shard that a trial can have. */
    static final List<String> KEYS = List.of("c/key", "h/key", "t/key");

    /** Neighbours on both sides of the boundary of two shards. They are always written together. */
    static final List<String> PAIR = List.of("l/pair", "m/pair");

    private static final List<List<String>> WRITES =
            Stream.concat(KEYS.stream().map(List::of), Stream.of(PAIR)).toList();
    private static final Pattern ENTRY = Pattern.compile("\"key\":\"([^\"]*)\",\"value\":\"([^\"]*)\"");

    private final Cluster cluster;
    private final Recorder recorder = new Recorder(Ticker.system());
    private final AtomicInteger numbers = new AtomicInteger();
    private final Queue<Call> history = new ConcurrentLinkedQueue<>();
    private final Set<String> traces = ConcurrentHashMap.newKeySet();
    private final Set<String> keptTraces = ConcurrentHashMap.newKeySet();

    /** When the last acknowledged write began, by its node and first key. */
    private final Map<String, Long> served = new ConcurrentHashMap<>();

    private final List<CompletableFuture<Void>> loops = new ArrayList<>();
    private volatile Duration timeout = Duration.ofSeconds(10);
    private volatile boolean stopped;

    Clients(Cluster cluster) {
        this.cluster = cluster;
    }

    void setTimeout(Duration time) {
        timeout = time;
    }

    /** Starts a loop for each node and each kind of call, so that a call that waits holds up no other one. */
    void start() {
        for (String node : Cluster.NODES) {
            WRITES.forEach(keys -> repeat(400, () -> write(node, keys)));
            KEYS.forEach(key -> repeat(150, () -> get(node, key)));
            repeat(300, () -> get(node, PAIR.get(ThreadLocalRandom.current().nextInt(2))));
            repeat(600, () -> list(node));
            repeat(300, () -> multiGet(node));
        }
    }

    private void repeat(int pauseMillis, Runnable call) {
        Runnable loop = () -> {
            while (!stopped) {
                call.run();
                LockSupport.parkNanos(ThreadLocalRandom.current().nextLong(pauseMillis * 2_000_000L));
            }
        };
        loops.add(CompletableFuture.runAsync(loop, Thread::startVirtualThread));
    }

    void stop() {
        stopped = true;
        loops.forEach(CompletableFuture::join);
    }

    // ---- Calls ----

    /** Returns whether the write was acknowledged. */
    boolean write(String node, List<String> keys) {
        int number = numbers.incrementAndGet();
        String value = node + number;
        // The traces of the pair lie outside its range.
        List<String> own = keys.stream()
                .map(key -> (key.compareTo("m") < 0 ? key.charAt(0) + "-" : key.charAt(0) + "~") + value)
                .toList();
        traces.addAll(own);
        String puts = Stream.concat(keys.stream(), own.stream())
                .map(key -> "{\"put\":{\"key\":\"%s\",\"value\":\"%s\"}}".formatted(key, value))
                .collect(Collectors.joining(","));
        Recorder.Begun begun = recorder.begin(number, Operation.batch(keys, value));
        Answer answer = call(node, "POST /v1/batch?", "{\"do\":[" + puts + "]}");
        Call call = begun.end(answer.isSuccess() ? Outcome.done() : Outcome.unknown(), 0);
        history.add(call);
        if (answer.isSuccess()) {
            keptTraces.addAll(own);
            served.merge(node + keys.getFirst(), call.beginNanos(), Math::max);
        }
        return answer.isSuccess();
    }

    private boolean get(String node, String key) {
        Recorder.Begun begun = recorder.begin(numbers.incrementAndGet(), Operation.get(key));
        Answer answer = call(node, "GET /v1/key?key=" + key + "&", "");
        if (answer.isSuccess() || answer.status() == 404) {
            history.add(begun.end(Outcome.found(Arrays.asList(answer.isSuccess() ? answer.body() : null)), 0));
        }
        return answer.isSuccess();
    }

    /** Reads the pair as a range, which takes locks. */
    void list(String node) {
        Recorder.Begun begun = recorder.begin(numbers.incrementAndGet(), Operation.range(PAIR));
        Map<String, String> entries = entries(call(node, "GET /v1/keys?start=l/&end=m0&", ""));
        if (entries != null) {
            history.add(begun.end(Outcome.found(PAIR.stream().map(entries::get).toList()), 0));
        }
    }

    /** Reads the pair by its names, which takes two rounds. */
    void multiGet(String node) {
        Recorder.Begun begun = recorder.begin(numbers.incrementAndGet(), Operation.range(PAIR));
        try (RedisConnection redis = new RedisConnection(cluster.node(node).respPort)) {
            String reply = redis.call("MGET", PAIR.getFirst(), PAIR.getLast());
            if (reply.startsWith("[")) {
                List<@Nullable String> values = new ArrayList<>();
                for (String value : reply.replaceAll("[\\[\\]\" ]", "").split(",", -1)) {
                    values.add(value.equals("nil") ? null : value);
                }
                history.add(begun.end(Outcome.found(values), 0));
            }
        } catch (IOException e) {
            // A read without an answer says nothing.
        }
    }

    private Answer call(String node, String line, String body) {
        return cluster.node(node).call(line + "timeout=" + timeout.toMillis() + "ms", "", body);
    }

    /** Returns the entries of a complete listing, or null. */
    static @Nullable Map<String, String> entries(Answer answer) {
        return answer.isSuccess() && answer.body().contains("\"next\":null")
                ? ENTRY.matcher(answer.body()).results().collect(Collectors.toMap(m -> m.group(1), m -> m.group(2)))
                : null;
    }

    // ---- Checks ----

    /** Writes each key. So none is locked. */
    void writeAll(String node) {
        WRITES.forEach(keys -> cluster.until(keys + " can be written through " + node, () -> write(node, keys)));
    }

    long nanos() {
        return recorder.nanos();
    }

    /**
     * Returns whether each of some nodes has acknowledged a write of each key that began after a moment. One of them is
     * enough for the pair: on slow disks, a write across shards locks it for so long that the others are refused.
     */
    boolean areServed(Collection<String> nodes, long sinceNanos) {
        BiPredicate<String, String> isServed = (node, key) -> served.getOrDefault(node + key, -1L) >= sinceNanos;
        return nodes.stream().allMatch(node -> KEYS.stream().allMatch(key -> isServed.test(node, key)))
                && nodes.stream().anyMatch(node -> isServed.test(node, PAIR.getFirst()));
    }

    /** Returns the traces that must never be lost. */
    Set<String> keptTraces() {
        return Set.copyOf(keptTraces);
    }

    Set<String> traces() {
        return Set.copyOf(traces);
    }

    /**
     * Notes that a recovery may lose the writes that began in a period, or parts of them.
     *
     * @param atRisk their traces
     * @param survives whether a remaining replica has a trace. Such a trace must stay
     */
    void expectLoss(Set<String> atRisk, Predicate<String> survives) {
        for (String trace : atRisk) {
            var _ = survives.test(trace) ? keptTraces.add(trace) : keptTraces.remove(trace);
        }
    }

    /**
     * Reads all keys, and checks the history. No loop may run any more.
     *
     * @param pairMayTear whether a recovery may have left half of a write of the pair
     */
    void check(boolean pairMayTear) {
        for (String node : Cluster.NODES) {
            Stream.concat(KEYS.stream(), PAIR.stream())
                    .forEach(key -> cluster.until(key + " can be read through " + node, () -> get(node, key)));
        }
        List<Call> calls = history.stream()
                .filter(call ->
                        !pairMayTear || !PAIR.contains(call.operation().keys().getFirst()))
                .toList();
        Verdict verdict = LinearizabilityChecker.withDefaults().check(withoutVoidWrites(calls));
        if (!(verdict instanceof Verdict.Linearizable)) {
            throw new AssertionError(verdict);
        }
    }

    /** Checks that no acknowledged write is lost, and returns all entries. */
    Map<String, String> checkTraces() {
        Map<String, String> all = new ConcurrentHashMap<>();
        cluster.until("all keys can be listed", () -> {
            Map<String, String> listed = entries(call("a", "GET /v1/keys?limit=100000&", ""));
            all.putAll(listed == null ? Map.of() : listed);
            return listed != null;
        });
        assertThat(keptTraces.stream().filter(trace -> !all.containsKey(trace)))
                .as("lost writes")
                .isEmpty();
        return all;
    }

    /** Checks the traces, and drops the writes that have left none. That keeps the search of the checker short. */
    private List<Call> withoutVoidWrites(List<Call> calls) {
        Set<String> written = Set.copyOf(checkTraces().values());
        return calls.stream()
                .filter(call -> call.outcome().kind() != Outcome.Kind.UNKNOWN
                        || written.contains(call.operation().value()))
                .toList();
    }
}
