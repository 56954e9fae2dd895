package dev.varve.insight.space;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.withinPercentage;

import dev.varve.protocol.SpaceUsage;
import dev.varve.replication.node.ServedStore;
import dev.varve.replication.node.StandaloneStore;
import dev.varve.service.Folders;
import dev.varve.service.ReadPool;
import dev.varve.service.ServiceException;
import dev.varve.service.keys.SpaceQuery;
import dev.varve.storage.CollectionChanges;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.RowKeys;
import dev.varve.storage.format.VarInt;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.IntUnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(300)
class SpaceCounterTest {

    private static final SpaceTally.Effort EXACT = new SpaceTally.Effort(Long.MAX_VALUE, Long.MAX_VALUE);
    private static final SpaceTally.Effort SAMPLED = new SpaceTally.Effort(0, Long.MAX_VALUE);

    private final Deque<Runnable> disk = new ArrayDeque<>();
    private Path directory;
    private Store store;
    private ServedStore served;

    /** The steps of the last {@link #count}. */
    private int steps;

    @BeforeEach
    void open(@TempDir Path data) {
        directory = data;
        store = Store.open(data, StoreOptions.defaults());
        served = new StandaloneStore(store, "a", Runnable::run);
    }

    @AfterEach
    void close() {
        served.close();
    }

    private static byte[] bytes(String latin) {
        return latin.getBytes(ISO_8859_1);
    }

    private static byte[] key(String prefix, int number) {
        return bytes(prefix + (10_000_000 + number));
    }

    /** A large value cannot be compressed, so its size in the index does not depend on background work. */
    private static byte[] value(int length) {
        byte[] value = new byte[length];
        if (length > 10_000) {
            new Random(length).nextBytes(value);
        }
        return value;
    }

    /** Writes numbered keys. A length of -1 deletes a key, and -2 leaves it alone. */
    private void fill(String prefix, int count, IntUnaryOperator lengths) {
        WriteBatch batch = new WriteBatch();
        long batchBytes = 0;
        for (int i = 0; i < count; i++) {
            int length = lengths.applyAsInt(i);
            if (length >= 0) {
                batch.put(key(prefix, i), value(length));
            } else if (length == -1) {
                batch.delete(key(prefix, i));
            }
            batchBytes += Math.max(0, length);
            if (!batch.isEmpty() && (batch.size() == 5000 || batchBytes > 2 << 20 || i == count - 1)) {
                store.write(batch, Durability.ACCEPTED);
                batch = new WriteBatch();
                batchBytes = 0;
            }
        }
    }

    /** Stores a large hash whose rows have a suffix of 4 bytes and a value of 96. */
    private void putHash(byte[] key, int rows) {
        ByteBuffer head = ByteBuffer.allocate(64).put(new byte[] {1, 1, 0, 1}).putLong(7);
        VarInt.put(head, rows);
        VarInt.put(head, 100L * rows);
        head.put(new byte[2]);
        byte[] prefix = RowKeys.prefix(key);
        for (int from = 0; from < rows; from += 5000) {
            WriteBatch batch = new WriteBatch();
            CollectionChanges changes = CollectionChanges.of(batch);
            changes.putHead(key, Arrays.copyOf(head.array(), head.position()), 0);
            for (int row = from; row < Math.min(rows, from + 5000); row++) {
                ByteBuffer rowKey = ByteBuffer.allocate(prefix.length + 12);
                changes.putRow(rowKey.put(prefix).putLong(7).putInt(row).array(), new byte[96]);
            }
            store.write(batch, Durability.ACCEPTED);
        }
    }

    private SpaceUsage count(String prefix, int childrenMax, SpaceTally.Effort effort) {
        return count(prefix, childrenMax, effort, () -> {});
    }

    private SpaceUsage count(String prefix, int childrenMax, SpaceTally.Effort effort, Runnable betweenSteps) {
        SpaceTally tally = new SpaceTally(new Folders(bytes(prefix), bytes("/")), childrenMax, effort);
        try (SpaceCount count = new SpaceCount(served.replica(), KeyRange.prefix(bytes(prefix)), tally)) {
            for (steps = 1; count.step(); steps++) {
                betweenSteps.run();
            }
        }
        return tally.result(true);
    }

    private static String name(SpaceUsage.Child child) {
        return new String(child.name().bytes(), ISO_8859_1);
    }

    private static List<String> lines(SpaceUsage usage) {
        return usage.children().stream()
                .map(child ->
                        name(child) + (child.folder() ? " folder " : " key ") + child.keys() + " " + child.bytes())
                .toList();
    }

