package dev.varve.systemtests.chaos;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.client.Changes;
import dev.varve.client.PositionLostException;
import dev.varve.client.RefusedException;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.client.Watch;
import dev.varve.systemtests.RedisConnection;
import dev.varve.testkit.history.Outcome.Kind;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** The requests of one client, by HTTP and the Redis protocol. It leaves a node that fails it. For one thread. */
final class Session implements AutoCloseable {

    private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final int ATTEMPTS_MAX = 4;

    private final String name;
    private final Chaos chaos;
    private final List<Node> nodes;
    private final RandomGenerator random;
    private int node;
    private long names;
    private int database;
    private boolean waitsForEver;
    private @Nullable RedisConnection redis;

    /** The addresses of a node. */
    record Node(String url, int redisPort) {}

    /** An answer. Its revision is 0 if it names none. */
    record Reply(Kind kind, String text, long revision) {

        boolean isDone() {
            return kind == Kind.DONE;
        }

        /** Returns the elements of an array of Redis. No string in it may have a comma or a bracket. */
        List<String> elements() {
            List<String> elements = new ArrayList<>();
            int depth = 0;
            int start = 1;
            for (int i = 0; i < text.length(); i++) {
                char next = text.charAt(i);
                depth += next == '[' ? 1 : next == ']' ? -1 : 0;
                if (depth == 0 || (depth == 1 && next == ',')) {
                    elements.add(text.substring(start, i).strip());
                    start = i + 1;
                }
            }
            return elements;
        }
    }

    /** Why a watch has ended. */
    enum WatchEnd {
        STOPPED,
        POSITION_LOST,
        FAILED
    }

    Session(String name, Chaos chaos, List<Node> nodes, RandomGenerator random) {
        this.name = name;
        this.chaos = chaos;
        this.nodes = nodes;
        this.random = random;
        this.node = random.nextInt(nodes.size());
    }

    RandomGenerator random() {
        return random;
    }

    /** Returns a name that nothing else has in this run. */
    String newName() {
        return name + "." + names++;
    }

    /** Lets the replies on all further connections to a Redis port take any time. */
    void waitForEver() {
        waitsForEver = true;
    }

    /** Selects a database on all further connections to a Redis port. */
    void select(int number) {
        database = number;
    }

    /** Goes to another node now and then. That ends a {@code WATCH}. */
    void wander() {
        if (random.nextInt(20) == 0) {
            leave();
        }
    }

    private void leave() {
        close();
        node = (node + 1 + random.nextInt(nodes.size() - 1)) % nodes.size();
    }

    Reply get(String target) throws InterruptedException {
        return checked(chaos.http().exchange(nodes.get(node).url(), "GET", target, null, null));
    }

    Reply putIfMatch(String key, String revision, String value) throws InterruptedException {
        Map<String, String> condition = Map.of("If-Match", '"' + revision + '"');
        return checked(chaos.http().request(nodes.get(node).url(), "PUT", "/v1/key?key=" + key, value, condition));
    }

    /** Half of the batches have an {@code Idempotency-Key}, and are repeated until their outcome is known. */
    Reply batch(List<String> conditions, List<String> changes) throws InterruptedException {
        String body = "{\"if\":[%s],\"do\":[%s]}".formatted(String.join(",", conditions), String.join(",", changes));
        String key = random.nextBoolean() ? newName() : null;
        Reply reply = post(body, key);
        for (int attempt = 1; key != null && reply.kind == Kind.UNKNOWN && attempt < ATTEMPTS_MAX; attempt++) {
            Reply again = post(body, key);
            reply = again.kind == Kind.REFUSED ? reply : again;
        }
        return reply;
    }

    private Reply post(String body, @Nullable String key) throws InterruptedException {
        return checked(chaos.http().exchange(nodes.get(node).url(), "POST", "/v1/batch", body, key));
    }

    private Reply checked(StoreClient.Response response) {
        Kind kind = switch (response.status()) {
            case 200, 204 -> Kind.DONE;
            case 412 -> Kind.MISSED;
            case StoreClient.Response.UNSENT, 503, 507 -> Kind.REFUSED;
            case StoreClient.Response.LOST, 504 -> Kind.UNKNOWN;
            default -> unexpected(response.status() + " " + response.body());
        };
        return ended(new Reply(kind, response.body(), response.revision()));
    }

    /** Sends commands one after the other, and returns the reply of the last. Only that one may write. */
    Reply redis(List<List<String>> commands) {
        return redis(commands, "");
    }

    /** @param miss an error that is no violation */
    Reply redis(List<List<String>> commands, String miss) {
        int sent = 0;
        try {
            RedisConnection connection = connection();
            String reply;
            do {
                reply = connection.call(commands.get(sent++).toArray(String[]::new));
            } while (sent < commands.size() && !reply.startsWith("-"));
            return ended(new Reply(reply.equals(miss) ? Kind.MISSED : kind(reply), reply, 0));
        } catch (IOException away) {
            return ended(new Reply(sent < commands.size() ? Kind.REFUSED : Kind.UNKNOWN, away.toString(), 0));
        }
    }

