package dev.varve.server;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.http.options.Timeouts;
import dev.varve.redisserver.resp.RedisSocket;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A client deletes the first page of a listing, and begins again. Counts the entries that each page passes. */
@Tag("proof")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class FirstPagesTest {

    private static final int KEYS = 3000;

    /** A page of 100 reads ahead, and passes what was deleted since the page before it. */
    private static final int PAGE_ENTRIES_MAX = 600;

    private static final Pattern NAME = Pattern.compile("job\\d+");

    private VarveServer server;
    private RedisSocket redis;

    @BeforeAll
    void start(@TempDir Path directory) throws IOException {
        server = VarveServer.start(ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .timeouts(Timeouts.defaults().withRequest(Duration.ofMinutes(1)))
                .build());
        redis = new RedisSocket(requireNonNull(server.respAddress()).getPort());
    }

    @AfterAll
    void stop() throws IOException {
        redis.close();
        server.close();
    }

    @ParameterizedTest
    @CsvSource({
        "MSET, %s v, SCAN 0 COUNT 100, DEL",
        "SADD s, %s, SSCAN s 0 COUNT 100, SREM s",
        "HSET h, %s v, HSCAN h 0 COUNT 100, HDEL h",
        "ZADD z, 1 %s, ZSCAN z 0 COUNT 100, ZREM z"
    })
    void ofAScan(String add, String element, String scan, String delete) throws Exception {
        drain(add, element, () -> call(scan), delete);
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "&reverse=true"})
    void ofARange(String order) throws Exception {
        drain("MSET", "%s v", () -> get("/v1/keys?prefix=job&limit=100" + order), "DEL");
    }

    private String get(String target) throws IOException {
        try (RawClient client = new RawClient(server.httpAddress())) {
            return client.exchange(RawClient.head("GET " + target)).text();
        }
    }

    private String call(String line) throws IOException {
        return redis.call(line.split(" "));
    }

    private void drain(String add, String element, Callable<String> firstPage, String delete) throws Exception {
        List<String> names = new ArrayList<>();
        StringBuilder fill = new StringBuilder(add);
        for (int i = 0; i < KEYS; i++) {
            names.add("job" + i);
            fill.append(' ').append(element.replace("%s", names.getLast()));
        }
        assertThat(call(fill.toString())).doesNotStartWith("-");
        for (int left = KEYS; left > 0; ) {
            long before = passedEntries();
            List<String> page = NAME.matcher(firstPage.call())
                    .results()
                    .map(MatchResult::group)
                    .distinct()
                    .toList();
            assertThat(passedEntries() - before).as("with %d left", left).isLessThan(PAGE_ENTRIES_MAX);
            assertThat(call(delete + " " + String.join(" ", page))).isEqualTo(":" + page.size());
            left -= page.size();
        }
    }

    private long passedEntries() {
        return server.served().replica().store().state().passedEntries();
    }
}
