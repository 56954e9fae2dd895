package dev.varve.redis;

import static dev.varve.redis.types.CountingRows.bytes;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.redis.types.CountingRows;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.KeyType;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** How a merge travels to the leader, and how lost lists are compared. */
class MergeItemsTest {

    private static List<List<byte[]>> elements(String texts) {
        return Stream.of(texts.split(" ")).map(text -> List.of(bytes(text))).toList();
    }

    @Test
    void theLeaderTellsMergesFromPuts() {
        List<List<byte[]>> items = List.of(List.of(), List.of(bytes("a")));
        for (boolean flag : new boolean[] {false, true}) {
            for (var operation : List.of(
                    new MergeItems(bytes("k"), KeyType.LIST, flag, flag ? Expiry.in(7) : Expiry.at(7), items),
                    new PutItems(bytes("k"), KeyType.LIST, flag, flag ? Expiry.in(7) : Expiry.at(7), items))) {
                assertThat(new RedisNode().decode(operation.encode()))
                        .hasSameClassAs(operation)
                        .usingRecursiveComparison()
                        .isEqualTo(operation);
            }
        }
    }

    @ParameterizedTest
    @EnumSource(value = KeyType.class, names = "STRING", mode = EnumSource.Mode.EXCLUDE)
    void aLeaderThatKnowsOnlyPutsRefusesAMerge(KeyType type) {
        ByteBuffer encoded = ByteBuffer.wrap(new MergeItems(bytes("k"), type, false, Expiry.KEEP, List.of()).encode());
        assertThat(encoded.get()).isEqualTo(RedisNode.PUT_ITEMS);
        PutItems put = PutItems.decode(encoded);
        assertThatThrownBy(() -> Items.of(type).add(new CountingRows(type, false), put.items()))
                .isInstanceOf(CommandException.class);
    }

    @ParameterizedTest
    @CsvSource({
        "a b c d e, x y z v w, false, true",
        "a b c d e, x y z v e, true, true",
        "a b c d e, e d x c b a, true, false",
        "a a b, a b b, true, true",
        "a a a a a, a a, true, true",
        "a a a a a, a a a a a, true, false"
    })
    void listsAreComparedInRounds(String lost, String live, boolean shares, boolean lacks) {
        CountingRows rows = new CountingRows(KeyType.LIST, false);
        CollectionItems.LIST.add(rows, elements(lost));
        for (int roundElements : new int[] {2, 100}) {
            Overlap overlap = new Overlap(rows, roundElements);
            while (overlap.nextRound()) {
                overlap.add(elements(live));
            }
            assertThat(overlap.shares()).isEqualTo(shares);
            assertThat(overlap.lacks()).isEqualTo(lacks);
        }
    }
}
