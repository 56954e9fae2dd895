package dev.varve.redisserver.resp;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** A write that comes between a deadline and the delete of its key must not swallow the event. */
class ExpiryEventsTest extends WaitingFixture {

    private static final List<String> WRITES = List.of(
            "SET k 1",
            "SET k 1 NX EX 100",
            "MSET j 1 k 1",
            "INCR k",
            "RPUSH k 1",
            "DEL k",
            "RENAME source k",
            "COPY source k REPLACE",
            "EVAL redis.call('set','k',1) 0",
            "FLUSHDB",
            "PUT /v1/key?key=k",
            "DELETE /v1/keys?prefix=k");

    private static final List<String> EXPIRING = List.of(
            "EVAL redis.call('set','k',1,'px',2) 0",
            "EVAL redis.call('del','k');redis.call('sadd','k',1);redis.call('pexpire','k',2) 0");

    private static final int ROUNDS = 4;

    @Test
    void everyExpiryIsAnEventForSubscribersAndWatches() throws Exception {
        RedisSocket events = connect();
        call(events, "SUBSCRIBE __keyevent@0__:expired");
        call(events, "SUBSCRIBE end");
        URI watch = URI.create("http://127.0.0.1:" + server.httpAddress().getPort() + "/v1/watch?prefix=k");
        try (HttpClient client = HttpClient.newHttpClient();
                Stream<String> lines = client.send(HttpRequest.newBuilder(watch).build(), BodyHandlers.ofLines())
                        .body()) {
            for (String write : WRITES) {
                for (int i = 0; i < ROUNDS; i++) {
                    call(other, "SET source 1");
                    assertThat(call(other, EXPIRING.get(i % EXPIRING.size()))).doesNotStartWith("-");
                    long passed = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(3);
                    until("the deadline passes", () -> System.nanoTime() - passed > 0);
                    write(write);
                    call(other, "SET k 1");
                    call(other, "PUBLISH end 1");

                    assertThat(next(events)).as(write).endsWith("expired k");
                    assertThat(next(events)).as(write).endsWith("end 1");
                }
            }
            call(other, "SET kend 1");
            assertThat(lines.takeWhile(line -> !line.contains("kend")).filter(line -> line.contains("\"expire\"")))
                    .hasSize(ROUNDS * WRITES.size());
        }
    }

    private void write(String write) throws Exception {
        if (write.contains("/")) {
            String[] words = write.split(" ", -1);
            http(words[0], words[1], "");
        } else {
            assertThat(call(other, write)).doesNotStartWith("-");
        }
    }
}
