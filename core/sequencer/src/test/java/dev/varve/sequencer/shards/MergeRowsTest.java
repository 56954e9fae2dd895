package dev.varve.sequencer.shards;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.FrameEncoder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

/** The descriptors and rows that name a merge. */
class MergeRowsTest {

    private static final List<String> MEMBERS = List.of("a:1");

    /** The merge of shard 4, which ends at m, and shard 5, which has m to p, into shard 9. */
    private static final String MERGE =
            "00000009" + "00000004" + "00" + "01000000016d" + "00000005" + "01000000016d" + "010000000170";

    private final Descriptor target = new Descriptor(4, 2, new KeyRange(null, bytes("m")), 1, List.of());
    private final Descriptor source = new Descriptor(5, 1, new KeyRange(bytes("m"), bytes("p")), 4, List.of());
    private final Merge merge = target.mergeWith(source, 9);

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private static String hex(byte[] bytes) {
        return HexFormat.of().formatHex(bytes);
    }

    private static void assertThatNoPrefixIsDecoded(byte[] value, Function<byte[], ?> decoder) {
        for (int length = 0; length < value.length; length++) {
            byte[] cut = Arrays.copyOf(value, length);
            assertThatThrownBy(() -> decoder.apply(cut)).isInstanceOf(StoreException.class);
        }
    }

    @Test
    void theMergedShardIsAChildOfTheTargetOnly() {
        Descriptor retired = target.retiredAsTarget(merge, MEMBERS);
        Descriptor merged = retired.first(retired.children().getLast());

        assertThat(merged).isEqualTo(new Descriptor(9, 1, new KeyRange(null, bytes("p")), 4, List.of(), merge, null));
        assertThat(source.mergeWith(target, 9).range()).isEqualTo(merged.range());
        assertThat(source.retiredAsSource(merge).children()).isEmpty();
        assertThat(retired.isRetired()).isTrue();
        assertThat(retired.clip(KeyRange.all()).isEmpty()).isTrue();
        assertThat(retired.lastRange()).isEqualTo(target.range());
        assertThat(target.newer(retired)).isEqualTo(retired);
    }

    @Test
    void aMergedShardRemembersItsParentsWhenItSplitsOrRetires() {
        Descriptor lower = merge.first().split(bytes("c"), 10, MEMBERS);
        Merge next = lower.mergeWith(lower.first(lower.children().getLast()), 11);
        Descriptor retired = lower.retiredAsTarget(next, MEMBERS);

        assertThat(retired.mergedFrom()).isEqualTo(merge);
        assertThat(retired.mergedInto()).isEqualTo(next);
        assertThat(retired.first(retired.children().getFirst()).mergedFrom()).isNull();
        assertThat(Descriptor.decode(retired.encode())).isEqualTo(retired);
    }

    @Test
    void onlyNeighboursMerge() {
        Descriptor far = new Descriptor(6, 1, KeyRange.atLeast(bytes("p")), 5, List.of());

        for (Descriptor other : List.of(far, target, source.retiredAsSource(merge), Descriptor.UNSHARDED)) {
            assertThatThrownBy(() -> target.mergeWith(other, 9)).hasMessageContaining("not neighbours");
        }
        assertThatThrownBy(() -> target.mergeWith(source, 5)).hasMessageContaining("older shard");
    }

    @Test
    void theBytesOfARetiredSourceStayAsTheyAre() {
        Descriptor retired = source.retiredAsSource(merge).finishedAt(7);

        assertThat(hex(retired.encode()))
                .isEqualTo("02" + "00000005" + "0000000000000002" + "0100000000" + "0100000000" + "00000004"
                        + "00000000" + "00" + "01" + MERGE + "0000000000000007");
        assertThat(Descriptor.decode(retired.encode())).isEqualTo(retired);
        assertThatNoPrefixIsDecoded(retired.encode(), Descriptor::decode);
    }

    @Test
    void theBytesOfARowThatFreezesASourceStayAsTheyAre() {
        AttemptId attempt = new AttemptId(4, 1, 1);
        byte[] key = PreparedRow.key(attempt);
        Descriptor retired = source.retiredAsSource(merge);
        byte[] value = new PreparedRow(attempt, List.of(), List.of(source.range()), Slice.EMPTY, retired).encode();

        assertThat(hex(value))
                .isEqualTo("02" + "00000048" + hex(retired.encode()) + "00000000" + "00000001" + "01000000016d"
                        + "010000000170" + "00" + "00000000");
        assertThat(PreparedRow.decode(key, value).retired()).isEqualTo(retired);
        assertThatNoPrefixIsDecoded(value, cut -> PreparedRow.decode(key, cut));
    }

    @Test
    void theBytesOfTheIntakeStayAsTheyAre() {
        MergePlan plan = new MergePlan(3, 9, 2, source, 1);
        Intake intake = new Intake(plan, true, new Intake.Position(5, 6, bytes("n")), 7, 8);
        List<Boolean> puts = new ArrayList<>();
        Slice.forEach(
                Intake.addDelete(source.addTo(intake.addTo(new FrameEncoder(0))))
                        .payload(),
                frame -> puts.add(Intake.isPut(frame)));

        assertThat(hex(intake.encode()))
                .isEqualTo("01" + "0000000000000003" + "00000009" + "0000000000000002" + "00000021"
                        + hex(source.encode()) + "00000001" + "01" + "0000000000000005" + "0000000000000006"
                        + "000000016e" + "0000000000000007" + "00000008");
        assertThat(Intake.decode(intake.encode())).usingRecursiveComparison().isEqualTo(intake);
        assertThatNoPrefixIsDecoded(intake.encode(), Intake::decode);
        assertThat(puts).containsExactly(true, false, false);
    }
}
