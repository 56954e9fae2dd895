package dev.varve.bench.peers;

import dev.varve.cli.Failure;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntFunction;
import java.util.function.IntPredicate;
import java.util.function.IntUnaryOperator;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * Writes the data that workloads read or replace, so that all servers have the same. Each request has many keys, since
 * a peer may sync once for each request.
 */
final class RedisFill {

    private static final int BATCH = 50;
    private static final int CLIENTS = 8;
    private static final int DIGITS = 12;
    private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    /** Differs from the value that workloads write: Kvrocks writes nothing for an HSET that changes nothing. */
    private static final String VALUE = "w".repeat(KeySpace.VALUE_BYTES);

    private final int port;

    /**
     * The speed of a fill.
     *
     * @param count the keys that were written, which are the first ones
     * @param perSecond keys a second
     * @param bySecond the keys that were acknowledged in each whole second
     */
    record Speed(int count, double perSecond, double[] bySecond) {}

    /** Makes the commands for some numbers. */
    private interface Batch {
        List<List<String>> commands(IntStream numbers);
    }

    /** Makes the requests of one client, each for the places from {@code first} to before {@code end}. */
    private interface Requests {
        Writers.Request next(int first, int end);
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
                send(keys, command(List.of("MSET"), number -> Stream.of(prefix + digits(number), value)));
            }
        });
    }

    /** Writes the small hashes, the large one, and the large sorted set. */
    void collections(int keys) {
        send(keys, command(List.of("HSET", "hash"), number -> Stream.of("f:" + digits(number), VALUE)));
        send(keys, numbers -> {
            List<List<String>> commands = new ArrayList<>(List.of(List.of("MULTI")));
            numbers.forEach(number -> commands.add(hash(digits(number))));
            commands.add(List.of("EXEC"));
            return commands;
        });
        send(
                keys * RedisWorkload.MEMBERS_PER_KEY,
                command(List.of("ZADD", "board"), number -> Stream.of("" + number, "m:" + digits(number))));
    }

    private static List<String> hash(String number) {
        Stream<String> fields = IntStream.range(0, 10).boxed().flatMap(field -> Stream.of("f" + field, number));
        return Stream.concat(Stream.of("HSET", "user:" + number), fields).toList();
    }

    /** Reads each key of a workload of reads once, so that the server has all of them in its cache. */
    void readAll(int keys, RedisWorkload workload) {
        List<String> words = List.of(workload.commands().getFirst().split(" ", -1));
        List<String> read = words.getFirst().equals("MGET") ? List.of("GET", words.get(1)) : words;
        send(
                keys,
                numbers -> numbers.mapToObj(number -> read.stream()
                                .map(word -> word.replace("#", digits(number)))
                                .toList())
                        .toList());
    }

    /**
     * Writes random values to some keys, or to the first of them if the time is too short. A request that fails is
     * counted and repeated.
     *
     * @param numbers returns the number of the key at each place from 0 to {@code count - 1}
     * @param goesOn receives the number of written keys about once a second, and returns false to end the fill
     */
    static Speed cold(
            Writers writers, ColdSize size, int count, IntUnaryOperator numbers, Duration time, IntPredicate goesOn) {
        Supplier<Requests> requests = () -> {
            RandomMset mset = new RandomMset(size.valueBytes(), BATCH);
            return (first, end) -> {
                ByteBuffer command = mset.encode(first, end, numbers);
                return connection -> connection.call(command);
            };
        };
        return send(writers, count, requests, time, goesOn);
    }

    private static Batch command(List<String> head, IntFunction<Stream<String>> arguments) {
        return numbers -> List.of(Stream.concat(head.stream(), numbers.boxed().flatMap(arguments::apply))
                .toList());
    }

    private void send(int count, Batch batch) {
        Writers writers = new Writers(port);
        Requests requests = (first, end) -> connection -> connection.call(batch.commands(IntStream.range(first, end)));
        var _ = send(writers, count, () -> requests, Duration.ofDays(1), _ -> true);
        String problem = writers.problem();
        if (problem != null) {
            throw new Failure("Cannot fill a server: " + problem);
        }
    }

    private static Speed send(
            Writers writers, int count, Supplier<Requests> ofClient, Duration time, IntPredicate goesOn) {
        AtomicBoolean wanted = new AtomicBoolean(true);
        AtomicInteger next = new AtomicInteger();
        AtomicInteger done = new AtomicInteger();
        AtomicLong lastNanos = new AtomicLong(1);
        Map<Long, Integer> bySecond = new ConcurrentHashMap<>();
        long begin = System.nanoTime();
        writers.run(
                CLIENTS,
                client -> {
                    Requests requests = ofClient.get();
                    while (wanted.get() && System.nanoTime() - begin < time.toNanos() && next.get() < count) {
                        int first = next.getAndAdd(BATCH);
                        int end = Math.min(count, first + BATCH);
                        if (first < end) {
                            Writers.Request request = requests.next(first, end);
                            while (!client.send(request)) {
                                LockSupport.parkNanos(RETRY_NANOS);
                            }
                            long nanos = System.nanoTime() - begin;
                            bySecond.merge(TimeUnit.NANOSECONDS.toSeconds(nanos), end - first, Integer::sum);
                            lastNanos.accumulateAndGet(nanos, Math::max);
                            done.addAndGet(end - first);
                        }
                    }
                },
                () -> wanted.compareAndSet(true, goesOn.test(done.get())));
        double seconds = lastNanos.get() / 1e9;
        return new Speed(
                done.get(),
                done.get() / seconds,
                LongStream.range(0, (long) seconds)
                        .mapToDouble(second -> bySecond.getOrDefault(second, 0))
                        .toArray());
    }
}
