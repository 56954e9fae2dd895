package dev.varve.redis;

import static dev.varve.redis.types.CountingRows.bytes;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.redis.streams.Entry;
import dev.varve.redis.streams.Group;
import dev.varve.redis.streams.Stream;
import dev.varve.redis.streams.StreamId;
import dev.varve.redis.types.CountingRows;
import dev.varve.sequencer.operations.KeyType;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The layout of a stream: what it reads, what it stores, and its export. */
class StreamTest {

    private static final byte[] VALUE = Entry.encode(List.of(bytes("f"), bytes("v")));
    private static final Items ITEMS = StreamItems.STREAM;

    private final CountingRows rows = new CountingRows(KeyType.STREAM, false);

    private static StreamId id(long millis) {
        return new StreamId(millis, 0);
    }

    private Group group() {
        return Objects.requireNonNull(Group.find(new Stream(rows), bytes("g")));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aCappedStreamScansOnceInAHundredAppends(boolean byId) {
        for (int i = 1; i <= 10_000; i++) {
            Stream stream = new Stream(rows);
            stream.append(id(i), VALUE);
            if (byId) {
                stream.trimBlocksToId(id(Math.max(0, i - 999)), 10_000);
                stream.saveTrimHint();
            } else {
                stream.trimBlocksToLength(1_000, 10_000);
            }
            assertThat(stream.length()).isEqualTo(i < 1_000 ? i : 1_000 + i % 100);
        }

        assertThat(rows.scans).isBetween(90L, 91L);
        assertThat(rows.pointReads).isZero();
        assertThat(rows.scannedTombstones).isZero();
    }

    @Test
    void theEndsAndTheLengthStayExact() {
        Random random = new Random(1);
        TreeSet<StreamId> model = new TreeSet<>();
        for (int i = 1; i <= 5_000; i++) {
            Stream stream = new Stream(rows);
            StreamId some = id(i - random.nextInt(Math.min(i, 20)));
            switch (random.nextInt(10)) {
                case 0, 1, 2 -> {
                    List<StreamId> ids = List.of(some, random.nextBoolean() ? stream.first() : stream.top());
                    assertThat(stream.delete(ids))
                            .isEqualTo(ids.stream().filter(model::remove).count());
                }
                case 3 -> {
                    assertThat(stream.trimToId(some))
                            .isEqualTo(model.headSet(some).size());
                    model.headSet(some).clear();
                }
                case 4 -> {
                    int length = random.nextInt(8);
                    stream.trimToLength(length);
                    while (model.size() > length) {
                        model.removeFirst();
                    }
                }
                default -> {
                    stream.append(id(i), VALUE);
                    model.add(id(i));
                }
            }
            Stream saved = new Stream(rows);
            assertThat(saved.length()).isEqualTo(model.size()).isEqualTo(rows.count());
            assertThat(saved.first()).isEqualTo(model.isEmpty() ? StreamId.MIN : model.first());
            assertThat(saved.top()).isEqualTo(model.isEmpty() ? StreamId.MIN : model.last());
            List<StreamId> found = new ArrayList<>();
            saved.scan(some, StreamId.MAX, true, entry -> found.add(entry.id()));
            assertThat(found.reversed()).containsExactlyElementsOf(model.tailSet(some));
        }
    }

    @Test
    void aScanOfPendingEntriesPassesEachAcknowledgedOneAtMostOnce() {
        Group.create(new Stream(rows), bytes("g"), StreamId.MIN, 0);
        for (int i = 1; i <= 1_000; i++) {
            Group group = group();
            group.assign(id(i), null, group.see(bytes("c"), 0), 0, 1);
            if (i > 2) {
                group.acknowledge(Objects.requireNonNull(group.pending(id(i - 2))));
            }
            List<StreamId> found = new ArrayList<>();
            group.scanPending(StreamId.MIN, StreamId.MAX, null, pending -> found.add(pending.id()));
            group.save();
            assertThat(found).hasSize(Math.min(i, 2)).endsWith(id(i));
        }

        assertThat(rows.scannedTombstones).isLessThan(1_000);
    }

    private static List<List<byte[]>> items(String lines) {
        return lines.lines()
                .map(line -> List.of(line.split(" ", -1)).stream()
                        .map(CountingRows::bytes)
                        .toList())
                .toList();
    }

    private String exported() {
        List<List<byte[]>> items = new ArrayList<>();
        rows.scan(ITEMS.from(rows), ITEMS.to(rows), false, row -> items.add(ITEMS.item(rows, row)));
        items.addAll(ITEMS.lastItems(rows));
        return items.stream()
                .map(item -> item.stream().map(CountingRows::text).collect(Collectors.joining(" ", "", "\n")))
                .collect(Collectors.joining());
    }

    @Test
    void anExportHasAllThatWasImportedAlsoWithLongNames() {
        String all = """
                entry 1-0 a 1 b 2
                entry 18446744073709551615-3 c 3
                group g 5-0 -1
                group LONG 1-0 1
                consumer g ann 17 -1
                consumer g LONG 18 19
                consumer LONG LONG 20 21
                pending g 1-0 LONG 19 2
                pending g 5-0 LONG 16 1
                pending LONG 1-0 LONG 21 7
                ids 18446744073709551615-9 5-0 8
                """.replace("LONG", "n".repeat(300));

        items(all).forEach(item -> ITEMS.add(rows, List.of(item)));

        assertThat(exported()).isEqualTo(all);
        assertThat(ITEMS.size(rows)).isEqualTo(2);
        assertThat(group().pendingCount()).isEqualTo(2);
        assertThat(group().consumerCount()).isEqualTo(2);
        group().destroy();
        assertThat(exported()).isEqualTo(all.replaceAll("\\w+ g .*\n", ""));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "entry 5-0 f v",
                "entry 6-0 f",
                "entry x f v",
                "group h 0-0 -2",
                "consumer other c 1 1",
                "pending g 1-0 c -5 1",
                "ids 4-0 0-0 1",
                "unknown"
            })
    void anImportRefusesAWrongItem(String item) {
        ITEMS.add(rows, items("entry 5-0 f v\ngroup g 0-0 0"));

        assertThatThrownBy(() -> ITEMS.add(rows, items(item))).isInstanceOf(CommandException.class);
    }

    @Test
    void theBytesAreThoseOfTheFormat() {
        ITEMS.add(rows, items("entry 1-2 f v\ngroup g 1-2 1\nconsumer g c 3 4\npending g 1-2 c 5 6\nids 300-0 7-0 9"));
        HexFormat hex = HexFormat.of();
        List<String> stored = new ArrayList<>(List.of(hex.formatHex(rows.fields())));
        rows.forEach(row -> stored.add(hex.formatHex(row.suffix()) + "=" + hex.formatHex(row.value())));

        String id = "%016x%016x".formatted(1, 2);
        String pending = "%016x".formatted(1) + id + id;
        assertThat(stored)
                .containsExactly(
                        "%016x".formatted(1) + "0102" + "0102" + "ac0200" + "0700" + "0000" + "09" + "01",
                        "01" + id + "=01660176",
                        "0267=" + id + "%016x%016x".formatted(1, 1) + pending,
                        "0300016763=" + "%016x%016x".formatted(3, 4) + pending,
                        "04000167" + id + "=0163" + "%016x%016x".formatted(5, 6));
    }
}
