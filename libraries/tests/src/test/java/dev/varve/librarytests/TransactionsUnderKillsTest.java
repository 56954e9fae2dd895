package dev.varve.librarytests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.database.Codec;
import dev.varve.database.Database;
import dev.varve.database.DatabaseException;
import dev.varve.database.Key;
import dev.varve.database.Page;
import dev.varve.database.Range;
import dev.varve.database.Table;
import dev.varve.database.Tables;
import dev.varve.server.ShardedCluster;
import dev.varve.testkit.Seeds;
import dev.varve.testkit.history.Outcome;
import dev.varve.testkit.history.SerializabilityChecker;
import dev.varve.testkit.history.Transaction;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Transactions with ranges are strictly serializable while leaders are killed. Each reads a range of one table, and
 * most append their id to a row of another one. So only the condition on the range prevents write skew. The clients
 * move on to fresh ranges, in which each first write of a row is a phantom.
 */
@Tag("proof")
@Timeout(600)
class TransactionsUnderKillsTest {

    private static final int CLIENTS = 6;
    private static final int ROWS = 6;
    private static final int TRANSACTIONS_PER_RANGE = 15;
    private static final int TRANSACTIONS_PER_LEADER = 150;

    private static final Codec<List<String>> WRITERS =
            Codec.ofText(ids -> String.join(" ", ids), text -> List.of(text.split(" ")));

    @TempDir
    Path directory;

    private final Queue<Transaction> history = new ConcurrentLinkedQueue<>();
    private final AtomicInteger begun = new AtomicInteger();
    private final AtomicInteger done = new AtomicInteger();
    private volatile boolean stopped;
    private Database db;
    private List<Table<List<String>>> tables;

    @Test
    void onACluster() throws IOException {
        ShardedCluster cluster = new ShardedCluster(directory, 5, options -> options);
        cluster.startAll();
        Runnable kill = () -> cluster.kill(cluster.leader(0));
        check(cluster, List.of(kill, kill));
    }

    @Test
    void onShards() throws IOException {
        ShardedCluster cluster = ShardedCluster.start(directory, 3, "b");
        check(
                cluster,
                List.of(
                        () -> cluster.transfer(cluster.shardOf("a"), "a"),
                        () -> cluster.transfer(cluster.shardOf("b"), "b"),
                        () -> cluster.kill(cluster.leader(cluster.shardOf("a")))));
    }

    private void check(ShardedCluster cluster, List<Runnable> faults) {
        try (TestStore store = TestStore.of(cluster)) {
            db = store.db();
            tables = List.of(db.table("a", WRITERS), db.table("b", WRITERS));
            CompletableFuture<Void> clients = Threads.startAll(CLIENTS, client -> {
                RandomGenerator random = Seeds.random(Seeds.first() * CLIENTS + client);
                while (!stopped) {
                    transact(random);
                }
            });
            try {
                for (Runnable fault : faults) {
                    awaitProgress(clients);
                    fault.run();
                }
                awaitProgress(clients);
            } finally {
                stopped = true;
                clients.join();
            }
            readAll();
        }
        assertThat(SerializabilityChecker.check(List.copyOf(history))).isEmpty();
    }

    private void awaitProgress(CompletableFuture<Void> clients) {
        int goal = done.get() + TRANSACTIONS_PER_LEADER;
        for (int count = done.get(); count < goal && !clients.isDone(); count = done.get()) {
            int before = count;
            ShardedCluster.until("a transaction commits", () -> done.get() > before);
        }
    }

    private void transact(RandomGenerator random) {
        int number = begun.getAndIncrement();
        String id = "t" + number;
        int range = number / TRANSACTIONS_PER_RANGE;
        int side = random.nextInt(2);
        boolean reverse = random.nextBoolean();
        int limit = random.nextInt(1, ROWS + 1);
        boolean writes = random.nextInt(4) > 0;
        Table<List<String>> other = tables.get(1 - side);
        Key key = Key.of(range, random.nextInt(ROWS));
        Set<String> appends = writes ? Set.of(name(other, key)) : Set.of();
        long begin = System.nanoTime();
        try {
            Map<String, List<String>> reads = db.transactAndGet(tx -> {
                Map<String, List<String>> seen = read(tx, tables.get(side), range, reverse, limit);
                List<String> writers = Objects.requireNonNullElse(tx.get(other, key), List.of());
                seen.put(name(other, key), writers);
                if (writes) {
                    List<String> more = new ArrayList<>(writers);
                    more.add(id);
                    tx.put(other, key, more);
                }
                return seen;
            });
            history.add(new Transaction(id, begin, System.nanoTime(), Outcome.Kind.DONE, reads, appends));
            done.incrementAndGet();
        } catch (DatabaseException e) {
            Outcome.Kind outcome = switch (e.kind()) {
                case OUTCOME_UNKNOWN -> Outcome.Kind.UNKNOWN;
                case CONFLICT, UNAVAILABLE -> Outcome.Kind.REFUSED;
                default -> throw e;
            };
            history.add(new Transaction(id, begin, System.nanoTime(), outcome, Map.of(), appends));
        }
    }

    /** Returns the writers of each key that a page covers. A missing row has none. */
    private static Map<String, List<String>> read(
            Tables source, Table<List<String>> table, int number, boolean reverse, int limit) {
        Range range = reverse ? Range.prefix(Key.of(number)).reversed() : Range.prefix(Key.of(number));
        Page<List<String>> page = source.page(table, range, limit);
        Map<String, List<String>> seen = new HashMap<>();
        for (int row = 0; row < ROWS; row++) {
            if (page.next() == null || !range.after(page.next()).contains(Key.of(number, row))) {
                seen.put(name(table, Key.of(number, row)), List.of());
            }
        }
        page.rows().forEach(row -> seen.put(name(table, row.key()), row.value()));
        return seen;
    }

    private static String name(Table<?> table, Key key) {
        return table.name() + '/' + key;
    }

    private void readAll() {
        for (int range = 0; range <= begun.get() / TRANSACTIONS_PER_RANGE; range++) {
            for (Table<List<String>> table : tables) {
                long begin = System.nanoTime();
                Map<String, List<String>> seen = read(db, table, range, false, ROWS);
                history.add(new Transaction(
                        table.name() + range, begin, System.nanoTime(), Outcome.Kind.DONE, seen, Set.of()));
            }
        }
    }
}
