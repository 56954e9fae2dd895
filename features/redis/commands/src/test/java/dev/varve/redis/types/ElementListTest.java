package dev.varve.redis.types;

import static dev.varve.redis.types.CountingRows.bytes;
import static dev.varve.redis.types.CountingRows.text;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.operations.KeyType;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ElementListTest {

    private final CountingRows rows = new CountingRows(KeyType.LIST, false);
    private final ElementList list = new ElementList(rows);
    private final List<String> model = new ArrayList<>();

    @Test
    void randomChangesAgreeWithAJavaList() {
        Random random = new Random(1);
        for (int step = 0; step < 10_000; step++) {
            End end = random.nextBoolean() ? End.FIRST : End.LAST;
            List<String> fromEnd = end == End.FIRST ? model : model.reversed();
            String element = "e".repeat(random.nextInt(3)) + random.nextInt(4);
            int index = random.nextInt(Math.max(1, model.size()));
            int count = random.nextInt(model.size() - index + 1);
            boolean grows = step / 200 % 2 == 0;
            switch (model.isEmpty() || (grows && random.nextBoolean()) ? 0 : random.nextInt(7)) {
                case 0 -> {
                    list.push(end, bytes(element));
                    fromEnd.addFirst(element);
                }
                case 1 -> assertThat(text(list.pop(end))).isEqualTo(fromEnd.removeFirst());
                case 2 -> {
                    assertThat(text(list.get(index))).isEqualTo(model.set(index, element));
                    list.set(index, bytes(element));
                }
                case 3 -> insert(random.nextBoolean() ? model.get(index) : "0", end, element);
                case 4 -> {
                    int removed = 0;
                    while (removed <= count && fromEnd.remove(element)) {
                        removed++;
                    }
                    assertThat(list.remove(end, bytes(element), count + 1)).isEqualTo(removed);
                }
                case 5 -> {
                    if (!grows && count > 0) {
                        list.trim(index, index + count - 1);
                        model.subList(index + count, model.size()).clear();
                        model.subList(0, index).clear();
                    }
                }
                default -> assertThat(read(end, index, count)).isEqualTo(fromEnd.subList(index, index + count));
            }
            assertThat(read(End.FIRST, 0, list.size())).as("step %d", step).isEqualTo(model);
        }
    }

    @Test
    void aQueueReadsOneRowForEachPopAndNeverScans() {
        for (int i = 0; i < 1000; i++) {
            list.push(End.FIRST, bytes("job"));
        }
        assertThat(rows.pointReads).isZero();
        while (list.size() > 0) {
            list.pop(End.LAST);
        }
        assertThat(rows.pointReads).isEqualTo(1000);
        assertThat(rows.scans).isZero();
    }

    @Test
    void aListWithHolesFindsAnIndexFromTheNearerEnd() {
        for (int i = 0; i < 5000; i++) {
            list.push(End.LAST, bytes(i % 2 == 0 ? "gone" : "" + i));
        }
        assertThat(list.remove(End.LAST, bytes("gone"), Long.MAX_VALUE)).isEqualTo(2500);
        rows.resetCounts();
        assertThat(text(list.get(2497))).isEqualTo("4995");
        assertThat(rows.scannedRows).isEqualTo(3);
    }

    @Test
    void anInsertInTheMiddleWritesOneRowAndTheHead() {
        fill(1000);
        rows.resetCounts();

        insert("500", End.LAST, "new");

        assertThat(rows.writes).isEqualTo(2);
        assertThat(read(End.FIRST, 0, list.size())).isEqualTo(model);
    }

    @ParameterizedTest
    @CsvSource({"FIRST, false", "LAST, false", "FIRST, true", "LAST, true"})
    void manyInsertsAtOnePlaceMoveFewElements(End side, boolean followsLastInsert) {
        int inserts = 1000;
        fill(200);
        rows.resetCounts();

        for (int i = 0; i < inserts; i++) {
            insert(followsLastInsert && i > 0 ? "new" + (i - 1) : "100", side, "new" + i);
        }

        assertThat(rows.writes).isLessThan(20L * inserts);
        assertThat(read(End.FIRST, 0, list.size())).isEqualTo(model);
    }

    @ParameterizedTest
    @CsvSource({"1200, 1201", "2990, 9"})
    void aListWithoutAStepIsSpreadOnceTowardsItsNearerEnd(int pivot, int moved) {
        for (int i = 0; i < 3000; i++) {
            rows.add(HexFormat.of().parseHex("01%016x".formatted(Long.MIN_VALUE + i)), bytes("" + i));
            model.add("" + i);
        }
        rows.setFields(ByteBuffer.allocate(16).putLong(0).putLong(2999).array());
        rows.resetCounts();

        insert("" + pivot, End.LAST, "first");
        assertThat(rows.writes).isEqualTo(2L * moved + 2);
        insert("" + pivot, End.LAST, "second");

        assertThat(rows.writes).isEqualTo(2L * moved + 4);
        assertThat(read(End.LAST, 0, list.size())).isEqualTo(model.reversed());
    }

    @Test
    void aListWhoseStepAnOlderNodeHasDroppedKeepsItsElements() {
        fill(100);
        rows.setFields(Arrays.copyOf(rows.fields(), 16));

        insert("50", End.FIRST, "new");

        assertThat(text(list.pop(End.FIRST))).isEqualTo(model.removeFirst());
        assertThat(text(list.get(60))).isEqualTo(model.get(60));
        assertThat(read(End.FIRST, 0, list.size())).isEqualTo(model);
    }

    @Test
    void aQueueStopsScanningWhenTheElementsBeforeAnInsertHaveLeft() {
        fill(10);
        insert("5", End.FIRST, "new");
        for (int i = 0; i < 100; i++) {
            if (i == 11) {
                rows.resetCounts();
            }
            list.push(End.LAST, bytes("job"));
            list.pop(End.FIRST);
        }

        assertThat(rows.scans).isZero();
    }

    @Test
    void theBytesAreThoseOfTheFormat() {
        list.push(End.LAST, bytes("b"));
        list.push(End.FIRST, bytes("a"));
        assertThat(rows.fields()).asHexString().isEqualTo("FFFFFFFFFFFFF00000000000000000000C");
        assertThat(rows.get(HexFormat.of().parseHex("017ffffffffffff000"))).isEqualTo(bytes("a"));
        assertThat(rows.get(HexFormat.of().parseHex("018000000000000000"))).isEqualTo(bytes("b"));
    }

    private void fill(int elements) {
        for (int i = 0; i < elements; i++) {
            list.push(End.LAST, bytes("" + i));
            model.add("" + i);
        }
    }

    private void insert(String pivot, End side, String element) {
        int index = model.indexOf(pivot);
        assertThat(list.insert(bytes(pivot), side, bytes(element))).isEqualTo(index >= 0);
        if (index >= 0) {
            model.add(side == End.FIRST ? index : index + 1, element);
        }
    }

    private List<String> read(End from, long index, long count) {
        List<String> elements = new ArrayList<>();
        list.visit(from, index, count, row -> elements.add(text(row.value())));
        return elements;
    }
}
