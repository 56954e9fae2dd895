package dev.varve.systemtests.requests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.systemtests.requests.Row.Need;
import java.io.IOException;
import java.util.List;

/** A modest user, who may write the keys under {@code modest/}. */
final class Neighbour implements AutoCloseable {

    private static final Row WATCH = new Row(Need.READ, "GET /v1/watch?prefix=modest/watched", "");

    /** These values need memory of each budget, but fit into its reserve. */
    private static final String LARGE = "v".repeat(40_000);

    private static final String SMALL = "v".repeat(2_000);

    /** It takes too many steps for a quick run, so it needs a thread. */
    private static final String SCRIPT = "for i = 1, 100000 do end return redis.call('set', KEYS[1], ARGV[1])";

    private final String secret;
    private final Wire http;
    private final Wire redis;
    private final Wire blocked;
    private final Wire subscriber;
    private final Wire watch;
    private int rounds;

    /** Connects and logs in. */
    Neighbour(int httpPort, int redisPort, String secret) throws IOException {
        this.secret = secret;
        http = new Wire(httpPort, null);
        watch = new Wire(httpPort, null);
        watch.resetOnClose();
        redis = login(redisPort, secret);
        blocked = login(redisPort, secret);
        subscriber = login(redisPort, secret);
        watch.send(WATCH.bytes(Input.under(""), secret));
        assertThat(watch.answer(WATCH).status()).as("the start of a watch").isEqualTo(200);
        assertThat(subscriber.call("SUBSCRIBE", "modest/news").text()).contains("subscribe");
    }

    static Wire login(int redisPort, String secret) throws IOException {
        Wire wire = new Wire(redisPort, null);
        assertThat(wire.call("AUTH", secret).text()).as("AUTH").startsWith("+OK");
        return wire;
    }

    /**
     * Does a little of everything, and demands that it all succeeds.
     *
     * @param keysStay false if an administrator deletes all keys meanwhile
     */
    void work(boolean keysStay) throws IOException {
        String mark = "round" + ++rounds + ".";
        blocked.send(Wire.command(List.of("BLPOP", "modest/jobs", keysStay ? "0" : "0.1")));

        assertThat(http.http("PUT /v1/key?key=modest/large", LARGE, secret).toString())
                .as("put")
                .startsWith("204");
        assertThat(redis.call("HSET", "modest/hash", "mark", mark, "large", LARGE)
                        .text())
                .as("HSET")
                .startsWith(":");
        assertThat(redis.call("HGETALL", "modest/hash").text())
                .as("HGETALL")
                .startsWith("*")
                .contains(keysStay ? mark : "");
        assertThat(redis.call("EVAL", SCRIPT, "1", "modest/set", SMALL).text())
                .as("EVAL")
                .startsWith("+OK");

        assertThat(redis.call("RPUSH", "modest/jobs", mark + SMALL).text())
                .as("RPUSH")
                .startsWith(":");
        assertThat(blocked.reply().text()).as("BLPOP").startsWith("*").contains(keysStay ? mark : "");
        assertThat(redis.call("DEL", "modest/jobs").text()).as("DEL").startsWith(":");

        assertThat(redis.call("PUBLISH", "modest/news", mark).text())
                .as("PUBLISH")
                .startsWith(":");
        assertThat(subscriber.reply().text()).as("the message").contains(mark);

        assertThat(http.http("PUT /v1/key?key=modest/watched", mark, secret).toString())
                .as("put")
                .startsWith("204");
        assertThat(watch.watchUntil(mark)).as("the watch").contains(mark);
    }

    @Override
    public void close() throws IOException {
        for (Wire wire : List.of(http, redis, blocked, subscriber, watch)) {
            wire.close();
        }
    }
}
