package dev.varve.sequencer.collections;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.sequencer.operations.KeyType;
import dev.varve.storage.StoreException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The bytes here are stored, and so must never change. {@code docs/formats/collections.md} explains them. */
final class HeadTest {

    private static final HexFormat HEX = HexFormat.ofDelimiter(" ");
    private static final long GENERATION = 0x1122334455667788L;
    private static final String SMALL =
            "01 01 00 01 11 22 33 44 55 66 77 88 02 cd 01 00 01 01 62 00 03 41 6e 6e 01 61 01 c8 01";
    private static final String LARGE = "01 03 00 01 11 22 33 44 55 66 77 88 41 41 02 07 09 00";

    private static KeyRows create(KeyType type) {
        KeyRows.Owner owner = new KeyRows.Owner() {
            @Override
            public void beforeChange() {}

            @Override
            public void afterChange() {}
        };
        return KeyRows.create(bytes("k"), type, GENERATION, Thresholds.DEFAULTS, ReadCosts.FREE, owner);
    }

    private static byte[] bytes(String text) {
        return text.getBytes(US_ASCII);
    }

    private static KeyRows open(String head) {
        return KeyRows.open(
                bytes("k"),
                Head.decode(HEX.parseHex(head)),
                RowSource.EMPTY,
                Thresholds.DEFAULTS,
                ReadCosts.FREE,
                KeyRows.Owner.READER);
    }

    @Test
    void aSmallHeadListsItsRowsInTheOrderOfInsertion() {
        KeyRows hash = create(KeyType.HASH);
        hash.put(bytes("b"), bytes("first"));
        hash.put(bytes("a"), new byte[200]);
        hash.put(bytes("b"), bytes("Ann"));
        assertThat(HEX.formatHex(hash.head())).isEqualTo(SMALL);

        List<String> rows = new ArrayList<>();
        open(SMALL).forEach(row -> rows.add(new String(row.suffix(), US_ASCII) + row.length()));
        assertThat(rows).containsExactly("b3", "a200");
        assertThat(open(SMALL).get(bytes("b"))).isEqualTo(bytes("Ann"));
    }

    @Test
    void theRowAfterTheSixtyFourthMakesAHeadLarge() {
        KeyRows list = create(KeyType.LIST);
        list.setFields(new byte[] {7, 9});
        for (int i = 0; i <= 64; i++) {
            assertThat(list.isSmall()).isTrue();
            list.add(new byte[] {(byte) i}, new byte[0]);
        }
        assertThat(HEX.formatHex(list.head())).isEqualTo(LARGE);

        Head head = Head.decode(HEX.parseHex(LARGE));
        assertThat(head.type()).isEqualTo(KeyType.LIST);
        assertThat(head.generation()).isEqualTo(GENERATION);
        assertThat(head.size()).isEqualTo(65);
        assertThat(head.fields()).containsExactly(7, 9);
    }

    @Test
    void aSmallHeadHasAtMostOneKibibyte() {
        KeyRows hash = create(KeyType.HASH);
        for (int i = 0; i < 64 && hash.isSmall(); i++) {
            assertThat(hash.head()).hasSizeLessThanOrEqualTo(1024);
            hash.add(new byte[] {(byte) i}, new byte[128]);
        }
        assertThat(hash.count()).isEqualTo(8);
    }

    @Test
    void theSizeCountsMembers() {
        KeyRows sorted = create(KeyType.ZSET);
        sorted.add(new byte[] {1}, new byte[8]);
        sorted.add(new byte[] {2}, new byte[0]);
        assertThat(Head.decode(sorted.head()).size()).isEqualTo(1);

        KeyRows stream = create(KeyType.STREAM);
        assertThat(Head.decode(stream.head()).size()).isZero();
        stream.setFields(HEX.parseHex("00 00 00 00 00 00 01 02 ff"));
        assertThat(Head.decode(stream.head()).size()).isEqualTo(258);
    }

    @Test
    void aRowKeyHasTheEscapedKeyAndTheGeneration() {
        Generation generation = new Generation(new byte[] {'a', 0, 'b'}, GENERATION);
        byte[] rowKey = generation.rowKey(new byte[] {1, 0});
        assertThat(HEX.formatHex(rowKey)).isEqualTo("61 00 ff 62 00 01 11 22 33 44 55 66 77 88 01 00");
        assertThat(Generation.ofRow(rowKey).key()).containsExactly('a', 0, 'b');
        assertThat(Generation.ofRow(rowKey).number()).isEqualTo(GENERATION);
        assertThat(HEX.formatHex(new Generation(bytes("a"), -1).end())).isEqualTo("61 00 02");
    }

    @Test
    void anAttributeOfALaterVersionIsSkipped() {
        assertThat(open("09 09 " + SMALL).count()).isEqualTo(2);
    }

    @Test
    void bytesThatAreNoHeadAreReportedAsDamage() {
        List<String> damaged = new ArrayList<>(List.of(
                "00" + SMALL.substring(8),
                "01 06" + SMALL.substring(5),
                "01 01 00 02" + SMALL.substring(11),
                LARGE.substring(0, LARGE.length() - 1) + "2"));
        byte[] whole = HEX.parseHex(SMALL);
        for (int length = 0; length < whole.length; length++) {
            damaged.add(HEX.formatHex(Arrays.copyOf(whole, length)));
        }
        for (String head : damaged) {
            assertThatThrownBy(() -> open(head), head)
                    .isInstanceOfSatisfying(
                            StoreException.class, e -> assertThat(e.kind()).isEqualTo(StoreException.Kind.CORRUPTION));
        }
        assertThatThrownBy(() -> open(SMALL).get(bytes("a"))).hasMessageContaining("lists a row that is missing");
    }
}
