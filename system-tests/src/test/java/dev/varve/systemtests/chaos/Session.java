package dev.varve.systemtests.chaos;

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
            RedisConnection connection =
                    redis != null ? redis : new RedisConnection(nodes.get(node).redisPort());
            redis = connection;
            if (waitsForEver) {
                connection.waitForEver();
            }
            String reply;
            do {
                reply = connection.call(commands.get(sent++).toArray(String[]::new));
            } while (sent < commands.size() && !reply.startsWith("-"));
            return ended(new Reply(reply.equals(miss) ? Kind.MISSED : kind(reply), reply, 0));
        } catch (IOException away) {
            return ended(new Reply(sent < commands.size() ? Kind.REFUSED : Kind.UNKNOWN, away.toString(), 0));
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

    /** Repeats a transaction that only reads until it succeeds. */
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
