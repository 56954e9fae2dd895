package dev.varve.bench.peers;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.bench.harness.Permutation;
import dev.varve.cli.Failure;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * Writes the data that workloads read or replace, so that all servers have the same. Each request has many keys, since
 * a peer may sync once for each request.
 */
final class RedisFill {

    static final int COLD_VALUE_BYTES = 1024;

    private static final int BATCH = 50;
    private static final int CLIENTS = 8;
    private static final int DIGITS = 12;

    /** Differs from the value that workloads write: Kvrocks writes nothing for an HSET that changes nothing. */
    private static final String VALUE = "w".repeat(KeySpace.VALUE_BYTES);

    private final int port;

    /**
     * The speed of a fill.
     *
     * @param perSecond keys a second
     * @param bySecond the keys that were acknowledged in each whole second
     */
    record Speed(double perSecond, double[] bySecond) {}

    /** Makes the commands for some numbers. */
    private interface Batch {
        List<List<String>> commands(IntStream numbers);
    }

    RedisFill(int port) {
        this.port = port;
    }

    /** Returns a number as a {@link ClosedLoop} writes it into keys. */
    static String digits(long number) {
        String plain = Long.toString(number);
        return "0".repeat(DIGITS - plain.length()) + plain;
    }

    /** Writes the keys that some workloads of strings use. */
    void strings(int keys, List<RedisWorkload> workloads) {
        Map.of("s:", VALUE, "e:", VALUE, "n:", "0").forEach((prefix, value) -> {
            if (workloads.stream()
                    .anyMatch(workload -> workload.commands().toString().contains(" " + prefix))) {
                var _ = fill(keys, command(List.of("MSET"), number -> Stream.of(prefix + digits(number), value)));
            }
        });
    }

    /** Writes the small hashes, the large one, and the large sorted set. */
    void collections(int keys) {
        var _ = fill(keys, command(List.of("HSET", "hash"), number -> Stream.of("f:" + digits(number), VALUE)));
        var _ = fill(keys, numbers -> {
            List<List<String>> commands = new ArrayList<>(List.of(List.of("MULTI")));
            numbers.forEach(number -> commands.add(hash(digits(number))));
            commands.add(List.of("EXEC"));
            return commands;
        });
        var _ = fill(
                keys * RedisWorkload.MEMBERS_PER_KEY,
                command(List.of("ZADD", "board"), number -> Stream.of("" + number, "m:" + digits(number))));
    }

    private static List<String> hash(String number) {
        Stream<String> fields = IntStream.range(0, 10).boxed().flatMap(field -> Stream.of("f" + field, number));
        return Stream.concat(Stream.of("HSET", "user:" + number), fields).toList();
    }

    /** Writes random bytes to some of the keys, in a random order and each key once. */
    Speed cold(int keys, int written) {
        Permutation order = new Permutation(keys);
        return fill(
                written,
                command(List.of("MSET"), number -> Stream.of("c:" + digits(order.apply(number)), randomValue())));
    }

    private static String randomValue() {
        byte[] value = new byte[COLD_VALUE_BYTES];
        ThreadLocalRandom.current().nextBytes(value);
        return new String(value, ISO_8859_1);
    }

    private static Batch command(List<String> head, IntFunction<Stream<String>> arguments) {
        return numbers -> List.of(Stream.concat(head.stream(), numbers.boxed().flatMap(arguments::apply))
                .toList());
    }

    private Speed fill(int count, Batch batch) {
        AtomicInteger next = new AtomicInteger();
        Map<Long, Integer> bySecond = new ConcurrentHashMap<>();
        long begin = System.nanoTime();
        Callable<Void> client = () -> {
            try (RespConnection connection = new RespConnection(port)) {
                for (int first = next.getAndAdd(BATCH); first < count; first = next.getAndAdd(BATCH)) {
                    int end = Math.min(count, first + BATCH);
                    var _ = connection.call(batch.commands(IntStream.range(first, end)));
                    bySecond.merge(
                            TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - begin), end - first, Integer::sum);
                }
            }
            return null;
        };
        try (ExecutorService clients = Executors.newFixedThreadPool(CLIENTS)) {
            for (Future<Void> done : clients.invokeAll(Collections.nCopies(CLIENTS, client))) {
                done.get();
            }
        } catch (ExecutionException e) {
            throw new Failure("Cannot fill a server: " + e.getMessage(), e);
        } catch (InterruptedException e) {
            throw new Failure("Interrupted.", e);
        }
        double seconds = (System.nanoTime() - begin) / 1e9;
        return new Speed(
                count / seconds,
                LongStream.range(0, (long) seconds)
                        .mapToDouble(second -> bySecond.getOrDefault(second, 0))
                        .toArray());
    }
}
