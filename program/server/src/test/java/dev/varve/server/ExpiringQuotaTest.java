package dev.varve.server;

import static dev.varve.server.QuotaClient.MIB;
import static dev.varve.server.QuotaClient.keys;
import static dev.varve.server.SharedServer.assertProblem;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.protocol.QuotaList;
import dev.varve.storage.Durability;
import dev.varve.storage.WriteBatch;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Quotas that evict only keys with a deadline, on one server. */
@Tag("proof")
@Timeout(180)
class ExpiringQuotaTest {

    @TempDir
    private Path directory = Path.of("");

    private VarveServer server;
    private QuotaClient client;

    @BeforeEach
    void start() throws IOException {
        server = VarveServer.start(QuotaClient.options(directory).build());
        client = new QuotaClient(server);
    }

    @AfterEach
    void stop() throws IOException {
        client.close();
        server.close();
    }

    private void push(String list, int items) {
        List<String> command = new ArrayList<>(List.of("RPUSH", list));
        command.addAll(keys("x".repeat(200), 0, items));
        assertThat(client.callAll(List.of(command))).containsExactly(":" + items);
    }

    @Test
    void onlyKeysWithADeadlineGoAndTheLeastRecentlyUsedFirst() throws IOException {
        push("c/queue", 1000);
        push("c/recent", 1000);
        client.call("EXPIRE", "c/recent", "9999");
        client.call("HSETEX", "c/fields", "EX", "9999", "FIELDS", "1", "a", "1");
        client.fillExpiring(List.of("c/persisted"));
        client.call("PERSIST", "c/persisted");
        client.fill(keys("c/order", 0, 1500));
        String amidPages = "c/page100150/owner";
        client.call("SET", amidPages, "1");
        client.set("c/", 4 * MIB, "evict-expiring");
        stop();
        start();

        client.fillExpiring(keys("c/page", 0, 2000));
        QuotaList.Item before = client.await("c/", quota -> quota.usedBytes() == client.du("c/"));
        assertThat(before.whenFull()).isEqualTo("evict-expiring");
        assertThat(before.evictableBytes())
                .isEqualTo(client.du("c/page") - client.du(amidPages) + client.du("c/recent"));
        client.read(keys("c/page", 0, 100));
        assertThat(client.fillExpiring(keys("c/page", 2000, 2900))).containsOnly("+OK");

        assertThat(client.awaitEviction("c/")).isGreaterThan(37L * MIB / 10);
        assertThat(client.present("c/page", keys("c/page", 0, 100))).isEqualTo(100);
        assertThat(client.present("c/page", keys("c/page", 100, 300))).isLessThan(100);
        for (int next = 2900; client.present("c/recent", List.of("c/recent")) > 0; next += 1000) {
            assertThat(next).as("keys until the list is evicted").isLessThan(30_000);
            client.fillExpiring(keys("c/page", next, next + 1000));
        }
        assertThat(client.present("c/order", keys("c/order", 0, 1500))).isEqualTo(1500);
        assertThat(client.call("EXISTS", "c/queue", "c/fields", "c/persisted", amidPages))
                .isEqualTo(":4");
    }

    @Test
    void writesAreRefusedWhileNothingCanBeEvicted() {
        client.set("c/", MIB, "evict-expiring");
        client.fillExpiring(keys("c/page", 0, 800));
        List<String> orders = keys("c/order", 0, 2000);
        List<String> replies = client.fill(orders);
        assertThat(replies.subList(0, 1000)).containsOnly("+OK");
        assertThat(replies.getLast()).startsWith("-OOM the keys without a deadline under \"c/\" have reached");
        client.await("c/", quota -> quota.usedBytes() == client.du("c/order") && quota.refusesNow());
        assertThat(client.present("c/", orders))
                .isEqualTo(replies.stream().filter("+OK"::equals).count());
        assertProblem(client.http("PUT /v1/key?key=c/new&ttl=1h", "1"), 507, "quota-exceeded");
        assertThat(client.http("GET /v1/admin/findings").text())
                .contains("quota-full", "has no deadline")
                .doesNotContain("eviction-behind");
        assertThat(client.http("GET /metrics").text())
                .contains("varve_quota_evictable_bytes{quota=\"1\",when_full=\"evict-expiring\"} 0");

        client.callAll(orders.stream()
                .skip(500)
                .map(key -> List.of("EXPIRE", key, "9999"))
                .toList());
        client.awaitEviction("c/");
        assertThat(client.call("SET", "c/new", "1")).isEqualTo("+OK");
        assertThat(client.present("c/", orders.subList(0, 500))).isEqualTo(500);
    }

    @Test
    void aChangedActionHoldsWithoutFurtherWrites() {
        client.fill(keys("c/order", 0, 1500));
        client.fillExpiring(keys("c/page", 0, 500));
        client.set("c/", MIB, "refuse");
        client.await("c/", quota -> quota.keys() == 2000);

        client.set("c/", MIB, "evict-expiring");
        client.await("c/", quota -> quota.keys() == 1500 && quota.refusesNow());
        assertThat(client.present("c/", keys("c/order", 0, 1500))).isEqualTo(1500);

        client.set("c/", MIB, "evict");
        assertThat(client.awaitEviction("c/")).isGreaterThan(7L * MIB / 10);
    }

    @Test
    void aFewKeysWithADeadlineAreFoundAmongManyInTables() {
        for (int from = 1_000_000; from < 1_500_000; from += 10_000) {
            WriteBatch batch = new WriteBatch();
            for (int i = from; i < from + 10_000; i++) {
                batch.put(("c/" + i).getBytes(UTF_8), new byte[11]);
            }
            server.store().write(batch, Durability.ACCEPTED);
        }
        server.store().flush();
        client.set("c/", 12 * MIB, "evict-expiring");

        for (int round = 0; round < 10; round++) {
            String page = "/page" + round;
            List<String> keys = IntStream.range(0, 1000)
                    .mapToObj(i -> "c/" + (1_000_000 + 500 * i) + page)
                    .toList();
            assertThat(client.fillExpiring(keys)).containsOnly("+OK");
            server.store().flush();
        }
        assertThat(client.awaitEviction("c/")).isBetween(10L * MIB, 14L * MIB);
        assertThat(client.call("KEYS", "c/???????")).startsWith("*500000 ");
        assertThat(client.present("c/*/page", List.of("c/1000000/page9", "c/1499500/page9")))
                .isEqualTo(2);
    }
}
