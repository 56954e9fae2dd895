package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.protocol.QuotaList;
import dev.varve.protocol.SpaceUsage;
import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.server.RawClient.Answer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.IntStream;

/** Uses the quotas of one node, over both of its ports. For one thread. */
final class QuotaClient implements AutoCloseable {

    static final int MIB = 1 << 20;

    private static final int PIPELINE = 50;

    final RedisSocket redis;
    private final InetSocketAddress http;

    QuotaClient(VarveServer server) throws IOException {
        this.http = server.httpAddress();
        this.redis =
                new RedisSocket(Objects.requireNonNull(server.respAddress()).getPort());
    }

    static ServerOptions.Builder options(Path directory) {
        return ServerOptions.builder(directory).http("127.0.0.1", 0).resp(new ClusterSettings.Address("127.0.0.1", 0));
    }

    static List<String> keys(String prefix, int from, int to) {
        return IntStream.range(from, to).mapToObj(i -> prefix + (100_000 + i)).toList();
    }

    /** Returns whether a reply only says that a cluster was not available. */
    static boolean isOutage(String reply) {
        return reply.startsWith("-LOADING") || reply.startsWith("-REFUSED") || reply.startsWith("-UNKNOWN");
    }

    Answer http(String line, String body, String... headers) {
        try (RawClient client = new RawClient(http)) {
            String length = "Content-Length: " + body.length() + "\r\n";
            return client.exchange(RawClient.head(line, length + String.join("", headers)) + body);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Repeats a request during an outage. */
    Answer http(String line) {
        List<Answer> answers = new ArrayList<>();
        ShardedCluster.until(line, () -> {
            answers.add(http(line, ""));
            return answers.getLast().status() != 503 && answers.getLast().status() != 504;
        });
        return answers.getLast();
    }

    void set(String prefix, long maxBytes, String whenFull) {
        Answer answer = http("PUT /v1/quotas?prefix=" + prefix + "&max_bytes=" + maxBytes + "&when_full=" + whenFull);
        assertThat(answer.status()).as(answer.text()).isEqualTo(204);
    }

    /** Waits until the list shows a counted quota that passes a test. */
    QuotaList.Item await(String prefix, Predicate<QuotaList.Item> test) {
        List<QuotaList.Item> found = new ArrayList<>();
        ShardedCluster.until("the use of " + prefix + " is as expected", () -> {
            QuotaList.Item item =
                    QuotaList.parse(http("GET /v1/quotas").text()).of(prefix.getBytes(StandardCharsets.UTF_8));
            return item != null && item.counted() && test.test(item) && found.add(item);
        });
        return found.getFirst();
    }

    /** Waits until a cache is within its limit, by the list and by a count. Returns its size. */
    long awaitEviction(String prefix) {
        long[] bytes = new long[1];
        await(prefix, quota -> {
            bytes[0] = du(prefix);
            // A count is exact up to some ten thousand keys.
            return quota.usedBytes() <= quota.maxBytes() && Math.abs(quota.usedBytes() - bytes[0]) <= slack(quota);
        });
        return bytes[0];
    }

    private static long slack(QuotaList.Item quota) {
        return quota.keys() < 10_000 ? 0 : quota.maxBytes() / 10;
    }

    /** Returns the size that {@code varve du} shows. */
    long du(String prefix) {
        SpaceUsage[] usage = new SpaceUsage[1];
        ShardedCluster.until("a complete count", () -> {
            Answer answer = http("GET /v1/admin/usage?limit=1&timeout=30s&prefix=" + prefix);
            usage[0] = SpaceUsage.FORM.parse(answer.text()).own();
            return usage[0].complete();
        });
        return usage[0].bytes();
    }

    String call(String... command) {
        return callAll(List.of(List.of(command))).getFirst();
    }

    /** Sends commands in pipelines, and repeats those that meet an outage. Returns the replies. */
    List<String> callAll(List<List<String>> commands) {
        List<String> replies = new ArrayList<>();
        for (int from = 0; from < commands.size(); from += PIPELINE) {
            List<List<String>> pipeline = commands.subList(from, Math.min(commands.size(), from + PIPELINE));
            List<String> first = exchange(pipeline);
            for (int i = 0; i < pipeline.size(); i++) {
                List<List<String>> one = List.of(pipeline.get(i));
                replies.add(first.get(i));
                if (isOutage(first.get(i))) {
                    ShardedCluster.until("a reply in place of " + first.get(i), () -> {
                        replies.set(replies.size() - 1, exchange(one).getFirst());
                        return !isOutage(replies.getLast());
                    });
                }
            }
        }
        return replies;
    }

    private List<String> exchange(List<List<String>> pipeline) {
        try {
            redis.sendAll(pipeline);
            List<String> replies = new ArrayList<>();
            while (replies.size() < pipeline.size()) {
                replies.add(redis.reply());
            }
            return replies;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Sets keys to values of 1,000 bytes. Returns the replies. */
    List<String> fill(List<String> keys) {
        String value = "v".repeat(1000);
        return callAll(keys.stream().map(key -> List.of("SET", key, value)).toList());
    }

    /** Like {@link #fill}, but gives the keys a distant deadline. */
    List<String> fillExpiring(List<String> keys) {
        String value = "v".repeat(1000);
        return callAll(keys.stream()
                .map(key -> List.of("SET", key, value, "EX", "9999"))
                .toList());
    }

    void read(List<String> keys) {
        callAll(keys.stream().map(key -> List.of("GET", key)).toList());
    }

    /** Counts the keys that exist, by a scan, which is no use of them. */
    long present(String prefix, List<String> keys) {
        Set<String> found = Set.copyOf(List.of(call("KEYS", prefix + "*").split(" ", -1)));
        return keys.stream().filter(found::contains).count();
    }

    @Override
    public void close() throws IOException {
        redis.close();
    }
}
