package dev.varve.librarytests;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.abort;

import dev.varve.database.Codec;
import dev.varve.database.Database;
import dev.varve.database.Key;
import dev.varve.database.Range;
import dev.varve.database.Row;
import dev.varve.database.Table;
import dev.varve.librarytests.ManualExamples.Order;
import dev.varve.testkit.Checkout;
import dev.varve.testkit.Eventually;
import dev.varve.testkit.MissingTool;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs the page of recipes: its Java on an embedded store, and its JavaScript on a server. */
@Timeout(300)
class RecipesTest {

    private static final Pattern SCRIPT = Pattern.compile("(?ms)^```js\n(.*?)^```$");

    /** Uses the functions of the page. */
    private static final String CHECKS = """
        import assert from "node:assert/strict";
        const created = await createOrder("eve");
        assert.deepEqual([created.id, (await findOrder(1)).customer], [1, "eve"]);
        await batch({ do: [{ delete: { key: key("shop/orders", 1) } }] });
        assert.equal(await findOrder(1), null);
        await assert.rejects(batch({ do: [{ deleteRange: {} }] }), /unbounded/);

        const copy = new Map();
        await saveOrder({ id: 0, customer: "bob", placed: new Date(0) });
        (async () => { for (;;) await follow(key("shop/orders"), copy); })();
        for (let id = 0; id <= 51; id++) {
          await saveOrder({ id, customer: "ann", placed: new Date(id * 1500 - 3000) });
        }
        const first = await ordersOf("ann");
        const last = await ordersOf("ann", first.next);
        assert.deepEqual([first.orders.length, first.orders[0].id], [50, 51]);
        assert.deepEqual([last.orders.map((order) => order.id), last.next], [[1, 0], null]);
        await batch({ do: [{ delete: { key: key("shop/orders", 7) } }] });
        while (copy.size !== 51 || copy.has(key("shop/orders", 7))) await sleep(5);
        await batch({ do: [{ deleteRange: { start: key("shop/orders", 10), end: key("shop/orders", 99) } }] });
        while (copy.size !== 9) await sleep(5);

        const booked = await Promise.all(["a", "b b", "c%", "d!", "\\u00e9"].map(book));
        assert.equal(booked.filter(Boolean).length, 3);
        assert.equal(await isAllowed("a b!%\\u00e9"), true);

        const lock = await tryLock("report", "host-a");
        assert.equal(await tryLock("report", "host-b"), null);
        assert.ok(await lock.renew());
        assert.ok(await batch({ if: [lock.held], do: [{ put: { key: key("reports", "daily"), value: "a" } }] }));
        await lock.release();
        assert.ok((await tryLock("report", "host-b")).token > lock.token);
        assert.equal(await lock.renew(), null);
        process.exit(0);
        """;

    @TempDir
    Path directory;

    private static Order order(long id, String customer) {
        return new Order(id, customer, Instant.ofEpochMilli(id * 1500 - 3000));
    }

    @Test
    void newOrdersGetTheirOwnIds() {
        ManualExamples.embedded(directory, db -> {
            ManualExamples recipes = new ManualExamples(db);
            Table<Order> orders = recipes.tables();

            assertThat(List.of(recipes.create(orders, "ann"), recipes.create(orders, "bob")))
                    .extracting(order -> order.id() + " " + order.customer())
                    .containsExactly("1 ann", "2 bob");
        });
    }

    @Test
    void anIndexIsKeptAndPaged() {
        try (TestStore store = TestStore.embedded(directory)) {
            ManualExamples recipes = new ManualExamples(store.db());
            Table<Order> orders = recipes.tables();
            Table<Long> index = recipes.index(orders, order(0, "bob"));
            List<Order> all =
                    LongStream.range(0, 52).mapToObj(id -> order(id, "ann")).toList();
            all.forEach(order -> recipes.index(orders, order));

            List<Order> shown = new ArrayList<>();
            Key next = recipes.page(orders, index, null, shown::addAll);

            assertThat(recipes.page(orders, index, next, shown::addAll)).isNull();
            assertThat(shown).isEqualTo(all.reversed());
            assertThat(store.db().stream(index, Range.all())).hasSize(52);
        }
    }