    /** Sends commands together, without a transaction. Returns a reply for each. */
    List<Reply> pipeline(List<List<String>> commands) {
        List<Reply> replies = new ArrayList<>();
        Kind unanswered = Kind.REFUSED;
        try {
            RedisConnection connection = connection();
            unanswered = Kind.UNKNOWN;
            for (List<String> command : commands.subList(0, commands.size() - 1)) {
                connection.buffer(command.toArray(String[]::new));
            }
            connection.send(commands.getLast().toArray(String[]::new));
            while (replies.size() < commands.size()) {
                String reply = connection.reply();
                replies.add(new Reply(kind(reply), reply, 0));
            }
        } catch (IOException away) {
            while (replies.size() < commands.size()) {
                replies.add(new Reply(unanswered, away.toString(), 0));
            }
        }
        ended(replies.stream().filter(reply -> !reply.isDone()).findFirst().orElse(replies.getLast()));
        return replies;
    }

    private RedisConnection connection() throws IOException {
        if (redis == null) {
            redis = new RedisConnection(nodes.get(node).redisPort());
            if (waitsForEver) {
                redis.waitForEver();
            }
            String selected = database == 0 ? "+OK" : redis.call("SELECT", Integer.toString(database));
            if (kind(selected) != Kind.DONE) {
                throw new IOException(selected);
            }
        }
        return redis;
    }

    /**
     * Follows a prefix through the Java client, which continues on another node by itself.
     *
     * @param after null to start now
     * @param started runs before the first line
     * @param reader gets each line, and returns whether it wants more
     */
    WatchEnd watch(String prefix, @Nullable String after, Runnable started, Predicate<Changes> reader) {
        List<String> urls = new ArrayList<>(nodes.stream().map(Node::url).toList());
        urls.addFirst(urls.remove(random.nextInt(urls.size())));
        boolean hasStarted = false;
        try (VarveClient client = VarveClient.connect(String.join(",", urls));
                Watch watch = client.watch(prefix.getBytes(UTF_8), after)) {
            hasStarted = true;
            started.run();
            while (true) {
                if (!reader.test(Objects.requireNonNull(watch.next()))) {
                    return WatchEnd.STOPPED;
                }
            }
        } catch (PositionLostException compacted) { // The log is short, and a fetched replica has none.
            chaos.timeline().note(compacted.toString());
            return WatchEnd.POSITION_LOST;
        } catch (VarveException e) {
            // Only a watch that has started waits for the nodes without a limit.
            boolean allowed = e instanceof RefusedException refusal
                    ? chaos.http().tellsOfDamage("\"code\":\"" + refusal.code() + '"')
                    : !hasStarted || Thread.currentThread().isInterrupted();
            if (allowed) {
                chaos.timeline().note("a watch ends: " + e);
            } else {
                chaos.violation(Check.ANSWERS, "a watch fails: " + e);
            }
            return WatchEnd.FAILED;
        }
    }

    /** Waits for the next message of a subscription. If it is not done, the subscription has ended. */
    Reply message() {
        try {
            String reply = Objects.requireNonNull(redis).reply();
            return ended(new Reply(kind(reply), reply, 0));
        } catch (IOException closed) {
            return ended(new Reply(Kind.REFUSED, closed.toString(), 0));
        }
    }

    /** Repeats an idempotent transaction until it succeeds. */
    Reply require(List<List<String>> commands) throws IOException, InterruptedException {
        List<Reply> replies = new ArrayList<>();
        chaos.require(
                "no node answers " + commands.getFirst().getFirst(),
                () -> replies.add(transaction(commands)) && replies.getLast().isDone());
        return replies.getLast();
    }

    /** Sends commands between {@code MULTI} and {@code EXEC}. */
    Reply transaction(List<List<String>> commands) {
        List<List<String>> all = new ArrayList<>(commands);
        all.addFirst(List.of("MULTI"));
        all.add(List.of("EXEC"));
        return redis(all);
    }

    private Kind kind(String reply) {
        if (reply.startsWith("-LOADING") || reply.startsWith("-REFUSED") || reply.startsWith("-OOM")) {
            return Kind.REFUSED;
        } else if (reply.startsWith("-UNKNOWN")) {
            return Kind.UNKNOWN;
        } else if (reply.startsWith("-") || reply.startsWith("[-") || reply.contains(", -")) {
            return unexpected(reply);
        }
        return Kind.DONE;
    }

    private Kind unexpected(String answer) {
        if (!chaos.http().tellsOfDamage(answer)) {
            chaos.violation(Check.ANSWERS, "an answer of " + nodes.get(node) + " that should not be: " + answer);
        }
        return Kind.UNKNOWN;
    }

    private Reply ended(Reply reply) {
        if (reply.kind == Kind.REFUSED || reply.kind == Kind.UNKNOWN) {
            chaos.timeline().note(nodes.get(node).url() + " " + reply);
            leave();
            LockSupport.parkNanos(PAUSE_NANOS);
        } else {
            chaos.throughput().commanded(chaos.recorder().nanos());
        }
        return reply;
    }

    /** Ends the connection to the Redis port. The next command makes a new one. */
    @Override
    public void close() {
        RedisConnection open = redis;
        redis = null;
        try {
            if (open != null) {
                open.close();
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
