package dev.varve.redis;

import static dev.varve.redis.types.CountingRows.bytes;
import static dev.varve.redis.types.CountingRows.text;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.redis.types.CountingRows;
import dev.varve.redis.types.End;
import dev.varve.redis.types.SortedSet;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.PartReader;
import dev.varve.storage.StoreException;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The items of a sorted set have the order of {@code ZRANGE}. */
class ItemReaderTest {

    private static final byte[] KEY = bytes("z");
    private static final String STEM = "m".repeat(256);

    private final CountingRows rows = new CountingRows(KeyType.ZSET, false);
    private final SortedSet set = new SortedSet(rows);
    private final Random random = new Random(1);

    private void add(String name, double score) {
        set.put(bytes(name), set.score(bytes(name)), score);
    }

    private List<String> ordered(End from) {
        List<String> names = new ArrayList<>();
        set.visit(from, 0, set.size(), _ -> {}, row -> names.add(text(SortedSet.nameOf(row))));
        return names;
    }

    private static List<String> next(PartReader reader) {
        var _ = reader.longItemAhead();
        return reader.next().stream().map(item -> text(item.getFirst())).toList();
    }

    private List<String> whole() {
        List<String> names = new ArrayList<>();
        for (PartReader reader = ItemReader.whole(KEY, rows); reader.hasNext(); ) {
            names.addAll(next(reader));
        }
        return names;
    }

    private ItemReader page(byte[] position, boolean descending, int limit) {
        ItemReader reader = ItemReader.members(KEY, rows, descending, limit);
        reader.seek(position);
        return reader;
    }

    private void addMixed() {
        List<String> stems = List.of("", "a" + STEM, STEM, STEM + "x".repeat(5000), STEM + "y".repeat(70_000));
        for (int i = 0; i < 120; i++) {
            add(stems.get(random.nextInt(stems.size())) + random.nextInt(1000), random.nextInt(3));
        }
        add(STEM, 1);
        add(STEM + "z".repeat(300_000), 1);
        add(STEM + "alone", 7);
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 7, 1000})
    void partsAndPagesAreInOrder(int limit) {
        addMixed();
        assertThat(whole().equals(ordered(End.FIRST))).isTrue();
        for (End from : End.values()) {
            List<String> names = new ArrayList<>();
            for (byte[] position = {}; position != null; ) {
                ItemReader reader = page(position, from == End.LAST, limit);
                names.addAll(next(reader));
                position = reader.hasNext() ? reader.position() : null;
            }
            assertThat(names.equals(ordered(from))).as("from %s", from).isTrue();
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aPageFollowsAlsoIfTheMembersAtItsBorderAreGone(boolean descending) {
        for (int i = 0; i < 20; i++) {
            add(STEM + i, 1);
        }
        List<String> names = ordered(descending ? End.LAST : End.FIRST);
        ItemReader first = page(new byte[0], descending, 5);
        assertThat(next(first)).isEqualTo(names.subList(0, 5));
        byte[] position = first.position();
        names.subList(4, 6).forEach(name -> set.remove(bytes(name)));

        assertThat(next(page(position, descending, 100))).isEqualTo(names.subList(6, 20));
    }

    @Test
    void aPositionThatCannotTellTheRemainingMembersApartIsRefused() {
        String common = STEM + "x".repeat(5000);
        List.of(common + 1, common + 2, common + 3, STEM + "y").forEach(name -> add(name, 1));
        ItemReader first = page(new byte[0], false, 1);
        next(first);
        byte[] position = first.position();
        set.remove(bytes(common + 2));
        assertThatThrownBy(() -> next(page(position, false, 9))).isInstanceOf(StoreException.class);

        set.remove(bytes(common + 1));
        set.remove(bytes(common + 3));
        assertThat(next(page(position, false, 9))).containsExactly(STEM + "y");
    }

    @Test
    void anyBytesAreAPosition() {
        addMixed();
        for (int length = 0; length < 320; length += 7) {
            byte[] position = new byte[length];
            random.nextBytes(position);
            assertThat(ordered(End.FIRST).containsAll(next(page(position, random.nextBoolean(), 2))))
                    .isTrue();
        }
    }

    @Test
    void aLargeGroupAsksForMemoryAndIsNotReadAgainForEachPart() {
        int count = 20_000;
        add("first", 0);
        for (int i = 0; i < count; i++) {
            add(STEM + i, 1);
        }
        PartReader reader = ItemReader.whole(KEY, rows);
        assertThat(next(reader)).hasSize(1);
        assertThat(reader.longItemAhead()).isGreaterThan(1 << 20);

        rows.resetCounts();
        List<String> names = whole();
        assertThat(rows.scannedRows).isLessThan(4L * count);
        assertThat(names.equals(ordered(End.FIRST))).isTrue();
    }
}
