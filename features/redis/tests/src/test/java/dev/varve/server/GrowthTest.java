package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.server.GrowthRows.Row;
import dev.varve.storage.StoreOptions;
import dev.varve.testkit.Checkout;
import dev.varve.testkit.SimulatedEnvironment;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Runs every command on collections of 1,000 and of 100,000 members, and counts the rows that the store reads and
 * writes, deleted ones included. The count may grow as the complexity in Redis's documentation, times a logarithm. The
 * reference lists the commands that grow faster.
 *
 * <p>{@code -Dvarve.growth.members} sets the larger size, and {@code -Dvarve.growth.print} prints all counts.
 */
class GrowthTest {

    private static final int FEW = 1000;
    private static final int MANY = Integer.getInteger("varve.growth.members", 100_000);

    /** A rank may lie anywhere in its bucket, and a cursor reads ahead. */
    private static final int CHANCE_ROWS = 600;

    private static final Path REFERENCE = Checkout.file("docs/reference/redis-commands.md");

    @Test
    void everyCommandHasARow() {
        List<Row> rows = GrowthRows.all();
        assertThat(GrowthRows.withoutRow(rows)).isEmpty();
        assertThat(GrowthRows.withoutRow(rows.stream()
                        .filter(row -> !List.of("ZRANK", "XINFO GROUPS").contains(row.name()))
                        .toList()))
                .containsExactly("zrank", "XINFO GROUPS");
    }

    @Test
    @Tag("proof")
    void onlyTheCommandsThatTheReferenceListsGrowFasterThanInRedis() throws IOException {
        List<Row> rows = GrowthRows.all();
        List<Long> few = costs(rows, FEW);
        List<Long> many = costs(rows, MANY);
        Map<String, String> faster = new TreeMap<>();
        for (int i = 0; i < rows.size(); i++) {
            Row row = rows.get(i);
            double growth = (row.complexity() == 'N' ? (double) MANY / FEW : 1) * Math.log(MANY) / Math.log(FEW);
            String counts = row.line() + ": " + few.get(i) + " and " + many.get(i) + " rows";
            if (many.get(i) > growth * few.get(i) + CHANCE_ROWS) {
                faster.put(row.name(), counts);
            }
            if (Boolean.getBoolean("varve.growth.print")) {
                System.out.println(counts);
            }
        }
        assertThat(faster).containsOnlyKeys(listedExceptions());
    }

    /** Returns the commands in the first column of the table below "Costs". Each must have a reason. */
    private static List<String> listedExceptions() throws IOException {
        List<String> names = new ArrayList<>();
        Files.readAllLines(REFERENCE).stream()
                .dropWhile(line -> !line.equals("## Costs"))
                .dropWhile(line -> !line.startsWith("| `"))
                .takeWhile(line -> line.startsWith("| `"))
                .forEach(line -> {
                    String[] cells = line.split("\\|", -1);
                    assertThat(cells[cells.length - 2]).as(line).isNotBlank();
                    Pattern.compile("`([A-Z ]+)`")
                            .matcher(cells[1])
                            .results()
                            .forEach(name -> names.add(name.group(1)));
                });
        return names;
    }

    private static List<Long> costs(List<Row> rows, int members) {
        StoreOptions options =
                StoreOptions.defaults().withMaxPendingBytes(128 << 20).withMaxBatchBytes(32 << 20);
        try (LocalRedis redis = new LocalRedis(SimulatedEnvironment.create(1), options)) {
            fill(redis, members);
            List<Long> costs = new ArrayList<>();
            for (Row row : rows) {
                long before = redis.rows();
                String reply = redis.call(row.line()
                        .replace("$mid", "" + members / 2)
                        .replace("$high", "" + members / 10 * 9)
                        .replace("$most", "" + (members - 10))
                        .replace("$name", name(members / 2))
                        .replace("$long", name(members / 2) + "x".repeat(292)));
                costs.add(redis.rows() - before);
                assertThat(reply.startsWith("-"))
                        .as("%s is refused: %.100s", row.line(), reply)
                        .isEqualTo(row.complexity() == '-');
            }
            return costs;
        }
    }

    private static String name(int number) {
        return Integer.toString(10_000_000 + number);
    }

    /**
     * Creates the collections. All members of {@code names} have one score, and {@code holes} has lost every hundredth
     * element. All entries of {@code stream} are pending in the group {@code all}: the first and the last one for the
     * consumer {@code rare}, and the others for {@code busy}.
     */
    static void fill(LocalRedis redis, int members) {
        redis.fill("HSET hash", members, i -> "f" + i + " 1");
        redis.fill("HSETEX timed EX 9000 FIELDS " + FEW, members, FEW, i -> "f" + i + " 1");
        redis.fill("SADD set", members, i -> "m" + i);
        redis.fill("SADD few", 10, i -> "m" + i);
        redis.fill("RPUSH list", members, i -> "e" + i);
        redis.fill("RPUSH holes", members, i -> i % 100 == 50 ? "hole" : "e" + i);
        redis.call("LREM holes 0 hole");
        redis.fill("ZADD board", members, i -> i + " m" + i);
        redis.fill("ZADD names", members, i -> "0 " + name(i));
        redis.fill("GEOADD map", members, i -> i % 300 / 20.0 + " " + Math.floor(i / 300.0) / 20 + " m" + i);
        for (int first = 1; first <= members; first += FEW) {
            redis.call(IntStream.range(first, first + FEW)
                    .mapToObj(id -> redis.operation("XADD stream " + id + " f v"))
                    .toList());
        }
        redis.call("XGROUP CREATE stream all 0");
        redis.call("XREADGROUP GROUP all busy STREAMS stream >");
        redis.call("XCLAIM stream all rare 0 1 " + members);
        assertThat(redis.call("XPENDING stream all")).contains(":" + members + " ", "rare $1 2");

        // The first question about a part of a collection counts its rows.
        redis.call("ZCOUNT board 1 +inf");
        redis.call("ZLEXCOUNT names (" + name(0) + " +");
        redis.call("LINDEX holes " + members * 49 / 100);
        redis.call("LINDEX holes " + members / 2);
        redis.store.flush();
    }
}