    private static void assertClose(SpaceUsage estimate, SpaceUsage truth) {
        assertThat(estimate.estimated()).isTrue();
        assertThat(estimate.keys()).isCloseTo(truth.keys(), withinPercentage(10));
        assertThat(estimate.bytes()).isCloseTo(truth.bytes(), withinPercentage(10));
        assertThat(estimate.children()).hasSameSizeAs(truth.children());
        for (SpaceUsage.Child real : truth.children()) {
            SpaceUsage.Child child = estimate.children().stream()
                    .filter(each -> each.name().equals(real.name()))
                    .findAny()
                    .orElseThrow();
            assertThat(child.keys()).as(name(real)).isCloseTo(real.keys(), withinPercentage(10));
            assertThat(child.bytes()).as(name(real)).isCloseTo(real.bytes(), withinPercentage(10));
        }
    }

    @Test
    void theLargestChildrenComeFirstWithTheirCollections() {
        fill("p/a/", 3, _ -> 8);
        fill("p/b/deep/", 2, _ -> 1000);
        fill("q/", 1, _ -> 1);
        store.put(bytes("p/a"), new byte[2]);
        store.put(bytes("p/\u00ff"), new byte[1]);
        store.put(bytes("p/\u00ff\0"), new byte[0]);
        putHash(bytes("p/h\0"), 100);
        putHash(bytes("p/replaced"), 100);
        store.put(bytes("p/replaced"), new byte[0]);
        putHash(bytes("p/deleted"), 100);
        store.delete(bytes("p/deleted"));
        for (SpaceTally.Effort effort : List.of(EXACT, SAMPLED, new SpaceTally.Effort(3, 0))) {
            SpaceUsage usage = count("p/", 6, effort);
            assertThat(lines(usage))
                    .containsExactly(
                            "p/h\0 key 1 10021",
                            "p/b/ folder 2 2034",
                            "p/a/ folder 3 60",
                            "p/replaced key 1 10",
                            "p/a key 1 5",
                            "p/\u00ff key 1 4");
            assertThat(usage.keys()).isEqualTo(10);
            assertThat(usage.bytes()).isEqualTo(12_138);
            assertThat(usage.omitted()).isEqualTo(1);
            assertThat(usage.estimated()).isEqualTo(!effort.equals(EXACT));
        }
    }

    @Test
    void longNamesShortenTheAnswer() {
        fill("k".repeat(1016), 1000, i -> i);
        SpaceUsage usage = count("", 1000, EXACT);
        assertThat(usage.children()).hasSize(256);
        assertThat(usage.children().getLast().bytes()).isEqualTo(1024 + 1000 - 256);
        assertThat(usage.omitted()).isEqualTo(1000 - 256);
    }

    @Test
    void aSampleReadsFewerKeysThanAnExactCount() {
        fill("a/", 200_000, _ -> 100);
        fill("b/", 10, _ -> 100);
        store.flush();
        SpaceUsage truth = count("", 10, EXACT);
        int exactSteps = steps;
        assertClose(count("", 10, SpaceTally.Effort.USUAL), truth);
        assertClose(count("", 10, SAMPLED), truth);
        assertThat(steps).isLessThan(exactSteps * 2 / 3);
    }

    @Test
    @Tag("proof")
    void estimatesAreWithinTenPercentAfterOverwritesAndDeletes() {
        Random random = new Random(1);
        for (String folder : List.of("halved/", "overwritten/", "queue/", "ranges/", "gone/")) {
            fill(folder, 150_000, _ -> 50 + random.nextInt(100));
        }
        fill("outliers/", 150_000, _ -> random.nextInt(10_000) == 0 ? 300_000 : 60);
        fill("pointers/", 100_000, _ -> 257 + random.nextInt(50));
        fill("tiny/", 3, _ -> 1);
        putHash(bytes("outliers/15000000 hash"), 100_000);
        fill("halved/", 150_000, _ -> random.nextBoolean() ? -1 : -2);
        fill("overwritten/", 150_000, _ -> random.nextInt(4) == 0 ? -2 : 200);
        fill("queue/", 148_000, _ -> -1);
        store.deleteRange(KeyRange.prefix(bytes("gone/")));
        for (int from = 0; from < 150_000; from += 1000) {
            store.deleteRange(new KeyRange(key("ranges/", from), key("ranges/", from + random.nextInt(1000))));
        }
        fill("ranges/", 20_000, _ -> 10);

        SpaceUsage truth = count("", 100, EXACT);
        assertThat(truth.children()).hasSize(7);
        assertClose(count("", 100, SpaceTally.Effort.USUAL), truth);
        assertClose(
                count("", 100, SAMPLED, () -> {
                    if (steps % 300 == 0) { // The sample continues with other tables.
                        store.delete(bytes("none"));
                        store.flush();
                    }
                }),
                truth);
        store.compact();
        assertClose(count("", 100, SpaceTally.Effort.USUAL), truth);
    }

