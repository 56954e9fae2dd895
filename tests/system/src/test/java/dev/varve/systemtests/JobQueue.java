package dev.varve.systemtests;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Load for nodes that restart: numbered jobs in database 3. A producer on one node runs a script that adds each job to
 * a collection of every type, and publishes it. On another node, three workers wait for the jobs in blocking commands,
 * and a subscriber gets the messages. Each client stays with its node, and never repeats a write.
 */
final class JobQueue {

    /** The rights of the user, in JSON. */
    static final String RIGHTS = "{\"write\":\"@redis-db/3/jobs/\"},{\"write\":\"jobs/\"}";

    private static final Duration PAUSE = Duration.ofMillis(100);
    private static final int JOBS_PER_STAGE = 3;
    private static final Pattern JOB = Pattern.compile("\"job-(\\d+)\"");
    private static final String[] KEYS = {"hash", "set", "zset", "stream", "popped", "moved"};
    private static final String SCRIPT = """
            local number = redis.call('hlen', KEYS[1]) + 1
            local job = 'job-' .. number
            redis.call('hset', KEYS[1], ARGV[1], job)
            redis.call('sadd', KEYS[2], job)
            redis.call('zadd', KEYS[3], number, job)
            redis.call('xadd', KEYS[4], '*', 'name', job)
            redis.call('rpush', KEYS[5], job)
            redis.call('rpush', KEYS[6], job)
            redis.call('publish', ARGV[2], job)
            return job
            """;

    /** Connects to one node. */
    @FunctionalInterface
    interface Node {
        RedisConnection connect() throws IOException;
    }

    /** What a client does with one connection, until the queue stops. */
    @FunctionalInterface
    private interface Session {
        void run(RedisConnection redis) throws IOException, InterruptedException;
    }

    private final String prefix;
    private final String channel;
    private final String secret;
    private final Node producers;
    private final Node workers;
    private final Pace pace;
    private final List<Worker> waiting;
    private final List<Future<Void>> clients = new ArrayList<>();
    private final Deque<Integer> messages = new ConcurrentLinkedDeque<>();

    /** The job that each answered call of the script has made. */
    private final Map<Integer, Integer> acknowledged = new TreeMap<>();

    private final AtomicInteger subscriptions = new AtomicInteger();
    private int calls;
    private volatile boolean producing = true;
    private volatile boolean working = true;

    JobQueue(String name, String secret, Node producers, Node workers, Pace pace) {
        this.prefix = "jobs/" + name + "/";
        this.channel = prefix + "news";
        this.secret = secret;
        this.producers = producers;
        this.workers = workers;
        this.pace = pace;
        this.waiting = List.of(
                new Worker("BLPOP " + prefix + "popped 1"),
                new Worker("BLMOVE " + prefix + "moved " + prefix + "done LEFT RIGHT 1"),
                new Worker("XREADGROUP GROUP all worker COUNT 1 BLOCK 1000 STREAMS " + prefix + "stream >"));
    }

    /** Gives up the connection after the errors that a restart can cause. */
    static String served(String reply) throws IOException {
        if (reply.startsWith("-LOADING") || reply.startsWith("-REFUSED") || reply.startsWith("-UNKNOWN")) {
            throw new IOException(reply);
        }
        return reply;
    }

    /** Starts the clients. None of them ends before {@link #finish}, unless it fails. */
    List<Future<Void>> start(ExecutorService threads) throws IOException {
        try (RedisConnection redis = connect(producers)) {
            call(redis, "XGROUP", "CREATE", prefix + "stream", "all", "0", "MKSTREAM");
        }
        clients.add(threads.submit(() -> repeat(producers, () -> producing, this::produce)));
        clients.add(threads.submit(() -> repeat(workers, () -> working, this::subscribe)));
        waiting.forEach(worker -> clients.add(threads.submit(() -> repeat(workers, () -> working, worker::work))));
        return clients;
    }

    /** Returns a condition that holds when each worker and the subscriber have got some more jobs. */
    BooleanSupplier progress() {
        List<Deque<Integer>> all = Stream.concat(
                        Stream.of(messages), waiting.stream().map(worker -> worker.taken))
                .toList();
        List<Integer> before = all.stream().map(Deque::size).toList();
        return () -> IntStream.range(0, all.size()).allMatch(i -> all.get(i).size() >= before.get(i) + JOBS_PER_STAGE);
    }

    /** Returns how often the subscriber has connected. It can miss messages only between two connections. */
    int subscriptions() {
        return subscriptions.get();
    }

    private Void repeat(Node node, BooleanSupplier wanted, Session session) throws InterruptedException {
        while (wanted.getAsBoolean()) {
            try (RedisConnection redis = connect(node)) {
                session.run(redis);
            } catch (IOException away) {
                Thread.sleep(PAUSE.multipliedBy(3));
            }
        }
        return null;
    }