    @Test
    void seatsCallsSessionsAndLocksDoWhatThePageSays() {
        try (TestStore store = TestStore.embedded(directory)) {
            Database db = store.db();
            ManualExamples recipes = new ManualExamples(db);
            Table<String> reports = db.table("reports", Codec.STRING);

            Threads.startAll(8, guest -> recipes.book("guest " + guest)).join();
            recipes.lock(reports);

            assertThat(db.stream(db.table("shop/seats", Codec.STRING), Range.all()))
                    .hasSize(3);
            assertThat(IntStream.range(0, 101).filter(_ -> recipes.limit("ann")))
                    .hasSize(100);
            assertThat(recipes.session(Key.of(7))).isTrue();
            Row<String> session = db.getRow(db.table("shop/sessions", Codec.STRING), Key.of(7));
            assertThat(session.value()).isEqualTo("one book");
            assertThat(session.ttl()).isGreaterThan(Duration.ofMinutes(30));
            assertThat(db.get(reports, Key.of("daily"))).isEqualTo("written by host-a");
        }
    }

    @Test
    void aCopyFollowsItsTableUntilTheStoreIsClosed() {
        CompletableFuture<Void> following;
        try (TestStore store = TestStore.embedded(directory)) {
            ManualExamples recipes = new ManualExamples(store.db());
            Table<Order> orders = recipes.tables();
            recipes.index(orders, order(1, "ann"));
            CompletableFuture<Map<Key, Order>> copy = new CompletableFuture<>();
            following = Threads.startAll(1, _ -> recipes.follow(orders, copy::complete));
            assertThat(copy.join()).containsOnlyKeys(Key.of(1));

            store.db().delete(orders, Key.of(1));
            recipes.index(orders, order(2, "bob"));

            Eventually.until("the copy follows", () -> copy.join().equals(Map.of(Key.of(2), order(2, "bob"))));
        }
        assertThatThrownBy(following::join).hasMessageContaining("closed");
    }

    @Test
    @Tag("proof")
    void theScriptsWorkAndJavaReadsWhatTheyWrite() throws IOException, InterruptedException {
        String scripts = SCRIPT.matcher(Files.readString(Checkout.ROOT.resolve("docs/manual/recipes.md")))
                .results()
                .map(block -> block.group(1))
                .collect(Collectors.joining());
        try (TestStore store = TestStore.server(directory.resolve("store"))) {
            node(scripts.replace("http://127.0.0.1:8080", store.urls()) + CHECKS);

            Database db = store.db();
            Table<Long> index = db.table("shop/by-customer", Codec.LONG);
            assertThat(db.stream(index, Range.all()).map(Row::key))
                    .containsExactlyElementsOf(LongStream.range(0, 52)
                            .mapToObj(id -> Key.of("ann", order(id, "ann").placed(), id))
                            .toList());
            assertThat(db.get(new ManualExamples(db).tables(), Key.of(1))).isEqualTo(order(1, "ann"));
            assertThat(db.getRow(db.table("shop/calls", Codec.LONG), Key.of("a b!%é"))
                            .ttl())
                    .isPositive();
            assertThat(db.get(db.locks("shop/locks").holders(), Key.of("report")))
                    .isEqualTo("host-b");
        }
    }

    private void node(String script) throws IOException, InterruptedException {
        Path file = Files.writeString(directory.resolve("recipes.mjs"), script);
        Path output = directory.resolve("output");
        Process node;
        try {
            node = new ProcessBuilder("node", file.toString())
                    .redirectErrorStream(true)
                    .redirectOutput(output.toFile())
                    .start();
        } catch (IOException e) {
            node = abort(MissingTool.skip("Node.js is not on the PATH"));
        }
        try {
            int exitCode = node.waitFor();
            assertThat(exitCode).as(Files.readString(output)).isZero();
        } finally {
            node.destroyForcibly();
        }
    }
}