    @Test
    @Tag("proof")
    void veryManyChildrenAreSampledAndTheLargeOnesAreFound() {
        fill("session:", 400_000, _ -> 40);
        fill("session:10390000 files/", 100, _ -> 100_000);
        store.put(bytes("session:10380000 large"), value(3_000_000));
        putHash(bytes("session:10370000 hash"), 120_000);
        store.flush();
        SpaceUsage truth = count("", 3, EXACT);
        int exactSteps = steps;
        assertThat(truth.omitted()).isEqualTo(400_000);
        assertClose(count("", 3, new SpaceTally.Effort(100_000, 100_000)), truth);
        assertThat(steps).isLessThan(exactSteps);
    }

    @Test
    void aSampleKeepsDataBlocksOutOfTheCache() {
        fill("a/", 20_000, _ -> 100);
        store.flush();
        count("", 10, SAMPLED);
        long sampled = store.state().cache().bytes();
        count("", 10, EXACT);
        assertThat(sampled).isLessThan(store.state().cache().bytes() / 10);
    }

    private CompletableFuture<SpaceUsage> begin(SpaceCounter counter, long nanos) {
        return begin(counter, served.nanos() + nanos, () -> false);
    }

    private CompletableFuture<SpaceUsage> begin(SpaceCounter counter, long deadline, BooleanSupplier abandoned) {
        SpaceQuery query = new SpaceQuery(new byte[0], bytes("/"), 10, deadline, abandoned);
        return counter.count(served.replica(), KeyRange.all(), query);
    }

    private SpaceUsage finish(CompletableFuture<SpaceUsage> usage) {
        while (!disk.isEmpty()) {
            disk.remove().run();
        }
        return usage.join();
    }

    @Test
    void aCountStopsAtItsDeadlineWithWhatItHas() {
        fill("a/", 2000, _ -> 1);
        SpaceCounter counter = new SpaceCounter(served, new ReadPool(disk::add, 100));
        SpaceUsage part = finish(begin(counter, 0));
        assertThat(part.complete()).isFalse();
        assertThat(part.keys()).isBetween(1L, 1999L);
        SpaceUsage whole = finish(begin(counter, TimeUnit.HOURS.toNanos(1)));
        assertThat(whole.complete()).isTrue();
        assertThat(lines(whole)).containsExactly("a/ folder 2000 22000");
    }

    @Test
    void aCountStopsWhenNobodyWaitsForIt() {
        fill("a/", 2000, _ -> 1);
        SpaceCounter counter = new SpaceCounter(served, new ReadPool(disk::add, 100));
        long deadline = served.nanos() + TimeUnit.HOURS.toNanos(1);
        SpaceUsage part = finish(begin(counter, deadline, () -> true));
        assertThat(part.keys()).isLessThan(2000);
    }

    @Test
    void tooManyCountsAreRefusedUntilOthersEnd() {
        SpaceCounter counter = new SpaceCounter(served, new ReadPool(disk::add, 100));
        List<CompletableFuture<SpaceUsage>> running = new ArrayList<>();
        for (int i = 0; i < 16; i++) {
            running.add(begin(counter, 0));
        }
        assertThatThrownBy(begin(counter, 0)::join).hasCauseInstanceOf(ServiceException.class);
        running.forEach(this::finish);
        assertThat(finish(begin(counter, 0)).complete()).isTrue();
    }

    @Test
    void aDamagedTableFailsTheSample() throws IOException {
        fill("a/", 20_000, _ -> 10);
        store.flush();
        served.close();
        try (Stream<Path> files = Files.list(directory)) {
            Path table = files.filter(file -> file.toString().endsWith(".table"))
                    .findAny()
                    .orElseThrow();
            byte[] contents = Files.readAllBytes(table);
            contents[contents.length / 2] ^= 1;
            Files.write(table, contents);
        }
        open(directory);
        SpaceCounter counter = new SpaceCounter(served, new ReadPool(disk::add, 1), SAMPLED);
        assertThatThrownBy(() -> finish(begin(counter, TimeUnit.HOURS.toNanos(1))))
                .cause()
                .isInstanceOfSatisfying(
                        ServiceException.class,
                        failure -> assertThat(failure.kind()).isEqualTo(ServiceException.Kind.CORRUPTION));
    }
}