    private RedisConnection connect(Node node) throws IOException {
        RedisConnection redis = node.connect();
        try {
            call(redis, "AUTH", secret);
            call(redis, "SELECT", "3");
            return redis;
        } catch (IOException e) {
            redis.close();
            throw e;
        }
    }

    /** Only the producer's node gets the text of the script, so it must pass the text on to each new leader. */
    private void produce(RedisConnection redis) throws IOException, InterruptedException {
        String digest = call(redis, "SCRIPT", "LOAD", SCRIPT).replace("\"", "");
        while (producing) {
            List<String> command = new ArrayList<>(List.of("EVALSHA", digest, Integer.toString(KEYS.length)));
            Stream.of(KEYS).forEach(key -> command.add(prefix + key));
            command.addAll(List.of("call-" + ++calls, channel));
            acknowledged.put(
                    calls, jobs(call(redis, command.toArray(String[]::new))).getFirst());
            pace.pause(PAUSE);
        }
    }

    /** While its connection lasts, a subscriber gets every message once and in order. */
    private void subscribe(RedisConnection redis) throws IOException {
        call(redis, "SUBSCRIBE", channel);
        subscriptions.incrementAndGet();
        for (boolean first = true; working; first = false) {
            for (int job : jobs(served(redis.reply()))) {
                int last = messages.isEmpty() ? 0 : messages.getLast();
                assertThat(job).as(channel).isBetween(last + 1, first ? Integer.MAX_VALUE : last + 1);
                messages.add(job);
            }
        }
    }

    private final class Worker {

        private final String[] command;
        final Deque<Integer> taken = new ConcurrentLinkedDeque<>();

        /** Each call without an answer may have taken a job. */
        private int unanswered;

        Worker(String command) {
            this.command = command.split(" ", -1);
        }

        /** Goes on until the queue stops, and a later call has found no job. */
        void work(RedisConnection redis) throws IOException {
            while (true) {
                boolean last = !working;
                unanswered++;
                List<Integer> jobs = jobs(call(redis, command));
                unanswered--;
                taken.addAll(jobs);
                if (last && jobs.isEmpty()) {
                    return;
                }
            }
        }

        void check(int count) {
            assertThat(List.copyOf(taken))
                    .as(prefix + command[0])
                    .isSorted()
                    .doesNotHaveDuplicates()
                    .hasSizeBetween(count - unanswered, count);
        }
    }

    /** Ends the clients, and checks that no job was lost or doubled. All nodes must be running. */
    void finish() throws Exception {
        producing = false;
        clients.getFirst().get(Program.PATIENCE_SECONDS, TimeUnit.SECONDS);
        working = false;
        try (RedisConnection redis = connect(producers)) {
            call(redis, "PUBLISH", channel, "end"); // Wakes the subscriber.
            for (Future<Void> client : clients) {
                client.get(Program.PATIENCE_SECONDS, TimeUnit.SECONDS);
            }
            int count = Integer.parseInt(call(redis, "HLEN", prefix + "hash").substring(1));
            List<Integer> all = IntStream.rangeClosed(1, count).boxed().toList();
            assertThat(count).as(prefix).isBetween(acknowledged.size(), calls);
            for (Map.Entry<Integer, Integer> made : acknowledged.entrySet()) {
                assertThat(jobs(call(redis, "HGET", prefix + "hash", "call-" + made.getKey())))
                        .containsExactly(made.getValue());
            }
            assertThat(jobs(call(redis, "SMEMBERS", prefix + "set"))).containsExactlyInAnyOrderElementsOf(all);
            assertThat(jobs(call(redis, "ZRANGE", prefix + "zset", "0", "-1"))).isEqualTo(all);
            assertThat(jobs(call(redis, "XRANGE", prefix + "stream", "-", "+"))).isEqualTo(all);
            assertThat(jobs(call(redis, "LRANGE", prefix + "done", "0", "-1"))).isEqualTo(all);
            assertThat(call(redis, "XPENDING", prefix + "stream", "all")).startsWith("[:" + count + ",");
            assertThat(call(redis, "EXISTS", prefix + "popped", prefix + "moved"))
                    .isEqualTo(":0");
            waiting.forEach(worker -> worker.check(count));
            System.out.printf("%s: %,d jobs, %,d messages, 0 lost, 0 doubled%n", prefix, count, messages.size());
        }
    }

    private static String call(RedisConnection redis, String... command) throws IOException {
        String reply = served(redis.call(command));
        assertThat(reply).as(command[0]).doesNotStartWith("-");
        return reply;
    }

    /** Returns the numbers of the jobs that a reply names. */
    private static List<Integer> jobs(String reply) {
        return JOB.matcher(reply)
                .results()
                .map(job -> Integer.valueOf(job.group(1)))
                .toList();
    }

    @Override
    public String toString() {
        return prefix;
    }
}
