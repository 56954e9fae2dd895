package dev.varve.redis.types;

import static dev.varve.redis.types.CountingRows.bytes;
import static dev.varve.redis.types.CountingRows.text;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.operations.KeyType;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

class NamedCollectionTest {

    /** Returns names around the limit for short ones. The long ones differ only behind that limit. */
    private static String name(Random random) {
        return "n".repeat(random.nextBoolean() ? 0 : random.nextInt(254, 258)) + random.nextInt(12);
    }

    @Test
    void randomChangesOfAHashAndASetAgreeWithAJavaMapInBothForms() {
        for (boolean small : List.of(true, false)) {
            Random random = new Random(1);
            Hash hash = new Hash(new CountingRows(KeyType.HASH, small));
            MemberSet set = new MemberSet(new CountingRows(KeyType.SET, small));
            Map<String, String> model = new LinkedHashMap<>();
            for (int step = 0; step < 1000; step++) {
                String name = name(random);
                String present = model.get(name);
                assertThat(hash.get(bytes(name))).isEqualTo(present == null ? null : bytes(present));
                assertThat(hash.length(bytes(name))).isEqualTo(present == null ? 0 : present.length());
                assertThat(set.contains(bytes(name))).isEqualTo(present != null);
                if (random.nextBoolean()) {
                    String value = "v".repeat(random.nextInt(4));
                    model.put(name, value);
                    assertThat(hash.put(bytes(name), bytes(value))).isEqualTo(present == null);
                    assertThat(set.add(bytes(name))).isEqualTo(present == null);
                } else {
                    model.remove(name);
                    assertThat(hash.remove(bytes(name))).isEqualTo(present != null);
                    assertThat(set.remove(bytes(name))).isEqualTo(present != null);
                }
                Map<String, String> fields = new LinkedHashMap<>();
                hash.forEach(row -> fields.put(text(hash.name(row)), text(Hash.value(row))) == null);
                assertThat(fields).isEqualTo(model);
                List<String> members = new ArrayList<>();
                set.forEach(row -> members.add(text(set.name(row))));
                assertThat(members).isEqualTo(List.copyOf((small ? model : fields).keySet()));
            }
        }
    }

    @Test
    void aCursorReturnsEachLastingMemberOnceWhileOthersComeAndGo() {
        SortedSet set = new SortedSet(new CountingRows(KeyType.ZSET, false));
        List<String> lasting = new ArrayList<>();
        for (int i = 0; i < 500; i++) {
            lasting.add("lasting".repeat(i % 2 == 0 ? 1 : 50) + i);
            set.put(bytes(lasting.getLast()), null, i);
        }
        List<String> seen = new ArrayList<>();
        long cursor = 0;
        int page = 0;
        do {
            cursor = set.scan(cursor, row -> seen.add(text(set.name(row))) && seen.size() % 7 != 0);
            set.remove(bytes("other" + (page - 3)));
            set.put(bytes("other" + page++), null, 0);
        } while (cursor != 0 && page < 1000);
        assertThat(page).isBetween(70, 80);
        assertThat(seen).filteredOn(name -> name.startsWith("lasting")).containsExactlyInAnyOrderElementsOf(lasting);
    }

    @Test
    void membersWithTheSameChecksumAreOnOnePage() {
        MemberSet set = new MemberSet(new CountingRows(KeyType.SET, false));
        for (String name : List.of("a", "b", "c")) {
            // A text that is followed by its own checksum always has the same checksum.
            int crc = Integer.reverseBytes((int) Names.crc(Names.suffix(bytes(name))));
            set.add(bytes(name + text(HexFormat.of().parseHex(HexFormat.of().toHexDigits(crc)))));
        }
        List<byte[]> seen = new ArrayList<>();
        assertThat(set.scan(0, row -> !seen.add(row.suffix()))).isZero();
        assertThat(seen).hasSize(3);
    }

    @Test
    void addingAMemberAgainWritesNothing() {
        CountingRows rows = new CountingRows(KeyType.SET, false);
        new MemberSet(rows).add(bytes("a"));
        rows.resetCounts();
        new MemberSet(rows).add(bytes("a"));
        assertThat(rows.writes).isZero();
    }

    @Test
    void theBytesAreThoseOfTheFormat() {
        assertThat(Names.suffix(bytes("123456789"))).asHexString().isEqualTo("01E3069283313233343536373839");
        CountingRows rows = new CountingRows(KeyType.HASH, false);
        byte[] name = new byte[257];
        new Hash(rows).put(name, bytes("v"));
        assertThat(Names.in(Names.suffix(name)))
                .asHexString()
                .isEqualTo("00".repeat(256) + "6C934D0CDF9DBA94B474D6D1929F16739BD9A8ED31D0C3BCAF82C283FB7A3568");
        assertThat(rows.get(Names.suffix(name))).asHexString().isEqualTo("00000101" + "00".repeat(257) + "76");
    }
}
